#include "maintenance/rebuild/resize.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "commit/executor.h"
#include "history/archive.h"
#include "journal/appender.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"
#include "journal/resize_note.h"
#include "journal/restore_terms.h"
#include "journal/segment_records.h"
#include "log/durable.h"
#include "log/follower.h"
#include "log/log_reader.h"
#include "maintenance/host/background_job.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/memory_check.h"
#include "maintenance/rebuild/next_file.h"
#include "maintenance/rebuild/older_copy.h"
#include "maintenance/rebuild/opening.h"
#include "node/announce.h"

namespace casbook::daemon {

using base::error_of;

namespace {

// How long a served book stays closed for attached subscribers to read its last records.
constexpr std::chrono::milliseconds kSubscriberWait{1000};

// The caller holds the lock of the book, and that of its journal.
class Resize {
 public:
  Resize(std::shared_ptr<api::Core> core, arena::CreateRequest request, History history,
         const ServiceSteps* service = nullptr)
      : core_(std::move(core)),
        old_(core_->store),
        request_(std::move(request)),
        history_(history),
        service_(service) {}

  Result<void> run(journal::Storage* storage) {
    if ((gate() >> 1) + 1 >= kTermMax) return journal::no_term_left();
    const Subscribers which = service_ ? Subscribers::absent : Subscribers::all;
    if (auto read = expect_subscribers_caught_up(old_, which); !read) return read;
    if (!log::is_journaled(old_)) return resize_in_memory(storage);
    CASBOOK_ASSERT(storage != nullptr);
    return resize_journaled(*storage);
  }

 private:
  // [gate] The value is only inspected.
  uint64_t gate() const { return old_.control().gate.load_acquire(); }

  // Archives what is durable, and all the rest if the book is closed.
  Result<void> archive_history(const std::string& directory) const {
    if (history_ == History::drop && !history::is_archive_active(directory)) return {};
    auto kept = history::ensure_archive(directory);
    if (kept && log::is_journaled(old_))
      kept = history::update_archive(directory, old_, log::durable_position(old_));
    if (kept && !(gate() & 1)) kept = history::archive_ring(directory, old_, log::log_end(old_));
    if (kept || history::is_archive_active(directory)) return kept;
    return base::reword(
        kept.error(),
        "the history could not be archived: " + kept.error().detail +
            ". Fix the cause, or pass --drop-history to delete the history and continue");
  }

  Result<void> resize_in_memory(const journal::Storage* adopter) {
    const bool was_retired = core_->has_retired();  // Z2
    if (!(gate() & 1) && !was_retired) return Code::quarantined;
    api::quarantine(old_);
    // If the quarantine has already been lifted, the gate differs from this, and retire() fails.
    const uint64_t term = gate() >> 1, shut = term << 1;
    const auto make = [&](arena::Mapping& mapping) -> Result<void> {
      const auto filled = fill_next_file(old_, mapping, Position::of(term, log::log_end(old_) - 1));
      if (!filled) return filled.error();
      // Check again, because payments continued until the gate was closed.
      if (auto read = expect_subscribers_caught_up(old_, Subscribers::all); !read) return read;
      if (adopter)
        if (auto kept = archive_history(adopter->describe()); !kept) return kept;
      const commit::Store store(mapping);
      book::carry_shorter_window(old_, store);
      commit::Executor(store).open(term + 1);
      return keep_followers(store);
    };
    auto replaced = arena::replace(request_, make, [&] { return retire(shut); });
    if (!replaced && !was_retired && gate() == shut) {
      unretire();
      commit::Executor(old_).open(term + 1);
    }
    return replaced;
  }

  // Registers the subscribers at the first record of the new file.
  Result<void> keep_followers(const commit::Store& store) const {
    for (const log::FollowerInfo& follower : log::list_followers(old_)) {
      auto kept = log::Follower::open(store, {}, follower.name, follower.policy,
                                      log::Follower::Start::oldest);
      if (!kept) return kept.error();
    }
    return {};
  }

  // Prevents all further commits to the old file, even if its gate is opened. An operator may lift
  // the quarantine during the copy or after it.
  Result<void> retire(uint64_t shut) const {
    replicate::announce_leading_until(old_, 1);
    // [gate] The CAS keeps the value, but publishes the word above to any process that later opens
    // the gate or finds it open. It fails if the gate has changed.
    if (!old_.control().gate.cas_acq_rel(shut, shut)) {
      unretire();
      return error_of(
          Code::quarantined,
          "the quarantine was lifted while the book was being copied. Nothing was changed");
    }
    replicate::announce_retired(old_);
    return {};
  }
  void unretire() const {
    old_.replication().retired.store_relaxed(0);
    replicate::announce_leading_until(old_, 0);
  }

  // Refuses a file that is not fit to become the only source of the book.
  Result<void> expect_file_equals_journal(const journal::Storage& storage) const {
    if (gate() & 1 || core_->has_retired() ||
        log::last_position(old_) != log::durable_position(old_))
      return error_of(Code::book_closed,
                      "the book's daemon or an earlier resize did not finish cleanly. Start the "
                      "daemon, stop it, and run this command again");
    if (old_.closed_code() == Code::quarantined) return Code::quarantined;
    const std::string way_out =
        ". Start the daemon so that it rebuilds the book, stop it, and run this command again";
    if (is_older_copy(old_, storage))
      return error_of(Code::damaged,
                      old_.mapping().path() + " is an older copy of the book" + way_out);
    if (const CheckReport report = BookAccess::wrap(core_).check(); !report.problems.empty())
      return error_of(Code::damaged, report.problems.front() + way_out);
    return MemoryCheck(old_, storage, log::journal_of(old_).id).compare_idle_book();
  }

  Result<void> await_subscribers() const {
    const auto until = std::chrono::steady_clock::now() + kSubscriberWait;
    for (;; api::nap_for_resize()) {
      auto read = expect_subscribers_caught_up(old_, Subscribers::all);
      if (read || std::chrono::steady_clock::now() >= until) return read;
    }
  }

  // Fills the formatted file `next` from the closed book, and writes a journal for it beside the
  // old one. Returns the end of the old journal.
  Result<journal::JournalEnd> copy_shut_book(arena::Mapping& next,
                                             journal::Storage& storage) const {
    const Position last = log::durable_position(old_);
    auto end = journal::end_at(storage, log::journal_of(old_).id, last.lsn());
    if (!end) return end;
    if (auto archived = archive_history(storage.describe()); !archived) return archived.error();
    const auto time = fill_formatted_file(old_, next, last);
    if (!time) return time.error();
    const journal::ResizeNote note{.after = last,
                                   .written_ms = base::wall_clock_ms(),
                                   .date_ms = time->date_ms,
                                   .horizon = time->horizon,
                                   .layout = next.header()};
    if (auto noted = journal::prepare_replay_across(storage, note); !noted) return noted.error();
    const commit::Store store(next);
    book::carry_shorter_window(old_, store);
    if (auto written = write_next_journal(store, storage, *end); !written) return written.error();
    base::fault_point(base::FaultPoint::resize_after_checkpoint);  // Z3
    log::set_journal(store, log::journal_of(old_));
    log::publish_durable(store, last);
    introduce_daemon(next.journal(), storage.describe());
    next.journal().state.store_relaxed(static_cast<uint64_t>(arena::JournalState::stopped));
    return end;
  }

  // Does the same for a book that is still taking payments. Instead of fsck, a second thread runs
  // the much faster comparison that each checkpoint uses.
  Result<journal::JournalEnd> copy_served_book(arena::Mapping& next,
                                               journal::Storage& storage) const {
    if (auto shut = service_->shut_book(); !shut) return shut.error();
    if (gate() & 1 || log::last_position(old_) != log::durable_position(old_))
      return Code::quarantined;  // a quarantine was set and lifted meanwhile
    Result<void> equal;
    const auto compare = [&] {
      equal = MemoryCheck(old_, storage, log::journal_of(old_).id).compare_idle_book();
    };
    BackgroundJob comparing("resize-check", Haste::work);
    if (!comparing.begin(compare)) compare();
    auto end = copy_shut_book(next, storage);
    comparing.join();
    if (!equal) return equal.error();
    if (!end) return end;
    if (auto read = await_subscribers(); !read) return read.error();
    // Replacing the file would lift the quarantine.
    if (old_.closed_code() == Code::quarantined) return Code::quarantined;
    api::announce_resize(commit::Store(next));
    return end;
  }

  Result<void> resize_journaled(journal::Storage& storage) {
    // If the gate is reopened meanwhile, it differs from this, and retire() fails.
    const uint64_t shut = gate() & ~uint64_t{1};
    // A served book takes payments while most of its history is archived and the file is allocated.
    auto prepared =
        service_ ? archive_history(storage.describe()) : expect_file_equals_journal(storage);
    // A failed resize may have been unable to remove its files, which install() would take along.
    if (prepared) prepared = journal::discard_copy(storage);
    if (!prepared) return prepared;
    journal::JournalEnd end;
    const auto make = [&](arena::Mapping& next) -> Result<void> {
      commit::Store::format_cells(next);
      const auto copied =
          service_ ? copy_served_book(next, storage) : copy_shut_book(next, storage);
      if (!copied) return copied.error();
      end = *copied;
      return keep_followers(commit::Store(next));
    };
    auto replaced = arena::replace(request_, make, [&]() -> Result<void> {
      if (auto retired = retire(shut); !retired) return retired;
      if (service_) service_->leave_journal();
      base::fault_point(base::FaultPoint::resize_after_retire);  // Z4
      const Position last = log::durable_position(old_);
      return journal::install(storage, {.first_segment = end.segment + 1,
                                        .checkpoint = last.value,
                                        .last_index = end.index,
                                        .last_term = last.term()});
    });
    if (!replaced && !core_->has_retired()) (void)!journal::discard_copy(storage);
    return replaced;
  }

  // Writes a checkpoint and an empty segment beside the journal, which ends at `end`.
  Result<void> write_next_journal(const commit::Store& next, journal::Storage& storage,
                                  const journal::JournalEnd& end) const {
    const uint64_t id = log::journal_of(old_).id;
    const auto shape = journal::shape_of(next.mapping());
    if (!shape) return shape.error();
    journal::PrefixedStorage incoming(storage, journal::kIncomingPrefix);
    auto written = checkpoint_next_file(next, incoming, {.journal_id = id, .shape = *shape},
                                        log::durable_position(old_), end.index);
    if (!written) return written;
    const auto begun = journal::Appender::open(
        incoming, id, *shape, {.index = end.index, .term = end.term, .next_lsn = end.next_lsn},
        {.segment_bytes = journal::kSegmentBytesMin, .buffers = 1, .segments_before = end.segment});
    return begun ? Result<void>() : begun.error();
  }

  const std::shared_ptr<api::Core> core_;
  const commit::Store& old_;
  const arena::CreateRequest request_;
  const History history_;
  const ServiceSteps* const service_;  // null if no daemon serves the book
};

Result<void> lock_and_resize(const std::shared_ptr<api::Core>& core,
                             const arena::CreateRequest& request, History history) {
  const auto book_lock = LockFile::hold(*core->mapping);
  if (!book_lock) return book_lock.error();
  // The lock is taken by name, and another resize may have replaced the file since the attach.
  if (!core->mapping->name().holds()) return Code::book_moved;
  if (!log::is_journaled(core->store)) return resize_locked(core, request, nullptr);
  const std::string directory = api::read_journal_status(*core, {}).directory;
  const auto locked = lock_own_journal(directory);
  if (!locked) return locked.error();
  if (locked->state.journal_id != log::journal_of(core->store).id)
    return error_of(Code::foreign_journal, directory + " is not the journal of " + request.name);
  return resize_locked(core, request, locked->storage.get(), history);
}

Resized describe_format(const arena::Mapping& mapping) {
  return {.old_format = has_former_cells(mapping) ? arena::kFormatVersionOldest
                                                  : mapping.header().format_version,
          .format = std::max(mapping.header().format_version, arena::kFormatVersion)};
}

}  // namespace

Result<void> resize_locked(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage* storage,
                           History history) {
  return Resize(core, request, history).run(storage);
}

Result<void> resize_served(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage& storage,
                           History history, const ServiceSteps& steps) {
  CASBOOK_ASSERT(log::is_journaled(core->store) && !core->store.is_replicated());
  CASBOOK_ASSERT(steps.shut_book && steps.leave_journal);
  return Resize(core, request, history, &steps).run(&storage);
}

Result<Resized> resize_or_ask(const std::string& directory, const std::string& book,
                              const NewLimits& limits, History history, const AskDaemon& ask) {
  base::arm_fault_from_environment();
  auto mapping = arena::attach(directory, book, arena::Access::read_write);
  if (!mapping) return mapping.error();
  if (const char* fault = commit::Store::fault_of(**mapping)) return error_of(Code::damaged, fault);
  const Resized resized = describe_format(**mapping);
  const auto request = plan_next_file(**mapping, directory, book, limits);
  if (!request) return request.error();
  auto core = std::make_shared<api::Core>(std::move(*mapping));
  const bool is_replicated = core->store.is_replicated();
  auto done = is_replicated ? Code::already_served : lock_and_resize(core, *request, history);
  core.reset();
  if (!done && done.error().code == Code::already_served) done = ask(is_replicated);
  if (!done) return done.error();
  return resized;
}

Result<Resized> format_of(const std::string& directory, const std::string& book) {
  const auto mapping = arena::attach(directory, book, arena::Access::read_only);
  if (!mapping) return mapping.error();
  return describe_format(**mapping);
}

}  // namespace casbook::daemon
