// What the gateway does for each request (service/requests/table.h), whether that has come flat or
// as a text command. Each adds the routing, the wait for the leader and the threads to the
// executor. Precondition of all: the request is valid.
#pragma once

#include "gateway/commands/query.h"
#include "service/execute/reads.h"

namespace casbook::gateway {

// Precondition: the call has entered the book. The result is only for the loop's thread.
inline service::Reading reading_of(const Call& call) {
  return {call.file->book(), call.file->core(), call.user(), call.slot, call.wait_policy.timeout};
}

// Executes the request in another thread, while the call is postponed. The same precondition.
template <class Request>
Result<typename Request::Answer> execute_as_job(Call& call, JobQueue& queue,
                                                const Request& request) {
  const auto job = [book = call.file->share_book(), core = call.file->share_core(),
                    user = call.client.user, slot = call.slot, time = call.wait_policy.timeout,
                    request] {
    using service::execute;
    return execute(request, service::Reading{*book, *core, *user, slot, time});
  };
  return call.offload(queue, std::to_string(call.service.file_number), job);
}

// The caller writes these answers.
Result<client::AccountView> read(Query& query, const client::ReadAccount& request);
Result<client::HoldView> read(Query& query, const client::ReadHold& request);
Result<client::HoldList> read(Query& query, const client::ListHolds& request);
Result<client::PaymentView> read(Query& query, const client::FindPayment& request);
Result<client::PaymentPage> read(Query& query, const client::ReadStatement& request);
Result<client::SettingsView> read(Query& query, const client::ReadSettings& request);
Result<service::BookIdentification> read(Query& query, const service::Identify& request);
Result<service::BookFacts> read(Query& query, const service::DescribeBook& request);
Result<std::vector<service::GroupView>> read(Query& query, const service::ListGroups& request);

// These write their answers themselves, possibly later.
Result<void> run_transfers(Call& call, std::span<const client::Transfer> transfers, bool is_list);
// Opens or changes a ledger or an account.
Result<void> run_change(Call& call, const client::AnyRequest& request,
                        std::optional<Position> unchanged_since);
Result<void> run_request(Call& call, const client::FollowPayments& request);
Result<void> run_request(Call& call, const service::EndAttempts& request);
Result<void> run_request(Call& call, const service::LockRequest& request);
Result<void> run_request(Call& call, const service::CommandRequest& request);

}  // namespace casbook::gateway
