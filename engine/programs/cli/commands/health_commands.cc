// health: whether a book works.
#include "api/admission.h"
#include "api/book_impl.h"
#include "base/error.h"
#include "book/accounts/slot_table.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "daemon/metrics/gateway_status.h"
#include "maintenance/host/troubles.h"

namespace casbook::cli {

namespace {

constexpr CommandText kHealthText{
    "health", "Check whether a book is working, for scripts and probes",
    "This command reports the damage that the daemon has found, but does not look for\n"
    "any itself. Use casbook fsck and casbook journal verify for that.\n"
    "\n"
    "Exit status:\n"
    "  0  The book accepts payments, or this host follows a leader. Warnings are\n"
    "     printed, but do not change the status.\n"
    "  1  The book does not accept payments, one of its tables is full, its journal\n"
    "     is not being written, or its daemon reports an error.\n"
    "  3  The book cannot be opened.\n"
    "\n"
    "Example:\n"
    "  casbook health demo"};

struct Health {
  std::vector<std::string> problems, warnings;
  Json figures = Json::object();  // of a sharded deployment
};

void judge_service(const BookStatus& status, Health& health) {
  const ClusterStatus& cluster = status.cluster;
  const bool follows =
      cluster.role == "following" && cluster.leader != 0 && cluster.leader != cluster.node;
  if (status.quarantined)
    health.problems.emplace_back("the book is quarantined");
  else if (!cluster.clustered && !status.open)
    health.problems.emplace_back("the book is closed");
  if (cluster.clustered && !cluster.leads && !follows)
    health.problems.emplace_back("this host is not the leader and is not following a leader");
  if (status.journal.journaled && status.journal.state != "serving")
    health.problems.push_back("the journal is not being written (daemon: " + status.journal.state +
                              (status.journal.state == "no_space"
                                   ? "). Free some disk space"
                                   : "). Read the daemon's log, and start it"));
}

constexpr double kNearlyFull = 0.9;

struct TableUsage {
  const char* content;
  const char* resize_option;
  uint64_t used;
  uint64_t capacity;
};

void judge_table(const TableUsage& table, Health& health) {
  if (table.capacity == 0 ||
      static_cast<double>(table.used) < kNearlyFull * static_cast<double>(table.capacity))
    return;
  const bool is_full = table.used >= table.capacity;
  (is_full ? health.problems : health.warnings)
      .push_back(std::string("the table of ") + table.content + (is_full ? " is" : " is nearly") +
                 " full. Enlarge it with casbook resize " + table.resize_option);
}

// A daemon that moves IDs to disk makes room, and reports a trouble if it cannot.
void judge_id_table(const Book& book, const BookStatus& status, Health& health) {
  const auto core = BookAccess::core_of(book);
  if (book::can_spill(core->store)) return;
  if (status.payments_fill >= 1)
    health.problems.emplace_back(
        "the table of payment IDs is full, so new payments can be refused. Enlarge it with "
        "casbook resize");
  else if (status.payments_fill >= kNearlyFull)
    health.warnings.emplace_back(
        "the table of payment IDs is nearly full. Enlarge it with casbook resize");
}

void judge_capacity(const BookStatus& status, Health& health) {
  judge_table({"accounts", "--accounts", status.accounts, status.accounts_max}, health);
  judge_table({"ledgers", "--ledgers", status.ledgers, status.ledgers_max}, health);
  judge_table({"holds and refunds", "--holds", status.holds_used, status.holds_max}, health);
  judge_table({"leases", "--leases", status.leases_held, status.leases_max}, health);
  for (const FollowerStatus& follower : status.followers) {
    if (follower.policy != FullPolicy::refuse_payments) continue;
    if (follower.lag * 2 >= status.records_max)
      (follower.alive ? health.warnings : health.problems)
          .push_back(
              "subscriber " + follower.name +
              " is behind by at least half of the record ring. Payments fail if the ring fills up");
    else if (!follower.alive && health.problems.empty())
      health.warnings.push_back("subscriber " + follower.name +
                                " is not running. Restart it, or remove it with casbook unfollow");
  }
}

// A daemon that is stopped by a signal, or whose disk hangs, still says that it serves.
bool is_journal_stalled(const Book& book, const BookStatus& status) {
  constexpr std::chrono::seconds kFlushIntervalMax{11};
  if (!status.journal.journaled || status.journal.durable >= status.position) return false;
  return !book.wait(status.position, Level::durable, kFlushIntervalMax) &&
         book.durable_position() == status.journal.durable;
}

void judge_admission(const BookStatus& status, const Common& common, Health& health) {
  const auto admitted = api::check_admitted(common.directory, status.name);
  if (!admitted && admitted.error().code == Code::not_admitted)
    health.problems.push_back(admitted.error().message());
}

// The troubles of other groups are warnings, because the accounts of this one are still served.
void judge_groups(const Book& book, const BookStatus& status, const Common& common,
                  Health& health) {
  constexpr int64_t kCrossingTimeoutMs = 10'000;
  const auto core = BookAccess::core_of(book);
  const book::SlotHead head = book::SlotTable(core->store).head();
  if (!head.is_member()) return;
  if (head.awaits_ids) health.problems.push_back(book::awaiting_ids_refusal().detail);
  const book::HoldCounts holds = book::count_holds(core->store, core->tables);
  const int64_t age_ms =
      holds.crossings == 0 ? 0
                           : std::max<int64_t>(base::wall_clock_ms() - holds.oldest_crossing_ms, 0);
  uint64_t unavailable = 0, slots = 0, failing = 0;
  for (const auto& gateway : daemon::read_gateway_statuses(common.directory, status.name)) {
    unavailable = std::max(unavailable, gateway.get("casbook_groups_unavailable"));
    slots = std::max(slots, gateway.get("casbook_slots_to_move"));
    failing = std::max(failing, gateway.get("casbook_move_failing"));
  }
  health.figures = {{"crossings_open", holds.crossings},
                    {"oldest_crossing_seconds", age_ms / 1000},
                    {"slots_to_move", slots}};
  if (age_ms >= kCrossingTimeoutMs)
    health.warnings.push_back("a payment to another group has been unfinished for " +
                              std::to_string(age_ms / 1000) + " seconds. Run casbook groups show");
  if (unavailable != 0)
    health.warnings.push_back(
        "payments to " + std::to_string(unavailable) +
        " of the other groups are refused, because they are unavailable. Run casbook groups show");
  if (failing != 0)
    health.warnings.emplace_back("a move of slots is failing. Run casbook groups show");
}

void judge_logins(const BookStatus& status, const Common& common, Health& health) {
  for (const auto& gateway : daemon::read_gateway_statuses(common.directory, status.name))
    if (gateway.get(daemon::kOpenTcpField) != 0)
      health.warnings.push_back("the gateway at " + gateway.name +
                                " accepts TCP clients without a login, so every user of this host "
                                "can use it. Give every user a password in the file gateway.users");
}

Health judge_health(const Book& book, const BookStatus& status, const Common& common) {
  Health health;
  judge_service(status, health);
  judge_admission(status, common, health);
  judge_id_table(book, status, health);
  judge_capacity(status, health);
  judge_groups(book, status, common, health);
  judge_logins(status, common, health);
  for (const daemon::Trouble& trouble : daemon::read_troubles(common.directory, status.name))
    (trouble.severity == daemon::Severity::error ? health.problems : health.warnings)
        .push_back(trouble.name + ": " + trouble.text);
  return health;
}

ExitCode show_health(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book) return refuse(common, book.error(), {{"book", name}, {"healthy", false}});
  const BookStatus status = book->status();
  Health health = judge_health(*book, status, common);
  if (health.problems.empty() && is_journal_stalled(*book, status))
    health.problems.emplace_back(
        "the journal is stalled. Check whether the daemon is paused or its disk hangs");
  if (health.problems.empty() && status.journal.journaled &&
      daemon::is_daemon_frozen(common.directory, status.name))
    health.problems.emplace_back(
        "the daemon has shown no sign of life for 10 seconds. Check whether it is paused");
  Json report{{"book", name},
              {"healthy", health.problems.empty()},
              {"problems", health.problems},
              {"warnings", health.warnings}};
  report.update(health.figures);
  print_object(report, common.json);
  return health.problems.empty() ? ExitCode::done : ExitCode::refused;
}

}  // namespace

void add_health_commands(Menu& menu) { add_on_book(menu, kHealthText, show_health); }

}  // namespace casbook::cli
