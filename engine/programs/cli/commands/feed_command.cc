// feed: a program of its own does it, engine/programs/feed.
#include "base/quote.h"
#include "cli/arguments.h"
#include "cli/own_program.h"
#include "shared/feed_options.h"

namespace casbook::cli {

namespace {

constexpr CommandText kFeedText{
    "feed", "Keep PostgreSQL, a Redis cache or a stream of JSON in step with the book",
    "Sends what is durable, on any host of the book, and holds no payment back. PostgreSQL gets\n"
    "accounts, payments, holds and balances, each payment once whatever crashes; Redis gets the\n"
    "balances. It runs until it is killed, and waits for a store that is away.\n"
    "Passwords: PGPASSWORD or ~/.pgpass; REDISCLI_AUTH.\n"
    "\n"
    "Examples:\n"
    "  casbook feed demo --to postgresql://casbook@localhost/shop\n"
    "  casbook feed demo --to redis://localhost:6379/0\n"
    "  casbook feed demo --to - --after 281474976710700 --incarnation 5f0c19e2a7b4d863"};

ExitCode start_feed(const FeedOptions& given, const Common& common) {
  FeedOptions options = given;
  options.directory = common.directory;
  setenv(FeedOptions::kTargetVariable, options.to.c_str(), 1);
  return become_program("feed", options.words());
}

CLI::Option* add_incarnation(CLI::App& command, FeedHistory& history) {
  const auto check = [](const std::string& text) -> std::string {
    if (FeedHistory::parse(text).incarnation != 0) return "";
    return "expected the incarnation of a commit line, which begins with 16 hexadecimal digits, "
           "got " +
           base::quoted(text);
  };
  const auto store = [&history](const std::string& text) { history = FeedHistory::parse(text); };
  return command
      .add_option_function<std::string>("--incarnation", store,
                                        "With --after: incarnation of that commit line")
      ->type_name("ID")
      ->check(check, "", "");
}

}  // namespace

void add_feed_command(Menu& menu) {
  auto options = std::make_shared<FeedOptions>();
  CLI::App& command = add_with_book(menu, menu.root(), kFeedText, options, start_feed);
  command.add_option("--to", options->to, "postgresql://..., redis://..., or - for JSON lines")
      ->required()
      ->envname(FeedOptions::kTargetVariable)
      ->type_name("URL");
  command.add_option("--schema", options->schema, "Of PostgreSQL; in Redis how keys begin")
      ->capture_default_str()
      ->type_name("NAME");
  CLI::Option* const after = add_whole_number(command, "--after", options->after,
                                              "With --to -: position of the last commit line");
  add_incarnation(command, options->history)->needs(after);
  const auto add_gaps = [&](const char* name, Gaps gaps, const char* purpose) {
    return command.add_flag_callback(
        name, [options, gaps] { options->gaps = gaps; }, purpose);
  };
  add_gaps("--accept-gaps", Gaps::accepted, "Skip payments that this host no longer has")
      ->excludes(
          add_gaps("--refuse-gaps", Gaps::refused, "Wait instead: a group's default, once begun"));
  command.add_flag("--once", options->once, "End when all that is durable now is sent");
}

}  // namespace casbook::cli
