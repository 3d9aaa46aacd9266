// config show, get, set, unset, history.
#include <unistd.h>

#include "base/error.h"
#include "base/quote.h"
#include "book/accounts/settings.h"
#include "cli/answers.h"
#include "cli/open_book.h"
#include "gateway/protocol/users.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kConfigShowText{"show", "List the current settings",
                                      "Example:\n"
                                      "  casbook config show demo"};

constexpr CommandText kConfigGetText{
    "get", "Print the value of one setting",
    "The exit status is 1 if the key is not set. With --json, the output includes\n"
    "settings_position, which you can pass to config set as --if-position.\n"
    "Password hashes are hidden if the output is a terminal.\n"
    "\n"
    "Example:\n"
    "  casbook config get demo rate.EUR.CZK"};

constexpr CommandText kConfigSetText{
    "set", "Change up to 16 settings in one commit",
    "If a daemon serves the book, the command returns when the change is durable. A\n"
    "key and its value can have up to 232 bytes together.\n"
    "\n"
    "Keys:\n"
    "  rate.NAME           A decimal number, for use by your applications\n"
    "  lease.ttl           The default of --ttl for leases, such as 30s\n"
    "  lease.wait          The default of --wait for leases\n"
    "  lease.grace         The default of --grace for casbook lease revoke\n"
    "  gateway.user.NAME   The password hash and permissions of a gateway user\n"
    "  app.NAME            Any line of text, for use by your applications\n"
    "\n"
    "Example:\n"
    "  casbook config set demo rate.EUR.CZK=24.315 rate.CZK.EUR=0.0411 lease.ttl=30s"};

constexpr CommandText kConfigUnsetText{"unset", "Remove settings, including gateway users",
                                       "Example:\n"
                                       "  casbook config unset demo lease.ttl gateway.user.shop"};

constexpr CommandText kConfigHistoryText{
    "history", "List the changes to settings, oldest first",
    "The book keeps as many recent changes as fit in its table of settings. With\n"
    "--all, the command also reads older changes from the journal and its archive.\n"
    "\n"
    "Example:\n"
    "  casbook config history demo rate.EUR.CZK"};

struct ConfigArguments {
  std::string book, key;
  std::vector<std::string> words;
  std::optional<uint64_t> if_position;
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  service::LevelOptions level;  // of a read
  bool reads_past = false;
};

// Leaves out the hash of a user's password.
std::string shown_value(std::string_view key, std::string_view value) {
  constexpr std::string_view kSecret = "password=";
  std::string shown(value);
  if (!key.starts_with(gateway::kUserSettingPrefix)) return shown;
  for (size_t at = shown.find(kSecret); at != shown.npos; at = shown.find(kSecret, at)) {
    at += kSecret.size();
    shown.replace(at, shown.find(' ', at) - at, "...");
  }
  return shown;
}

ExitCode print_settings(const std::vector<Setting>& settings, const Common& common) {
  Table table({{"key"}, {"value"}, {"time"}, {"uid", Align::right}, {"position", Align::right}},
              common.json);
  for (const Setting& each : settings)
    table.add({{"key", each.key},
               {"value", each.value ? Json(shown_value(each.key, *each.value)) : Json()},
               {"time", format_time(each.time_ms)},
               {"uid", each.uid},
               {"position", std::to_string(each.position.value)}});
  table.finish();
  return ExitCode::done;
}

Result<Settings> observe_settings(const ConfigArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  const auto single = book ? (*book)->expect_one_book("casbook config") : book.error();
  return single ? (*book)->ask(service::InspectSettings{}) : single.error();
}

ExitCode show_settings(const ConfigArguments& arguments, const Common& common) {
  const auto settings = observe_settings(arguments, common);
  return settings ? print_settings(settings->in_force, common) : refuse(common, settings.error());
}

ExitCode get_setting(const ConfigArguments& arguments, const Common& common) {
  const auto settings = observe_settings(arguments, common);
  if (!settings) return refuse(common, settings.error());
  const auto value = settings->find(arguments.key);
  if (!value)
    return refuse(common, base::error_of(Code::setting_missing, base::quoted(arguments.key)));
  // Scripts copy users from one book to another, and need the whole value.
  const std::string shown =
      isatty(STDOUT_FILENO) ? shown_value(arguments.key, *value) : std::string(*value);
  const Json object{{"key", arguments.key},
                    {"value", shown},
                    {"settings_position", std::to_string(settings->position.value)}};
  print(common.json ? json_line(object) : plain_text(object["value"]) + "\n");
  return ExitCode::done;
}

// Returns the gaps that precede them, in words.
Result<std::string> add_past_settings(const ConfigArguments& arguments, const Common& common,
                                      std::vector<Setting>& history) {
  auto book_history = history::BookHistory::open(arguments.book, common.directory);
  if (!book_history) return book_history.error();
  const auto period = service::find_period(*book_history, {});
  if (!period) return period.error();
  std::erase_if(history, [&](const Setting& each) {
    return each.position.lsn() > period->period.after &&
           each.position.lsn() <= period->period.until;
  });
  auto read = book_history->read_records(period->period, [&](const LogRecord& record) {
    for (Setting& each : book::settings_in(record)) history.push_back(std::move(each));
    return true;
  });
  std::ranges::stable_sort(history, {}, &Setting::position);
  return read ? Result(period->gaps) : read.error();
}

ExitCode show_setting_history(const ConfigArguments& arguments, const Common& common) {
  auto settings = observe_settings(arguments, common);
  if (!settings) return refuse(common, settings.error());
  std::vector<Setting>& history = settings->history;
  const auto gaps =
      arguments.reads_past ? add_past_settings(arguments, common, history) : std::string();
  if (!gaps) return refuse(common, gaps.error());
  if (!arguments.key.empty())
    std::erase_if(history, [&](const Setting& each) { return each.key != arguments.key; });
  const ExitCode code = print_settings(history, common);
  if (gaps->empty()) return code;
  print_error("the list is incomplete: " + *gaps);
  return ExitCode::refused;
}

ExitCode commit_settings(const ConfigArguments& arguments, const Common& common,
                         const std::vector<SettingChange>& changes) {
  for (const auto& [key, value] : changes) {
    if (!value || !key.starts_with(gateway::kUserSettingPrefix)) continue;
    const auto user = gateway::parse_user(key.substr(gateway::kUserSettingPrefix.size()), *value);
    if (!user) return refuse(common, user.error());
  }
  auto writer = service::open_writer(arguments.book, common.directory, arguments.timeout);
  if (!writer) return refuse(common, writer.error());
  std::optional<Position> expected;
  if (arguments.if_position) expected = Position{*arguments.if_position};
  const Position before = writer->book.settings_position();
  const auto position =
      writer->session.configure(changes, {writer->book.best_level(), arguments.timeout}, expected);
  if (!position) return refuse(common, position.error());
  print_object({{"position", std::to_string(position->value)}}, common.json);
  if (*position == before)
    print_error("nothing has changed: the settings already had these values");
  return ExitCode::done;
}

ExitCode set_settings(const ConfigArguments& arguments, const Common& common) {
  const std::vector<std::string>& words = arguments.words;
  if (words.size() == 2 && words[0].find('=') == std::string::npos)  // as Redis and git have it
    return commit_settings(arguments, common, {{words[0], words[1]}});
  std::vector<SettingChange> changes;
  for (const std::string& word : words) {
    const size_t sign = word.find('=');
    if (sign == word.npos)
      return refuse_usage(common, "SETTING " + base::quoted(word) + ": expected KEY=VALUE");
    changes.push_back({word.substr(0, sign), word.substr(sign + 1)});
  }
  return commit_settings(arguments, common, changes);
}

ExitCode unset_settings(const ConfigArguments& arguments, const Common& common) {
  std::vector<SettingChange> changes;
  changes.reserve(arguments.words.size());
  for (const std::string& key : arguments.words) changes.push_back({key});
  return commit_settings(arguments, common, changes);
}

}  // namespace

void add_config_commands(Menu& menu) {
  auto arguments = std::make_shared<ConfigArguments>();
  CLI::App& group =
      menu.group("config", "Manage settings: rates, lease defaults and gateway users");
  CLI::App& show = add_with_book(menu, group, kConfigShowText, arguments, show_settings);
  CLI::App& get = add_with_book(menu, group, kConfigGetText, arguments, get_setting);
  get.add_option("KEY", arguments->key, "Key of the setting")->required()->type_name("");
  CLI::App& set = add_with_book(menu, group, kConfigSetText, arguments, set_settings);
  set.add_option("SETTING", arguments->words, "One or more changes, each written as KEY=VALUE")
      ->required()
      ->type_name("");
  CLI::App& unset = add_with_book(menu, group, kConfigUnsetText, arguments, unset_settings);
  unset.add_option("KEY", arguments->words, "Key of the setting")->required()->type_name("");
  for (CLI::App* const command : {&set, &unset}) {
    add_whole_number(*command, "--if-position", arguments->if_position,
                     "Fail unless the last change to any setting is at this position");
    add_duration(*command, "--timeout", arguments->timeout,
                 "How long to wait for the change to become durable")
        ->default_str("10s");
  }
  CLI::App& history =
      add_with_book(menu, group, kConfigHistoryText, arguments, show_setting_history);
  history.add_option("KEY", arguments->key, "List only the changes to this key")->type_name("");
  history.add_flag("--all", arguments->reads_past, "Also read the journal and its archive");
  for (CLI::App* const command : {&show, &get, &history})
    add_level_options(*command, arguments->level);
}

}  // namespace casbook::cli
