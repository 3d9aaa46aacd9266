#include "files/sending/apply_accounts.h"

namespace casbook::files {

namespace {

// Others may have opened the account meanwhile, with limits of their own. Or another group serves
// it: its rows may then be retries, and are answered one by one.
bool is_left_to_rows(const Error& error) {
  return error.code == Code::account_exists || error.code == Code::slot_moved;
}

// Returns the result for each of the accounts. It sends one list for each ledger.
std::vector<Result<void>> open_by_ledger(client::CommandBook& book, std::span<const PlannedAccount> accounts,
                                         std::span<const AccountOptions> options) {
  std::vector<std::vector<AccountId>> ids(options.size());
  for (const PlannedAccount& account : accounts) ids[account.ledger].push_back(account.id);
  std::vector<std::vector<Result<void>>> by_ledger(options.size());
  for (size_t i = 0; i < options.size(); ++i)
    if (!ids[i].empty()) by_ledger[i] = book.open_accounts(ids[i], options[i]);
  std::vector<size_t> taken(options.size());
  std::vector<Result<void>> results;
  for (const PlannedAccount& account : accounts)
    results.push_back(by_ledger[account.ledger][taken[account.ledger]++]);
  return results;
}

}  // namespace

// Read for every ledger before anything is opened: the text may be too fine for one of them.
Result<std::vector<AccountOptions>> options_by_ledger(const Plan& plan, const service::LimitsText& text) {
  std::vector<AccountOptions> options;
  for (const LedgerInfo& ledger : plan.ledgers) {
    auto limits = service::parse_limits(text, ledger.scale);
    if (!limits) return limits.error();
    options.push_back({.ledger = ledger.name, .limits = *limits});
  }
  return options;
}

// The wait for the file's payments also covers the openings.
Result<std::vector<PlannedAccount>> open_missing_accounts(client::CommandBook& book,
                                                          const Plan& plan,
                                                          const service::LimitsText& limits) {
  auto options = options_by_ledger(plan, limits);
  if (!options) return options.error();
  std::vector<PlannedAccount> missing;
  std::vector<bool> are_unseen;
  for (const PlannedAccount& account : plan.new_accounts) {
    if (book.local() && book.find_account(account.id)) continue;
    missing.push_back(account);
    are_unseen.push_back(book.may_exist_unseen(account.id));
  }
  const auto results = open_by_ledger(book, missing, *options);
  std::vector<PlannedAccount> opened;
  for (size_t i = 0; i < missing.size(); ++i) {
    if (results[i]) opened.push_back(missing[i]);
    if (results[i] || is_left_to_rows(results[i].error())) continue;
    // A payee that the user can neither read nor manage probably exists.
    if (!are_unseen[i] || results[i].error().code != Code::no_permission) return results[i].error();
  }
  if (auto answered = book.check_answered(); !answered) return answered.error();
  return opened;
}

}  // namespace casbook::files
