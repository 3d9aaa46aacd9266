#include "demo/report.h"

#include <memory>

#include "demo/number_text.h"
#include "shared/output.h"

namespace casbook::demo {

using cli::Json;
using cli::print;

namespace {

constexpr uint64_t kPacedNsToMention = 500'000'000;

struct Figures {
  uint64_t orders = 0, payouts = 0, refused = 0, duplicates = 0, stale = 0, resumed = 0;
  double payments_per_second = 0;
  uint64_t p50_ns = 0, p99_ns = 0, p999_ns = 0, max_ns = 0;
};

double per_second(uint64_t count, uint64_t ns) {
  return ns == 0 ? 0 : static_cast<double>(count) * kSecond / static_cast<double>(ns);
}

Figures measure(const Board& board, const Course& course) {
  Figures f;
  const auto all = std::make_unique<workload::Histogram>();
  all->add(board.order_service.latency);
  f.orders = board.order_service.executed.load();
  f.refused = board.order_service.refused.load();
  f.duplicates = board.order_service.duplicates.load();
  for (const WorkerBoard& worker : board.workers) {
    all->add(worker.vitals.latency);
    f.payouts += worker.vitals.executed.load();
    f.refused += worker.vitals.refused.load();
    f.stale += worker.superseded.load() + worker.missing.load();
    f.resumed += worker.settled_before.load() + worker.settled_again.load();
  }
  // The order service ends before the run when its orders do.
  f.payments_per_second = per_second(f.orders, board.ended_ns.load()) +
                          per_second(f.payouts, static_cast<uint64_t>(course.run_ns));
  f.p50_ns = all->quantile_ns(0.5);
  f.p99_ns = all->quantile_ns(0.99);
  f.p999_ns = all->quantile_ns(0.999);
  f.max_ns = all->max_ns();
  return f;
}

void print_row(std::string name, const std::string& value) {
  name.resize(38, ' ');
  print(name + value + "\n");
}

void print_table(const Figures& f, const Board& board, const Course& course) {
  print("\n");
  print_row("durable payments per second",
            with_commas(static_cast<uint64_t>(f.payments_per_second)) + "  (" +
                with_commas(f.orders) + " orders, " + with_commas(f.payouts) + " payouts in " +
                ns_text(static_cast<uint64_t>(course.run_ns)) + ")");
  if (const uint64_t paced = board.paced_ns.load(); paced > kPacedNsToMention)
    print_row("",
              "the order service waited " + ns_text(paced) + " to spread its orders over the run");
  print_row("durable call p50/p99/p99.9/max", ns_text(f.p50_ns) + " / " + ns_text(f.p99_ns) +
                                                  " / " + ns_text(f.p999_ns) + " / " +
                                                  ns_text(f.max_ns));
  print_row("refused for insufficient funds", with_commas(f.refused));
  print_row("retries given the original result", with_commas(f.duplicates));
  print_row("refused because of a stale lease", with_commas(f.stale));
  print_row("kills survived",
            with_commas(course.incidents.comebacks + course.incidents.daemon_comebacks) + " of " +
                with_commas(course.incidents.kills + course.incidents.daemon_kills));
  print_row("consistent snapshots of the book", with_commas(board.risk.snapshots.load()));
  print("\n");
}

void print_claims(const std::vector<Claim>& claims) {
  for (const Claim& claim : claims)
    print((claim.holds ? "ok      " : "FAILED  ") + claim.text + "\n          " + claim.evidence +
          "\n");
}

Json to_json(const Figures& f, const Board& board, const Course& course,
             const std::vector<Claim>& claims) {
  Json object{{"payments_per_second", static_cast<uint64_t>(f.payments_per_second)},
              {"orders", f.orders},
              {"payouts", f.payouts},
              {"run_ns", course.run_ns},
              {"paced_ns", board.paced_ns.load()},
              {"p50_ns", f.p50_ns},
              {"p99_ns", f.p99_ns},
              {"p999_ns", f.p999_ns},
              {"max_ns", f.max_ns},
              {"refused", f.refused},
              {"duplicates", f.duplicates},
              {"stale", f.stale},
              {"resumed", f.resumed},
              {"kills", course.incidents.kills},
              {"stops", course.incidents.stops},
              {"snapshots", board.risk.snapshots.load()},
              {"daemon_kills", course.incidents.daemon_kills},
              {"outage_ns", course.incidents.outage_ns},
              {"retries", board.count_retries()},
              {"rebuild_ns", course.rebuild_ns}};
  bool ok = true;
  for (const Claim& claim : claims) {
    object["claims"].push_back(
        {{"text", claim.text}, {"ok", claim.holds}, {"evidence", claim.evidence}});
    ok &= claim.holds;
  }
  object["ok"] = ok;
  return object;
}

}  // namespace

void print_report(const Setting& setting, const Course& course, const std::vector<Claim>& claims,
                  bool as_json) {
  const Board& board = setting.records.board();
  const Figures figures = measure(board, course);
  if (as_json) {
    print(cli::json_line(to_json(figures, board, course, claims)));
    return;
  }
  print_table(figures, board, course);
  print_claims(claims);
}

}  // namespace casbook::demo
