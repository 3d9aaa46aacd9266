#include "demo/risk.h"

#include <cstdio>

#include "demo/economy.h"
#include "workload/balances.h"

namespace casbook::demo {

namespace {

constexpr int64_t kPauseUs = 5'000;  // leaves the processors to those who pay

bool has_credit_line(const Economy& economy, Account account) {
  if (account == economy.bank) return true;
  for (const Account& employer : economy.employers)
    if (account == employer) return true;
  return false;
}

// What is wrong with a snapshot, or an empty string: money is conserved (all accounts sum to zero)
// and nobody without a credit line is below zero.
std::string find_violation(const Economy& economy, const BookSnapshot& snapshot) {
  for (const AccountBalance& balance : snapshot.accounts)
    if (balance.available < 0 && !has_credit_line(economy, balance.account))
      return "account " + std::to_string(balance.account.index) + " is at " +
             format_amount(balance.available, kScale);
  return workload::find_money_made(snapshot);
}

// Notes what the snapshot shows. A violation is said once on standard error and counted.
void judge(const Economy& economy, const BookSnapshot& snapshot, RiskBoard& board) {
  std::string violation = find_violation(economy, snapshot);
  if (snapshot.position.value < board.position.load())
    violation = "the snapshot is older than the previous one";
  if (!violation.empty()) {
    if (board.violations.load() == 0)
      std::fprintf(stderr, "risk: at position %llu: %s\n",
                   static_cast<unsigned long long>(snapshot.position.value), violation.c_str());
    board.violations.add();
  }
  board.position.store(snapshot.position.value);
  board.snapshots.add();
}

}  // namespace

int run_risk(const Setting& setting) {
  auto book = Book::observe(setting.book, setting.directory);
  if (!book) return fail("risk", book.error());
  RiskBoard& board = setting.records.board().risk;
  wait_for_start(setting.records.board(), board.pulse);
  while (!setting.records.board().stopping.load()) {
    auto snapshot = book->snapshot();
    board.pulse.add();
    if (snapshot) {
      judge(setting.economy, *snapshot, board);
    } else if (snapshot.error().code == Code::overrun) {
      board.overruns.add();
    } else {
      return fail("risk", snapshot.error());
    }
    sleep_us(kPauseUs);
  }
  return 0;
}

}  // namespace casbook::demo
