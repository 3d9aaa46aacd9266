// Compares a book with the files from which it was imported.
#include "files/import/account_import.h"

#include "files/forecast/apply_check.h"

namespace casbook::files {

namespace {

using AccountCells = std::array<std::pair<const char*, std::string>, 7>;

AccountCells list_account_cells(const ImportedAccount& account, const LedgerInfo& ledger) {
  constexpr const char* kStates[] = {"open", "frozen:debits", "frozen:credits", "frozen"};
  return {{{"ledger", ledger.name},
           {"available", format_amount(account.available, ledger.scale)},
           {"held", format_amount(account.held, ledger.scale)},
           {"min_available", format_limit(account.limits.min_available, ledger.scale)},
           {"max_available", format_limit(account.limits.max_available, ledger.scale)},
           {"code", std::to_string(account.code)},
           {"state", account.is_closed ? "closed" : kStates[std::to_underlying(account.frozen)]}}};
}

}  // namespace

Result<void> compare_with_book(const AccountsFile& file, const Plan& payments, bool is_partial,
                               client::CommandBook& book,
                               const std::function<void(const ImportDifference&)>& report) {
  std::set<std::string> ledgers;
  for (const ImportedAccount& account : file.accounts)
    ledgers.insert(file.ledgers[account.ledger].name);
  std::vector<bool> is_found(file.accounts.size());
  const auto add = [&](const service::AccountDetails& details) {
    const client::AccountView& info = details.view;
    const std::string& id = info.id;
    const auto place = file.places.find(key_of(id));
    if (place == file.places.end()) {
      const bool is_expected = is_counter_account(id) && info.available == 0;
      if (!is_partial && !is_expected && ledgers.contains(info.ledger))
        report({0, id, "account", "missing", "exists"});
      return true;
    }
    is_found[place->second] = true;
    const ImportedAccount& account = file.accounts[place->second];
    const AccountCells wanted = list_account_cells(account, file.ledgers[account.ledger]);
    const AccountCells found = list_account_cells(
        {id, 0, 0, info.code, info.available, info.held, info.limits, info.frozen, info.closed},
        {.name = info.ledger, .scale = info.scale});
    for (size_t i = 0; i < wanted.size(); ++i)
      if (wanted[i] != found[i])
        report({account.line, account.id, wanted[i].first, wanted[i].second, found[i].second});
    return true;
  };
  auto listed = book.read_items(service::ListAccounts{}, add);
  for (size_t i = 0; listed && i < is_found.size(); ++i)
    if (!is_found[i])
      report({file.accounts[i].line, file.accounts[i].id, "account", "exists", "missing"});
  if (!listed || payments.rows == 0) return listed;
  return recall_answers(payments, book, [&](uint64_t, const Step& step, const Error* why) {
    if (why)
      report({step.rows[0].line, std::string(step.rows[0].own_id(payments.form.header)), "payment",
              "paid", code_name(why->code)});
  });
}

}  // namespace casbook::files
