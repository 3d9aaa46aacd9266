// Compares an import with the book, and opens and changes its accounts.
#include "files/import/account_import.h"

#include <set>

#include "base/error.h"
#include "base/quote.h"
#include "files/forecast/apply_check.h"
#include "files/formats/table_reader.h"
#include "files/plan/id_uses.h"
#include "support/notices.h"

namespace casbook::files {

namespace {

Error refuse_account(const ImportedAccount& account, const std::string& why) {
  const std::string text = "the account " + base::quoted(account.id) + " " + why;
  return account.line == 0 ? base::bad_argument(text) : refuse_line(account.line, text);
}

Error name_account(Error error, const ImportedAccount& account) {
  error.detail = "account " + base::quoted(account.id) + ": " + base::cause_of(error);
  return error;
}

// Returns for each step whether the book has an answer under its ID.
Result<std::vector<bool>> find_answered_steps(const Plan& stage, client::CommandBook& book) {
  std::vector<bool> is_answered;
  std::vector<PaymentId> ids;
  const auto look_up = [&]() -> Result<void> {
    const auto uses = find_id_uses(book, ids);
    if (!uses) return uses.error();
    for (size_t i = 0; i < ids.size(); ++i)
      if ((*uses)[i] != IdUse::unused) is_answered[is_answered.size() - ids.size() + i] = true;
    ids.clear();
    return {};
  };
  auto read = read_steps(stage, [&](const Step& step) {
    is_answered.push_back(false);
    ids.push_back(*PaymentId::parse(step.rows[0].own_id(stage.form.header)));
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (read) read = look_up();
  return read ? Result(std::move(is_answered)) : read.error();
}

}  // namespace

Result<void> ImportRun::take_account(size_t place, const client::AccountView& info) {
  const ImportedAccount& account = accounts_[place];
  const bool is_added = account.line == 0;
  Progress& progress = progress_[place];
  progress.exists = true;
  progress.expected = Sum{info.available} + info.held;
  progress.has_final_limits = is_added || info.limits == account.limits;
  progress.has_final_state = is_added || (account.is_closed ? info.closed
                                                            : account.frozen == Frozen::no ||
                                                                  info.frozen == account.frozen);
  progress.has_final_balance =
      is_added || (info.available == account.available && info.held == account.held);
  progress.is_blocked = info.closed || info.frozen != Frozen::no;
  progress.has_money = !is_added && (info.available != 0 || info.held != 0);
  if (info.ledger != plan_.file.ledgers[account.ledger].name)
    return refuse_account(account, "exists in the ledger " + info.ledger);
  if (!is_added && info.code != account.code)
    return refuse_account(account, "exists with the code " + std::to_string(info.code));
  if (progress.has_final_limits || info.limits == plan_.interim_limits[place]) return {};
  return refuse_account(
      account, "exists with min_available " + format_limit(info.limits.min_available, info.scale) +
                   " and max_available " + format_limit(info.limits.max_available, info.scale));
}

Result<void> ImportRun::read_accounts(client::CommandBook& book) {
  progress_.assign(accounts_.size(), {});
  Result<void> taken;
  const auto add = [&](const service::AccountDetails& listed) {
    const auto place = plan_.file.places.find(key_of(listed.view.id));
    if (place != plan_.file.places.end()) taken = take_account(place->second, listed.view);
    return static_cast<bool>(taken);
  };
  const auto listed = book.read_items(service::ListAccounts{}, add);
  return listed ? taken : listed;
}

Result<void> ImportRun::compare_stage(client::CommandBook& book, size_t stage, bool has_begun) {
  Plan& plan = plan_.stages[stage];
  if (plan.rows == 0) return {};
  const auto is_answered = find_answered_steps(plan, book);
  if (!is_answered) return is_answered.error();
  unpaid_steps_ += std::ranges::count(*is_answered, false);
  Result<void> sound;
  const auto note = [&](uint64_t place, const Step& step, const Error* why) {
    const bool is_paid = (*is_answered)[place];
    if (sound && is_paid && why)
      sound = refuse_step(stage, step.rows[0].line,
                          "the book has another answer under the payment ID " +
                              base::quoted(step.rows[0].own_id(plan.form.header)) + " (" +
                              why->message() + ")");
    for (const PlannedRow& row : step.rows) {
      const OrderText text = plan.form.header.text_of(row.fields);
      const bool moves_money = !is_paid && stage != ImportPlan::kHolds;
      const Sum amount =
          moves_money ? *parse_posted_amount(row.amount, plan.ledgers[row.ledger].scale) : 0;
      for (const auto& [id, change] :
           {std::pair(text.debit_account, -amount), std::pair(text.credit_account, amount)}) {
        if (id.empty()) continue;
        Progress& progress = progress_[plan_.file.places.at(key_of(id))];
        (is_paid ? progress.has_paid_step : progress.has_unpaid_step) = true;
        progress.expected += change;
      }
    }
  };
  if (!has_begun && std::ranges::count(*is_answered, true) == 0) return {};
  const auto recalled = recall_answers(plan, book, note);
  return recalled ? sound : recalled;
}

// An earlier form of the file may have had a balance where this one has none.
Result<void> ImportRun::expect_no_other_openings(client::CommandBook& book) const {
  std::vector<size_t> places;
  for (size_t i = 0; i < accounts_.size(); ++i)
    if (progress_[i].exists && !plan_.has_opening[i]) places.push_back(i);
  for (size_t first = 0; first < places.size(); first += kIdsInQuery) {
    std::vector<PaymentId> ids;
    for (size_t i = first; i < std::min(places.size(), first + kIdsInQuery); ++i)
      ids.push_back(*PaymentId::parse(make_opening_id(accounts_[places[i]])));
    const auto uses = find_id_uses(book, ids);
    if (!uses) return uses.error();
    for (size_t i = 0; i < ids.size(); ++i)
      if ((*uses)[i] == IdUse::taken)
        return refuse_account(accounts_[places[first + i]], "was imported with another balance");
  }
  return {};
}

// A file whose accounts were renamed would bring the same money in again.
Result<void> ImportRun::expect_no_other_import(client::CommandBook& book) const {
  std::set<std::string> ledgers;  // that have had an import, and get further opening balances
  for (size_t i = 0; i < accounts_.size(); ++i)
    if (is_counter_account(accounts_[i].id) && progress_[i].exists && progress_[i].has_unpaid_step)
      ledgers.insert(plan_.file.ledgers[accounts_[i].ledger].name);
  if (plan_.is_partial || ledgers.empty()) return {};
  std::vector<ImportedAccount> others;
  const auto add = [&](const service::AccountDetails& listed) {
    if (ledgers.contains(listed.view.ledger) && !plan_.file.places.contains(key_of(listed.view.id)))
      others.push_back({listed.view.id});
    return true;
  };
  if (auto listed = book.read_items(service::ListAccounts{}, add); !listed) return listed;
  for (size_t first = 0; first < others.size(); first += kIdsInQuery) {
    std::vector<PaymentId> ids;
    std::vector<size_t> places;
    for (size_t i = first; i < std::min(others.size(), first + kIdsInQuery); ++i)
      if (const auto id = PaymentId::parse(make_opening_id(others[i]))) {
        ids.push_back(*id);
        places.push_back(i);
      }
    const auto uses = find_id_uses(book, ids);
    if (!uses) return uses.error();
    for (size_t i = 0; i < ids.size(); ++i)
      if ((*uses)[i] != IdUse::unused)
        return refuse_account(
            others[places[i]],
            "was imported earlier and is not in this file, so the file may repeat "
            "that import under other names. To add another part of a ledger, pass --partial");
  }
  return {};
}

// This also refuses a corrected file whose new IDs would repeat what its earlier form has paid.
Result<void> ImportRun::expect_right_outcome(size_t place) const {
  const ImportedAccount& account = accounts_[place];
  const Progress& progress = progress_[place];
  const Sum wanted = Sum{account.available} + account.held;
  const uint32_t scale = plan_.file.ledgers[account.ledger].scale;
  const bool is_free = plan_.is_partial && is_counter_account(account.id);
  if (!progress.has_unpaid_step || is_free || progress.expected == wanted) return {};
  return refuse_account(account, "would have " + format_sum(progress.expected, scale) +
                                     " instead of " + format_sum(wanted, scale) +
                                     ". Another form of these files was imported, or other "
                                     "payments have changed its balance" +
                                     (is_counter_account(account.id)
                                          ? ". To add another part of a ledger, pass --partial"
                                          : ""));
}

Result<uint64_t> ImportRun::compare(client::CommandBook& book) {
  auto done = read_accounts(book);
  const auto missing =
      static_cast<uint64_t>(std::ranges::count(progress_, false, &Progress::exists));
  for (size_t stage = 0; stage < plan_.stages.size() && done; ++stage)
    done = compare_stage(book, stage, missing < accounts_.size());
  if (done) done = expect_no_other_openings(book);
  if (!done) return done.error();
  const bool is_repeated = std::ranges::any_of(progress_, &Progress::has_paid_step);
  const auto may_lack_ids = book.may_lack_ids();
  if (!may_lack_ids) return may_lack_ids.error();
  for (size_t i = 0; i < accounts_.size(); ++i) {
    const Progress& progress = progress_[i];
    if (!progress.exists) continue;
    if (progress.has_unpaid_step && progress.is_blocked)
      return refuse_account(accounts_[i], "exists, and is closed or frozen");
    if (auto right = expect_right_outcome(i); !right) return right.error();
    if (progress.has_money && !is_repeated && !progress.has_final_balance)
      return refuse_account(accounts_[i], "exists, and has money that is not from this import");
    if (progress.has_unpaid_step && *may_lack_ids && accounts_[i].line != 0)
      return refuse_account(accounts_[i], "exists, and the book may have forgotten its import");
  }
  done = expect_no_other_import(book);
  return done ? Result(missing) : done.error();
}

// The book opens a list of accounts with the same options in one call.
Result<void> ImportRun::open_accounts(client::CommandBook& book) {
  constexpr size_t kSortedAccountsMax = 16'384;
  const auto options_of = [this](size_t place) {
    const AccountLimits& limits = plan_.interim_limits[place];
    return std::tie(accounts_[place].ledger, accounts_[place].code, limits.min_available,
                    limits.max_available);
  };
  for (size_t first = 0; first < accounts_.size(); first += kSortedAccountsMax) {
    show_progress("opening", first, accounts_.size());
    std::vector<size_t> places;
    for (size_t i = first; i < std::min(accounts_.size(), first + kSortedAccountsMax); ++i)
      if (!progress_[i].exists) places.push_back(i);
    std::ranges::stable_sort(places, {}, options_of);
    for (std::span rest(places); !rest.empty();) {
      std::vector<AccountId> ids;
      while (ids.size() < rest.size() && options_of(rest[ids.size()]) == options_of(rest[0]))
        ids.push_back(*AccountId::parse(accounts_[rest[ids.size()]].id));
      const ImportedAccount& account = accounts_[rest[0]];
      const auto results = book.open_accounts(ids, {plan_.file.ledgers[account.ledger].name,
                                                    plan_.interim_limits[rest[0]], account.code});
      for (size_t i = 0; i < results.size(); ++i)
        if (!results[i]) return name_account(results[i].error(), accounts_[rest[i]]);
      rest = rest.subspan(ids.size());
    }
  }
  return book.check_answered();
}

Result<void> ImportRun::finish_accounts(client::CommandBook& book,
                                        const std::function<Result<void>()>& confirm_turn) {
  // A change has no guard. So it depends on a reading that was made during this run's turn.
  const auto send = [&](const auto& request) {
    const auto before = book.read_account(*AccountId::parse(request.account));
    const auto confirmed = before ? confirm_turn() : before.error();
    return confirmed ? book.change(request, &*before) : confirmed;
  };
  for (size_t i = 0; i < accounts_.size(); ++i) {
    show_progress("finishing", i, accounts_.size());
    const ImportedAccount& account = accounts_[i];
    const Progress& progress = progress_[i];
    client::ChangeAccount change{account.id};
    if (progress.exists ? !progress.has_final_limits : plan_.interim_limits[i] != account.limits)
      change.bounds = client::bounds_of(account.limits);
    // After a complete import, an account may have been unfrozen or reopened in order to use it.
    const bool needs_state =
        !progress.has_final_state &&
        (!progress.exists || progress.has_unpaid_step || progress.has_final_balance ||
         (unpaid_steps_ > 0 && !account.is_closed));
    if (!progress.has_final_state && !needs_state)
      notify_user("warning: the account " + base::quoted(account.id) +
                  " has been used, and is not " + (account.is_closed ? "closed" : "frozen"));
    if (needs_state && account.frozen != Frozen::no) change.frozen = account.frozen;
    auto done = change.bounds || change.frozen ? send(change) : Result<void>();
    if (done && needs_state && account.is_closed) done = send(client::CloseAccount{account.id});
    if (!done) return name_account(done.error(), account);
  }
  return {};
}

Result<uint64_t> ImportRun::verify(client::CommandBook& book) {
  Error undone = base::error_of(Code::undone, "a recovery or failover undid a part of the import");
  if (auto read = read_accounts(book); !read) return read.error();
  uint64_t differences = 0;
  for (const Progress& progress : progress_) {
    if (!progress.has_final_limits || (progress.has_final_balance && !progress.has_final_state))
      return undone;
    differences += !progress.has_final_balance;
  }
  // Old payments can leave all balances as they were.
  for (const Plan& stage : plan_.stages) {
    if (differences == 0 && &stage != &plan_.stages[ImportPlan::kPayments]) continue;
    const auto is_answered = find_answered_steps(stage, book);
    if (!is_answered) return is_answered.error();
    if (std::ranges::count(*is_answered, false) > 0) return undone;
  }
  return differences;
}

}  // namespace casbook::files
