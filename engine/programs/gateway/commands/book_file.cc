#include "gateway/commands/book_file.h"

#include "api/book_impl.h"
#include "api/session_impl.h"
#include "base/clock.h"
#include "base/error.h"
#include "log/durable.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::gateway {

Result<std::unique_ptr<BookFile>> BookFile::open(const std::string& directory,
                                                 std::string_view name, uv_async_t* wake) {
  auto core = api::open_core(directory, name, arena::Access::read_write);
  if (!core) return core.error();
  return open_session(*core, wake);
}

Result<std::unique_ptr<BookFile>> BookFile::open_session(const std::shared_ptr<api::Core>& core,
                                                         uv_async_t* wake) {
  Book book = BookAccess::wrap(core);
  auto session = book.open_session(Level::memory);
  if (!session) return session.error();
  // As for a forwarded call, an owner then finds its share whichever host or file has granted it.
  SessionAccess::impl_of(*session).holder = arena::HolderName{};
  return std::unique_ptr<BookFile>(new BookFile(core, std::move(book), std::move(*session), wake));
}

BookFile::BookFile(std::shared_ptr<api::Core> core, Book book, Session session, uv_async_t* wake)
    : core_(std::move(core)),
      book_(std::make_shared<const Book>(std::move(book))),
      session_(std::move(session)),
      session_slot_(SessionAccess::impl_of(session_).place->writer.session()),
      wake_(wake),
      first_incarnation_(log::current_incarnation(core_->store)),
      opened_ns_(base::monotonic_ns()) {}

Result<void> BookFile::add_threads(size_t count) {
  if (count != 0) core_->attachment->take_over_the_dead();
  for (size_t i = 0; i < count; ++i) {
    if (2 * api::read_activity(*core_).sessions >= core_->store.sessions())
      return base::error_of(Code::sessions_full, "half of the book's sessions are in use");
    auto opened = open_session(core_, wake_);
    if (!opened) return opened.error();
    of_threads_.push_back(std::move(*opened));
  }
  return {};
}

BookFile* BookFile::find_for_thread(size_t thread) {
  if (thread == 0) return this;
  return thread <= of_threads_.size() ? of_threads_[thread - 1].get() : nullptr;
}

int64_t BookFile::served_ms() const {
  if (log::current_incarnation(core_->store) != first_incarnation_) return 0;
  return (base::monotonic_ns() - opened_ns_) / base::kNsPerMs;
}

Result<sharding::PinnedSession*> BookFile::pinned_session() {
  if (pinned_session_) return pinned_session_.get();
  auto opened = sharding::PinnedSession::open(core_);
  if (!opened) return opened.error();
  return (pinned_session_ = std::move(*opened)).get();
}

Level BookFile::best_level() const {
  return is_replicated() || log::is_journaled(core_->store) ? Level::durable : Level::memory;
}

// A book is shut before it is destroyed. Reads in a cluster are confirmed by the leader instead.
bool BookFile::has_moved() const {
  const bool is_open = core_->store.control().gate.load_acquire() & 1;  // [gate]
  return is_open || is_replicated() ? core_->has_moved() : core_->has_moved_by_now();
}

uint64_t BookFile::last_lsn() const { return log::log_end(core_->store) - 1; }

Watermarks BookFile::read_watermarks() const {
  if (best_level() == Level::memory) return {.are_final = true};
  // A single host's next daemon resumes this file, but a cluster's builds another. Check this
  // before reading the positions, so that they include everything published before the end.
  const bool are_final = api::is_over(*core_) || (is_replicated() && !has_daemon());
  const bool has_lost_lead = !leads();
  return {.durable_lsn = log::durable_position(core_->store).lsn(),
          .are_final = are_final,
          .are_replicated = is_replicated(),
          .confirmed_round = core_->store.replication().confirmed.load_acquire(),  // [confirm]
          .has_lost_lead = has_lost_lead};
}

// The waiter's side of arena/event.h, with the sleep left to the relay.
template <class IsReached>
void BookFile::await(arena::OwnEvent which, std::optional<EventRelay>& relay,
                     const IsReached& is_reached) {
  arena::EventLine& event = core_->store.own_event(which);
  if (!relay) relay.emplace(event, wake_);
  arena::prepare_wait(event);
  if (is_reached(read_watermarks())) uv_async_send(wake_);
  arena::notify(core_->store.own_event(arena::kDemandEvent));
  relay->ask();
}

void BookFile::await_durable(uint64_t lsn) {
  await(arena::kDurableEvent, durable_relay_,
        [&](const Watermarks& watermarks) { return lsn <= watermarks.durable_lsn; });
}

// The daemon reads the counter before it begins a round. So a round that carries a value which the
// counter does not have yet begins after this load, whichever process raises the counter.
uint64_t BookFile::reserve_round() {
  CASBOOK_ASSERT(is_replicated());
  reserved_round_ = core_->store.replication().confirm_asked.load_acquire() + 1;  // [confirm]
  return reserved_round_;
}

bool BookFile::request_reserved_round() {
  for (const auto& other : of_threads_)
    reserved_round_ = std::max(reserved_round_, std::exchange(other->reserved_round_, 0));
  arena::ReplicationLines& lines = core_->store.replication();
  const uint64_t previous = reserved_round_ - 1;
  if (reserved_round_ == 0 || lines.confirmed.load_acquire() < previous) return false;  // [confirm]
  // [confirm] If the CAS fails, another process has requested the round.
  const bool is_requested = lines.confirm_asked.cas_acq_rel(previous, previous + 1);
  reserved_round_ = 0;
  arena::notify(core_->store.own_event(arena::kDemandEvent));
  return is_requested;
}

void BookFile::await_round(uint64_t round) {
  // A reserved round can be requested as soon as the one before it is confirmed.
  const uint64_t next = round == reserved_round_ ? round - 1 : round;
  await(arena::kQuorumEvent, round_relay_,
        [&](const Watermarks& watermarks) { return watermarks.confirm(next); });
}

Result<const LedgerInfo*> BookFile::find_ledger(std::string_view name) {
  for (const LedgerInfo& ledger : ledgers_)
    if (ledger.name == name) return &ledger;
  auto found = core_->accounts.find_ledger(name);
  if (!found) return found.error();
  return &ledgers_.emplace_back(std::move(*found));
}

bool BookFile::is_handle_stable(Account account) const {
  return !is_replicated() ||
         api::opening_of(*core_, account).lsn() <= log::durable_position(core_->store).lsn();
}

}  // namespace casbook::gateway
