// CASBOOK.ACCOUNTS and .LEASES. They read whole tables, so another thread does the work.
#include "gateway/accounts/account_reply.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "gateway/payments/lookups.h"
#include "service/execute/reads.h"

namespace casbook::gateway {

namespace {

struct AccountListPage {
  std::vector<AccountInfo> accounts{};
  std::vector<Balance> balances{};
  Position position;
  bool is_last = true;
};

struct AccountListing {
  std::shared_ptr<const Book> book;
  std::shared_ptr<const api::Core> core;
  std::shared_ptr<const User> user;
  uint32_t first_index = 0;
  uint32_t count = 0;
  Position at;

  Result<AccountListPage> operator()() const {
    AccountListPage page{.position = at == Position{} ? book->position() : at};
    std::vector<Account> handles;
    const uint64_t end = core->accounts.accounts_opened();
    for (uint32_t index = first_index; index < end && page.is_last; ++index) {
      auto info = core->accounts.info({index, 0});
      if (!info) return info.error();
      if (!user->has_over_account(Right::read, info->ledger, info->id)) continue;
      page.is_last = handles.size() < count;
      if (!page.is_last) continue;
      handles.push_back(info->account);
      page.accounts.push_back(std::move(*info));
    }
    if (handles.empty()) return page;
    auto balances = book->balances(handles, page.position);
    if (!balances) return balances.error();
    page.balances = std::move(*balances);
    return page;
  }
};

// The cursor is the last account of a page, because an index would count the hidden accounts.
Result<uint32_t> find_first_index(const Query& query) {
  if (query.text_cursor.value_or("").empty()) return uint32_t{0};
  AccountId id;
  if (auto parsed = parse_id("CURSOR", *query.text_cursor, id); !parsed) return parsed.error();
  const auto last = find_account(query.call, id, Right::read);
  if (!last) return last.error();
  return last->account.index + 1;
}

Result<void> run_accounts(Call& call) {
  static constexpr auto kOptions =
      level_options_and(kTextCursorOption, kCountOption, kPositionOption<Query>);
  Query query{call};
  const auto allowed = call.user().expect(Right::read);
  if (auto begun = begin_reading_here(query, 1, kOptions, allowed); !begun) return begun;
  if (slots_of(call.service))
    return base::bad_argument("the accounts of a sharded deployment have no common position");
  const auto first_index = find_first_index(query);
  if (!first_index) return first_index.error();
  const auto page = call.offload(
      call.service.ring_jobs, std::to_string(call.service.file_number),
      AccountListing{call.file->share_book(), call.file->share_core(), call.client.user,
                     *first_index, query.count, query.position.value_or(Position{})});
  if (!page) return page.error();
  call.reply.map(3).text("next").text(page->is_last ? "" : page->accounts.back().id.value.text());
  call.reply.text("position").position(page->position);
  call.reply.text("accounts").array(page->accounts.size());
  for (size_t i = 0; i < page->accounts.size(); ++i)
    write_account(call, service::view_account(page->accounts[i], page->balances[i]));
  return {};
}

// A page never ends between the holders of one name.
Result<std::vector<LeaseInfo>> read_lease_page(const Book& book,
                                               const std::optional<std::string>& after,
                                               size_t count) {
  CASBOOK_ASSERT(count > 0);
  std::vector<LeaseInfo> leases = book.leases();
  std::erase_if(leases, [&](const LeaseInfo& lease) { return lease.name <= after; });
  std::ranges::sort(leases, {}, &LeaseInfo::name);
  size_t end = std::min(count, leases.size());
  while (end < leases.size() && leases[end].name == leases[end - 1].name) ++end;
  leases.resize(end);
  return leases;
}

void write_lease(Reply& reply, const LeaseInfo& lease) {
  reply.map(16).text("name").text(lease.name);
  reply.text("value").text(lease.value);
  reply.text("token").position(lease.lease.token);
  reply.text("owner_id").text(std::to_string(lease.owner_id));
  reply.text("detached").integer(lease.detached);
  reply.text("owner_alive").integer(lease.owner_alive);
  reply.text("pid").integer(lease.pid);
  reply.text("count").integer(lease.count);
  reply.text("waiters").integer(lease.waiters);
  reply.text("remaining_ns").integer(lease.remaining.count());
  reply.text("since_ms").integer(lease.since_ms);
  reply.text("until_ms").integer(lease.until_ms);
  reply.text("shared").integer(lease.shared);
  reply.text("revoking").integer(lease.revoking);
  reply.text("permits").integer(lease.permits);
  reply.text("line").array(lease.line.size());
  for (const LeaseWaiter& waiter : lease.line) {
    reply.map(4).text("pid").integer(waiter.pid);
    reply.text("owner_id").text(std::to_string(waiter.owner_id));
    reply.text("permits").integer(waiter.permits);
    reply.text("waited_ns").integer(waiter.waited.count());
  }
}

// A stored name does not show whose long key it is a part of, so a prefix cannot be applied.
Result<void> run_leases(Call& call) {
  static constexpr auto kOptions = level_options_and(kTextCursorOption, kCountOption);
  Query query{call};
  const auto allowed = call.user().expect_unrestricted_read();
  if (auto begun = begin_reading_here(query, 1, kOptions, allowed); !begun) return begun;
  const auto leases = call.offload(
      call.service.ring_jobs, std::to_string(call.service.file_number),
      [book = call.file->share_book(), after = std::optional<std::string>(query.text_cursor),
       count = query.count] { return read_lease_page(*book, after, count); });
  if (!leases) return leases.error();
  call.reply.array(leases->size());
  for (const LeaseInfo& lease : *leases) write_lease(call.reply, lease);
  return {};
}

constexpr Command kListingCommands[] = {
    {"casbook.accounts", -1, run_accounts},
    {"casbook.leases", -1, run_leases},
};

}  // namespace

Commands listing_commands() { return kListingCommands; }

}  // namespace casbook::gateway
