// Threads that share the real clients of a site. They use short timeouts, resend what is unresolved
// through any client, and remove the cause of a refusal while its earlier attempts are under way.
#pragma once

#include <thread>

#include "machine/support/answer_model.h"
#include "machine/support/gateways.h"

namespace casbook::machine {

class Callers {
 public:
  // Opens one client by name on each host and three by URL, and starts the threads.
  Callers(Site& site, Gateways& gateways, AnswerModel& model);

  // While the site is healthy, requests have the default timeout and must not end as unresolved.
  void set_healthy(bool is_healthy);
  // Closes the clients by name of a host that will not come back.
  void close_clients_of(const Host& host);
  // Sends many requests at once that the book refuses, and a payment among them.
  void flood();
  // Makes a payment with each client, and with new ones. Precondition: the site is healthy.
  void check_progress();
  // Lets each thread finish its order. Precondition: the site is healthy.
  void finish();

 private:
  struct NamedClient {
    std::string name;
    const Host* host = nullptr;  // It is null for a client by URL.
    client::Client client;
    bool is_closed = false;
  };
  using Answer = client::Resolved<client::AnyAnswer>;

  static NamedClient open(const std::string& book, const Host* host = nullptr);
  NamedClient& any_client();
  std::string make_id() { return "order-" + std::to_string(++ids_); }
  bool was_healthy_since(int64_t ns) const { return healthy_since_ns_ <= ns; }

  Answer send(NamedClient& sender, const client::AnyRequest& request, const std::string& id);
  Answer resolve(const client::AnyRequest& request, const std::string& id);
  void change(const client::AnyRequest& request, const std::string& id);
  void expect_receipt(const Answer& answer, const std::string& id, Amount cost);
  void pay(const client::Transfer& transfer, Amount cost);
  void expect_refusal(const client::AnyRequest& request, const std::string& id, Code code);
  void maybe_pay_again(client::Transfer transfer, Amount cost);

  // These are the kinds of orders.
  void pay_and_replay(const std::string& id);
  void overdraw(const std::string& id);
  void pay_missing_account(const std::string& id);
  void refund_missing_sale(const std::string& id);
  void capture_small_hold(const std::string& id);
  void pay_with_stale_guard(const std::string& id);
  void unfreeze_and_freeze(const std::string& id);
  void run_orders();

  Gateways& gateways_;
  AnswerModel& model_;
  test::Random& random_ = scheduler().random();
  std::deque<NamedClient> clients_;
  client::Fence stale_fence_;
  uint64_t ids_ = 0;
  int64_t healthy_since_ns_ = 0;
  bool is_finishing_ = false;
  std::deque<std::thread> threads_;
};

}  // namespace casbook::machine
