#include "api/subscription_pages.h"

#include <charconv>

#include "api/held_balances.h"
#include "base/error.h"
#include "base/incarnation_text.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "book/accounts/shown_payments.h"
#include "book/posting_sums.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::api {

std::optional<FollowCursor> parse_follow_cursor(std::string_view text) {
  Position position;
  const auto [rest, failure] =
      std::from_chars(text.data(), text.data() + text.size(), position.value);
  if (failure != std::errc() || (position.value != 0 && position.term() == 0)) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(rest - text.data()));
  if (text.empty()) return FollowCursor{position};
  const auto incarnation = text[0] == ':' ? base::parse_incarnation(text.substr(1)) : std::nullopt;
  return incarnation ? std::optional(FollowCursor{position, *incarnation}) : std::nullopt;
}

std::string format_follow_cursor(const commit::Store& store, Position position) {
  if (position.value == 0) return "0";
  return std::to_string(position.value) + ":" +
         base::format_incarnation(log::Ancestry(store).incarnation_of(position));
}

Position find_history_end(const commit::Store& store) {
  const Position last = log::last_position(store);
  const Position durable = log::durable_position(store);
  return log::is_journaled(store) && durable.lsn() < last.lsn() ? durable : last;
}

// A host of a cluster may be behind the cursor, or have a tail that the cluster will discard.
bool is_cursor_undone(const commit::Store& store, Position cursor, uint64_t incarnation,
                      Position end) {
  if (cursor.value == 0) return false;
  if (cursor.lsn() <= end.lsn())
    return log::standing_of(store, incarnation, cursor) == log::Standing::undone;
  if (store.is_replicated()) return log::Ancestry(store).has_dropped(cursor);
  return cursor.lsn() > log::last_position(store).lsn();
}

Error records_after_cursor_missing() {
  return base::error_of(Code::past_missing,
                        "this host lacks records after the cursor. Ask another host, or continue "
                        "from a later position");
}

std::optional<HeldBalances> read_held_in_ring(const Core& core, std::span<const Account> accounts,
                                              Position at) {
  HeldBalances held;
  if (accounts.empty()) return held;
  if (at.lsn() < log::log_floor(core.store)) return std::nullopt;
  const auto then = book::read_balances(core.store, core.tables, accounts, at);
  if (!then) return std::nullopt;
  for (size_t i = 0; i < accounts.size(); ++i) held[accounts[i].index] = (*then)[i].held;
  return held;
}

PaymentCollector::PaymentCollector(const Core& core, Position after, size_t count_max,
                                   std::function<bool(const AccountInfo&)> accepts)
    : core_(core), count_max_(count_max), accepts_(std::move(accepts)), found_{.last = after} {
  CASBOOK_ASSERT(count_max != 0);
}

bool PaymentCollector::take(const log::Record& record) {
  const std::vector<PaymentInfo> payments = book::read_shown_payments(core_.tables, record);
  for (uint32_t item = 0; item < payments.size() && payments[item].executed; ++item) {
    std::map<uint32_t, size_t> places;
    for (const Posting& posting : book::postings_of(payments[item])) {
      const uint32_t index = posting.account.index;
      if (is_wanted(posting.account) && places.emplace(index, found_.lines[index].size()).second)
        found_.lines[index].push_back(*book::line_of(payments[item], index));
    }
    if (!places.empty()) found_.payments.push_back({payments[item], item, std::move(places)});
  }
  found_.last = record.position;
  return !is_full();
}

Result<void> PaymentCollector::read_ring(uint64_t last_lsn) {
  const auto record = std::make_unique<log::Record>();
  for (uint64_t lsn = last().lsn() + 1; lsn <= last_lsn; ++lsn) {
    const bool is_there = log::fetch(core_.store, lsn, *record) == log::Fetch::got;
    if (!is_there && lsn >= log::log_floor(core_.store))
      return base::error_of(Code::damaged, "the record at LSN " + std::to_string(lsn));
    if (!is_there || !take(*record)) break;
  }
  return {};
}

// One read at the last position serves all accounts, unless the book is sharded and has holds
// without a line.
ScannedPayments PaymentCollector::finish(const HeldReader& read_held) {
  const bool is_sharded = book::SlotTable(core_.store).version() != 0;
  std::vector<Account> changed;
  for (const auto& [index, lines] : found_.lines)
    if (!is_sharded && !peek_held(core_, {index, 0}, last())) changed.push_back({index, 0});
  HeldBalances at_last = read_held(changed, last());
  for (auto& entry : found_.lines) {
    const Account account{entry.first, 0};
    add_held_balances(core_, account, entry.second, [&](Position at) {
      const std::optional<Amount> known = at_last[account.index];
      return known ? known : read_held({&account, 1}, at)[account.index];
    });
  }
  return std::move(found_);
}

bool PaymentCollector::is_wanted(Account account) {
  const auto [known, is_new] = verdicts_.try_emplace(account.index);
  if (!is_new) return known->second;
  const auto info = core_.accounts.info(account);
  // An account that cannot be read must not hide a payment. Naming its accounts fails then.
  known->second = !info || accepts_(*info);
  return known->second;
}

}  // namespace casbook::api
