#include "demo/verdict.h"

#include <algorithm>

#include "demo/number_text.h"
#include "demo/settlement.h"
#include "demo/traffic.h"
#include "workload/reconciler.h"

namespace casbook::demo {

namespace {

using workload::Reconciliation;

// The book, held against every answer that was given on it.
Reconciliation reconcile(const Setting& setting, const Book& book, const Course& course) {
  const Economy& economy = setting.economy;
  const Traffic traffic(economy, setting.seed);
  const Board& board = setting.records.board();
  workload::Reconciler reconciler(book);
  for (const Payment& payment : opening_payments(economy)) reconciler.take(payment, {});
  // The card's steps cancel out, so they need no postings here.
  for (const auto& [id, answer] : course.card_answers) reconciler.take(Payment(id), answer);
  // The last batch has no answers, but some of its orders may have reached the journal.
  const uint64_t sent = std::min(board.orders.load() + kBatchOrders, setting.records.orders.size());
  for (uint64_t number = 0; number < sent; ++number)
    reconciler.take(payment_of(traffic.order(number)),
                    Answer(setting.records.orders[number].load()));
  for (uint32_t worker = 0; worker < kWorkers; ++worker)
    for (uint64_t number = 0; number < board.workers[worker].payouts.load(); ++number)
      reconciler.take(payout_payment(setting, worker, number),
                      Answer(setting.records.payouts[worker][number].answer.load()));
  reconciler.check_balances();
  return reconciler.result();
}

Claim conserved_claim(const RiskBoard& risk) {
  const uint64_t violations = risk.violations.load();
  const uint64_t snapshots = risk.snapshots.load();
  return {"money is conserved in every snapshot", violations == 0 && snapshots > 0,
          count_text(snapshots, "snapshot", "snapshots") + ", " +
              count_text(violations, "violation", "violations")};
}

Claim once_claim(const Reconciliation& found) {
  const uint64_t wrong_lookups = found.missing + found.different;
  const bool holds = wrong_lookups == 0 && found.wrong_balances == 0 && found.executed > 0;
  return {"every acknowledged payment is in the book exactly once", holds,
          holds ? with_commas(found.executed) +
                      " payments looked up, and every balance matches the receipts"
                : with_commas(wrong_lookups) + " payments and " +
                      with_commas(found.wrong_balances) + " balances differ: " +
                      (found.problems.empty() ? "no payment was made" : found.problems.front())};
}

Claim duplicates_claim(const Vitals& order_service) {
  const uint64_t right = order_service.duplicates.load();
  const uint64_t wrong = order_service.wrong_duplicates.load();
  return {"a retried payment returns its original result", wrong == 0 && right > 0,
          with_commas(right) + " retries did, " + with_commas(wrong) + " did not"};
}

Claim kill_claim(const Board& board, const IncidentCounts& counts) {
  uint64_t resumed = 0;
  for (const WorkerBoard& worker : board.workers)
    resumed += worker.settled_before.load() + worker.settled_again.load();
  return {"a killed worker's payouts are completed",
          counts.kills_at_desk > 0 && counts.comebacks == counts.kills,
          count_text(counts.kills, "kill", "kills") + ", " + with_commas(counts.kills_at_desk) +
              " while holding a lease; " + count_text(counts.comebacks, "restart", "restarts") +
              "; " + count_text(resumed, "payout", "payouts") + " interrupted and retried"};
}

Claim stale_claim(const Board& board, const IncidentCounts& counts, const Reconciliation& found) {
  uint64_t refused = 0;
  for (const WorkerBoard& worker : board.workers)
    refused += worker.superseded.load() + worker.missing.load();
  const bool holds = counts.stops > 0 && counts.disproved > 0 && found.stale_in_book == 0;
  return {"a paused worker that has lost its lease cannot pay", holds,
          count_text(counts.stops, "pause", "pauses") + ", " +
              count_text(refused, "payment", "payments") + " refused because of a stale lease, " +
              with_commas(found.stale_in_book) + " of them in the book"};
}

// A process makes progress whenever a call returns. A wait for the disk or the daemon returns after
// kAttemptTimeout, so this claim covers commits and reads, and not the time until they are durable.
Claim silence_claim(const Course& course) {
  const bool holds = course.silence_ns < kSilenceNsMax && course.all_ended;
  return {"a dead or paused process blocked no other's commits or reads", holds,
          "longest stall " + ns_text(static_cast<uint64_t>(course.silence_ns)) + " (" +
              course.silent_name + "), limit " + ns_text(static_cast<uint64_t>(kSilenceNsMax)) +
              "; waiting for the disk or the daemon does not count" +
              (course.all_ended ? "" : "; some processes did not exit when asked to")};
}

Claim outage_claim(const Board& board, const IncidentCounts& counts) {
  const bool holds = counts.daemon_kills > 0 && counts.daemon_comebacks == counts.daemon_kills;
  return {"payments resume when a killed daemon is restarted", holds,
          count_text(counts.daemon_kills, "kill", "kills") + ", " +
              count_text(counts.daemon_comebacks, "restart", "restarts") + ", an outage of " +
              ns_text(static_cast<uint64_t>(counts.outage_ns)) + "; " +
              count_text(board.count_retries(), "call", "calls") + " retried with the same IDs"};
}

Claim durable_claim(const Course& course, const Reconciliation& found) {
  return {"no acknowledged payment is lost with the daemon and its shared memory",
          found.missing == 0 && found.executed > 0,
          "the book was rebuilt from the journal in " +
              ns_text(static_cast<uint64_t>(course.rebuild_ns)) + ", and lacks " +
              with_commas(found.missing) + " of the acknowledged answers"};
}

Claim failures_claim(const std::vector<std::string>& failures) {
  return {"no process failed", failures.empty(),
          failures.empty() ? "every call returned an expected result" : failures.front()};
}

}  // namespace

Claim audit_claim(const Book& book) {
  const auto report = book.audit();
  Claim claim{"the audit finds no problem", report && report->ok, {}};
  if (!report)
    claim.evidence = report.error().message();
  else if (!report->problems.empty())
    claim.evidence = report->problems.front();
  else
    claim.evidence = with_commas(report->accounts) + " accounts sum to zero, " +
                     with_commas(report->records) + " log records are consistent";
  return claim;
}

std::vector<Claim> judge(const Setting& setting, const Book& book, const Course& course) {
  const Board& board = setting.records.board();
  const Reconciliation found = reconcile(setting, book, course);
  const Claim rebuilt_audit = audit_claim(book);
  return {conserved_claim(board.risk),
          course.audit.holds && !rebuilt_audit.holds ? rebuilt_audit : course.audit,
          once_claim(found),
          duplicates_claim(board.order_service),
          kill_claim(board, course.incidents),
          stale_claim(board, course.incidents, found),
          silence_claim(course),
          outage_claim(board, course.incidents),
          durable_claim(course, found),
          failures_claim(course.failures)};
}

}  // namespace casbook::demo
