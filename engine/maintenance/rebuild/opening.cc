#include "maintenance/rebuild/opening.h"

#include <sys/stat.h>

#include "api/book_impl.h"
#include "arena/boot_stamp.h"
#include "backup/book_restore.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/findings.h"
#include "commit/check.h"
#include "commit/executor.h"
#include "history/archive.h"
#include "history/retention.h"
#include "journal/installation.h"
#include "journal/restore_terms.h"
#include "journal/segment_records.h"
#include "log/check.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/build_arena.h"
#include "maintenance/rebuild/older_copy.h"
#include "maintenance/rebuild/stale_arena.h"
#include "node/announce.h"
#include "support/event_log.h"

namespace casbook::daemon {

using base::error_of;

namespace {

// 64 MiB in some 200 ms.
constexpr std::chrono::microseconds kPreparePause{500};

class Opening {
 public:
  Opening(const Config& config, journal::DirectoryStorage& storage, uint64_t own_file)
      : config_(config), storage_(storage), own_file_(own_file) {}

  Result<Opened> run() {
    if (auto found = look(); !found) return found.error();
    if (auto chosen = choose(); !chosen) return chosen.error();
    return std::move(opened_);
  }

 private:
  // What is there: the journal's state, and the arena.
  Result<void> look() {
    const auto state = open_journal(storage_);
    if (!state) return state.error();
    opened_.state = *state, has_journal_ = state->journal_id != 0;
    if (auto own = expect_journal_of({}, storage_, *state); !own) return own;
    auto segments = storage_.list();
    if (!segments) return segments.error();
    for (const std::string& name : *segments)
      if (!has_journal_ && (journal::segment_number(name) || journal::checkpoint_position(name)))
        return error_of(Code::damaged,
                        storage_.describe() + " contains " + name +
                            ", but the file 'state', which identifies the journal, is missing");
    auto attached = attach();
    if (attached) return {};
    const Code code = attached.error().code;
    const bool is_damaged = has_journal_ && (code == Code::damaged || code == Code::truncated);
    if (!is_damaged && code != Code::book_missing) return attached;
    const auto is_stale = distrust_files_on_disk(config_, state->journal_id);
    if (!is_stale) return is_stale.error();
    if (is_damaged || *is_stale) rejected_ = attached.error();
    return {};
  }

  Result<void> attach() {
    auto locked = lock_arena(config_);
    if (!locked) return locked.error();
    opened_.arena = std::make_unique<ServedArena>(config_, std::move(*locked));
    return {};
  }

  Result<void> choose() {
    if (rejected_) return recover_rejected();
    if (!opened_.arena) return build();
    const uint64_t id = log::journal_of(served().store()).id;
    if (id == 0) return adopt();
    if (!has_journal_)
      return error_of(Code::foreign_journal, served().mapping().path() +
                                                 " belongs to a journal, but there is none in " +
                                                 storage_.describe() + ". Check journal.directory");
    if (id != opened_.state.journal_id)
      return error_of(Code::foreign_journal,
                      served().mapping().path() +
                          " belongs to a different journal from the one in " + storage_.describe() +
                          ". Check journal.directory");
    if (served().store().replication().cluster.load_relaxed() != 0)  // under the file's lock
      return error_of(Code::foreign_journal,
                      served().mapping().path() + " belongs to a cluster, but " +
                          storage_.describe() +
                          " is a copy of its journal from before `casbook cluster grow`");
    replicate::announce_role(served().store(), arena::ReplicaRole::none);  // G1 of growth.h
    if (was_left_by_resize()) return recover_retired();
    if (auto sound = check(); !sound) {
      rejected_ = sound.error();
      return recover_rejected();
    }
    return resume();
  }

  // A quick look; all of it where nobody pays meanwhile.
  Result<void> check() {
    const commit::Store& store = served().store();
    if (auto sound = check_ring(store, storage_); !sound) return sound;
    if (served().is_open() || store.mapping().header().incarnation == own_file_) return {};
    const CheckReport report = BookAccess::wrap(served().core()).check();
    if (report.problems.empty()) return {};
    return error_of(Code::damaged, report.problems.front());
  }

  ServedArena& served() const { return *opened_.arena; }

  Result<ArenaSource> find_own_source() const {
    const auto wanted = plan_book(config_);
    if (!wanted) return wanted.error();
    auto source = find_source(storage_, opened_.state.journal_id, *wanted);
    if (!source || source->request.geometry.is_converted()) return source;
    return error_of(Code::format_older,
                    storage_.describe() + " has yet to be converted. Start the daemon again");
  }

  // The arena is the last copy of what the journal lacks: it goes only when the journal is known to
  // be able to replace it, and to be this book's.
  Result<void> recover_rejected() {
    if (rejected_->code != Code::book_missing)  // a stale arena is no fault
      log_event(Severity::error, "arena_rejected", {{"error", rejected_->message()}});
    const auto source = find_own_source();
    if (!source) return source.error();
    if (auto able = expect_recoverable(storage_, *source); !able) return able;
    // Whoever is still attached pays no more into what nobody will keep.
    if (!opened_.arena) {
      auto shut = arena::shut_damaged(config_.create.directory, config_.book);
      if (!shut && shut.error().code != Code::truncated) return shut;
    } else {
      Book book = BookAccess::wrap(served().core());
      if (auto shut = book.set_quarantine(true); !shut) return shut;
      // It is another's, and a payer came first.
      if (rejected_->code == Code::foreign_journal && was_committed_in()) {
        (void)book.set_quarantine(false);
        return *rejected_;
      }
      opened_.arena.reset();
    }
    if (auto gone = arena::destroy(config_.create.directory, config_.book); !gone) return gone;
    return build();
  }

  // Outside of a group only a resize ends the lead, as the first step of retiring the file.
  bool was_left_by_resize() const { return !served().store().is_leading(); }

  // Z4 and Z5 of resize.h: the journal has all that the file has, in the old shape or in the new.
  Result<void> recover_retired() {
    rejected_ = error_of(Code::book_moved, "a resize of the book was interrupted");
    return recover_rejected();
  }

  // Creates or recovers.
  Result<void> build() {
    const int64_t begun = base::monotonic_ns();
    if (!has_journal_) opened_.state.journal_id = random_number();
    const auto source = find_own_source();
    if (!source) return source.error();
    if (!has_journal_)
      if (auto written = journal::write_state(storage_, opened_.state); !written) return written;
    auto built = build_alone(storage_, *source, opened_.state, appender_options());
    if (!built) return built.error();
    log_event(Severity::info, has_journal_ ? "book_recovered" : "book_created",
              {{"book", config_.book},
               {"durable", built->replayed.last.value},
               {"records", built->replayed.records},
               {"checkpoint", source->checkpoint},
               {"torn_tail", built->replayed.was_torn ? "cut" : "none"},
               {"ms", (base::monotonic_ns() - begun) / 1'000'000}});
    opened_.appender = std::move(built->appender);
    if (auto attached = attach(); !attached) return attached;
    return served().hold_ring(log::Follower::Start::oldest);
  }

  Result<void> open_appender(const journal::JournalEnd& end) {
    auto appender = journal::Appender::open(storage_, opened_.state.journal_id, served().shape(),
                                            end, appender_options());
    if (!appender) return appender.error();
    opened_.appender = std::move(*appender);
    return {};
  }

  journal::AppenderOptions appender_options() const {
    return {.segment_bytes = config_.journal.segment_bytes, .prepare_pause = kPreparePause};
  }

  // An adoption that the arena does not know of is begun anew: nothing was promised. Its checkpoint
  // may be there already; that of any other book is not touched.
  Result<void> clear_attempt() {
    auto checkpoints = journal::list_checkpoints(storage_);
    if (!checkpoints) return checkpoints.error();
    auto segments = journal::list_segments(storage_, opened_.state.journal_id);
    if (!segments) return segments.error();
    bool is_ours = true;
    for (const std::string& name : *checkpoints) {
      const auto header = journal::read_checkpoint_header(storage_, name);
      is_ours &= header && is_of_this_arena(header->shape);
    }
    for (const journal::Segment& segment : *segments)
      is_ours &= is_of_this_arena(segment.header.shape);
    if (!is_ours)
      return error_of(Code::foreign_journal, served().mapping().path() +
                                                 " is not the book that the journal in " +
                                                 storage_.describe() + " belongs to");
    log_event(Severity::warn, "adoption_begun_anew", {{"segments", segments->size()}});
    for (const std::string& name : *checkpoints)
      if (auto removed = storage_.remove(name); !removed) return removed;
    for (const journal::Segment& segment : *segments)
      if (auto removed = storage_.remove(journal::segment_name(segment.number)); !removed)
        return removed;
    return storage_.sync_directory();
  }

  // False: it was created and no more, perhaps because this journal's book was missing.
  bool was_committed_in() const {
    return log::log_end(served().store()) >
           commit::kFirstPosition.lsn() + static_cast<uint64_t>(!served().is_open());
  }

  bool is_of_this_arena(const journal::BookShape& shape) const {
    return shape.header.incarnation == served().mapping().header().incarnation;
  }

  Result<void> adopt() {
    if (has_journal_) {
      auto cleared = clear_attempt();
      if (!cleared && cleared.error().code == Code::foreign_journal && !was_committed_in()) {
        rejected_ = cleared.error();
        return recover_rejected();
      }
      if (!cleared) return cleared;
    }
    if (served().core()->has_retired())
      return error_of(Code::book_moved,
                      "a resize of the book was interrupted. Run `casbook resize` again");
    const commit::Store& store = served().store();
    opened_.state = {.journal_id = random_number(), .reserved_term = 0};
    if (auto promised = promise_term(storage_, opened_.state, served().term() + 1); !promised)
      return promised;
    if (auto held = served().hold_ring(log::Follower::Start::end); !held) return held;
    const uint64_t next = served().follower().next_lsn();
    log::Record before;
    const bool is_known = next > 1 && log::fetch(store, next - 1, before) == log::Fetch::got;
    if (auto kept = past::archive_ring(storage_.describe(), store, next); !kept) return kept;
    // The ring may have lost the first records before the book got a daemon.
    if (const uint64_t floor = log::log_floor(store); floor > commit::kFirstLsn)
      if (auto marked = past::mark_dropped(storage_.describe(), {floor - 1}); !marked) return marked;
    opened_.is_adopted = true;
    opened_.adopted_lsn = next;
    log_event(Severity::info, "book_adopted", {{"book", config_.book}, {"lsn", next}});
    return open_appender({.term = is_known ? before.position.term() : 0, .next_lsn = next});
  }

  // The journal goes on behind what was told to be durable, in a new segment: what stands behind
  // that was perhaps never synced, and the ring holds all of it.
  Result<void> resume() {
    const commit::Store& store = served().store();
    if (auto held = served().hold_ring(log::Follower::Start::oldest); !held) return held;
    const Position durable = log::durable_position(store);
    const auto end = find_durable_end(store, storage_);
    if (!end) return end.error();
    if (served().follower().next_lsn() > durable.lsn() + 1)
      return error_of(Code::damaged, "records are missing: the record ring begins at lsn " +
                                         std::to_string(served().follower().next_lsn()) +
                                         ", but the journal is durable only up to lsn " +
                                         std::to_string(durable.lsn()));
    if (auto ready = open_appender(*end); !ready) return ready;
    // What the file says and the arena does not was promised by a daemon that died in between.
    if (auto opened = open_gate(storage_, opened_); !opened) return opened;
    log_event(Severity::info, "book_resumed",
              {{"book", config_.book}, {"durable", durable.value}, {"term", served().term()}});
    return {};
  }

  const Config& config_;
  journal::DirectoryStorage& storage_;
  const uint64_t own_file_;
  bool has_journal_ = false;
  std::optional<Error> rejected_;
  Opened opened_;
};

}  // namespace

Result<journal::JournalState> open_journal(journal::Storage& storage) {
  if (auto whole = backup::expect_no_unfinished_restore(storage); !whole) return whole.error();
  if (auto finished = journal::finish_installation(storage); !finished) return finished.error();
  auto state = journal::read_state(storage);
  if (!state && state.error().code == Code::book_missing) return journal::JournalState{};
  return state;
}

Result<void> expect_journal_of(const ClusterConfig& cluster, const journal::Storage& storage,
                               const journal::JournalState& state) {
  const uint64_t number = cluster.is_set() ? cluster_number(cluster) : 0;
  if (state.cluster == number && state.node == cluster.node) return {};
  const auto refuse = [&](const std::string& whose) {
    return error_of(Code::foreign_journal, storage.describe() + " is the journal of " + whose);
  };
  const std::string node = "node " + std::to_string(state.node);
  if (number == 0)
    return refuse(node + " of a cluster. Add the [cluster] table to the configuration");
  const std::string wanted = ", not of node " + std::to_string(cluster.node) + " of " + cluster.id;
  if (state.cluster == 0)
    return refuse("a book without a cluster" + wanted +
                  ". To turn the book into a cluster, run `casbook cluster grow CONFIG`");
  return refuse((state.cluster == number ? node : "another cluster") + wanted);
}

Result<LockedJournal> lock_own_journal(const std::string& directory) {
  const std::string path = directory + "/state";
  struct stat status {};
  if (stat(path.c_str(), &status) != 0)
    return arena::os_error(errno, "cannot find the journal's state file", path);
  if (status.st_uid != geteuid() && geteuid() != 0)
    return error_of(Code::no_permission, directory + " belongs to user " +
                                             std::to_string(status.st_uid) +
                                             ". Run this command as that user or as root");
  auto storage = journal::DirectoryStorage::open(directory);
  if (!storage) return storage.error();
  auto lock = LockFile::hold(directory);
  if (!lock) return lock.error();
  const auto state = open_journal(**storage);
  if (!state) return state.error();
  return LockedJournal{std::move(*storage), std::move(*lock), *state};
}

Result<void> check_ring(const commit::Store& store, const journal::Storage& storage) {
  base::Findings findings;
  commit::check_log(store, findings);
  if (findings.list().empty()) commit::check_descriptors(store, findings);
  if (findings.list().empty()) log::check_records(store, findings);
  if (!findings.list().empty()) return error_of(Code::damaged, findings.list().front());
  if (!is_older_copy(store, storage)) return {};
  return error_of(Code::damaged,
                  store.mapping().path() +
                      " is an older copy of the book: it lacks records that are in the journal");
}

Result<journal::JournalEnd> find_durable_end(const commit::Store& store,
                                             const journal::Storage& storage) {
  const Position durable = log::durable_position(store);
  auto end = journal::end_at(storage, log::journal_of(store).id, durable.lsn());
  if (!end || end->position() == durable) return end;
  return error_of(Code::damaged,
                  storage.describe() + ": the record at lsn " + std::to_string(durable.lsn()) +
                      " has a different term from the record that was acknowledged as durable");
}

Result<void> open_gate(journal::Storage& storage, Opened& opened) {
  const commit::Store& store = opened.arena->store();
  const auto is_shut = [&] {
    return !opened.arena->is_open() && store.closed_code() == Code::book_closed;
  };
  const uint64_t epoch = opened.arena->term();
  const uint64_t term = is_shut() ? epoch + 1 : epoch;
  if (term >= kTermMax) return journal::no_term_left();
  if (auto promised = promise_term(storage, opened.state, term + 1); !promised) return promised;
  log::set_journal(store, {opened.state.journal_id, opened.state.reserved_term});
  // Otherwise an adopted book could look unjournaled after a power cut, and be adopted again.
  if (auto synced = arena::sync_header_page(store.mapping()); !synced) return synced;
  if (is_shut() && term > epoch) commit::Executor(store).open(term);
  base::fault_point(base::FaultPoint::serve_after_open);
  return {};
}

Result<Opened> open_alone(const Config& config, journal::DirectoryStorage& storage,
                          uint64_t own_file) {
  return Opening(config, storage, own_file).run();
}

}  // namespace casbook::daemon
