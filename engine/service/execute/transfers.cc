#include "service/execute/transfers.h"

#include <list>
#include <mutex>

#include "api/book_impl.h"
#include "book/pay/request_prefetch.h"

namespace casbook::service {
namespace {

TransferOutcome to_outcome(Result<AnyAnswer> answer) {
  if (!answer) return answer.error();
  if (const auto* const paid = std::get_if<client::Paid>(&*answer)) return *paid;
  return std::get<client::Linked::Answer>(std::move(*answer));
}

}  // namespace

void prefetch_further(std::span<const PreparedTransfer> transfers, const api::Core& core) {
  for (const auto& [request, key] : transfers)
    if (request.terms.kind != PaymentKind::payment)
      book::prefetch_linked_holds(core.store, core.tables, request.payment, request.terms);
}

Result<client::Paid> commit_prepared(const PreparedTransfer& transfer, Session& session) {
  const Result<Receipt> receipt =
      SessionAccess::impl_of(session).commit_prefetched(transfer.request, transfer.key);
  if (!receipt) return receipt.error();
  return client::Paid{receipt->position, receipt->time_ms, receipt->replayed};
}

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

bool TransferExecutor::try_prepare(const Transfer& transfer, Session& session,
                                   PreparedTransfer& into) {
  if (!names_.try_resolve(transfer, into.request)) return false;
  SessionAccess::impl_of(session).prefetch(into.request, into.key);
  return true;
}

Result<client::Paid> TransferExecutor::review(const AnyRequest& request,
                                              const PreparedTransfer& transfer,
                                              const Error& refusal, Session& session) {
  const bool is_final = !may_depend_on_lookup(transfer.request, refusal);
  const auto answer = execute_named(request, session, is_final ? &refusal : nullptr);
  return answer ? Result(std::get<client::Paid>(*answer)) : answer.error();
}

Result<client::Paid> TransferExecutor::execute_prepared(const AnyRequest& request,
                                                        const PreparedTransfer& transfer,
                                                        Session& session) {
  Result<client::Paid> paid = commit_prepared(transfer, session);
  if (!paid) paid = review(request, transfer, paid.error(), session);
  return paid;
}

Result<AnyAnswer> TransferExecutor::execute(const AnyRequest& request, Session& session) {
  const Transfer* const single = std::get_if<Transfer>(&request);
  if (!single || !try_prepare(*single, session, prepared_[0]))
    return execute_named(request, session, nullptr);
  const auto paid = execute_prepared(request, prepared_[0], session);
  return paid ? Result(AnyAnswer(*paid)) : paid.error();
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

// Each round prepares some requests, and executes them and the one that has ended the round.
void TransferExecutor::execute_read(Session& session) {
  prepared_.resize(kPreparedTransfersMax);
  outcomes_.clear();
  const auto request_at = [this](size_t index) -> auto& { return std::get<0>(requests_[index]); };
  while (outcomes_.size() < request_count_) {
    const size_t first = outcomes_.size();
    const size_t count_max = std::min(request_count_ - first, prepared_.size());
    size_t count = 0;
    for (; count < count_max; ++count) {
      const auto* const single = std::get_if<Transfer>(&request_at(first + count));
      if (!single || !try_prepare(*single, session, prepared_[count])) break;
    }
    prefetch_further(std::span(prepared_).first(count), core_);
    for (size_t i = 0; i < count; ++i) {
      const auto paid = execute_prepared(request_at(first + i), prepared_[i], session);
      paid ? outcomes_.emplace_back(*paid) : outcomes_.emplace_back(paid.error());
    }
    if (count < count_max)
      outcomes_.push_back(to_outcome(execute_named(request_at(first + count), session, nullptr)));
  }
}

Result<api::BatchCall::Answer> TransferExecutor::execute_batch(std::string_view bytes,
                                                               const api::CallContext& call) {
  if (!try_read_batch(bytes))
    return base::error_of(Code::damaged, "a forwarded batch is malformed");
  execute_read(call.session);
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
