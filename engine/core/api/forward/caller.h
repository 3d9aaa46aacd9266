// Brings calls to the leader, and sends them again until this host's book has their outcome.
//
//   unsent --> sent --answer--> answered --this host has applied its position--> done
//      ^--------'------------------'  the connection was closed, or the position was undone
//
// Calls run in the order in which they were submitted, also when they are sent again. Only await()
// blocks. One thread at a time.
//
// A transfer that is submitted without a stamp gets one each time it is sent, and is sent again if
// that was stale. The leader makes its declines final. Once the call is given up, its stamp ages.
#pragma once

#include <deque>
#include <functional>
#include <stop_token>

#include <poll.h>

#include "api/book_impl.h"
#include "api/forward/calls.h"
#include "api/forward/daemon_connection.h"

namespace casbook::api {

// How long a call that has no timeout of its own waits for the leader.
constexpr std::chrono::milliseconds kForwardTimeout{5000};

// Returns the time on the monotonic clock. A wait of more than 100 years counts as that.
int64_t deadline_after(std::chrono::milliseconds wait);

// Returns whether this host, whose book lags because of a rebuild, knows the position to be
// durable.
bool is_committed_ahead(const Core& core, Position position);

struct CallOptions {
  int64_t deadline_ns = 0;
  bool needs_confirmation = false;  // it reads, so the answer of a deposed leader would be stale
  bool may_have_run = false;        // an attempt on this host has an unknown outcome
  // A position that was durable before the first attempt. By default, Caller takes the latest.
  Position begun_after{};
  std::optional<Position> unchanged_since{};  // as in ChangeOptions
  // While this host rebuilds its book, the call is done as soon as its answer is durable. The
  // caller must then not expect this host's book to show the result.
  bool may_precede_book = false;
  Position stamp{};  // See book/pay/attempt_floors.h. It is for payments, accounts and grants.
  bool is_measured = true;  // await() adds its time to the book's histogram of waits.
  bool is_hint = false;     // Its answer shows no state of the book, so it is done when answered.
  std::optional<UseTurnCall> turn{};  // for which it acts
  // For a caller that relays the transfer of another. It returns the latest position, which it is
  // given, if the request is still open, and otherwise an older stamp.
  std::function<Position(const Core&, Position)> choose_stamp{};
  // For a single transfer without a stamp. No later one with the same number overtakes it if its
  // stamp is stale, or if the book reports backpressure. It is then sent again until its deadline.
  std::optional<uint64_t> order{};
};

class ForwardedCall {
 public:
  ForwardedCall(Bytes body, const CallOptions& options);

  bool is_done() const { return state_ == State::done; }
  bool lacks_answer() const { return state_ == State::unsent || state_ == State::sent; }
  // The functions below require is_done(). This one returns the position that the answer shows.
  // Errors: outcome_unknown; or, if nothing was done, not_leader, backpressure, level_unavailable,
  // quarantined, no_permission and wait_cancelled.
  Result<Position> outcome() const;
  template <class Answer>
  Result<Answer> answer() const {
    const auto reached = outcome();
    return reached ? decode_answer<Answer>(answer_) : Result<Answer>(reached.error());
  }
  // Returns whether it was sent more than once, so that an earlier copy may still be under way.
  bool was_repeated() const { return options_.may_have_run; }
  // Returns whether it was done before this host's book had its position.
  bool precedes_book() const { return precedes_book_; }
  // Returns an upper bound on the time since the leader made the answer.
  std::chrono::nanoseconds age_of_answer() const;

 private:
  friend class Caller;
  enum class State { unsent, sent, answered, done };
  // The form of the answer, if Caller stamps the call.
  enum class Transfer { none, separate_payments, compound, bare_void };

  Position choose_stamp(const Core& core, Position latest) const;
  // Returns the leader's new stamp if it has refused the call's, or a part of the call for that.
  std::optional<Position> find_new_stamp();
  // Returns the refusal in the answer to a single transfer, if that has only held it up.
  std::optional<Error> find_hold_up() const;
  bool has_met_backpressure() const { return hold_up_ && hold_up_->code == Code::backpressure; }

  const Bytes body_;
  CallOptions options_;
  const int64_t begun_ns_;
  State state_ = State::unsent;
  Transfer transfer_ = Transfer::none;
  uint64_t number_ = 0;  // of the last attempt
  int64_t sent_ns_ = 0;  // plus the time that the leader waited for a lease
  int64_t lease_wait_ns_ = 0;
  Position position_;
  bool precedes_book_ = false;
  Bytes answer_;
  std::optional<Error> hold_up_;  // from the last answer to a call that keeps its order
  std::optional<Error> failure_;
};
using CallPtr = std::shared_ptr<ForwardedCall>;

inline CallOptions preceding_book(CallOptions options) {
  options.may_precede_book = true;
  return options;
}

// Fills in one answer for each payment of a PayCall that is done.
void read_payment_answers(const ForwardedCall& call, std::span<Result<Receipt>> answers);

class Caller {
 public:
  explicit Caller(std::unique_ptr<DaemonConnection> connection = make_socket_connection())
      : connection_(std::move(connection)) {}

  // The next advance() sends it.
  CallPtr submit(const AnyCall& call, const CallOptions& options);
  CallPtr submit_encoded(Bytes body, const CallOptions& options);
  // Submits a call that only asks for a position which a majority confirms as the latest.
  CallPtr submit_read(int64_t deadline_ns);
  CallPtr submit_wait(const lease::WaitOptions& terms, int64_t deadline_ns);
  CallPtr submit_end_of_turn(std::string_view name, lease::Arrival arrival);
  // Ends the call's wait for a lease. If the lease was granted before that, the call still has it.
  void cancel(ForwardedCall& call);

  // Sends, receives, and judges the answers by `core`, which is the book's present file. It is
  // null while the book is between two files.
  void advance(const Core* core);
  // Advances until the call is done. `stop` cancels it.
  void await(BookAccess::Impl& book, ForwardedCall& call, const std::stop_token& stop = {});

  // For an event loop, which advances when the descriptor is readable, when this host has applied
  // awaited_position(), and in any case after pause_ns().
  bool is_idle() const { return calls_.empty(); }
  bool awaits_answers() const { return !is_idle() && !sent_.empty(); }
  // Returns whether only the descriptor, or a deadline, can bring news.
  bool has_only_sent_hints() const;
  int descriptor() const { return connection_->descriptor(); }
  uint64_t lines_opened() const { return lines_opened_; }
  std::optional<Position> awaited_position() const;
  int64_t pause_ns() const;

  // What a thread should wait for between two calls of advance().
  struct Pause {
    std::chrono::milliseconds time_max{};
    std::optional<Position> position{};  // in the book. Without one, it polls the connection.
    pollfd connection{};
  };
  Pause plan_pause(const Core& core) const;

 private:
  using State = ForwardedCall::State;

  void exchange();
  void take_answer(const base::CallHead& head, std::span<const std::byte> body);
  void lose_connection();
  void put_back(ForwardedCall& call);
  void judge(const Core& core, ForwardedCall& call);
  void put_back_if_held_up(const Core& core, ForwardedCall& call);
  void give_up_order(uint64_t order);
  bool try_update_stamp(const Core& core);
  void give_up(ForwardedCall& call, const Error& reason);
  Result<void> open_connection(const Core& core);
  void send_unsent(const Core& core, int64_t now_ns);
  void send(ForwardedCall& call, int64_t now_ns, bool is_order_begun);
  void sleep(const Core& core) const;

  const std::unique_ptr<DaemonConnection> connection_;
  bool is_line_open_ = false;
  uint64_t lines_opened_ = 0;
  Bytes out_, in_;
  std::deque<CallPtr> calls_;  // that are not done
  std::deque<CallPtr> sent_;   // and not answered, by number. Some may have been given up
  uint64_t last_number_ = 0;
  uint32_t cost_ = 0;  // of sent_
  // A call was put back. Nothing is sent until all other calls are done or put back too.
  bool is_restarting_ = false;
  bool is_restamping_ = false;  // The same holds for a stale call and the other transfers.
  Position stamp_;              // for the next transfers
  Position leader_stamp_;       // from its last refusal of a stamp
  int64_t next_attempt_ns_ = 0;
  int64_t retry_pause_ns_ = 0;
  Error obstacle_{Code::not_leader};  // why the unsent calls are not sent
};

// Runs one call with a caller that no other thread uses meanwhile.
template <class Submit>
CallPtr ask_leader(BookAccess::Impl& book, Submit submit) {
  const std::shared_ptr<Caller> caller = book.borrow_caller();
  CallPtr call = submit(*caller);
  caller->await(book, *call);
  book.return_caller(caller);
  return call;
}

}  // namespace casbook::api
