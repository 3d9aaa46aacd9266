#include "sim/support/sim_ledger.h"

#include <algorithm>

namespace casbook::test {

namespace {

// Every lease gets this deadline, and its calls are judged both before and after it.
constexpr int64_t kNominalDeadlineNs = 1;
// A release does not name its lease, so all calls of leases share one subject.
constexpr const char* kLeaseSubject = "lease ";

std::string subject_of_request(const LedgerRequest& request) {
  if (request.concerns_lease()) return kLeaseSubject;
  if (!request.transfers.empty()) return request.transfers[0].id;
  return request.name.empty() ? request.account.name : request.name;
}

}  // namespace

SimLedger::SimLedger(SimEvents& events, SimTruth& truth) : events_(events), truth_(truth) {
  truth.on_record = [this](const log::Record& record) {
    take(CommittedChange::read(truth_, record));
  };
  truth.on_request = [this](const LedgerRequest& request) {
    begin_call(std::make_shared<const LedgerRequest>(request), {});
  };
}

size_t SimLedger::begin_call(LedgerRequestPtr request, Position durable) {
  calls_by_subject_[subject_of_request(*request)].push_back(calls_.size());
  calls_.push_back({std::move(request), events_.now(), durable});
  return calls_.size() - 1;
}

void SimLedger::end_call(size_t number, const LedgerAnswer& answer,
                         std::optional<Position> durable) {
  Call& call = calls_.at(number);
  CASBOOK_ASSERT(!call.answer);
  call.answer = answer;
  // The history lags behind a host whose disk cannot be read.
  if (durable && !is_transient_refusal(answer.code))
    call.durable_lsn = std::max(durable->lsn(), truth_.end().lsn());
}

void SimLedger::take(const CommittedChange& change) {
  const std::string subject =
      change.payments.empty() ? change.name : change.payments[0].id.value.text();
  if (change.kind == commit::Kind::hold_expiry) {
    const std::string violation = model_.expire(subject, change.position, {events_.now()});
    if (!violation.empty()) truth_.fail(violation);
  } else if (change.lease && !subject.starts_with(kLeaseSubject)) {
    // SimTruth checks the leases of the other clients, which can take the place of an expired one.
    model_.evict_lease(change.lease->lease.place, change.position);
  } else if (!subject.empty()) {
    explain(change, calls_by_subject_[change.lease ? kLeaseSubject : subject]);
  }
}

// Several calls can explain one record, for example a payment and its retry.
void SimLedger::explain(const CommittedChange& change, const std::vector<size_t>& numbers) {
  const uint64_t lsn = change.position.lsn();
  Explained& explained = explained_[lsn];
  explained.record = change.describe();
  std::optional<ModelVerdict> first;
  for (const size_t number : numbers) {
    Call& call = calls_[number];
    if (call.denies_commit_at(lsn)) continue;
    if (change.operation_id != 0 && change.operation_id != operation_id_of(number)) continue;
    for (const ModelVerdict& verdict : call.list_verdicts(model_)) {
      if (!change.matches(*call.request, verdict)) continue;
      if (!first) first = verdict;
      LedgerAnswer& answer = call.commits.emplace(lsn, verdict.answer)->second;
      if (answer.is_recorded) {
        answer.position = change.position;
        answer.time_ms = change.time_ms;
      }
      if (change.kind == commit::Kind::lease_acquire && answer.lease_count == 1)
        answer.lease.token = change.position;
    }
    if (call.commits.contains(lsn)) explained.calls.push_back(number);
  }
  if (!first) {
    std::string violation = "no request explains " + explained.record;
    if (!numbers.empty()) {
      const Call& last = calls_[numbers.back()];
      violation += ". The model answers " + describe_request(*last.request) + " with " +
                   describe_answer(last.list_verdicts(model_)[0].answer);
      if (last.answer) violation += ". That call has returned " + describe_answer(*last.answer);
      if (last.durable_lsn) violation += " as durable at lsn " + std::to_string(*last.durable_lsn);
    }
    return truth_.fail(violation);
  }
  for (auto& [name, held] : first->leases) held.deadline_ns = kNominalDeadlineNs;
  model_.commit(*first, {.position = change.position,
                         .time_ms = change.time_ms,
                         .lease = change.lease ? change.lease->lease : Lease{}});
}

void SimLedger::check_answers() {
  check_authors();
  std::multimap<uint64_t, Call*, std::greater<>>
      to_judge;  // by the LSNs that may explain the answer
  std::set<Call*> unexplained;
  for (Call& call : calls_) {
    // An answer of a lower level must be right too, if its commit has survived.
    if (!call.durable_lsn && call.answer && call.answer->is_recorded &&
        truth_.has(call.answer->position)) {
      call.begun_after = call.answer->position;
      call.durable_lsn = call.answer->position.lsn();
    }
    if (!call.durable_lsn || call.is_answer_of_own_commit()) continue;
    unexplained.insert(&call);
    for (uint64_t lsn = call.begun_after.lsn(); lsn <= *call.durable_lsn; ++lsn)
      to_judge.emplace(lsn, &call);
  }
  LedgerModel past = model_;
  for (const auto& [lsn, call] : to_judge) {
    past.rewind(lsn);
    if (unexplained.contains(call) && call->is_answer_without_commit(past)) unexplained.erase(call);
  }
  if (unexplained.empty()) return;
  const Call& call = **unexplained.begin();
  truth_.fail(describe_request(*call.request) + " was answered with " +
              describe_answer(*call.answer) + ", which the history from lsn " +
              std::to_string(call.begun_after.lsn()) + " to " + std::to_string(*call.durable_lsn) +
              " does not explain");
}

void SimLedger::check_authors() {
  std::set<size_t> sole_authors;
  for (auto& entry : explained_) {
    std::vector<size_t>& authors = entry.second.calls;
    std::erase_if(authors,
                  [&](size_t number) { return calls_[number].denies_commit_at(entry.first); });
    if (authors.empty())
      return truth_.fail(entry.second.record + " contradicts the answer to its call");
    if (authors.size() > 1 || sole_authors.insert(authors[0]).second) continue;
    if (!calls_[authors[0]].is_new_grant_at(entry.first))
      return truth_.fail(entry.second.record + " is the second commit of one call");
  }
}

bool SimLedger::Call::denies_commit_at(uint64_t lsn) const {
  if (!answer || answer->code == Code::outcome_unknown) return false;
  if (is_transient_refusal(answer->code) || (durable_lsn && *durable_lsn < lsn)) return true;
  if (request->concerns_lease() && answer->position != Position{})
    return answer->position.lsn() < lsn;
  return !request->transfers.empty() && !answer->is_recorded;
}

// A resent acquisition gets another token if its first one has ended.
bool SimLedger::Call::is_new_grant_at(uint64_t lsn) const {
  const auto commit = commits.lower_bound(lsn);
  const auto has_same_token = [&](const auto& earlier) {
    return earlier.second.lease.token == commit->second.lease.token;
  };
  return request->call == LedgerCall::try_acquire &&
         std::none_of(commits.begin(), commit, has_same_token);
}

bool SimLedger::Call::is_answer_of_own_commit() const {
  // A forwarded grant can expire on its way back.
  return std::ranges::any_of(commits, [this](const auto& commit) {
    return commit.first <= *durable_lsn &&
           (answer->code == Code::lease_expired || ModelVerdict{commit.second}.allows(*answer));
  });
}

// The history does not tell a client's renewal from that of a new leader, so neither counts as a
// commit.
bool SimLedger::Call::is_answer_without_commit(const LedgerModel& model) const {
  std::vector<ModelVerdict> verdicts = list_verdicts(model);
  if (!request->account.name.empty() && !request->unchanged_since) {
    auto resent = std::make_shared<LedgerRequest>(*request);
    resent->unchanged_since = begun_after;  // as forwarding sets it when it resends a change
    verdicts.push_back(model.judge(resent, {}));
  }
  // A resent acquisition reports its own grant with the count that the lease has by then.
  if (const ModelLease* const held = model.state().leases.find(request->name))
    for (const auto& [lsn, own] : commits)
      if (lsn <= model.lsn() && own.lease.token == held->lease.token)
        verdicts.push_back({.answer = {.lease = held->lease, .lease_count = held->count}});
  for (ModelVerdict& verdict : verdicts) {
    verdict.ignore_lease_places();
    if ((!verdict.commits() || request->call == LedgerCall::renew) && verdict.allows(*answer))
      return true;
  }
  return false;
}

std::vector<ModelVerdict> SimLedger::Call::list_verdicts(const LedgerModel& model) const {
  std::vector<ModelVerdict> verdicts;
  verdicts.push_back(model.judge(request, {begun_ns}));
  if (request->concerns_lease()) verdicts.push_back(model.judge(request, {kNominalDeadlineNs - 1}));
  return verdicts;
}

}  // namespace casbook::test
