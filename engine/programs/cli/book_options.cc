#include "cli/book_options.h"

#include "shared/output.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::cli {

namespace {

std::string check_time(const std::string& text) {
  if (parse_time(text)) return "";
  return "expected a day or a time, like 2026-03-01 or 2026-03-01T12:30+01:00, got " +
         base::quoted(text);
}

}  // namespace

void add_level_flags(CLI::App& command, service::LevelOptions& options) {
  CLI::Option* durable =
      command.add_flag("--durable", options.is_durable, "Fail if the book has no journal");
  command.add_flag("--memory", options.is_memory, "Do not wait, so a crash can undo the result")
      ->excludes(durable);
}

void add_level_options(CLI::App& command, service::LevelOptions& options) {
  add_level_flags(command, options);
  add_duration(command, "--timeout", options.timeout,
               "How long to wait for the result to reach its level")
      ->default_str("5s");
}

CLI::Option* add_time(CLI::App& command, const char* name,
                      const std::function<void(const std::string&)>& store, const char* purpose) {
  return command.add_option_function<std::string>(name, store, purpose)
      ->type_name("DATE")
      ->check(check_time, "", "");
}

void explain_day(const char* option, const std::string& text, int64_t time_ms) {
  if (is_whole_day(text))
    print_error(std::string(option) + " " + text + " means " + format_time(time_ms));
}

void add_period(CLI::App& command, service::AskedPeriod& period, PeriodText shown) {
  const auto from = [&period, shown](const std::string& text) {
    period.from_ms = parse_time(text);
    if (shown == PeriodText::explained) explain_day("--from", text, *period.from_ms);
  };
  const auto to = [&period, shown](const std::string& text) {
    period.to_ms = *parse_time(text) + (is_whole_day(text) ? kDayMs : 0);
    if (shown == PeriodText::explained) explain_day("--to", text, *period.to_ms - 1);
  };
  add_time(command, "--from", from, "First day or time to include (UTC unless it has an offset)");
  add_time(command, "--to", to, "Last day to include, or first time to exclude");
}

CLI::Option* add_moment(CLI::App& command, service::RequestedMoment& moment) {
  const auto store = [&moment](const std::string& text) {
    if (const auto position = parse_integer<uint64_t>(text)) {
      moment.position = {*position};
      return;
    }
    moment.before_ms = *parse_time(text) + (is_whole_day(text) ? kDayMs : 1);
    explain_day("--at", text, *moment.before_ms - 1);
  };
  const auto check = [](const std::string& text) -> std::string {
    if (parse_integer<uint64_t>(text) || parse_time(text)) return "";
    return "expected a position (a whole number), a day or a time like 2026-03-01T12:30Z, got " +
           base::quoted(text);
  };
  return command
      .add_option_function<std::string>(
          "--at", store, "Show the state at a position, a time or the end of a day (UTC)")
      ->type_name("POSITION|DATE")
      ->check(check, "", "");
}

}  // namespace casbook::cli
