// One life of one host of a cluster: the threads around a replicate::Node.
//
//   collector   records of the book -> the log; wakes when a caller waits
//   receiver    datagrams; time
//   completer   what is on disk
//   preparer    the next segment
//   reader      entries that are on disk alone, for followers that lack them; the file `runs`
//   worker      the book: applies what is committed, promotes, rebuilds
//   callers     the calls of this host's processes -> the leader
//   runner      on the leader, several of these run the calls that were forwarded
//
// Each event is handled in the thread in which it occurs, under one mutex; no thread hands over to
// another. A failed disk ends the node: the others elect a leader among themselves.
//
// cluster_node.cc has what the main thread does, cluster_node_calls.cc the last two, and
// cluster_node_threads.cc the others.
#pragma once

#include <condition_variable>
#include <thread>
#include <utility>

#include "api/forward/call_runner.h"
#include "api/forward/dead_holders.h"
#include "base/atomic.h"
#include "daemon/cluster/caller_socket.h"
#include "daemon/cluster/catch_up.h"
#include "daemon/cluster/cluster_history.h"
#include "daemon/cluster/diagnosis.h"
#include "daemon/cluster/live_keys.h"
#include "daemon/cluster/network_watch.h"
#include "daemon/cluster/node_events.h"
#include "daemon/cluster/node_ground.h"
#include "daemon/cluster/node_health.h"
#include "daemon/cluster/node_witness.h"
#include "daemon/cluster/peer_names.h"
#include "daemon/cluster/published_members.h"
#include "daemon/cluster/tie_check.h"
#include "daemon/runtime/bell.h"
#include "daemon/runtime/control_socket.h"
#include "daemon/runtime/fair_mutex.h"
#include "daemon/serving/history_service.h"
#include "maintenance/host/background_job.h"
#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "maintenance/upkeep/table_growth.h"
#include "transport/udp_network.h"

namespace casbook::daemon {

class ClusterNode {
 public:
  ClusterNode(const Config& config, journal::Storage& storage, Ground ground,
              std::unique_ptr<transport::UdpNetwork> network, LiveKeys& keys);
  ~ClusterNode() { stop_threads(); }

  // Serves until told to stop, or failed; to_reopen: it has installed a copy, lost the book's file,
  // or sealed its term for a resize. All of this node is closed then.
  Result<Left> serve(const StopSignal& stop, TableGrowth& table_growth, HistoryService& history);
  // Returns whether serve() has ended by replacing the journal of a diverged book.
  bool has_installed_sound_copy() const { return has_installed_sound_copy_; }

 private:
  Result<void> start();
  replicate::NodeOptions options() const;
  CatchUpSupply supply() const;
  Result<void> open_control();
  Json describe() const;

  void look_after();
  bool has_heard_successor() const;
  journal::OwnLog own_log() const;
  Result<Left> install_copy();
  Result<void> reload_keys();
  Result<void> compact(uint64_t index);
  Error give_up(const Error& error);
  Result<void> close();
  Result<void> hand_over();
  // Evaluates `is_done` under the mutex.
  void await(std::chrono::milliseconds time_max, const std::function<bool()>& is_done) const;
  void settle_disk();
  void stop_threads();

  // The node, for what one thread has to say to it. Whom that gives work is woken when the next one
  // can have the node, and not to wait for it. Only a thread that outlives settle_disk() may take a
  // turn, because a turn can begin a sync.
  class Turn {
   public:
    explicit Turn(ClusterNode& node) : node_(node), lock_(node.mutex_) {}
    ~Turn() {
      const bool has_work = std::exchange(node_.has_work_, false);
      const bool has_calls = node_.node_->has_calls();
      replicate::CallerMails mails = node_.node_->take_mail();
      lock_.unlock();
      if (has_work) node_.worker_.ring();
      if (has_calls) node_.runner_bell_.ring();
      if (!mails.empty()) node_.callers_->deliver(std::move(mails));
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    ClusterNode& node_;
    std::unique_lock<FairMutex> lock_;
  };

  bool must_stop() const { return is_over_.load_relaxed() != 0; }  // nothing is read by it
  std::optional<Error> failure() const;
  // In a turn, after any event. An error ends the node.
  void settle(const Result<void>& done);

  // --- cluster_node_resize.cc; the last two under the mutex
  Result<Json> handle_resize_request(const Json& request);
  Result<Json> handle_upgrade_request(const Json& request);
  void grow_tables_if_due(TableGrowth& table_growth);
  void convert_if_due(const std::shared_ptr<api::Core>& core);
  Result<void> grow_table(const api::Core& core, const GrowthPlan& plan);
  Result<void> reserve_on_peers(const MemoryRequest& request, Reservation needed);
  Result<Position> order_resize(NewLimits limits, Reservation needed);
  bool is_leading() const;
  Result<void> expect_able_to_resize() const;

  // --- cluster_node_rebuild.cc; the last on the main thread, the others on the worker
  bool is_rebuild_due() const;  // under the mutex
  void rebuild_diverged_book();
  // Saves the evidence, and returns whether the journal has to be replaced too.
  Result<bool> examine_diverged_book();
  Result<Left> replace_diverged_journal(const StopSignal& stop);

  // --- cluster_node_calls.cc
  Result<void> open_caller_socket();
  void serve_callers();
  void free_dead_holders(const api::Core& core);
  struct RunnerRound;
  void run_calls(bool is_first);
  void end_runner_round(RunnerRound& round);  // in a turn, as is the next
  void begin_runner_round(RunnerRound& round);
  void hand_to_runner(base::CallBatch&& answers);

  // --- cluster_node_threads.cc
  void receive();
  int64_t take_in(Result<void> done, const transport::UdpBatch& batch, uint32_t& taken);
  void collect();
  Result<bool> collect_some(int64_t now_ns);
  Result<void> collect_beside(int64_t now_ns);
  void complete();
  bool is_disk_over() const;
  void prepare();
  void note_space(const Result<void>& prepared);
  void read_back();
  void work();
  bool may_begin_task() const;  // under the mutex
  Result<void> restart_unless_log_continues();
  Result<void> carry_out(replicate::Task& task);

  const Config& config_;
  journal::Storage& storage_;
  Ground ground_;  // its arena and log are below
  std::unique_ptr<CatchUp> catch_up_;
  ClusterHistory history_;
  std::unique_ptr<HostedArena> arena_;
  std::unique_ptr<raft::Log> log_;
  const uint64_t shape_;  // what has to be equal on all nodes
  const std::string settings_;  // the same, in words
  std::unique_ptr<transport::UdpNetwork> network_;
  LiveKeys& keys_;  // main thread, as the next
  uint64_t room_looks_ = 0;
  uint64_t evidence_looks_ = 0;  // main thread, as the next
  bool has_installed_sound_copy_ = false;
  bool has_tried_rebuild_ = false;      // in this quarantine; the worker's
  base::AtomicU64 needs_sound_copy_{};  // worker to main thread; nothing is read by it

  std::mutex resizing_;      // one request at a time; taken before the next
  mutable FairMutex mutex_;  // of all below
  std::unique_ptr<replicate::Node> node_;
  std::condition_variable_any preparer_;
  bool is_stopping_ = false, is_closing_ = false, is_full_ = false;
  bool lacks_room_ = false;  // for a growth that is committed
  bool is_quiet_ = false;  // nothing is begun any more: neither entries nor answers
  std::optional<Error> failure_;
  bool has_work_ = false;         // for the worker, at the end of the turn
  std::shared_ptr<api::CallRunner> runner_;  // of the last term that this node led
  uint32_t runner_users_ = 0;  // threads that may run calls in it or an earlier one, or destroy one
  bool is_worker_asleep_ = true;  // else it looks for entries by itself
  base::AtomicU64 is_over_{};     // is_stopping_ or failure_: to be read without the mutex
  base::AtomicU64 must_restart_{};  // read without the mutex too; nothing is read by it
  Bell worker_;
  Bell runner_bell_;
  std::vector<base::CallBatch> waiters_answers_;  // for a runner to pass on
  std::unique_ptr<CallerSocket> callers_;  // It has its own mutex
  base::AtomicU64 has_lost_caller_{};      // a hint, read without the mutex
  api::DeadHolders dead_holders_;          // main thread
  Diagnosis diagnosis_{config_, settings_};
  NodeHealth health_{config_};
  TieCheck tie_check_;
  NetworkWatch network_watch_;
  PeerNames peer_names_{config_.cluster};
  PublishedMembers published_members_{config_};
  NodeEvents events_{config_};
  NodeWitness witness_{config_, storage_, ground_.state};  // the reader's, once that runs
  std::vector<std::thread> threads_;
  std::unique_ptr<ControlSocket> control_;
  int64_t next_conversion_ns_ = 0;  // main thread
  BackgroundJob growing_{"table-growth", Haste::work};  // main thread
};

}  // namespace casbook::daemon
