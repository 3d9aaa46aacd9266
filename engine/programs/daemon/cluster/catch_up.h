// Catching up, as one node has it: the server that gives copies to others, and the fetching of one
// for itself when the leader's log begins behind what it has.
//
//   the leader offers --> fetched beside the journal, while this node votes and follows --> ready
//     --> the node is closed --> installed, if the rule allows it --> opened anew
//
// Called by the node's main thread; has threads of its own.
#pragma once

#include <mutex>
#include <optional>
#include <thread>

#include "book/spill/run_format.h"
#include "daemon/cluster/catch_up_client.h"
#include "daemon/cluster/catch_up_server.h"
#include "journal/state_file.h"
#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"
#include "node/node.h"

namespace casbook::daemon {

class CatchUp {
 public:
  struct Node {
    journal::Storage* storage = nullptr;
    journal::JournalState state{};
    journal::BookShape shape{};
    uint64_t shape_digest = 0;
  };
  CatchUp(const ClusterConfig& config, uint64_t segment_bytes, const transport::ClusterKeys& keys,
          const Node& node);
  ~CatchUp();

  // From here on others are given copies. `supply`: its storage, journal and holds are this node's.
  Result<void> serve(CatchUpSupply supply);
  // For what is begun from here on, by others and by this node.
  void set_keys(const transport::ClusterKeys& keys);
  // Begins to fetch when something is wanted, ends what is not allowed any more.
  void look(const std::optional<replicate::Node::CatchUp>& wanted, const journal::OwnLog& own);
  // A copy is there that may be installed, as far as look() knew: the node is to be closed.
  bool is_ready() const;
  // Ends the server and a fetching under way; a copy that is there stays.
  void stop();
  // The node is closed, and `own` what it had. False: it had more than the copy by then.
  Result<bool> install(const journal::OwnLog& own);

  // Fetches a copy for install(), and blocks meanwhile.
  Result<void> fetch(const CatchUpQuestion& question);

  // Returns a question for each other member, and each other node of the configuration file. Any
  // thread may call this and the next four.
  std::vector<CatchUpQuestion> address_peers(const std::function<bool()>& must_stop) const;
  CatchUpQuestion address_peer(const raft::Server& server, const std::function<bool()>& must_stop) const;
  transport::ClusterKeys keys() const;
  const Node& node() const { return node_; }
  // Asks the other nodes in turn for ID runs that overlap the gaps.
  Result<void> fetch_missing_runs(std::span<const book::SpillRange> gaps,
                                  const std::function<bool()>& must_stop);

  const journal::SegmentHolds& holds() const { return holds_; }
  CatchUpServer::Counts counts() const;

 private:
  void begin(const replicate::Node::CatchUp& wanted, const journal::OwnLog& own);
  void note_failure(uint64_t from, const Error& error);
  bool must_stop() const;
  void join();

  const ClusterConfig& config_;
  const uint64_t segment_bytes_;
  transport::ClusterKeys keys_;  // the thread that calls changes them, under the mutex
  const Node node_;
  journal::SegmentHolds holds_;
  std::unique_ptr<CatchUpServer> server_;
  std::thread fetcher_;
  int64_t next_ns_ = 0;
  uint32_t failures_ = 0;  // in a row; the fetcher's while it runs

  mutable std::mutex mutex_;  // of all below
  bool is_fetching_ = false, is_stopping_ = false;
  std::unique_ptr<journal::CopyTarget> copy_;
  std::vector<book::SpillRange> copy_runs_;
};

// The numbers of a copy's segments begin behind those that are there, with room for such as are
// begun while it comes.
Result<uint64_t> segments_before_copy(const journal::Storage& storage);
journal::OfferedLog offered_by(const journal::CopyBegin& copy);
// Raises the node's term to the copy's, and installs it. Precondition: the node is closed, the copy
// is whole, and the installation rule allows it.
Result<void> install_fetched_journal(journal::Storage& storage, const journal::CopyTarget& copy);

// A new node's journal, from any of the nodes of its configuration that gives it one; tried until
// then. Errors: this node's own disk; foreign_journal: it is known
// there with another disk.
Result<Left> join_cluster(const ClusterConfig& config, uint64_t segment_bytes,
                          const transport::ClusterKeys& keys, const CatchUp::Node& node,
                          const StopSignal& stop);

}  // namespace casbook::daemon
