#include "cli/apply/apply_target.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "api/open_runs_owner.h"
#include "base/error.h"
#include "book/spill/spill_state.h"
#include "cli/gateway_urls.h"
#include "cli/open_book.h"
#include "files/record/file_records.h"

namespace casbook::cli {

Result<ApplyTarget> ApplyTarget::open(const std::string& book, const Common& common,
                                      client::Access access, const service::LevelOptions& level) {
  ApplyTarget target(book, common);
  target.level_ = level;
  target.level_.is_deferred = true;
  if (!is_url(book)) return target;
  auto remote = open_book(book, common, access, target.level_);
  if (!remote) return remote.error();
  (*remote)->require_all_groups();
  target.remote_ = std::move(*remote);
  return target;
}

Result<std::shared_ptr<client::CommandBook>> ApplyTarget::observe(client::Access access) const {
  if (remote_) return {remote_};
  auto book = open_book(book_, common_, access, level_);
  if (!book) return book;
  // A stage looks up many IDs. It is short, so it may keep an ID run open after its removal.
  struct Stage {
    std::shared_ptr<client::CommandBook> book;
    std::shared_ptr<const api::Core> core;
    api::OpenRunsOwner runs{};
  };
  const auto stage = std::make_shared<Stage>(*book, BookAccess::core_of(*(*book)->local()));
  stage->runs.tend(stage->core.get());
  return std::shared_ptr<client::CommandBook>(stage, book->get());
}

Result<std::shared_ptr<client::CommandBook>> ApplyTarget::open_again() const {
  if (!remote_) return open_book(book_, common_, client::Access::write, level_);
  const auto own = std::make_shared<client::CommandBook>(client::Access::write, level_);
  own->require_all_groups();
  const auto opened = own->open_by_url(book_, remote_->book_number());
  return opened ? Result(own) : opened.error();
}

Result<void> ApplyTarget::check_level() const {
  if (remote_) return {};
  const auto book = Book::observe(book_, directory());
  return book ? service::check_level(book_, directory(), level_.level_in(*book)) : book.error();
}

Result<void> ApplyTarget::await_reads() const {
  if (remote_) return remote_->await_reads();
  service::LevelOptions at_once = level_;
  at_once.is_deferred = false;
  const auto book = open_book(book_, common_, client::Access::read, at_once);
  return book ? Result<void>() : book.error();
}

Result<void> ApplyTarget::expect_whole_view(const std::string& what) const {
  if (remote_ && remote_->is_sharded())
    return base::bad_argument(what + " does not work with the URL of a sharded deployment");
  if (!remote_ || remote_->reads_all()) return {};
  return base::bad_argument(what + " needs a gateway user with the permission read for everything");
}

bool may_book_grow(const client::CommandBook& book) {
  if (!book.local()) return false;
  const auto core = BookAccess::core_of(*book.local());
  return api::can_accounts_grow(*core) || api::is_being_resized(*core);
}

uint64_t count_payment_room(const client::CommandBook& book) {
  if (!book.local()) return UINT64_MAX;
  const auto core = BookAccess::core_of(*book.local());
  if (book::can_spill(core->store)) return UINT64_MAX;
  const BookStatus status = book.local()->status();
  return static_cast<uint64_t>(static_cast<double>(status.payments_max) *
                               std::max(0.0, 1 - status.payments_fill));
}

Result<void> ApplyTarget::await_best_level() const {
  if (remote_) {
    const auto reply = remote_->describe_book(service::AskedLevel::best);
    if (reply && remote_->has_been_replaced()) return Code::undone;
    return reply ? Result<void>() : reply.error();
  }
  const auto book = Book::observe(book_, directory());
  if (!book) return book.error();
  return service::await_level(*book, book_, directory(), book->position(), {.timeout = timeout()});
}

Result<void> ApplyTarget::await_entries(uint64_t tag, uint64_t count) const {
  const auto reached = await_best_level();
  const auto book = reached ? observe() : reached.error();
  const auto kept = book ? files::FileRecords(**book).count_entries(tag) : book.error();
  if (!kept) return kept.error();
  return *kept >= count ? Result<void>() : Code::undone;
}

}  // namespace casbook::cli
