#include "workload/reconciler.h"

namespace casbook::workload {

void Reconciler::take(const Payment& payment, Answer told) {
  const auto found = book_.lookup(payment.id());
  const bool is_executed = found && found->executed;
  result_.in_book += is_executed;
  result_.executed += told.is_executed();
  if (told.is_none() ? is_executed : told.is_executed()) balances_.apply(payment);
  if (told.is_none()) return;
  const auto wrong = [&](uint64_t& count, const char* what) {
    note(count, "payment " + payment.id().value.text() + " " + what);
  };
  if (told.is_stale()) {
    if (found) wrong(result_.stale_in_book, "was refused as stale but is in the book");
  } else if (!found) {
    wrong(result_.missing, "was acknowledged but is not in the book");
  } else if (is_executed != told.is_executed() || found->position != told.position()) {
    wrong(result_.different, "is in the book with a different result");
  }
}

void Reconciler::check_balances() {
  const auto snapshot = book_.snapshot();
  if (!snapshot) return note(result_.wrong_balances, "snapshot: " + snapshot.error().message());
  for (const std::string& difference : balances_.differences_from(*snapshot))
    note(result_.wrong_balances, difference);
  if (snapshot->accounts.size() < balances_.accounts())
    note(result_.wrong_balances, "accounts are missing");
}

void Reconciler::check_balance(Account account) {
  const auto is = book_.balance(account);
  if (!is) return note(result_.wrong_balances, "balance: " + is.error().message());
  const BookSnapshot one{is->position, {{account, is->available, is->held}}};
  for (const std::string& difference : balances_.differences_from(one))
    note(result_.wrong_balances, difference);
}

void Reconciler::note(uint64_t& count, const std::string& problem) {
  constexpr size_t kProblemsMax = 10;
  ++count;
  if (result_.problems.size() < kProblemsMax) result_.problems.push_back(problem);
}

}  // namespace casbook::workload
