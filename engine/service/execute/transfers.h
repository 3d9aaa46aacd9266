// The executor of transfers, for the client by name and for the leader of a cluster. A gateway runs
// the same steps (transfer_steps.h) with its user's rights.
#pragma once

#include "api/forward/run_call.h"
#include "service/execute/cached_names.h"
#include "service/execute/transfer_steps.h"
#include "service/requests/batch.h"

namespace casbook::service {

// Returns whether nothing was done, because the transfer needs a record from the history.
inline bool needs_search(const Error& error) {
  return error.code == Code::backpressure && error.reason == base::Reason::fetching_history;
}

// A batch for the leader has the requests of frames (batch.h), without their heads. Its answer is a
// list of these.
using TransferOutcome = std::variant<client::Paid, std::vector<client::Paid>, Error>;
constexpr size_t kBatchTransfersMax = 1024;  // Each batch may cost every host a sync.

// A transfer whose names are resolved, and whose cells are on their way into the cache. Any session
// of the same file can commit it.
struct PreparedTransfer {
  PaymentRequest request{Payment(PaymentId{})};
  book::PaymentIds::Key key{};
};
// The cells of so many transfers stay in a core's own cache.
constexpr size_t kPreparedTransfersMax = 32;
// Prefetches the holds that the transfers will relink. Call it before the first commit.
void prefetch_further(std::span<const PreparedTransfer> transfers, const api::Core& core);
// Pass a refusal on to TransferExecutor::review().
Result<client::Paid> commit_prepared(const PreparedTransfer& transfer, Session& session);

// It commits at the level `memory`, with the session's stamp, and never waits. One thread at a
// time.
class TransferExecutor {
 public:
  // Both must outlive the object. The book is pinned to that file, and so are the sessions.
  TransferExecutor(const Book& book, const api::Core& core)
      : book_(book), core_(core), names_(core) {}

  // Precondition: the request is a Transfer or a Linked.
  Result<AnyAnswer> execute(const AnyRequest& request, Session& session);

  // These two do the same in steps, with commit_prepared() between them, so that the cache misses
  // of several transfers overlap. The first returns false if the transfer needs execute().
  bool try_prepare(const Transfer& transfer, Session& session, PreparedTransfer& into);
  // Words the refusal, or tries again if a lookup may change it.
  Result<client::Paid> review(const AnyRequest& request, const PreparedTransfer& transfer,
                              const Error& refusal, Session& session);

  // Executes the transfers in their order. Errors: damaged, and then none has run; the reason why
  // the book is shut, after which the whole batch has to be sent again.
  Result<api::BatchCall::Answer> execute_batch(std::string_view bytes,
                                               const api::CallContext& call);

 private:
  // With a `refusal`, it only words that one.
  Result<AnyAnswer> execute_named(const AnyRequest& request, Session& session,
                                  const Error* refusal);
  Result<client::Paid> execute_prepared(const AnyRequest& request, const PreparedTransfer& transfer,
                                        Session& session);
  bool try_read_batch(std::string_view bytes);
  void execute_read(Session& session);

  const Book& book_;
  const api::Core& core_;
  CachedNames names_;
  std::vector<PreparedTransfer> prepared_ = std::vector<PreparedTransfer>(1);

  // Of the batch that is running. They keep their memory.
  std::vector<std::variant<AnyRequest>> requests_;
  size_t request_count_ = 0;
  std::vector<TransferOutcome> outcomes_;
};

// Returns what a leader needs to run the batches of its followers in that file. It is thread-safe.
api::ExecuteBatch make_batch_executor(std::shared_ptr<api::Core> core);

}  // namespace casbook::service
