// Sends requests to the gateways of a book until each has a definite reply. One thread.
//
//  1. A request is sent again, unchanged, after a broken connection, a timeout, a redirect, or an
//     error that says so. It goes to the next gateway unless it was redirected.
//  2. Once a change may have taken effect, only the book's judgement of it is definite. Any other
//     end is outcome_unknown.
//  3. If a request of a pipeline is sent again, so are the later ones that were refused, because
//     their refusal may have been its consequence.
//  4. A change is not sent again after half the book's window, because it could then be paid twice.
//  5. A gateway of another book, or of this one after a restore, gets no request.
#pragma once

#include <map>

#include "base/error.h"
#include "client/wire/gateway_connection.h"

namespace casbook::client {

struct GatewayRequest {
  std::vector<std::string> words;
  // In a sharded deployment, one of these says where it goes.
  std::optional<uint32_t> slot{};
  size_t group = 0;
  bool is_change = false;
  bool is_search = false;  // may take minutes
  // A read that ends with group_unavailable, which is no failure(), if its group is down.
  bool is_optional = false;
  // Where a change may go after an attempt without a definite reply. A change that names a position
  // must stay in the group that has that position.
  enum class Resend { anywhere, to_same_group, never };
  Resend resend = Resend::anywhere;
  // What an error must prove to be definite after such an attempt.
  base::Proof needed_proof = base::Proof::unpaid_so_far;
  std::chrono::milliseconds search_timeout = std::chrono::minutes(2);
  bool has_cursor = false;  // `undone` is then about the cursor, as it is in a search.
  // For attempt_all(): how long ago an attempt was sent that may have taken effect.
  std::optional<std::chrono::nanoseconds> in_doubt_for{};
};

struct GatewayAttempt {
  Result<RespValue> reply;
  bool is_reply = false;     // A gateway has given this result to the request itself.
  bool must_repeat = false;  // The error only describes the last problem.
  bool is_in_doubt = false;
  bool may_run_yet = false;  // No reply has said that the gateway turned the attempt away.
};

class GatewayClient {
 public:
  // It gives up when no request has got a definite reply for the time `timeout`. If `is_paying`,
  // that is outcome_unknown as soon as any gateway has been reached. Otherwise it is io_error.
  GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying);

  Result<RespValue> call(const GatewayRequest& request);
  std::vector<Result<RespValue>> call_all(std::span<const GatewayRequest> requests);
  // Tries each request once, and follows redirects. The caller repeats them, and applies rule 2.
  std::vector<GatewayAttempt> attempt_all(std::span<const GatewayRequest> requests);

  // Call these three before the first request. The level is a word of CASBOOK.LEVEL.
  void set_level(std::string level) { level_ = std::move(level); }
  // Extends rule 5 to a connection that outlasts the restore. Release 0.3 refuses that.
  void pin_connections() { is_pinning_ = true; }
  void set_stop(std::stop_token stop) { stop_ = std::move(stop); }
  void prefer_next_gateway() { groups_[0].advance(); }
  // Returns the book's window as of the last login.
  std::chrono::milliseconds window() const { return window_; }

  // Uses only the gateways that give this `book` in reply to CASBOOK.IDENTITY.
  void expect_book(uint64_t book) { expected_book_ = book; }
  std::optional<uint64_t> expected_book() const { return expected_book_; }
  bool has_met_other_book() const { return has_met_other_book_; }
  bool take_met_other_book() { return std::exchange(has_met_other_book_, false); }

  // Asks which group serves which slots. A group without slots counts, because it has history.
  Result<void> load_groups();
  size_t group_count() const { return groups_.size(); }
  // Returns the first failure that was not a gateway's reply to the request itself.
  const Result<void>& failure() const { return failure_; }

 private:
  struct Group {
    std::vector<GatewayAddress> addresses;
    size_t current = 0;

    void advance() { current = (current + 1) % addresses.size(); }
  };
  struct Pending {
    const GatewayRequest* request;
    const Group* first_group;
    std::optional<Result<RespValue>> answer{};
    std::optional<GatewayAddress> redirect{};
    bool is_asking = false;
    bool is_in_doubt = false;
    size_t logins_refused = 0;
    size_t gateways_missed = 0;
    std::string last_problem{};
    std::optional<Error> last_reply{};  // if that was the last problem
    bool has_failed = false;
    bool may_run_yet = false;
  };

  struct Link {
    std::unique_ptr<GatewayConnection> connection;
    uint64_t book = 0;
  };

  Group& group_of(const GatewayRequest& request);
  bool could_take_effect_twice(const Pending& pending);
  GatewayAddress choose_address(const Pending& pending);
  void send_round(std::span<Pending> all, std::chrono::steady_clock::time_point first_sent);
  void send_pipeline(const GatewayAddress& address, std::span<Pending* const> pipeline,
                     std::chrono::steady_clock::time_point first_sent);
  // Ends the requests in doubt, and returns false, if it is too late to send them again.
  bool may_resend(std::span<Pending* const> pipeline,
                  std::chrono::steady_clock::time_point first_sent);
  Result<GatewayConnection*> connect(const GatewayAddress& address);
  // Returns the identity of the gateway's book.
  Result<uint64_t> log_in(GatewayConnection& connection);
  void take_reply(Pending& pending, const GatewayAddress& from, RespValue reply, bool& must_repeat);
  void take_redirect(Pending& pending, const GatewayAddress& from, std::string_view line);
  void note_problem(Pending& pending, const GatewayAddress& address, const std::string& problem);
  void fail(Pending& pending, const Error& error);
  void give_up(Pending& pending);

  const GatewayUrl url_;
  const std::chrono::milliseconds timeout_;
  const std::chrono::milliseconds attempt_timeout_;
  const bool is_paying_;
  std::vector<Group> groups_;
  std::vector<uint8_t> groups_of_slots_;  // empty unless the deployment is sharded
  std::map<std::string, Link> connections_;
  std::optional<uint64_t> expected_book_;
  std::chrono::milliseconds window_ = std::chrono::milliseconds::max();
  std::string level_ = "memory";
  std::stop_token stop_;
  bool is_pinning_ = false;
  bool has_met_other_book_ = false;
  bool has_reached_gateway_ = false;
  Result<void> failure_;
};

}  // namespace casbook::client
