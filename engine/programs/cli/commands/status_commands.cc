// status, sessions: what an operator asks first.
#include "api/book_impl.h"
#include "arena/counters.h"
#include "base/duration.h"
#include "base/incarnation_text.h"
#include "book/spill/spill_state.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/book_size.h"
#include "cli/cluster_json.h"
#include "cli/host_status.h"
#include "cli/trouble_json.h"
#include "log/growth.h"
#include "cli/record_json.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kStatusText{"status",
                                  "Show the usage, journal state and subscribers of a book",
                                  "Examples:\n"
                                  "  casbook status demo\n"
                                  "  casbook status demo --json"};

constexpr CommandText kSessionsText{
    "sessions", "List the sessions of a book and their counters",
    "A session that is not alive belongs to a process that has died. When another\n"
    "process needs its slot, that process takes the session over and cleans up its\n"
    "unfinished work.\n"
    "\n"
    "Examples:\n"
    "  casbook sessions demo\n"
    "  casbook sessions demo --json"};

const char* policy_name(FullPolicy policy) {
  return policy == FullPolicy::refuse_payments ? "refuse_payments" : "drop_follower";
}

Json followers_json(const BookStatus& status) {
  Json list = Json::array();
  for (const FollowerStatus& follower : status.followers) {
    Json object = {{"name", follower.name},
                   {"lag", follower.lag},
                   {"policy", policy_name(follower.policy)},
                   {"alive", follower.alive}};
    list.push_back(std::move(object));
  }
  return list;
}

Json journal_json(const JournalStatus& status) {
  if (!status.journaled) return nullptr;
  return {{"state", status.state},
          {"error", status.error},
          {"id", status.id},
          {"directory", status.directory},
          {"durable", std::to_string(status.durable.value)},
          {"lag", status.lag},
          {"sync_p50_us", status.sync_p50_us},
          {"sync_p99_us", status.sync_p99_us},
          {"sync_max_us", status.sync_max_us},
          {"bytes", status.journal_bytes},
          {"checkpoint", std::to_string(status.checkpoint.value)},
          {"checkpoint_time",
           status.checkpoint_ms ? Json(format_time(status.checkpoint_ms)) : Json(nullptr)},
          {"checkpoint_bytes", status.checkpoint_bytes},
          {"checkpoint_took_ms", status.checkpoint_took.count()},
          CASBOOK_JOURNAL_COUNTERS(CASBOOK_COUNTER_JSON)};
}

Json status_json(const BookStatus& status) {
  return {{"book", status.name},
          {"path", status.path},
          {"bytes", status.bytes},
          {"open", status.open},
          {"quarantined", status.quarantined},
          {"term", std::to_string(status.term)},
          {"position", std::to_string(status.position.value)},
          {"accounts", status.accounts},
          {"accounts_max", status.accounts_max},
          {"ledgers", status.ledgers},
          {"ledgers_max", status.ledgers_max},
          {"holds_open", status.holds_open},
          {"holds_used", status.holds_used},
          {"holds_max", status.holds_max},
          {"payments_max", status.payments_max},
          {"payment_entries", status.payment_entries},
          {"payment_entries_max", status.payment_entries_max},
          {"payments_fill", status.payments_fill},
          {"leases_held", status.leases_held},
          {"leases_expired", status.leases_expired},
          {"lease_waiters", status.lease_waiters},
          {"leases_max", status.leases_max},
          {"sessions", status.sessions.size()},
          {"sessions_max", status.sessions_max},
          {"records_held", status.records_held},
          {"records_max", status.records_max},
          {"payment_p50_ns", status.payment_p50.count()},
          {"payment_p99_ns", status.payment_p99.count()},
          {"payment_max_ns", status.payment_max.count()},
          {"payments_sampled", status.payments_sampled},
          {"takeovers", status.takeovers},
          {"clock_ahead_ms", status.clock_ahead.count()},
          {"clock_ahead_seconds", in_seconds(status.clock_ahead)},
          {"followers", followers_json(status)},
          {"journal", journal_json(status.journal)},
          {"cluster", cluster_json(status.cluster)}};
}

std::string of_at_most(uint64_t count, uint64_t max) {
  return std::to_string(count) + " of " + std::to_string(max);
}

std::string fill_text(const BookStatus& status) {
  char percent[32];
  std::snprintf(percent, sizeof percent, "%.0f %% full", 100 * status.payments_fill);
  return percent;
}

// In units that leave one to three digits before the point.
std::string nanoseconds_text(std::chrono::nanoseconds time) {
  char text[32];
  const auto ns = static_cast<double>(time.count());
  const bool is_us = ns >= 1e3, is_ms = ns >= 1e6;
  std::snprintf(text, sizeof text, "%.3g %s", is_ms ? ns / 1e6 : is_us ? ns / 1e3 : ns,
                is_ms ? "ms" : is_us ? "us" : "ns");
  return text;
}

std::string payment_time_text(const BookStatus& status) {
  if (status.payments_sampled == 0) return "none sampled yet";
  return "p50 " + nanoseconds_text(status.payment_p50) + ", p99 " +
         nanoseconds_text(status.payment_p99) + ", max " + nanoseconds_text(status.payment_max) +
         ", of " + std::to_string(status.payments_sampled) + " sampled";
}

std::string checkpoint_text(const JournalStatus& journal) {
  if (journal.checkpoint_ms == 0) return "none yet";
  return position_text(journal.checkpoint) + ", " + format_time(journal.checkpoint_ms) + ", " +
         std::to_string(journal.checkpoint_bytes >> 20) + " MiB in " +
         in_words(journal.checkpoint_took);
}

void add_journal_for_people(const JournalStatus& journal, Json& object) {
  if (!journal.journaled) {
    object["journal"] = "none: nothing is durable until a daemon serves the book (casbook serve)";
    return;
  }
  object["journal"] = journal.state + (journal.error.empty() ? "" : ": " + journal.error) + ", " +
                      journal.directory;
  object["durable"] =
      position_text(journal.durable) + ", " + std::to_string(journal.lag) + " records behind";
  object["sync"] = "p50 " + std::to_string(journal.sync_p50_us) + " us, p99 " +
                   std::to_string(journal.sync_p99_us) + " us, max " +
                   std::to_string(journal.sync_max_us) + " us";
  object["segments"] = std::to_string(journal.segments) + ", " +
                       std::to_string(journal.journal_bytes >> 20) + " MiB";
  object["checkpoint"] = checkpoint_text(journal);
  if (journal.files_lost != 0)
    object["files_lost"] = std::to_string(journal.files_lost) +
                           " (the book's file was deleted, and the daemon rebuilt it)";
}

// The book expects the date by the time that has passed in it.
std::string clock_text(std::chrono::milliseconds ahead) {
  constexpr auto kTolerance = std::chrono::minutes(2);
  if (ahead <= kTolerance && ahead >= -kTolerance) return "as expected";
  return in_words(std::chrono::abs(ahead)) + (ahead > ahead.zero() ? " ahead" : " behind") +
         ": check the clock of this host";
}

// Each filling beside its limit.
Json status_for_people(const BookStatus& status) {
  Json object = {
      {"book", status.name},
      {"path", size_text(status)},
      {"open", status.quarantined ? Json("no: quarantined") : Json(status.open)},
      {"position", position_text(status.position)},
      {"accounts", of_at_most(status.accounts, status.accounts_max)},
      {"ledgers", of_at_most(status.ledgers, status.ledgers_max)},
      {"holds", std::to_string(status.holds_open) +
                    " open, slots used (including ended holds and refunds): " +
                    of_at_most(std::min(status.holds_used, status.holds_max), status.holds_max)},
      {"payments", std::to_string(status.payments_max) + " in memory"},
      {"payment_entries", of_at_most(status.payment_entries, status.payment_entries_max)},
      {"payments_fill", fill_text(status)},
      {"leases", std::to_string(status.leases_held) + " held, " +
                     std::to_string(status.leases_expired) + " expired, " +
                     std::to_string(status.lease_waiters) + " waiting, sized for " +
                     std::to_string(status.leases_max)},
      {"sessions", of_at_most(status.sessions.size(), status.sessions_max)},
      {"records", of_at_most(status.records_held, status.records_max)},
      {"payment_time", payment_time_text(status)},
      {"takeovers", status.takeovers},
      {"clock", clock_text(status.clock_ahead)},
      {"followers", followers_json(status)}};
  add_journal_for_people(status.journal, object);
  if (status.cluster.clustered) add_cluster_for_people(status.cluster, object);
  return object;
}

// The size of a table that grows, or whose entries move to disk, does not limit the book.
void reword_soft_limits(const api::Core& core, Json& object) {
  using arena::GrowingTable;
  for (const auto& [key, table] : {std::pair{"accounts", GrowingTable::accounts},
                                   {"ledgers", GrowingTable::ledgers},
                                   {"holds", GrowingTable::holds},
                                   {"leases", GrowingTable::leases}})
    if (log::is_growth_offered(core.store, table))
      object[key] = object[key].get<std::string>() + " (grows by itself)";
  if (!book::can_spill(core.store)) return;
  for (const char* key : {"payment_entries", "payments_fill"}) object.erase(key);
  object["payments"] = "IDs are remembered forever, and older ones move to disk (" +
                       std::to_string(book::read_spill_figures(core.store).ids) + " so far)";
}

void add_incarnations(const std::vector<Incarnation>& all, bool is_json, Json& object) {
  if (all.empty()) return;
  const Incarnation& current = all.back();
  std::string text = base::format_incarnation(current.id);
  if (!is_json && all.size() > 1)
    text += ", restored " + format_time(current.began_ms) + " to " + position_text(current.after);
  object["incarnation"] = text;
  if (!is_json) return;
  object["ancestors"] = Json::array();
  for (size_t i = 0; i + 1 < all.size(); ++i)
    object["ancestors"].push_back({{"incarnation", base::format_incarnation(all[i].id)},
                                   {"left_at", std::to_string(all[i + 1].after.value)}});
}

ExitCode show_status(const std::string& name, const Common& common) {
  auto book = Book::observe(name, common.directory);
  if (!book) return refuse_with_troubles(name, common, book.error());
  const BookStatus status = book->status();
  Json object = common.json ? status_json(status) : status_for_people(status);
  if (!common.json) reword_soft_limits(*BookAccess::core_of(*book), object);
  add_host_status(status, common, object);
  add_incarnations(book->incarnations(), common.json, object);
  object["format"] = arena::kFormatVersion;
  add_troubles(name, common, object);
  print_object(object, common.json);
  return ExitCode::done;
}

Json session_json(const SessionStatus& session) {
  return {{"session", session.index},
          {"attachment", session.attachment},
          {"pid", session.pid},
          {"alive", session.alive},
          {"commits", session.commits},
          {"refusals", session.refusals},
          {"conflicts", session.conflicts},
          {"helps", session.helps}};
}

ExitCode list_sessions(const std::string& name, const Common& common) {
  auto book = Book::observe(name, common.directory);
  if (!book) return refuse(common, book.error());
  Table table({{"session", Align::right},
               {"attachment", Align::right},
               {"pid", Align::right},
               {"alive"},
               {"commits", Align::right},
               {"refusals", Align::right},
               {"conflicts", Align::right},
               {"helps", Align::right}},
              common.json);
  for (const SessionStatus& session : book->status().sessions)
    if (!table.add(session_json(session))) break;
  table.finish();
  return ExitCode::done;
}

}  // namespace

void add_status_commands(Menu& menu) {
  add_on_book(menu, kStatusText, show_status);
  add_on_book(menu, kSessionsText, list_sessions);
}

}  // namespace casbook::cli
