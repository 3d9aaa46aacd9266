#include "gateway/book_file.h"

#include "api/book_impl.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::gateway {

Result<std::unique_ptr<BookFile>> BookFile::open(const std::string& directory,
                                                 std::string_view name, uv_async_t* wake) {
  auto core = api::open_core(directory, name, arena::Access::read_write);
  if (!core) return core.error();
  Book book = BookAccess::wrap(*core);
  auto session = book.open_session();
  if (!session) return session.error();
  return std::unique_ptr<BookFile>(new BookFile(*core, std::move(book), std::move(*session), wake));
}

BookFile::BookFile(std::shared_ptr<api::Core> core, Book book, Session session, uv_async_t* wake)
    : core_(std::move(core)),
      book_(std::make_shared<const Book>(std::move(book))),
      session_(std::move(session)),
      wake_(wake) {}

Result<cluster::Seat*> BookFile::seat() {
  if (seat_) return seat_.get();
  auto opened = cluster::Seat::open(core_);
  if (!opened) return opened.error();
  return (seat_ = std::move(*opened)).get();
}

Level BookFile::best_level() const {
  return is_of_group() || log::is_journaled(core_->store) ? Level::durable : Level::memory;
}

uint64_t BookFile::last_lsn() const { return log::log_end(core_->store) - 1; }

Watermarks BookFile::read_watermarks() const {
  if (best_level() == Level::memory) return {.are_final = true};
  // A lone host's next daemon goes on in this file; a group's builds another. Judged before the
  // positions are read, so that what was published before the end counts.
  const bool are_final =
      api::is_over(*core_) || (is_of_group() ? !has_daemon() : !api::check_journal(*core_));
  return {.quorum_lsn = log::quorum_position(core_->store).lsn(),
          .durable_lsn = log::durable_position(core_->store).lsn(),
          .are_final = are_final,
          .are_of_group = is_of_group()};
}

// The waiter's side of arena/event.h, with the sleep left to the relay.
void BookFile::demand(Level level, uint64_t lsn) {
  const bool is_quorum = level == Level::quorum;
  arena::EventLine& event =
      core_->store.own_event(is_quorum ? arena::kQuorumEvent : arena::kDurableEvent);
  std::optional<EventRelay>& relay = is_quorum ? quorum_relay_ : durable_relay_;
  if (!relay) relay.emplace(event, wake_);
  arena::prepare_wait(event);
  if (read_watermarks().cover(level, lsn)) uv_async_send(wake_);
  arena::notify(core_->store.own_event(arena::kDemandEvent));
  relay->ask();
}

Result<const LedgerInfo*> BookFile::find_ledger(std::string_view name) {
  for (const LedgerInfo& ledger : ledgers_)
    if (ledger.name == name) return &ledger;
  auto found = core_->accounts.find_ledger(name);
  if (!found) return found.error();
  return &ledgers_.emplace_back(std::move(*found));
}

bool BookFile::is_handle_stable(Account account) const {
  return !is_of_group() ||
         api::opening_of(*core_, account).lsn() <= log::durable_position(core_->store).lsn();
}

}  // namespace casbook::gateway
