// One connection to a gateway: its login, its open requests and its keep-alive. No call blocks.
// One thread.
#pragma once

#include <deque>

#include <poll.h>

#include <casbook/types.h>

#include "client/wire/durable_marks.h"
#include "client/wire/gateway_request.h"
#include "client/wire/tls_tunnel.h"

namespace casbook::client {

struct LoginOptions {
  std::chrono::milliseconds timeout;  // in which the gateway has to answer each request
  std::string level;                  // a word of CASBOOK.LEVEL
  bool pins = false;                  // A restore then ends it.
  bool reads_ledgers = false;         // The login then waits until the ledgers are durable.
  DurableMarks* marks = nullptr;      // If set, it gets the positions of durable receipts.
  bool are_payments_durable = false;
  bool has_reached_book = false;  // The settings of TLS have worked, so a failure may pass.
};

struct Login {
  std::optional<uint64_t> book;
  int64_t served_since_ns = 0;  // by the boot clock
  LogOutline log;
  std::optional<RespValue> facts;  // The reply to CASBOOK.BOOK, which ends the login.
};

class GatewayConnection {
 public:
  using Replies = std::vector<std::pair<GatewayCall, RespValue>>;

  // The URL must outlive the object.
  GatewayConnection(arena::OsFile socket, GatewayPtr gateway, const GatewayUrl& url,
                    LoginOptions options);

  const GatewayPtr& gateway() const { return gateway_; }
  const LoginOptions& options() const { return options_; }
  const Login& login() const { return login_; }
  // Judges the login by the marks as they were before it, since they rise while it is under way.
  Result<void> check_marks();
  // Returns whether it expects a reply, other than to a request that waits.
  bool is_busy() const { return !in_order_.empty() || tagged_.size() > waiting_count_; }
  bool has_room(const GatewayRequest& request) const;
  // Precondition: the login has ended.
  void send(GatewayCall&& exchange, const std::string& level);
  void set_stamp(Position stamp) { stamp_ = stamp; }
  void cancel_abandoned_waits();
  std::vector<GatewayCall> take_unanswered();

  pollfd awaited_events() const;
  // After an error of these two, the connection must be closed. Errors: io_error, or another code
  // if the login is refused. Call the first one when an awaited event has occurred.
  Result<void> receive(Replies& replies);
  // Writes, and returns when it has to be called again at the latest.
  Result<int64_t> flush();

 private:
  void send_own(std::vector<std::string> words);
  Result<void> take_own_reply(const std::string& command, RespValue& reply);
  Result<void> take_reply(RespValue& reply, Replies& replies);
  void note_durable(const GatewayRequest& request, const RespValue& reply) const;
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
  Position stamp_;  // the latest position that this gateway has shown
  std::string output_;
  RespParser parser_;
  std::deque<GatewayCall> in_order_;
  std::map<int64_t, GatewayCall> tagged_;
  size_t waiting_count_ = 0;  // of tagged_
  int64_t last_tag_ = 0;
  int64_t silent_since_ns_ = 0;
};

}  // namespace casbook::client
