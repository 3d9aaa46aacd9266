#include <casbook/book.h>

#include "api/book_impl.h"
#include "api/core.h"
#include "api/forward/book_reads.h"
#include "api/forward/caller.h"
#include "api/log_impl.h"
#include "api/plan.h"
#include "api/refusal.h"
#include "api/session_impl.h"
#include "base/error.h"
#include "base/processor.h"
#include "book/accounts/reading.h"
#include "lease/arguments.h"
#include "lease/listing.h"
#include "log/durable.h"
#include "log/follower.h"
#include "log/incarnations.h"
#include "log/terms.h"

namespace casbook {

namespace api {

Core::Core(std::unique_ptr<arena::Mapping> mapped)
    : mapping(std::move(mapped)),
      store(*mapping),
      tables(store),
      accounts(store, tables),
      ids(store, tables) {}

namespace {

Result<std::shared_ptr<Core>> try_open_core(const std::string& directory, std::string_view name,
                                            arena::Access access, arena::Layouts layouts) {
  base::arm_fault_from_environment();
  auto mapping = arena::attach(directory, std::string(name), access, layouts);
  if (!mapping) return mapping.error();
  if (const char* fault = commit::Store::fault_of(**mapping))
    return Error{Code::damaged, false, 0, 0, fault};
  auto core = std::make_shared<Core>(std::move(*mapping));
  if (access == arena::Access::read_only) return core;
  // What a dead session left undecided is run by an executor of the taker's own.
  auto attachment = arena::Attachment::open(*core->mapping, [store = &core->store](uint32_t s) {
    commit::Executor(*store).run_session(s);
  });
  if (!attachment && attachment.error().code == Code::book_missing) return Code::book_moved;
  if (!attachment) return attachment.error();
  core->attachment = std::move(*attachment);
  return core;
}

}  // namespace

// The proof of life opens the file a second time, and a daemon may exchange it in between.
Result<std::shared_ptr<Core>> open_core(const std::string& directory, std::string_view name,
                                        arena::Access access, arena::Layouts layouts) {
  constexpr int kAttemptsMax = 100;
  for (int attempt = 1;; ++attempt) {
    auto core = try_open_core(directory, name, access, layouts);
    if (core || core.error().code != Code::book_moved || attempt == kAttemptsMax) return core;
  }
}

}  // namespace api

Book::Book(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Book::Book(Book&&) noexcept = default;
Book& Book::operator=(Book&&) noexcept = default;
Book::~Book() = default;

Result<Book> Book::create(std::string_view name, const CreateOptions& options) {
  if (const char* why = base::why_processor_is_unfit()) return base::error_of(Code::io_error, why);
  base::arm_fault_from_environment();
  auto request = api::plan_arena(name, options);
  if (!request) return request.error();
  auto created = arena::create(*request, [](arena::Mapping& mapping) -> Result<void> {
    commit::Store::format(mapping, true);
    return {};
  });
  if (!created) return created.error();
  return attach(name, options.directory);
}

Result<Book> Book::attach(std::string_view name, const std::string& directory) {
  auto core = api::open_core(directory, name, arena::Access::read_write);
  if (!core) return core.error();
  return Book(std::make_shared<Impl>(std::move(*core)));
}

Result<Book> Book::observe(std::string_view name, const std::string& directory) {
  auto core = api::open_core(directory, name, arena::Access::read_only);
  if (!core) return core.error();
  return Book(std::make_shared<Impl>(std::move(*core)));
}

Result<Session> Book::open_session(std::optional<Level> level) {
  const auto core = impl_->share();
  if (core->is_forked()) return Code::forked;
  if (core->is_lost()) return Code::book_moved;
  if (!core->attachment) return Code::read_only;
  auto slot = core->attachment->open_session();
  if (!slot) return api::count_refusal(*core, slot.error());
  return Session(std::make_unique<Session::Impl>(impl_, core, *slot, level));
}

namespace {

// A follower may not have applied the opening yet, and its caller may want to pay.
template <class Find>
auto find_opened(BookAccess::Impl& book, Find find) {
  const auto look = [&](const api::Core& core) -> decltype(find(core)) {
    if (core.is_forked()) return Code::forked;
    return read_in(core, api::once_covered(core, find(core)));
  };
  const auto core = book.view();
  auto found = look(*core);
  if (found || !book.forwards(*core) || !core->attachment || api::check_leading(*core))
    return found;
  const Code code = found.error().code;
  if (code != Code::account_missing && code != Code::ledger_missing) return found;
  const auto current = api::await_leaders_position(book, api::deadline_after(api::kForwardTimeout));
  return current ? look(*book.view()) : current.error();
}

}  // namespace

Result<LedgerInfo> Book::find_ledger(std::string_view name) const {
  return find_opened(*impl_,
                     [&](const api::Core& core) { return core.accounts.find_ledger(name); });
}

std::vector<LedgerInfo> Book::ledgers() const {
  std::vector<LedgerInfo> list;
  const auto core = impl_->view();
  if (core->is_forked() || core->is_lost()) return list;
  const uint64_t opened = core->accounts.ledgers_opened();
  for (uint32_t i = 0; i < opened; ++i) {
    auto ledger = core->accounts.ledger_at(i);
    // Opened in this order: what a majority does not have yet, and may be undone, is at the end.
    if (ledger && !api::is_opening_settled(*core, api::opening_of(*core, *ledger))) break;
    if (ledger) list.push_back(std::move(*ledger));
  }
  return list;
}

Result<Account> Book::find_account(const AccountId& id) const {
  return find_opened(*impl_, [&](const api::Core& core) { return core.accounts.find(id); });
}

Result<AccountInfo> Book::account_info(Account account) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (core->handles.is_stale(account)) return api::refuse_stale(*core, account);
  return read_in(*core, core->accounts.info(account));
}

Result<Route> Book::route(const AccountId& id) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  book::SlotHead head;
  Route route{.slot = slot_of(id)};
  const book::SlotState state = book::SlotTable(core->store).state(route.slot, head);
  if (head.is_member()) {
    route.group = state.group, route.is_here = state.group == head.group;
    route.is_moving = state.is_moving;
  }
  return read_in<Route>(*core, route);
}

Result<Balance> Book::balance(Account account) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto view = impl_->view();
  const api::Core& core = *view;
  if (core.is_forked()) return Code::forked;
  // An open gate proves nothing: no process can shut the gate of a file that has lost its name.
  if (core.is_lost()) return Code::book_moved;
  if (core.handles.is_stale(account)) return api::refuse_stale(core, account);
  return api::judged(core, book::read_balance(core.store, core.tables, account));
}

Result<std::vector<Balance>> Book::balances(std::span<const Account> accounts, Position at) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto view = impl_->view();
  const api::Core& core = *view;
  if (core.is_forked()) return Code::forked;
  for (const Account account : accounts)
    if (core.handles.is_stale(account)) return api::refuse_stale(core, account);
  return read_in(core, book::read_balances(core.store, core.tables, accounts, at));
}

Result<BookSnapshot> Book::snapshot(Position at) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto view = impl_->view();
  const api::Core& core = *view;
  if (core.is_forked()) return Code::forked;
  return read_in(core, book::read_book(core.store, core.tables, core.accounts, at));
}

Result<PaymentInfo> Book::lookup(const PaymentId& id) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto view = impl_->view();
  const api::Core& core = *view;
  if (core.is_forked()) return Code::forked;
  return read_in(core, book::look_up(core.store, core.tables, core.ids, id));
}

Result<AuditReport> Book::audit() const {
  const auto view = impl_->view();
  const api::Core& core = *view;
  if (core.is_forked()) return Code::forked;
  return read_in(core, book::audit(core.store, core.tables, core.accounts));
}

Result<LogReader> Book::read_log(Position from) const {
  const auto core = impl_->share();
  if (core->is_forked()) return Code::forked;
  if (core->is_lost()) return Code::book_moved;
  return LogReader::Impl::open(core, from,
                               log::is_journaled(core->store) ? Level::durable : Level::memory);
}

Result<LogReader> Book::read_log(Position from, Level level) const {
  const auto core = impl_->share();
  if (core->is_forked()) return Code::forked;
  if (core->is_lost()) return Code::book_moved;
  // A journal that has failed still tells how far it got.
  if (level == Level::durable && !log::is_journaled(core->store))
    return api::check_level(*core, level).error();
  return LogReader::Impl::open(core, from, level);
}

Result<LogFollower> Book::follow(std::string_view name, FullPolicy policy, bool from_oldest) {
  const auto core = impl_->share();
  if (core->is_forked()) return Code::forked;
  if (core->is_lost()) return Code::book_moved;
  if (!core->attachment) return Code::read_only;
  if (name == log::kJournalFollower && log::is_journaled(core->store))
    return Error{.code = Code::bad_argument,
                 .detail = "subscriber name: \"journal\" is reserved for the daemon"};
  auto follower = log::Follower::open(
      core->store, core->attachment->ref(), name, static_cast<log::FullPolicy>(policy),
      from_oldest ? log::Follower::Start::oldest : log::Follower::Start::end);
  if (!follower) return follower.error();
  return LogFollower(std::make_unique<LogFollower::Impl>(core, *follower));
}

Result<LeaseInfo> Book::lease(std::string_view name) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  auto holders = lease::Listing(core->store, core->lives).holders(name);
  if (holders.empty()) return read_in<LeaseInfo>(*core, Code::lease_missing);
  return read_in<LeaseInfo>(*core, std::move(holders.front()));
}

std::vector<LeaseInfo> Book::leases() const {
  (void)impl_->await_own_writes();
  const auto core = impl_->view();
  if (core->is_forked() || core->is_lost()) return {};
  return lease::Listing(core->store, core->lives).all();
}

std::vector<LeaseInfo> Book::lease_holders(std::string_view name) const {
  (void)impl_->await_own_writes();
  const auto core = impl_->view();
  if (core->is_forked() || core->is_lost()) return {};
  return lease::Listing(core->store, core->lives).holders(name);
}

Result<LeaseStatus> Book::lease_status(std::string_view name, Position token) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (auto ok = lease::check_name(name); !ok) return ok.error();
  if (auto leading = api::check_leading(*core); !leading)
    return impl_->forwards(*core) ? api::ask_lease_status(*impl_, name, token) : leading.error();
  const auto self = core->attachment ? core->attachment->ref() : arena::AttachmentRef{};
  const lease::Listing listing(core->store, core->lives, self);
  return read_in<LeaseStatus>(*core, listing.status(name, token));
}

Position Book::position() const {
  const auto core = impl_->view();
  if (core->is_forked()) return {};
  return log::last_position(core->store);
}

Level Book::best_level() const {
  const auto core = impl_->view();
  return core->is_forked() ? Level::durable : api::best_level(*core);
}

Position Book::durable_position() const {
  const auto core = impl_->view();
  if (core->is_forked() || !log::is_journaled(core->store)) return {};
  return log::durable_position(core->store);
}

Result<void> Book::wait(Position position, Level level, std::chrono::milliseconds timeout) const {
  return impl_->wait(position, level, timeout);
}

std::vector<Incarnation> Book::incarnations() const {
  const auto core = impl_->view();
  if (core->is_forked()) return {};
  return log::Ancestry(core->store).list();
}

uint64_t Book::incarnation_of(Position position) const {
  const auto core = impl_->view();
  if (core->is_forked()) return 0;
  return log::Ancestry(core->store).incarnation_of(position);
}

Result<void> Book::check_position(uint64_t incarnation, Position position) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (incarnation == 0) return base::bad_argument("incarnation: expected an incarnation ID, not 0");
  if (core->has_moved()) return Code::book_moved;
  const commit::Store& store = core->store;
  if (position.lsn() > log::durable_position(store).lsn() && store.is_replicated() &&
      !log::Ancestry(store).has_dropped(position))
    return Code::outcome_unknown;
  if (position.lsn() >= log::log_end(store)) return Code::undone;
  if (log::standing_of(store, incarnation, position) != log::Standing::held) return Code::undone;
  return {};
}

BookStatus Book::status() const {
  const auto core = impl_->view();
  if (core->is_forked()) return {};
  BookStatus status = api::read_status(*core);
  status.position = log::last_position(core->store);
  status.journal = api::read_journal_status(*core, status.followers);
  status.cluster = api::read_cluster_status(*core);
  return status;
}

BookActivity Book::activity() const {
  const auto core = impl_->view();
  if (core->is_forked()) return {};
  BookActivity activity = api::read_activity(*core);
  activity.position = log::last_position(core->store);
  activity.cluster = api::read_cluster_status(*core);
  if (log::is_journaled(core->store)) activity.durable = log::durable_position(core->store);
  return activity;
}

Result<uint32_t> Book::take_over_the_dead() {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (!core->attachment) return Code::read_only;
  return core->attachment->take_over_the_dead();
}

}  // namespace casbook
