// Makes the attempts of requests through a GatewayRouter, and renews the leases that they return.
// It has no thread, so the client's loop and the program `casbook` can both drive it.
#pragma once

#include <set>

#include "client/remote/remote_holding.h"
#include "client/wire/gateway_router.h"

namespace casbook::client {

class RemoteAttempts {
 public:
  // Only leases need a `backend`.
  RemoteAttempts(GatewayUrl url, const RouterOptions& options, const Backend* backend = nullptr)
      : router_(std::move(url), options), backend_(backend) {}

  GatewayRouter& router() { return router_; }
  void start(const RequestPtr& request);
  // Waits as GatewayRouter::advance() does, and returns the requests whose attempts have ended.
  std::vector<RequestPtr> advance(int64_t until_ns, int wake = -1);

  // Finishes an attempt that was sent in another way. Its request may be one of a run.
  void take_reply(const RequestPtr& request, GatewayReply& reply);

 private:
  Attempt read_failure(Request& request, const GatewayReply& reply);
  void finish(const RequestPtr& request, Attempt attempt);
  // Calls `proceed` with the reply, or finishes the attempt with its error.
  template <class Proceed>
  void ask(const RequestPtr& request, GatewayRequest&& command, Proceed proceed);
  void send(const RequestPtr& request);
  void change_account(const RequestPtr& request, const std::string& account);
  void end_attempts(const RequestPtr& request);
  void end_acquisition(const RequestPtr& request);
  Attempt read_success(Request& request, GatewayReply& reply);
  void take_lock_answer(const RequestPtr& request, const GatewayReply& reply);
  void renew(const std::shared_ptr<RemoteHolding>& lease);
  void schedule_renewal(const std::shared_ptr<RemoteHolding>& lease, int64_t pause_ns_min);

  GatewayRouter router_;
  const Backend* const backend_;
  std::vector<RequestPtr> finished_;
  std::multimap<int64_t, std::weak_ptr<RemoteHolding>> renewals_;  // by the boot clock
  // The leases whose renewal has no reply yet, by the time at which they expire.
  std::set<std::pair<int64_t, std::shared_ptr<RemoteHolding>>> expiries_;
};

}  // namespace casbook::client
