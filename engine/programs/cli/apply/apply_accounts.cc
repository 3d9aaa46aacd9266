#include "cli/apply/apply_accounts.h"

#include <casbook/session.h>

namespace casbook::cli {

namespace {

constexpr size_t kOpeningsInPipeline = 1024;

// Others may have opened the account meanwhile, with limits of their own. Or another group serves
// it: its rows may then be retries, and are answered one by one.
bool is_left_to_rows(const Error& error) {
  return error.code == Code::account_exists || error.code == Code::slot_moved;
}

Result<std::vector<PlannedAccount>> open_remote_accounts(RemoteBook& book, const Plan& plan,
                                                         std::span<const AccountOptions> options) {
  std::vector<PlannedAccount> opened;
  for (std::span<const PlannedAccount> rest = plan.new_accounts; !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), kOpeningsInPipeline));
    rest = rest.subspan(batch.size());
    std::vector<std::pair<AccountId, AccountOptions>> asked;
    std::vector<bool> are_unseen;
    for (const PlannedAccount& account : batch) {
      asked.emplace_back(account.id, options[account.ledger]);
      are_unseen.push_back(book.may_exist_unseen(account.id));
    }
    const auto results = book.open_accounts(asked);
    for (size_t i = 0; i < batch.size(); ++i) {
      if (results[i]) opened.push_back(batch[i]);
      if (results[i] || is_left_to_rows(results[i].error())) continue;
      // A payee that the user can neither read nor manage probably exists.
      if (!are_unseen[i] || results[i].error().code != Code::no_permission)
        return results[i].error();
    }
  }
  if (auto answered = book.check_answered(); !answered) return answered.error();
  return opened;
}

}  // namespace

// Read for every ledger before anything is opened: the text may be too fine for one of them.
Result<std::vector<AccountOptions>> options_by_ledger(const Plan& plan, const LimitsText& text) {
  std::vector<AccountOptions> options;
  for (const LedgerInfo& ledger : plan.ledgers) {
    auto limits = parse_limits(text, ledger.scale);
    if (!limits) return limits.error();
    options.push_back({.ledger = ledger.name, .limits = *limits});
  }
  return options;
}

Result<std::vector<PlannedAccount>> open_missing_accounts(const ApplyTarget& target,
                                                          const Plan& plan,
                                                          const LimitsText& limits) {
  auto options = options_by_ledger(plan, limits);
  if (!options) return options.error();
  if (target.remote()) return open_remote_accounts(*target.remote(), plan, *options);
  auto book = Book::attach(target.book(), target.directory());
  if (!book) return book.error();
  auto session = book->open_session();
  if (!session) return session.error();
  std::vector<PlannedAccount> opened;
  for (const PlannedAccount& account : plan.new_accounts) {
    if (book->find_account(account.id)) continue;
    auto done = session->open_account(account.id, (*options)[account.ledger]);
    if (!done && is_left_to_rows(done.error())) continue;
    if (!done) return done.error();
    opened.push_back(account);
  }
  return opened;
}

}  // namespace casbook::cli
