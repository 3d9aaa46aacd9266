#include "gateway/history/payment_scan.h"

#include <algorithm>
#include <unordered_map>

#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "history/timeline.h"
#include "log/log_reader.h"

namespace casbook::gateway {

namespace {

history::Range range_of(Position after, uint64_t last_lsn) {
  CASBOOK_ASSERT(after.lsn() < last_lsn);
  return {after.lsn() + 1, std::min(last_lsn, after.lsn() + kRecordsInScanMax)};
}

history::Range range_of(const PaymentScan& scan) {
  CASBOOK_ASSERT(scan.count_max != 0);
  return range_of(scan.after, scan.last_lsn);
}

api::PaymentCollector make_collector(const PaymentScan& scan) {
  return {*scan.core, scan.after, scan.count_max,
          [&scan](const AccountInfo& account) { return scan.filter.accepts(account); }};
}

ScannedPayments finish_scan(const PaymentScan& scan, api::PaymentCollector& collector) {
  return collector.finish([&](std::span<const Account> accounts, Position at) {
    return service::read_held(scan.core, accounts, at);
  });
}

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
  api::PaymentCollector collector = make_collector(scan);
  if (auto read = collector.read_ring(range_of(scan).last); !read) return read.error();
  return finish_scan(scan, collector);
}

Result<ScannedPayments> scan_history(const PaymentScan& scan) {
  history::Timeline timeline(scan.core);
  if (auto opened = timeline.open(history::Timeline::Tail::omitted); !opened) return opened.error();
  const history::Range range = range_of(scan);
  if (!timeline.has(range)) return api::records_after_cursor_missing();
  api::PaymentCollector collector = make_collector(scan);
  const auto read =
      timeline.read(range, [&](const log::Record& one) { return collector.take(one); });
  if (!read) return read.error();
  return finish_scan(scan, collector);
}

std::optional<PaidAccounts> find_paid_accounts(const api::Core& core, const UserList& users,
                                               Position after, uint64_t last_lsn) {
  const history::Range range = range_of(after, last_lsn);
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
