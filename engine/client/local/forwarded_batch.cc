#include "client/local/forwarded_batch.h"

#include "api/measured_waits.h"
#include "client/local/local_round.h"

namespace casbook::client {

// Before its first entry a follower has the position 0, which would mean "no stamp".
ForwardedBatch::ForwardedBatch(FilePtr file, Position stamp)
    : TransferRun(service::kBatchTransfersMax),
      file_(std::move(file)),
      stamp_(std::max(stamp, Position{1})) {
  CASBOOK_ASSERT(file_);
}

bool ForwardedBatch::has_expired(int64_t now_ns) const {
  return now_ns >= opened_ns_ + bounded_ns(kRoundTimeout);
}

// The time for the leader's answer begins here. Otherwise a long queue would send each batch just
// before its deadline, and none would be answered in time.
void ForwardedBatch::submit(api::Caller& caller, int64_t now_ns) {
  CASBOOK_ASSERT(!call_);
  const int64_t deadline_ns = now_ns + bounded_ns(kRoundTimeout);
  const api::CallOptions options{.deadline_ns = has_expired(now_ns) ? now_ns : deadline_ns,
                                 .needs_confirmation = true,
                                 .begun_after = log::durable_position(file_->core->store),
                                 .may_precede_book = true,
                                 .stamp = stamp_,
                                 .is_measured = false};
  call_ = caller.submit(api::BatchCall{bytes()}, options);
}

void ForwardedBatch::read_outcomes() {
  if (call_->precedes_book()) BookAccess::impl_of(file_->named).note_own_write(*call_->outcome());
  const auto answer = call_->answer<api::BatchCall::Answer>();
  std::vector<service::TransferOutcome> outcomes;
  if (!answer)
    outcomes_ = answer.error();
  else if (service::flat::Reader(answer->bytes).read_last(outcomes) && outcomes.size() == size())
    outcomes_ = std::move(outcomes);
  else
    outcomes_ = base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
}

// The transfers that end together count as one wait.
void ForwardedBatch::complete_kept(AttemptListener& listener) {
  const auto find_receipt = [this](size_t index) {
    const Paid* const paid = outcomes_ ? std::get_if<Paid>(&(*outcomes_)[index]) : nullptr;
    return paid ? std::optional(*paid) : std::nullopt;
  };
  if (complete(listener, size(), find_receipt)) api::record_wait(*file_->core, opened_ns_);
}

Result<AnyAnswer> ForwardedBatch::answer_at(size_t index) const {
  if (!outcomes_) return outcomes_.error();
  const service::TransferOutcome& outcome = (*outcomes_)[index];
  if (const auto* const refusal = std::get_if<Error>(&outcome)) return *refusal;
  const auto* const paid = std::get_if<Paid>(&outcome);
  if ((paid != nullptr) != is_one_of<Transfer>(request_at(index)->asked))
    return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
  return paid ? AnyAnswer(*paid) : AnyAnswer(std::get<Linked::Answer>(outcome));
}

std::vector<RequestPtr> ForwardedBatch::finish_requests() {
  std::vector<RequestPtr> requests;
  for (size_t i = 0; i < size(); ++i) {
    if (!request_at(i)) continue;
    Request& request = *requests.emplace_back(request_at(i));
    finish_forwarded(request, {*call_, true},
                     [&](const api::ForwardedCall&) { return answer_at(i); });
    if (!request.last.result && service::needs_search(request.last.result.error()))
      request.step = Step::search;
  }
  return requests;
}

}  // namespace casbook::client
