#include "gateway/history/payment_scan.h"

#include <algorithm>
#include <set>
#include <unordered_map>

#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "history/timeline.h"
#include "log/log_reader.h"

namespace casbook::gateway {

namespace {

past::Range range_of(Position after, uint64_t last_lsn) {
  CASBOOK_ASSERT(after.lsn() < last_lsn);
  return {after.lsn() + 1, std::min(last_lsn, after.lsn() + kRecordsInScanMax)};
}

past::Range range_of(const PaymentScan& scan) {
  CASBOOK_ASSERT(scan.count_max != 0);
  return range_of(scan.after, scan.last_lsn);
}

class PaymentSieve {
 public:
  explicit PaymentSieve(const PaymentScan& scan) : scan_(scan), found_{.last = scan.after} {}

  // Returns whether it wants the next record.
  bool take(const log::Record& record) {
    const std::vector<PaymentInfo> payments = book::read_payments(scan_.core->tables, record);
    for (uint32_t item = 0; item < payments.size() && payments[item].executed; ++item) {
      std::set<uint32_t> followed;
      for (const Posting& posting : book::postings_of(payments[item]))
        if (is_wanted(posting.account)) followed.insert(posting.account.index);
      for (const uint32_t index : followed)
        found_.lines[index].push_back(*book::line_of(payments[item], index));
      if (!followed.empty()) found_.payments.emplace_back(payments[item], item);
    }
    found_.last = record.position;
    return found_.payments.size() < scan_.count_max;
  }
  ScannedPayments finish() {
    service::add_held_balances(scan_.core, found_.lines, found_.last);
    return std::move(found_);
  }

 private:
  bool is_wanted(Account account) {
    const auto [known, is_new] = verdicts_.try_emplace(account.index);
    if (!is_new) return known->second;
    const auto info = scan_.core->accounts.info(account);
    // An account that cannot be read must not hide a payment. Writing the reply fails then.
    known->second = !info || scan_.filter.accepts(*info);
    return known->second;
  }

  const PaymentScan& scan_;
  ScannedPayments found_;
  std::unordered_map<uint32_t, bool> verdicts_;
};

void collect_paid_accounts(const api::Core& core, const log::Record& record,
                           std::unordered_map<uint32_t, Account>& accounts) {
  for (const PaymentInfo& payment : book::read_payments(core.tables, record))
    for (const Posting& posting : book::postings_of(payment))
      if (payment.executed) accounts.try_emplace(posting.account.index, posting.account);
}

}  // namespace

bool PaymentFilter::accepts(const AccountInfo& account) const {
  return user->has_over_account(Right::read, account.ledger, account.id) &&
         (accounts.empty() || std::ranges::count(accounts, account.id) != 0);
}

Result<ScannedPayments> scan_ring(const PaymentScan& scan) {
  const past::Range range = range_of(scan);
  const auto record = std::make_unique<log::Record>();
  PaymentSieve sieve(scan);
  for (uint64_t lsn = range.first; lsn <= range.last; ++lsn) {
    const bool is_there = log::fetch(scan.core->store, lsn, *record) == log::Fetch::got;
    if (!is_there && lsn >= log::log_floor(scan.core->store))
      return base::error_of(Code::damaged, "the record at LSN " + std::to_string(lsn));
    if (!is_there || !sieve.take(*record)) break;
  }
  return sieve.finish();
}

Result<ScannedPayments> scan_history(const PaymentScan& scan) {
  past::Timeline timeline(scan.core);
  if (auto opened = timeline.open(past::Timeline::Tail::omitted); !opened) return opened.error();
  const past::Range range = range_of(scan);
  if (!timeline.has(range))
    return base::error_of(Code::past_missing,
                          "this host lacks records after the cursor. Ask another host, or continue "
                          "from a later position");
  PaymentSieve sieve(scan);
  const auto read = timeline.read(range, [&](const log::Record& one) { return sieve.take(one); });
  if (!read) return read.error();
  return sieve.finish();
}

std::optional<PaidAccounts> find_paid_accounts(const api::Core& core, const UserList& users,
                                               Position after, uint64_t last_lsn) {
  const past::Range range = range_of(after, last_lsn);
  const auto record = std::make_unique<log::Record>();
  std::unordered_map<uint32_t, Account> accounts;
  for (uint64_t lsn = range.first; lsn <= range.last; ++lsn) {
    if (log::fetch(core.store, lsn, *record) != log::Fetch::got) return std::nullopt;
    collect_paid_accounts(core, *record, accounts);
  }
  PaidAccounts paid{{}, {}, record->position, range.last < last_lsn};
  std::vector<AccountInfo> infos;
  for (const auto& [index, account] : accounts) {
    const auto info = core.accounts.info(account);
    if (!info) return std::nullopt;
    paid.keys.push_back(key_of_account(info->id));
    if (!users.empty()) infos.push_back(*info);
  }
  for (const auto& user : users) {
    const PaymentFilter filter{user, {}};
    if (std::ranges::any_of(infos, [&](const AccountInfo& info) { return filter.accepts(info); }))
      paid.readers.push_back(user);
  }
  return paid;
}

}  // namespace casbook::gateway
