// Keeps ID runs open between lookups, and remembers what recent lookups have found in them.
//
// A run never changes, and its range and random salt identify its content. The caller takes both
// from the catalog for each lookup. So a merge, an expiry or a restore makes nothing here untrue:
// the catalog only stops naming some runs. Every page that is read is still verified.
//
// Any thread may call. No call waits for another thread, and a failure is never remembered.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "arena/arena.h"
#include "book/spill/filter_file.h"
#include "book/spill/run_reader.h"

namespace casbook::book {

class OpenRuns {
 public:
  // The words of whole entries, back to back.
  using Entries = std::vector<uint64_t>;
  using AskDaemon = std::function<std::optional<Entries>(const RunSummary&, uint64_t hash)>;

  // `ask_daemon` is used if this process cannot read the runs.
  explicit OpenRuns(AskDaemon ask_daemon = {});

  // Returns the run's entries with that hash. Without an answer, the caller reads the run itself,
  // and so learns the reason.
  std::optional<Entries> find(const std::string& directory, const RunSummary& run, uint64_t hash);

  // Closes the runs that have been removed or replaced, because they keep their disk space while
  // they are open. After a minute without a lookup, it frees everything. The owner calls it at
  // least once a second, from one thread at a time.
  void close_unused();

 private:
  struct Key {
    SpillRange range;
    uint64_t salt = 0;
    bool operator==(const Key&) const = default;
  };
  struct Run {
    Key key;
    std::string path;
    arena::FileIdentity identity;
    RunReader reader;
  };
  using RunPtr = std::shared_ptr<const Run>;
  struct Lookup {
    Key key;
    uint64_t hash = 0;
    Entries entries;
  };

  std::unique_lock<std::mutex> try_lock();
  Lookup& slot_of(const Key& key, uint64_t hash);
  Result<RunPtr> open(const std::string& directory, const Key& key);
  std::optional<Entries> read(const RunPtr& run, uint64_t hash);
  std::optional<Entries> ask(const RunSummary& run, uint64_t hash);
  void close(const RunPtr& run);

  const AskDaemon ask_daemon_;
  const size_t run_count_max_;
  int64_t checked_ns_ = 0;  // These two belong to close_unused().
  int64_t used_ns_ = 0;

  std::mutex mutex_;  // of what follows
  std::vector<RunPtr> runs_;
  std::vector<Lookup> lookups_;  // A newer lookup replaces the one in its slot.
  bool was_used_ = false;
  // These two last until the next check in close_unused().
  bool lacks_access_ = false;
  bool has_daemon_failed_ = false;
};

// What the threads of one process share of a book's IDs on disk. Threads that change it at the same
// time may undo each other's change, which only costs opening the files again.
struct SharedSpill {
  std::shared_ptr<const FilterFile> filter{};
  // Runs stay open only while they have an owner, which also closes them in time.
  std::weak_ptr<OpenRuns> runs{};

  // Neither of these waits. If another thread is in the way, they return or change nothing.
  static SharedSpill of(const arena::Mapping& mapping) {
    const auto shared = std::static_pointer_cast<const SharedSpill>(mapping.id_filter().try_get());
    return shared ? *shared : SharedSpill{};
  }
  void offer_to(const arena::Mapping& mapping) const {
    mapping.id_filter().offer(std::make_shared<const SharedSpill>(*this));
  }
};

}  // namespace casbook::book
