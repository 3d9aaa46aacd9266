#include "cli/apply/apply_target.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "base/error.h"
#include "book/spill/spill_state.h"
#include "cli/gateway_urls.h"
#include "cli/open_book.h"
#include "files/record/file_records.h"

namespace casbook::cli {

Result<ApplyTarget> ApplyTarget::open(const std::string& book, const Common& common,
                                      service::Access access, const service::LevelOptions& level) {
  ApplyTarget target(book, common);
  target.timeout_ = level.timeout;
  if (!is_url(book)) return target;
  auto remote = client::RemoteService::open(book, access, level);
  if (!remote) return remote.error();
  (*remote)->require_all_groups();
  target.remote_ = std::move(*remote);
  return target;
}

Result<std::shared_ptr<service::LedgerService>> ApplyTarget::observe(service::Access access) const {
  if (remote_) return {remote_};
  return open_book(book_, common_, access, {.timeout = timeout_});
}

Result<std::shared_ptr<service::LedgerService>> ApplyTarget::open_again(
    const service::LevelOptions& level) const {
  if (!remote_) return open_book(book_, common_, service::Access::write, level);
  const auto own = client::RemoteService::open(book_, service::Access::write, level,
                                               remote_->client().router().book());
  if (!own) return own.error();
  (*own)->require_all_groups();
  return {*own};
}

Result<void> ApplyTarget::expect_whole_view(const std::string& what) const {
  if (remote_ && remote_->is_sharded())
    return base::bad_argument(what + " does not work with the URL of a sharded deployment");
  if (!remote_ || remote_->reads_all()) return {};
  return base::bad_argument(what + " needs a gateway user with the permission read for everything");
}

bool may_book_grow(const service::LedgerService& book) {
  if (!book.local()) return false;
  const auto core = BookAccess::core_of(*book.local());
  return api::can_accounts_grow(*core) || api::is_being_resized(*core);
}

uint64_t count_payment_room(const service::LedgerService& book) {
  if (!book.local()) return UINT64_MAX;
  const auto core = BookAccess::core_of(*book.local());
  if (book::can_spill(core->store, core->tables)) return UINT64_MAX;
  const BookStatus status = book.local()->status();
  return static_cast<uint64_t>(static_cast<double>(status.payments_max) *
                               std::max(0.0, 1 - status.payments_fill));
}

Result<void> ApplyTarget::await_best_level() const {
  if (remote_) {
    const auto reply = remote_->client().call({{"CASBOOK.BOOK", "LEVEL", remote_->best_level()}});
    if (reply && remote_->has_been_replaced()) return Code::undone;
    return reply ? Result<void>() : reply.error();
  }
  // The daemon syncs sooner for an attached process than for an observer.
  auto book = Book::attach(book_, directory());
  if (!book) book = Book::observe(book_, directory());
  if (!book) return book.error();
  const Position position = book->position();
  if (position <= book->durable_position()) return {};
  const auto available = service::check_level(book_, directory(), book->best_level());
  return available ? book->wait(position, book->best_level(), timeout_) : available;
}

Result<void> ApplyTarget::await_entries(uint64_t tag, uint64_t count) const {
  const auto reached = await_best_level();
  const auto book = reached ? observe() : reached.error();
  const auto kept = book ? files::FileRecords(**book).count_entries(tag) : book.error();
  if (!kept) return kept.error();
  return *kept >= count ? Result<void>() : Code::undone;
}

}  // namespace casbook::cli
