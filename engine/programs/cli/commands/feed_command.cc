// feed: runs the separate program in engine/programs/feed.
#include "base/quote.h"
#include "cli/arguments.h"
#include "cli/own_program.h"
#include "shared/feed_options.h"

namespace casbook::cli {

namespace {

constexpr CommandText kFeedText{
    "feed", "Stream the book's changes to PostgreSQL, Redis or JSON lines",
    "The feed sends only durable payments, or all committed ones if the book has no journal. It\n"
    "can run on any host of a cluster, and never delays a payment. PostgreSQL receives accounts,\n"
    "payments, holds and balances. Each payment is stored exactly once, even after a crash. Redis\n"
    "receives only the balances. The feed runs until it is killed, and waits for a server that is\n"
    "down. It reads passwords from PGPASSWORD or ~/.pgpass, and from REDISCLI_AUTH. Use\n"
    "rediss:// for Redis over TLS. The manual's page reference/feed.md lists the variables\n"
    "CASBOOK_FEED_*, which set the timeout, the address for metrics and the certificates.\n"
    "\n"
    "If this host lacks payments that the target needs, the feed reports the gap and does not\n"
    "pass it. With --accept-gaps, it skips them and takes the balances from a snapshot. An empty\n"
    "target begins after the history that was dropped.\n"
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
      .add_option_function<std::string>(
          "--incarnation", store,
          "Incarnation from the commit line whose position is given as --after")
      ->type_name("ID")
      ->check(check, "", "");
}

}  // namespace

void add_feed_command(Menu& menu) {
  auto options = std::make_shared<FeedOptions>();
  CLI::App& command = add_with_book(menu, menu.root(), kFeedText, options, start_feed);
  command
      .add_option("--to", options->to, "Target: postgresql://..., redis://..., or - for JSON lines")
      ->required()
      ->envname(FeedOptions::kTargetVariable)
      ->type_name("URL");
  command.add_option("--schema", options->schema, "PostgreSQL schema, or key prefix in Redis")
      ->capture_default_str()
      ->type_name("NAME");
  CLI::Option* const after =
      add_whole_number(command, "--after", options->after,
                       "Resume JSON lines after the commit line with this position");
  add_incarnation(command, options->history)->needs(after);
  const auto add_gaps = [&](const char* name, Gaps gaps, const char* purpose) {
    return command.add_flag_callback(name, [options, gaps] { options->gaps = gaps; }, purpose);
  };
  add_gaps("--accept-gaps", Gaps::accepted, "Skip payments that this host no longer has")
      ->excludes(
          add_gaps("--refuse-gaps", Gaps::refused, "Never skip such payments (the default)"));
  command.add_flag("--once", options->once,
                   "Exit after sending everything that is durable at this moment");
}

}  // namespace casbook::cli
