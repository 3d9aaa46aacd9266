#include "service/execute/transfers.h"

#include <list>
#include <mutex>

#include "api/book_impl.h"

namespace casbook::service {
namespace {

client::Paid view_plain_receipt(const Receipt& receipt) {
  return {receipt.position, receipt.time_ms, receipt.replayed};
}

Result<Receipt> commit_resolved(const PaymentRequest& request, Session& session) {
  if (request.terms.kind == PaymentKind::payment) return session.pay(request.payment);
  Receipt receipt;
  return SessionAccess::impl_of(session).pay_compound(
      book::Compound::of_one(request.payment, request.terms), {.timeout = {}}, {&receipt, 1});
}

TransferOutcome to_outcome(Result<AnyAnswer> answer) {
  if (!answer) return answer.error();
  if (const auto* const paid = std::get_if<client::Paid>(&*answer)) return *paid;
  return std::get<client::Linked::Answer>(std::move(*answer));
}

}  // namespace

[[gnu::noinline]] Result<AnyAnswer> TransferExecutor::execute_named(const AnyRequest& request,
                                                                    Session& session,
                                                                    const Error* refusal) {
  NamedTransfer transfer(book_, request);
  FileView view(book_, core_, false, {});
  const auto resolved = transfer.resolve(view);
  if (view.is_postponed())
    return Error{.code = Code::backpressure, .reason = base::Reason::fetching_history};
  if (!resolved) return resolved.error();
  return refusal ? transfer.explain(*refusal) : transfer.commit(session);
}

Result<AnyAnswer> TransferExecutor::execute_resolved(const AnyRequest& request,
                                                     const PaymentRequest& resolved,
                                                     Session& session) {
  const Result<Receipt> receipt = commit_resolved(resolved, session);
  if (receipt) return AnyAnswer(view_plain_receipt(*receipt));
  const bool is_final = !may_depend_on_lookup(resolved, receipt.error());
  return execute_named(request, session, is_final ? &receipt.error() : nullptr);
}

Result<AnyAnswer> TransferExecutor::execute(const AnyRequest& request, Session& session) {
  const Transfer* const single = std::get_if<Transfer>(&request);
  const PaymentRequest* const resolved = single ? names_.try_resolve(*single) : nullptr;
  return resolved ? execute_resolved(request, *resolved, session)
                  : execute_named(request, session, nullptr);
}

bool TransferExecutor::try_read_batch(std::string_view bytes) {
  flat::Reader reader(bytes);
  for (request_count_ = 0; !reader.rest().empty(); ++request_count_) {
    if (request_count_ == kBatchTransfersMax) return false;
    if (request_count_ == requests_.size()) requests_.emplace_back();
    auto& family = requests_[request_count_];
    if (!reader.read(family) || !client::is_one_of<Transfer, client::Linked>(std::get<0>(family)))
      return false;
  }
  return true;
}

// The session overlaps their cache misses, and wakes the daemon once. Smaller parts would each
// become an entry of their own, and cost every host a sync.
void TransferExecutor::pay_plain_ones(Session& session) {
  if (plain_.empty()) return;
  receipts_.assign(plain_.size(), Receipt{});
  session.pay_batch(plain_, receipts_);
  plain_.clear();
  for (const Result<Receipt>& receipt : receipts_) {
    const AnyRequest& request = std::get<0>(requests_[outcomes_.size()]);
    outcomes_.push_back(receipt ? view_plain_receipt(*receipt)
                                : to_outcome(execute_named(request, session, &receipt.error())));
  }
}

Result<api::BatchCall::Answer> TransferExecutor::execute_batch(std::string_view bytes,
                                                               const api::CallContext& call) {
  if (!try_read_batch(bytes))
    return base::error_of(Code::damaged, "a forwarded batch is malformed");
  plain_.clear();
  outcomes_.clear();
  for (const auto& family : std::span(requests_).first(request_count_)) {
    const AnyRequest& request = std::get<0>(family);
    const Transfer* const single = std::get_if<Transfer>(&request);
    const PaymentRequest* const resolved = single ? names_.try_resolve(*single) : nullptr;
    const bool is_plain = resolved && resolved->terms.kind == PaymentKind::payment;
    if (is_plain) {
      plain_.push_back(resolved->payment);
      continue;
    }
    pay_plain_ones(call.session);
    outcomes_.push_back(to_outcome(resolved ? execute_resolved(request, *resolved, call.session)
                                            : execute_named(request, call.session, nullptr)));
  }
  pay_plain_ones(call.session);
  api::BatchCall::Answer answer{.is_all_recorded = true};
  size_t detail_bytes = 0;
  for (TransferOutcome& outcome : outcomes_) {
    auto* const refusal = std::get_if<Error>(&outcome);
    if (!refusal) continue;
    if (api::is_shut(*refusal)) return *refusal;
    // The follower searches its own history, and asks again.
    if (needs_search(*refusal)) continue;
    answer.is_all_recorded &= refusal->recorded && refusal->code != Code::payment_conflict;
    *refusal = api::in_view_of_attempts(*refusal, call.head);
    // The answer has to fit into a frame, so further refusals are left to another attempt.
    detail_bytes += refusal->detail.size();
    if (detail_bytes > base::kCallBodyBytesMax / 4) *refusal = {Code::outcome_unknown};
  }
  answer.bytes = flat::encode(outcomes_);
  return answer;
}

// Each run borrows an executor, so there are as many as the runner has threads.
api::ExecuteBatch make_batch_executor(std::shared_ptr<api::Core> core) {
  struct Pool {
    std::shared_ptr<api::Core> core;
    Book book = BookAccess::pin(core);
    std::mutex mutex{};
    std::list<TransferExecutor> idle{};
  };
  return [pool = std::make_shared<Pool>(std::move(core))](std::string_view bytes,
                                                          const api::CallContext& call) {
    std::list<TransferExecutor> own;
    std::unique_lock lock(pool->mutex);
    if (pool->idle.empty()) pool->idle.emplace_back(pool->book, *pool->core);
    own.splice(own.end(), pool->idle, pool->idle.begin());
    lock.unlock();
    auto answer = own.front().execute_batch(bytes, call);
    lock.lock();
    pool->idle.splice(pool->idle.begin(), own);
    return answer;
  };
}

}  // namespace casbook::service
