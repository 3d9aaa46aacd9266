#include "client/local/forwarded_batch.h"

#include "api/measured_waits.h"
#include "client/calls/kept_transfer.h"
#include "client/local/local_round.h"

namespace casbook::client {
namespace {

bool is_single_payment(const book::Compound& request) {
  return !request.is_list && book::is_plain(request.terms_of(0));
}

// CachedNames takes no transfer whose receipt would have to be completed.
Paid paid_of_kept(const Receipt& receipt) {
  return {receipt.position, receipt.time_ms, receipt.replayed};
}

}  // namespace

Result<void> check_forwardable(LocalTransfer& transfer) {
  if (transfer.find_voided_hold()) return {};
  const book::Compound& request = transfer.compound();
  return is_single_payment(request) ? Result<void>() : book::check_compound(request);
}

bool can_share_call(const LocalTransfer& transfer) {
  return is_one_of<Transfer>(transfer.request()) && !transfer.find_voided_hold();
}

Result<AnyAnswer> read_receipt(const LocalTransfer& transfer, Result<Receipt>& receipt) {
  return receipt ? transfer.answer({&*receipt, 1}) : transfer.explain(receipt.error());
}

api::Bytes encode_single_call(LocalTransfer& transfer) {
  if (const auto hold = transfer.find_voided_hold()) return api::encode_call(api::VoidCall{*hold});
  return api::encode_call(api::call_of(transfer.compound()));
}

Result<AnyAnswer> read_single_answer(LocalTransfer& transfer, const api::ForwardedCall& done) {
  if (transfer.find_voided_hold()) {
    const auto hold = done.answer<HoldInfo>();
    if (!hold) return transfer.explain(hold.error());
    return transfer.answer(*hold);
  }
  auto receipts = done.answer<api::CompoundCall::Answer>();
  return receipts ? transfer.answer(*receipts) : transfer.explain(receipts.error());
}

ForwardedBatch::ForwardedBatch(FilePtr file, Position stamp, bool is_confirmed)
    : file_(std::move(file)), stamp_(stamp), is_confirmed_(is_confirmed) {
  CASBOOK_ASSERT(file_ && stamp_ != Position{});
}

// It makes room for the member first, so that nothing throws after the call has the transfer.
void ForwardedBatch::write(const Payment& payment, const PaymentTerms& terms) {
  CASBOOK_ASSERT(!is_full() && !call_);
  if (members_.size() == members_.capacity()) members_.reserve(7 * members_.size() + 4);
  writer_.add(payment, terms);
}

void ForwardedBatch::add_kept(const Backend::Submission& sent, const PaymentRequest& resolved) {
  CASBOOK_ASSERT(sent.tag && !is_confirmed_);
  const auto& asked = std::get<Transfer>(sent.request);
  const size_t offset = copies_.size();
  service::flat::append(copies_, asked);
  write(resolved.payment, resolved.terms);
  const int64_t now_ns = base::monotonic_ns();
  members_.push_back(
      {.kept_tag = sent.tag, .began_ns = now_ns, .timeout = sent.timeout, .copy_offset = offset});
  kept_deadline_ns_ = std::min(kept_deadline_ns_, now_ns + bounded_ns(sent.timeout));
}

void ForwardedBatch::add(const RequestPtr& request, std::unique_ptr<LocalTransfer> transfer) {
  CASBOOK_ASSERT(can_share_call(*transfer));
  const book::Compound& resolved = transfer->compound();
  write(resolved.payments[0], resolved.terms_of(0));
  members_.push_back({request, std::move(transfer)});
  ++resolved_count_;
}

void ForwardedBatch::add_alone(const RequestPtr& request, std::unique_ptr<LocalTransfer> transfer) {
  CASBOOK_ASSERT(members_.empty() && !call_ && !can_share_call(*transfer));
  api::Bytes call = encode_single_call(*transfer);
  members_.push_back({request, std::move(transfer)});
  single_call_ = std::move(call);
  ++resolved_count_;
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
                                 .needs_confirmation = is_confirmed_,
                                 .begun_after = log::durable_position(file_->core->store),
                                 .may_precede_book = !is_confirmed_,
                                 .stamp = stamp_,
                                 .is_measured = false};
  call_ = caller.submit_encoded(single_call_.empty() ? writer_.encode() : single_call_, options);
}

void ForwardedBatch::return_kept(Member& member, AttemptListener& listener) const {
  const std::string_view copy = std::string_view(copies_).substr(member.copy_offset);
  auto request =
      std::make_shared<Request>(read_kept_transfer(copy), member.timeout, member.began_ns);
  request->tag = std::exchange(member.kept_tag, std::nullopt);
  request->step = Step::forwarded;
  listener.adopt(request);
  member.request = std::move(request);
}

void ForwardedBatch::return_kept(AttemptListener& listener) {
  if (kept_deadline_ns_ == kNever) return;
  for (Member& member : members_)
    if (member.kept_tag) return_kept(member, listener);
  kept_deadline_ns_ = kNever;
}

void ForwardedBatch::read_answers() {
  if (call_->precedes_book()) BookAccess::impl_of(file_->named).note_own_write(*call_->outcome());
  if (!single_call_.empty()) return;
  answers_ = call_->answer<api::RequestsCall::Answer>();
  if (answers_ && answers_->size() != members_.size())
    answers_ = base::error_of(Code::outcome_unknown, "the leader's answer is incomplete");
}

// The transfers that end together count as one wait.
void ForwardedBatch::complete_kept(AttemptListener& listener) {
  std::vector<TaggedReceipt> receipts;
  receipts.reserve(kept_deadline_ns_ == kNever ? 0 : members_.size());
  for (size_t i = 0; i < members_.size(); ++i) {
    Member& member = members_[i];
    if (!member.kept_tag) continue;
    if (answers_ && (*answers_)[i])
      receipts.push_back({*member.kept_tag, paid_of_kept(*(*answers_)[i])});
    else
      return_kept(member, listener);
  }
  if (receipts.empty()) return;
  api::record_wait(*file_->core, opened_ns_);
  listener.complete(receipts);
}

Result<AnyAnswer> ForwardedBatch::read_answer(size_t index) {
  const Member& member = members_[index];
  if (!single_call_.empty()) return read_single_answer(*member.transfer, *call_);
  Result<Receipt> receipt = answers_ ? (*answers_)[index] : answers_.error();
  if (member.transfer) return read_receipt(*member.transfer, receipt);
  if (receipt) return AnyAnswer(paid_of_kept(*receipt));
  // Any other refusal leads to another attempt, which words it.
  if (!receipt.error().recorded) return receipt.error();
  LocalTransfer transfer(*file_, member.request->asked);
  FileView view(*file_, true, {});
  const auto resolved = transfer.resolve(view);
  return resolved ? read_receipt(transfer, receipt) : resolved.error();
}

std::vector<RequestPtr> ForwardedBatch::finish_requests() {
  std::vector<RequestPtr> requests;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (!members_[i].request) continue;
    const auto read = [this, i](const api::ForwardedCall&) { return read_answer(i); };
    finish_forwarded(*members_[i].request, {*call_, is_confirmed_}, read);
    requests.push_back(members_[i].request);
  }
  return requests;
}

}  // namespace casbook::client
