#include "cli/commands/trial_balance.h"

#include <map>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "service/history/history_query.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

// Like a statement, it counts held money as part of the balance.
struct Turnover {
  std::string account;
  std::string ledger;
  uint32_t scale = 0;
  Sum opening = 0;
  Sum debits = 0;
  Sum credits = 0;
  Sum closing = 0;
};

class TrialBalance {
 public:
  TrialBalance(client::CommandBook& book, const TrialBalanceQuery& query)
      : book_(book), query_(query) {}

  // The balances and the payments are read separately, so each proves the other.
  Result<void> read() {
    constexpr int64_t kEndOfTimeMs = 253'402'300'799'000;
    const auto [from_ms, to_ms] = query_.period;
    // Until then, payments from before the period may still become durable between the two reads.
    constexpr int64_t kSettlingMs = 60'000;
    const bool is_start_settled = from_ms && *from_ms < base::wall_clock_ms() - kSettlingMs;
    auto done = service::check_period(query_.period);
    if (done && is_start_settled) done = read_balances(*from_ms, &Turnover::opening);
    if (done) done = read_balances(to_ms.value_or(kEndOfTimeMs), &Turnover::closing);
    const auto add = [this](const service::Turnover& sums) {
      const auto join = [](const auto& words) {
        return Sum{words[1] & INT64_MAX} << 64 | words[0];
      };
      const auto place = places_.find(sums.account);
      if (place == places_.end()) return true;
      lines_[place->second].debits += join(sums.debits);
      lines_[place->second].credits += join(sums.credits);
      return true;
    };
    if (done)
      done = book_.read_items(service::SumTurnover{query_.filter, query_.period, closed_}, add);
    if (!done) return done;
    for (Turnover& line : lines_) {
      const Sum opening = line.closing - line.credits + line.debits;
      if (is_start_settled && line.opening != opening)
        return base::error_of(Code::damaged, "the payments of the account " +
                                                 base::quoted(line.account) +
                                                 " do not lead to its closing balance");
      line.opening = opening;
    }
    return {};
  }

  void print() const {
    Table table({{"kind"},
                 {"account", Align::left, ""},
                 {"ledger"},
                 {"opening", Align::right},
                 {"debits", Align::right},
                 {"credits", Align::right},
                 {"closing", Align::right},
                 {"position", Align::right}},
                query_.as_json, query_.as_csv);
    std::map<std::string, Turnover> totals;
    for (const Turnover& line : lines_) {
      if (!query_.only_totals && !add_line("account", line, table)) return;
      Turnover& total =
          totals.try_emplace(line.ledger, Turnover{"", line.ledger, line.scale}).first->second;
      for (const auto sum :
           {&Turnover::opening, &Turnover::debits, &Turnover::credits, &Turnover::closing})
        total.*sum += line.*sum;
    }
    for (const auto& [ledger, total] : totals) add_line("total", total, table);
    table.finish();
  }

 private:
  Result<void> read_balances(int64_t before_ms, Sum Turnover::* balance) {
    const auto add = [&](const service::AccountDetails& account) {
      const client::AccountView& view = account.view;
      const auto [place, is_new] = places_.try_emplace(view.id, lines_.size());
      if (is_new) lines_.push_back({view.id, view.ledger, view.scale});
      lines_[place->second].*balance = Sum{view.available} + view.held;
      closed_ = view.position;
      return true;
    };
    return book_.read_items(service::ListAccounts{query_.filter, {{}, before_ms}}, add);
  }

  bool add_line(const char* kind, const Turnover& line, Table& table) const {
    return table.add_row([&](auto& object) {
      object["kind"] = kind;
      if (!line.account.empty()) object["account"] = line.account;
      object["ledger"] = line.ledger;
      object["opening"] = format_sum(line.opening, line.scale);
      object["debits"] = format_sum(line.debits, line.scale);
      object["credits"] = format_sum(line.credits, line.scale);
      object["closing"] = format_sum(line.closing, line.scale);
      object["position"] = std::to_string(closed_.value);
    });
  }

  client::CommandBook& book_;
  const TrialBalanceQuery& query_;
  std::vector<Turnover> lines_;  // in the order in which the accounts were opened
  std::unordered_map<std::string, size_t> places_;
  Position closed_;
};

}  // namespace

Result<void> print_trial_balance(client::CommandBook& book, const TrialBalanceQuery& query) {
  if (book.is_sharded())
    return base::bad_argument("--from and --to do not work with a sharded book");
  TrialBalance balance(book, query);
  auto read = balance.read();
  if (read) balance.print();
  return read;
}

}  // namespace casbook::cli
