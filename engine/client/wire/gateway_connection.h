// One connection to a gateway: its login, its open requests and its keep-alive. No call blocks.
// One thread.
#pragma once

#include <deque>

#include <poll.h>

#include <casbook/types.h>

#include "client/wire/durable_marks.h"
#include "client/wire/gateway_request.h"
#include "client/wire/resp.h"
#include "client/wire/tls_tunnel.h"

namespace casbook::client {

struct LoginOptions {
  std::chrono::milliseconds timeout;  // in which the gateway has to answer each request
  bool pins = false;                  // A restore then ends it.
  DurableMarks* marks = nullptr;      // If set, it gets the positions of durable receipts.
  bool has_reached_book = false;      // The settings of TLS have worked, so a failure may pass.
};

// What the gateway has answered to one request.
using Outcome = std::variant<std::string, service::Failure>;

struct Login {
  std::optional<uint64_t> book;
  int64_t served_since_ns = 0;  // by the boot clock
  LogOutline log;
  std::optional<std::variant<service::BookFacts, service::Failure>> facts;  // They end the login.
};

class GatewayConnection {
 public:
  struct Exchange : GatewayCall {
    uint64_t first_tag = 0;
    std::vector<Outcome> outcomes{};  // of its first requests
  };
  using Replies = std::vector<Exchange>;

  // The URL must outlive the object.
  GatewayConnection(arena::OsFile socket, GatewayPtr gateway, const GatewayUrl& url,
                    LoginOptions options);

  const GatewayPtr& gateway() const { return gateway_; }
  const LoginOptions& options() const { return options_; }
  const Login& login() const { return login_; }
  // Judges the login by the marks as they were before it, since they rise while it is under way.
  Result<void> check_marks();
  // Returns whether it expects a reply, other than to a request that waits.
  bool is_busy() const { return !in_order_.empty() || detached_.size() > waiting_count_; }
  bool has_room(const GatewayRequest& request) const;
  // Precondition: the login has ended, and the request has its level.
  void send(GatewayCall&& call);
  void set_stamp(Position stamp) { stamp_ = stamp; }
  void cancel_abandoned_waits();
  // A run may have some of its outcomes.
  Replies take_unanswered();

  pollfd awaited_events() const;
  // After an error of these two, the connection must be closed. Errors: io_error, or another code
  // if the login is refused. Call the first one when an awaited event has occurred.
  Result<void> receive(Replies& replies);
  // Writes, and returns when it has to be called again at the latest.
  Result<int64_t> flush();

 private:
  void add(GatewayCall&& call);
  void send_own(const service::LinkRequest& request);
  void close_batch();
  bool has_abandoned_backlog() const;
  void split_answered(Replies& replies);
  Result<void> take_reply(const RespValue& reply, Replies& replies);
  Result<void> take_outcome(uint64_t tag, std::string_view bytes, Replies& replies);
  Result<void> take_own_outcome(const Outcome& outcome);
  void note_position(const GatewayRequest& request, Position position);
  Error explain_end(Error cause) const;
  Error judge_tls_failure(const Error& failure) const;

  const GatewayPtr gateway_;
  const GatewayUrl& url_;
  LoginOptions options_;
  const DurableMarks earlier_marks_ = options_.marks ? *options_.marks : DurableMarks();
  TlsTunnel tunnel_;
  arena::OsFile socket_;
  bool is_connected_ = false;
  bool has_replied_ = false;
  Login login_;
  Position stamp_;     // the latest position that this gateway has shown
  Position durable_;   // the highest in the reply that is being read, for the marks
  std::string batch_;  // the frames that are not in `output_` yet
  std::string output_;
  RespParser parser_{SIZE_MAX};
  bool awaits_password_check_ = false;
  std::deque<Exchange> in_order_;
  size_t in_order_count_ = 0;  // of their requests
  std::map<uint64_t, Exchange> detached_;
  size_t waiting_count_ = 0;  // of detached_
  uint64_t next_tag_ = 1;
  int64_t silent_since_ns_ = 0;
};

}  // namespace casbook::client
