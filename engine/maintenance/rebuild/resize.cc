#include "maintenance/rebuild/resize.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "base/assert.h"
#include "base/error.h"
#include "commit/executor.h"
#include "history/archive.h"
#include "journal/installation.h"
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
  Resize(std::shared_ptr<api::Core> core, arena::CreateRequest request,
         const ServiceSteps* service = nullptr)
      : core_(std::move(core)),
        old_(core_->store),
        request_(std::move(request)),
        service_(service) {}

  Result<void> run(journal::Storage* storage) {
    if ((gate() >> 1) + 1 >= kTermMax) return journal::no_term_left();
    const Subscribers which = service_ ? Subscribers::absent : Subscribers::all;
    if (auto read = expect_subscribers_caught_up(old_, which); !read) return read;
    if (!log::is_journaled(old_)) return resize_in_memory();
    CASBOOK_ASSERT(storage != nullptr);
    return resize_journaled(*storage);
  }

 private:
  // [gate] The value is only inspected.
  uint64_t gate() const { return old_.control().gate.load_acquire(); }

  // Archives what is durable, and all the rest if the book is closed.
  Result<void> archive_history(const std::string& directory) const {
    const auto kept = history::update_archive(directory, old_, log::durable_position(old_));
    return kept && !(gate() & 1) ? history::archive_ring(directory, old_, log::log_end(old_))
                                 : kept;
  }

  Result<void> resize_in_memory() {
    const bool was_retired = core_->has_retired();  // Z2
    if (!(gate() & 1) && !was_retired) return Code::quarantined;
    api::quarantine(old_);
    // If the quarantine has already been lifted, the gate differs from this, and retire() fails.
    const uint64_t term = gate() >> 1, shut = term << 1;
    const auto make = [&](arena::Mapping& mapping) -> Result<void> {
      commit::Store::format_cells(mapping);
      const Position last = Position::of(term, log::log_end(old_) - 1);
      if (auto filled = fill_next_file(old_, mapping, last, book::read_book_date(old_)); !filled)
        return filled;
      // Check again, because payments continued until the gate was closed.
      if (auto read = expect_subscribers_caught_up(old_, Subscribers::all); !read) return read;
      const commit::Store store(mapping);
      commit::Executor(store).open(term + 1);
      return keep_subscribers(log::list_followers(old_), store);
    };
    auto replaced = arena::replace(request_, make, [&] { return retire(shut); });
    if (!replaced && !was_retired && gate() == shut) {
      unretire();
      commit::Executor(old_).open(term + 1);
    }
    return replaced;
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
  // old one.
  Result<journal::Installation> copy_shut_book(arena::Mapping& next,
                                               journal::Storage& storage) const {
    const Position last = log::durable_position(old_);
    auto end = journal::end_at(storage, log::journal_of(old_).id, last.lsn());
    if (!end) return end.error();
    if (auto archived = archive_history(storage.describe()); !archived) return archived.error();
    const int64_t date_ms = book::read_book_date(old_);
    if (auto filled = fill_next_file(old_, next, last, date_ms); !filled) return filled.error();
    const auto shape = journal::shape_of(next);
    if (!shape) return shape.error();
    const commit::Store store(next);
    auto installation = write_next_journal(
        store, storage, {.journal_id = log::journal_of(old_).id, .shape = *shape}, *end, date_ms);
    if (!installation) return installation;
    log::set_journal(store, log::journal_of(old_));
    log::publish_durable(store, last);
    introduce_daemon(next.journal(), storage.describe());
    next.journal().state.store_relaxed(static_cast<uint64_t>(arena::JournalState::stopped));
    return installation;
  }

  // Does the same for a book that is still taking payments. Instead of fsck, a second thread runs
  // the much faster comparison that each checkpoint uses.
  Result<journal::Installation> copy_served_book(arena::Mapping& next,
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
    auto installation = copy_shut_book(next, storage);
    comparing.join();
    if (!equal) return equal.error();
    if (!installation) return installation;
    if (auto read = await_subscribers(); !read) return read.error();
    // Replacing the file would lift the quarantine.
    if (old_.closed_code() == Code::quarantined) return Code::quarantined;
    api::announce_resize(commit::Store(next));
    return installation;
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
    journal::Installation installation;
    const auto make = [&](arena::Mapping& next) -> Result<void> {
      commit::Store::format_cells(next);
      const auto copied =
          service_ ? copy_served_book(next, storage) : copy_shut_book(next, storage);
      if (!copied) return copied.error();
      installation = *copied;
      return keep_subscribers(log::list_followers(old_), commit::Store(next));
    };
    auto replaced = arena::replace(request_, make, [&]() -> Result<void> {
      if (auto retired = retire(shut); !retired) return retired;
      if (service_) service_->leave_journal();
      base::fault_point(base::FaultPoint::resize_after_retire);  // Z4
      return journal::install(storage, installation);
    });
    if (!replaced && !core_->has_retired()) (void)!journal::discard_copy(storage);
    return replaced;
  }

  const std::shared_ptr<api::Core> core_;
  const commit::Store& old_;
  const arena::CreateRequest request_;
  const ServiceSteps* const service_;  // null if no daemon serves the book
};

Result<void> lock_and_resize(const std::shared_ptr<api::Core>& core,
                             const arena::CreateRequest& request) {
  const auto book_lock = LockFile::hold(*core->mapping);
  if (!book_lock) return book_lock.error();
  // The lock is taken by name, and another resize may have replaced the file since the attach.
  if (!core->mapping->name().holds()) return Code::book_moved;
  if (!log::is_journaled(core->store)) return Resize(core, request).run(nullptr);
  const std::string directory = api::read_journal_status(*core, {}).directory;
  const auto locked = lock_own_journal(directory);
  if (!locked) return locked.error();
  if (locked->state.journal_id != log::journal_of(core->store).id)
    return error_of(Code::foreign_journal, directory + " is not the journal of " + request.name);
  return Resize(core, request).run(locked->storage.get());
}

}  // namespace

Result<void> resize_served(const std::shared_ptr<api::Core>& core,
                           const arena::CreateRequest& request, journal::Storage& storage,
                           const ServiceSteps& steps) {
  CASBOOK_ASSERT(log::is_journaled(core->store) && !core->store.is_replicated());
  CASBOOK_ASSERT(steps.shut_book && steps.leave_journal);
  return Resize(core, request, &steps).run(&storage);
}

Result<void> resize_or_ask(const std::string& directory, const std::string& book,
                           const NewLimits& limits, const AskDaemon& ask) {
  base::arm_fault_from_environment();
  auto mapping = arena::attach(directory, book, arena::Access::read_write);
  if (!mapping) return mapping.error();
  if (const char* fault = commit::Store::fault_of(**mapping)) return error_of(Code::damaged, fault);
  const auto request = plan_next_file(**mapping, directory, book, limits);
  if (!request) return request.error();
  auto core = std::make_shared<api::Core>(std::move(*mapping));
  const bool is_replicated = core->store.is_replicated();
  auto done = is_replicated ? Code::already_served : lock_and_resize(core, *request);
  core.reset();
  if (!done && done.error().code == Code::already_served) done = ask(is_replicated);
  return done;
}

}  // namespace casbook::daemon
