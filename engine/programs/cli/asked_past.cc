#include "cli/asked_past.h"

#include <charconv>

#include "base/error.h"
#include "base/quote.h"
#include "shared/output.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

std::string check_time(const std::string& text) {
  if (parse_time(text)) return "";
  return "expected a day or a time, like 2026-03-01 or 2026-03-01T12:30+01:00, got " +
         base::quoted(text);
}

std::optional<Position> parse_position(const std::string& text) {
  Position position;
  const auto [rest, failure] =
      std::from_chars(text.data(), text.data() + text.size(), position.value);
  if (failure != std::errc() || rest != text.data() + text.size()) return {};
  return position;
}

Position find_omitted_tail(const past::Past& past, uint64_t last_lsn) {
  return past.has_undurable_tail() && last_lsn >= past.end().lsn() ? past.end() : Position{};
}

Result<uint64_t> find_lsn(past::Past& past, const AskedMoment& at) {
  if (at.before_ms) return past.find_cut(*at.before_ms);
  const auto record = past.fetch(at.position);
  if (!record) return record.error();
  return at.position.lsn();
}

}  // namespace

CLI::Option* add_time(CLI::App& command, const char* name,
                      const std::function<void(const std::string&)>& store, const char* purpose) {
  return command.add_option_function<std::string>(name, store, purpose)
      ->type_name("DATE")
      ->check(check_time, "", "");
}

void add_period(CLI::App& command, AskedPeriod& period) {
  const auto from = [&period](const std::string& text) { period.from_ms = parse_time(text); };
  const auto to = [&period](const std::string& text) {
    period.to_ms = *parse_time(text) + (is_whole_day(text) ? kDayMs : 0);
  };
  add_time(command, "--from", from, "First day or time to include (UTC unless it has an offset)");
  add_time(command, "--to", to, "Last day to include, or first time to exclude");
}

Result<void> check_period(const AskedPeriod& asked) {
  if (asked.from_ms && asked.to_ms && *asked.to_ms <= *asked.from_ms)
    return base::bad_argument("--to: expected a later time than --from");
  return {};
}

void warn_of_omissions(const std::string& gaps, Position durable_end) {
  if (!gaps.empty()) print_error("warning: the output begins after a gap in the history: " + gaps);
  if (durable_end != Position{})
    print_error("warning: the records after position " + std::to_string(durable_end.value) +
                " are omitted because they are not durable yet");
}

Result<past::Period> find_period(past::Past& past, const AskedPeriod& asked) {
  if (auto checked = check_period(asked); !checked) return checked.error();
  auto period = past.find_period(asked.from_ms, asked.to_ms);
  if (!period) return lookup::explain_past(past, period.error());
  const bool is_behind_gap = !asked.from_ms && period->after != 0;
  warn_of_omissions(is_behind_gap ? lookup::describe_gaps(past) : "",
                    find_omitted_tail(past, period->until));
  return period;
}

CLI::Option* add_moment(CLI::App& command, AskedMoment& moment) {
  const auto store = [&moment](const std::string& text) {
    if (const auto position = parse_position(text))
      moment.position = *position;
    else
      moment.before_ms = *parse_time(text) + (is_whole_day(text) ? kDayMs : 1);
  };
  const auto check = [](const std::string& text) -> std::string {
    if (parse_position(text) || parse_time(text)) return "";
    return "expected a position (a whole number), a day or a time like 2026-03-01T12:30Z, got " +
           base::quoted(text);
  };
  return command
      .add_option_function<std::string>(
          "--at", store, "Show the state at a position, a time or the end of a day (UTC)")
      ->type_name("POSITION|DATE")
      ->check(check, "", "");
}

Result<void> check_served_at(const std::string& book, const Common& common,
                             const AccountId& account, const AskedMoment& at) {
  auto past = past::Past::open(book, common.directory);
  if (!past) return past.error();
  const auto lsn = find_lsn(*past, at);
  const auto served = lsn ? past->check_served(account, *lsn) : lsn.error();
  return served ? served : lookup::explain_past(*past, served.error());
}

Result<BookSnapshot> read_past_balances(const std::string& book, const Common& common,
                                        std::span<const Account> accounts, const AskedMoment& at) {
  auto past = past::Past::open(book, common.directory);
  // A caller that may not read the journal learns of a position what the ring says.
  if (!past && !at.before_ms) return base::error_of(Code::overrun, base::cause_of(past.error()));
  if (!past) return past.error();
  const auto lsn = find_lsn(*past, at);
  if (lsn && at.before_ms) warn_of_omissions("", find_omitted_tail(*past, *lsn));
  auto balances = lsn ? past->read_balances(accounts, *lsn) : lsn.error();
  if (balances) return balances;
  Error error = lookup::explain_past(*past, balances.error());
  if (error.code == Code::past_missing && !at.before_ms) error.code = Code::overrun;
  return error;
}

}  // namespace casbook::cli
