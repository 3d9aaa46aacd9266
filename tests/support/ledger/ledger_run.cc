#include "support/ledger/ledger_run.h"

#include <algorithm>

#include "base/clock.h"
#include "support/ledger/ledger_calls.h"

namespace casbook::test {

namespace {

ModelTime read_model_time() {
  CASBOOK_ASSERT(base::injected_clock.virtual_ns != 0);
  return {base::monotonic_ns(), base::wall_clock_ms()};
}

// An ID is judged by the later one of the wall clock and the date that the book expects.
ModelTime read_model_time_for(const Book& book, const LedgerRequest& request) {
  ModelTime now = read_model_time();
  const auto is_ahead = [&](const LedgerTransfer& transfer) {
    return ExternalId::parse(transfer.id)->own_time_ms() > now.date_ms;
  };
  if (std::ranges::none_of(request.transfers, is_ahead)) return now;
  now.date_ms -= std::min<int64_t>(book.status().clock_ahead.count(), 0);
  return now;
}

// Returns whether the book had to end this hold, if it is due, before it could give its answer.
bool needs_expiry_of(const std::string& id, const ModelHold& hold, const LedgerRequest& request,
                     const ModelVerdict& verdict) {
  if (request.call == LedgerCall::expire_holds || verdict.holds.contains(id)) return true;
  if (request.call != LedgerCall::submit || !verdict.commits()) return false;
  if (hold.amount == 0) return false;  // Its end would make no money available.
  const LedgerTransfer& transfer = request.transfers[0];
  const bool is_short =
      verdict.answer.code == Code::insufficient_available ||
      (verdict.answer.code == Code{} && transfer.terms.balanced == BalancedSide::debit &&
       verdict.answer.receipts[0].moved != transfer.legs[0].amount);
  const auto debits_another = [&](const LedgerLeg& leg) {
    return leg.side == Side::debit && leg.account.handle != hold.account.handle;
  };
  return is_short && !transfer.legs.empty() && std::ranges::none_of(transfer.legs, debits_another);
}

LedgerOutcome find_overdue_hold(const ModelState& state, const LedgerRequest& request,
                                const ModelVerdict& verdict) {
  const int64_t now_ns = read_model_time().elapsed_ns;
  for (const auto& [id, hold] : state.open_holds.all())
    if (hold.overdue_ns < now_ns && needs_expiry_of(id, hold, request, verdict))
      return {"hold " + id + " is overdue, and was not expired by " + describe_request(request)};
  return {};
}

}  // namespace

LedgerOutcome LedgerRun::step(const Book& book, Session& session) {
  if (LedgerOutcome outcome = catch_up(book); !outcome.is_clean()) return outcome;
  return send(book, session, draw());
}

LedgerRequestPtr LedgerRun::draw() { return workload_.draw(model_.state(), base::wall_clock_ms()); }

LedgerOutcome LedgerRun::send(const Book& book, Session& session, const LedgerRequestPtr& request) {
  if (LedgerOutcome outcome = catch_up(book); !outcome.is_clean()) return outcome;
  const Position before = seen_;
  last_answer_ = call_ledger(book, session, *request, {});
  if (last_answer_.code == Code::overrun || last_answer_.code == Code::not_served) {
    ++counts_.old_refunds;
    last_answer_ = call_ledger(book, session, *request, {.originals = &model_.state()});
  }
  ++counts_.requests;
  ++counts_.answers[last_answer_.code];
  counts_.replays += last_answer_.is_replayed;
  const Position after = book.position();
  if (last_answer_.code == Code{} && last_answer_.position == Position{})
    last_answer_.position = after;
  // The holds that a request expires precede its own commit.
  const bool has_own_record = last_answer_.is_recorded && !last_answer_.is_replayed;
  if (after.lsn() != before.lsn() + has_own_record)
    if (const LedgerOutcome outcome = notice_expiries(book); !outcome.is_clean())
      return {outcome.text()};
  if (after.term() == before.term()) seen_ = after;
  return compare(book, request, before);
}

LedgerOutcome LedgerRun::compare(const Book& book, const LedgerRequestPtr& request,
                                 Position before) {
  const LedgerAnswer& answer = last_answer_;
  ModelVerdict verdict = model_.judge(request, read_model_time_for(book, *request));
  if (before.term() > 1) verdict.ignore_lease_places();  // A resize may have moved them.
  if (!verdict.allows(answer)) {
    if (is_transient_refusal(answer.code))
      return {.refusal = Error{.code = answer.code, .detail = answer.detail}};
    return {describe_request(*request) + ": the book answers " + describe_answer(answer) +
            ", but the model " + describe_answer(verdict.answer)};
  }
  LedgerOutcome outcome = find_overdue_hold(model_.state(), *request, verdict);
  workload_.learn(*request, answer);
  if (!verdict.commits() || answer.code != verdict.answer.code) return outcome;
  if (answer.position.lsn() <= std::max(before.lsn(), model_.lsn()))
    return {describe_request(*request) + " has no commit of its own: " + describe_answer(answer)};
  model_.commit(verdict, answer);
  ++counts_.commits;
  if (answer.code == Code{})
    for (const LedgerTransfer& transfer : request->transfers)
      ++counts_.executed[transfer.terms.kind];
  return outcome;
}

void LedgerRun::rewind(uint64_t lsn) {
  model_.rewind(lsn);
  seen_ = {};
}

LedgerOutcome LedgerRun::expect_holds_expired(const Book& book) {
  if (LedgerOutcome outcome = catch_up(book); !outcome.is_clean()) return outcome;
  return find_overdue_hold(model_.state(), {LedgerCall::expire_holds}, {});
}

LedgerOutcome LedgerRun::audit(const Book& book, Session& /*session*/) {
  if (LedgerOutcome outcome = catch_up(book); !outcome.is_clean()) return outcome;
  return audit_ledger(book, model_.state(), workload_.memory().handles);
}

LedgerOutcome LedgerRun::retry_old(const Book& book, Session& session, uint64_t count) {
  const std::vector<LedgerRequestPtr>& sent = workload_.memory().sent;
  // The attempts are bounded, because the book may have recorded none of the requests.
  for (uint64_t attempts = 16 * count; attempts > 0 && count > 0 && !sent.empty(); --attempts) {
    const LedgerRequest& request = *sent[workload_.random().below(sent.size())];
    const ModelPayment* const payment = model_.state().payments.find(request.transfers[0].id);
    if (!payment) continue;
    if (LedgerOutcome outcome = retry(book, session, *payment); !outcome.is_clean()) return outcome;
    --count;
  }
  return {};
}

LedgerOutcome LedgerRun::retry_all(const Book& book, Session& session) {
  for (const auto& [id, payment] : model_.state().payments.all())
    if (LedgerOutcome outcome = retry(book, session, payment); !outcome.is_clean()) return outcome;
  return {};
}

LedgerOutcome LedgerRun::retry(const Book& book, Session& session, const ModelPayment& payment) {
  LedgerOutcome outcome = send(book, session, payment.request);
  if (!outcome.is_clean() || !payment.is_refundable() || payment.postings.size() != 2)
    return outcome;
  const std::string& id = payment.transfer().id;
  const ModelRefunds* const sums = model_.state().refunds.find(id);
  const Amount left = payment.postings[0].amount - (sums ? sums->begin()->second : 0);
  if (left == INT64_MAX) return outcome;
  LedgerRequest excess;
  excess.transfers.push_back(
      {.id = "excess refund",
       .terms = {.kind = PaymentKind::refund, .related = id, .amount = left + 1}});
  return send(book, session, std::make_shared<const LedgerRequest>(std::move(excess)));
}

// Takes in what the daemon or a recovery has done since the last call.
LedgerOutcome LedgerRun::catch_up(const Book& book) {
  const Position position = book.position();
  if (position == seen_) return {};
  if (position.lsn() < model_.lsn())
    return {"the book ends at lsn " + std::to_string(position.lsn()) +
            ", and lacks the commit at " + std::to_string(model_.lsn())};
  LedgerOutcome outcome = notice_expiries(book);
  if (outcome.is_clean() && position.term() != seen_.term()) outcome = adopt_deadlines(book);
  if (outcome.is_clean()) seen_ = position;
  return outcome;
}

// A hold that expires early is not looked at here, so it shows as a wrong answer or balance.
LedgerOutcome LedgerRun::notice_expiries(const Book& book) {
  // A recovery computes the book's age from other clocks, each of which is rounded to milliseconds.
  constexpr int64_t kRecoveredAgeErrorNs = 3 * base::kNsPerMs;
  ModelTime now = read_model_time();
  if (book.position().term() > 1) now.elapsed_ns += kRecoveredAgeErrorNs;
  std::multimap<Position, std::string> expired;
  for (const auto& [id, hold] : model_.state().open_holds.all()) {
    if (now.elapsed_ns < hold.due_ns) continue;
    const auto info = book.hold(*PaymentId::parse(id));
    if (!info) return LedgerOutcome::of_failed_read("hold " + id, info.error());
    if (info->state == HoldState::expired) expired.emplace(info->ended, id);
  }
  counts_.expiries += expired.size();
  for (const auto& [position, id] : expired)
    if (std::string violation = model_.expire(id, position, now); !violation.empty())
      return {std::move(violation)};
  return {};
}

// In a new term, leases start their TTL again, and holds may last longer by the downtime.
LedgerOutcome LedgerRun::adopt_deadlines(const Book& book) {
  const ModelTime now = read_model_time();
  for (const auto& [id, hold] : model_.state().open_holds.all()) {
    const auto info = book.hold(*PaymentId::parse(id));
    if (!info) return LedgerOutcome::of_failed_read("hold " + id, info.error());
    if (info->remaining) model_.postpone_hold(id, *info->remaining, now);
  }
  for (const auto& [name, held] : model_.state().leases.all()) {
    const std::vector<LeaseInfo> holders = book.lease_holders(name);
    if (holders.size() != 1 || holders[0].lease.token != held.lease.token)
      return {"lease '" + name + "' has lost its token in a new term"};
    model_.restart_lease(name, holders[0].lease.place,
                         now.elapsed_ns + holders[0].remaining.count());
  }
  return {};
}

}  // namespace casbook::test
