#include "api/forward/caller.h"

#include <algorithm>

#include "api/forward/run_call.h"
#include "api/measured_waits.h"
#include "api/refusal.h"
#include "base/error.h"
#include "base/probe.h"
#include "base/sleep.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::api {

namespace {

using base::CallHead;
using base::CallKind;
using base::kNsPerMs;

constexpr int64_t kCallerPauseNsMax = 10 * kNsPerMs;

// Returns why this host's book will never show an answer.
std::optional<Error> find_dead_end(const Core& core) {
  if (core.is_lost()) return Error{Code::book_moved};
  if (core.has_diverged()) return diverged(core);
  if (role_of(core) == arena::ReplicaRole::quarantined) return Error{Code::quarantined};
  return std::nullopt;
}

// After a restore or a forced recovery, the indexes in a call may belong to other accounts.
bool has_lost_durable(const Core& core, Position durable) {
  return durable != Position{} && log::Ancestry(core.store).has_dropped(durable);
}

// Returns what the cluster has committed, if this host's book lacks it because of a rebuild.
std::optional<Position> find_commit_ahead(const Core& core) {
  // Relaxed: an older value is true too.
  const Position committed{core.mapping->forwarding().committed.load_relaxed()};
  return committed > log::durable_position(core.store) ? std::optional(committed) : std::nullopt;
}

Result<void> expect_known_leader(const Core& core) {
  if (auto served = check_level(core, Level::durable); !served) return served;
  const arena::ReplicationLines& lines = core.store.replication();
  const uint64_t leader = lines.leader.load_relaxed();  // A stale value costs one attempt.
  if (leader == lines.node.load_relaxed()) return check_leading(core);
  if (leader == 0) return not_leader(core);
  return {};
}

template <class T>
std::optional<Position> read_new_stamp(const Result<T>& answer) {
  if (answer || answer.error().reason != base::Reason::stale_stamp) return std::nullopt;
  return Position{static_cast<uint64_t>(answer.error().amount.value_or(1))};
}

template <class T>
std::optional<Error> read_hold_up(const Result<T>& answer) {
  return !answer && is_held_up(answer.error()) ? std::optional(answer.error()) : std::nullopt;
}

}  // namespace

// A committed position vouches for the earlier ones of its own term only.
bool is_committed_ahead(const Core& core, Position position) {
  const auto ahead = find_commit_ahead(core);
  return ahead && position.term() == ahead->term() && position <= *ahead;
}

int64_t deadline_after(std::chrono::milliseconds wait) {
  const auto bounded = std::clamp(wait, std::chrono::milliseconds(0), kLeaseTtlMax);
  return base::monotonic_ns() + std::chrono::nanoseconds(bounded).count();
}

ForwardedCall::ForwardedCall(Bytes body, const CallOptions& options)
    : body_(std::move(body)), options_(options), begun_ns_(base::monotonic_ns()) {}

Result<Position> ForwardedCall::outcome() const {
  CASBOOK_ASSERT(is_done());
  return failure_ ? Result<Position>(*failure_) : position_;
}

std::chrono::nanoseconds ForwardedCall::age_of_answer() const {
  return std::chrono::nanoseconds(std::max<int64_t>(base::monotonic_ns() - sent_ns_, 0));
}

Position ForwardedCall::choose_stamp(const Core& core, Position latest) const {
  return options_.choose_stamp ? options_.choose_stamp(core, latest) : latest;
}

std::optional<Position> ForwardedCall::find_new_stamp() {
  if (transfer_ == Transfer::none) return std::nullopt;
  if (transfer_ == Transfer::compound) return read_new_stamp(answer<CompoundCall::Answer>());
  if (transfer_ == Transfer::bare_void) return read_new_stamp(answer<VoidCall::Answer>());
  const auto answers = answer<PayCall::Answer>();
  if (!answers) return read_new_stamp(answers);
  std::optional<Position> stamp;
  bool has_commit = false;
  for (const Result<Receipt>& one : *answers) {
    stamp = std::max(stamp, read_new_stamp(one));
    has_commit |= one || one.error().recorded;
  }
  options_.may_have_run |= stamp && has_commit;
  return stamp;
}

std::optional<Error> ForwardedCall::find_hold_up() const {
  if (transfer_ == Transfer::compound)
    return read_hold_up(decode_answer<CompoundCall::Answer>(answer_));
  if (transfer_ == Transfer::bare_void)
    return read_hold_up(decode_answer<VoidCall::Answer>(answer_));
  const auto answers = decode_answer<PayCall::Answer>(answer_);
  return answers && !answers->empty() ? read_hold_up(answers->front()) : read_hold_up(answers);
}

void read_payment_answers(const ForwardedCall& call, std::span<Result<Receipt>> answers) {
  auto all = call.answer<PayCall::Answer>();
  if (all && all->size() != answers.size())
    all = base::error_of(Code::outcome_unknown, "the leader's answer is incomplete");
  if (all)
    std::ranges::move(*all, answers.begin());
  else
    std::ranges::fill(answers, all.error());
}

CallPtr Caller::submit_encoded(Bytes body, const CallOptions& options) {
  auto call = std::make_shared<ForwardedCall>(std::move(body), options);
  if (call->body_.size() > base::kCallBodyBytesMax)
    give_up(*call, base::bad_argument("a forwarded call: expected at most 256KiB of arguments"));
  else
    calls_.push_back(call);
  return call;
}

CallPtr Caller::submit(const AnyCall& call, const CallOptions& options) {
  if (options.turn && options.turn->arrival != 0)
    submit_encoded(encode_call(*options.turn),
                   {.deadline_ns = options.deadline_ns, .is_hint = true});
  using enum ForwardedCall::Transfer;
  CallPtr sent = submit_encoded(encode_call(call), options);
  if (options.stamp != Position{}) return sent;
  if (std::holds_alternative<PayCall>(call)) sent->transfer_ = separate_payments;
  if (std::holds_alternative<CompoundCall>(call)) sent->transfer_ = compound;
  if (std::holds_alternative<VoidCall>(call)) sent->transfer_ = bare_void;
  return sent;
}

CallPtr Caller::submit_wait(const lease::WaitOptions& terms, int64_t deadline_ns) {
  return submit(AwaitTurnCall{terms},
                {.deadline_ns = deadline_ns, .is_measured = false, .is_hint = true});
}

CallPtr Caller::submit_end_of_turn(std::string_view name, lease::Arrival arrival) {
  const int64_t deadline_ns = base::monotonic_ns() + lease::kTurnNs;
  return submit(EndTurnCall{std::string(name), arrival},
                {.deadline_ns = deadline_ns, .is_measured = false, .is_hint = true});
}

bool Caller::has_only_sent_hints() const {
  const auto is_sent_hint = [](const CallPtr& call) {
    return call->state_ == State::sent && call->options_.is_hint;
  };
  return is_idle() || (out_.empty() && std::ranges::all_of(calls_, is_sent_hint));
}

CallPtr Caller::submit_read(int64_t deadline_ns) {
  return submit_encoded({}, {.deadline_ns = deadline_ns, .needs_confirmation = true});
}

void Caller::cancel(ForwardedCall& call) {
  if (call.state_ == State::unsent) return give_up(call, {Code::wait_cancelled});
  if (call.state_ == State::sent)
    base::append_call_frame(out_, {.number = call.number_, .kind = CallKind::cancel});
  if (call.options_.is_hint && !call.is_done()) {
    call.failure_ = Error{Code::wait_cancelled};
    call.state_ = State::done;
  }
  call.options_.deadline_ns = std::min(call.options_.deadline_ns, deadline_after(kForwardTimeout));
}

void Caller::advance(const Core* core) {
  if (!sent_.empty()) exchange();
  const int64_t now_ns = base::monotonic_ns();
  const std::optional<Error> dead_end = core ? find_dead_end(*core) : std::nullopt;
  for (const CallPtr& call : calls_) {
    if (call->state_ == State::answered && core && !dead_end) {
      judge(*core, *call);
      if (call->is_done()) put_back_if_held_up(*core, *call);
    }
    if (!call->is_done() && (dead_end || now_ns >= call->options_.deadline_ns)) {
      const auto& cause = call->has_met_backpressure() ? call->hold_up_ : std::nullopt;
      give_up(*call, dead_end.value_or(cause.value_or(obstacle_)));
      if (call->options_.order) give_up_order(*call->options_.order);
    }
    if (call->state_ == State::unsent && core &&
        has_lost_durable(*core, call->options_.begun_after))
      give_up(*call, base::error_of(Code::undone, "the cluster was restored during the call"));
  }
  std::erase_if(calls_, [](const CallPtr& call) { return call->is_done(); });
  if (core) send_unsent(*core, now_ns);
  if (!out_.empty()) exchange();
}

void Caller::exchange() {
  const bool is_open = connection_->exchange(out_, in_);
  const bool is_sound =
      base::take_call_frames(in_, [this](const auto& head, auto body) { take_answer(head, body); });
  if (!is_open || !is_sound) lose_connection();
}

void Caller::take_answer(const CallHead& head, std::span<const std::byte> body) {
  const auto found = std::ranges::lower_bound(sent_, head.number, {},
                                              [](const CallPtr& call) { return call->number_; });
  if (found == sent_.end() || (*found)->number_ != head.number) return;
  const CallPtr call = std::move(*found);
  sent_.erase(found);
  cost_ -= base::cost_of_call(call->body_.size());
  retry_pause_ns_ = 0;
  if (call->is_done()) return;
  if (head.kind != CallKind::answer) {
    call->state_ = State::unsent;
    give_up(*call, base::error_of(Code::backpressure,
                                  "too many calls of this host are waiting for the leader"));
    if (call->options_.order) give_up_order(*call->options_.order);
    return;
  }
  call->state_ = call->options_.is_hint ? State::done : State::answered;
  call->position_ = {head.position};
  call->lease_wait_ns_ = int64_t{head.elapsed_ms} * kNsPerMs;
  call->sent_ns_ += call->lease_wait_ns_;
  call->answer_.assign(body.begin(), body.end());
  if (call->options_.order) call->hold_up_ = call->find_hold_up();
}

void Caller::lose_connection() {
  connection_->close();
  is_line_open_ = false;
  out_.clear();
  in_.clear();
  cost_ = 0;
  is_restarting_ = true;  // An answered call may be undone, and no later one may overtake it.
  for (const CallPtr& call : std::exchange(sent_, {})) {
    if (call->is_done()) continue;
    call->options_.may_have_run = !call->options_.is_hint;
    put_back(*call);
  }
  retry_pause_ns_ = std::clamp(2 * retry_pause_ns_, kNsPerMs / 2, kCallerPauseNsMax);
  next_attempt_ns_ = base::monotonic_ns() + retry_pause_ns_;
}

void Caller::put_back(ForwardedCall& call) {
  call.state_ = State::unsent;
  is_restarting_ = true;
}

// The order is that of wait(): what was reached while the position was held, was reached by it.
void Caller::judge(const Core& core, ForwardedCall& call) {
  const bool is_reached = call.position_.lsn() <= log::durable_position(core.store).lsn() ||
                          base::mutated(base::Mutant::forward_answer_unsettled);
  const log::Standing standing = base::mutated(base::Mutant::forward_undone_kept)
                                     ? log::Standing::held
                                     : log::standing_of(core.store, call.position_);
  const auto ahead =
      call.options_.may_precede_book && !is_reached ? find_commit_ahead(core) : std::nullopt;
  if (ahead && call.position_.term() >= ahead->term()) {
    call.precedes_book_ = is_committed_ahead(core, call.position_);
    if (call.precedes_book_) call.state_ = State::done;
    return;
  }
  if (!ahead && standing == log::Standing::held) {
    if (is_reached) call.state_ = State::done;
    return;
  }
  // The call's own commit may lie before the part that was undone.
  call.options_.may_have_run = true;
  put_back(call);
}

void Caller::put_back_if_held_up(const Core& core, ForwardedCall& call) {
  if (!call.has_met_backpressure()) {
    const std::optional<Position> stamp = call.find_new_stamp();
    if (!stamp) return;
    leader_stamp_ = *stamp;
    if (call.choose_stamp(core, *stamp) != *stamp) {
      if (call.options_.order) give_up_order(*call.options_.order);
      return;
    }
  }
  call.state_ = State::unsent;
  call.precedes_book_ = false;
  is_restamping_ = true;
  if (call.options_.order) next_attempt_ns_ = base::monotonic_ns() + kNsPerMs;
}

// Their outcome counts as unknown, because a gateway would repeat a call that fails with
// backpressure.
void Caller::give_up_order(uint64_t order) {
  for (const CallPtr& call : calls_) {
    const bool could_run_later = call->lacks_answer() || call->hold_up_;
    if (call->options_.order != order || call->is_done() || !could_run_later) continue;
    call->options_.may_have_run = true;
    give_up(*call, base::error_of(Code::wait_cancelled, "an earlier transfer was not carried out"));
  }
}

// Returns whether calls may be sent. The transfers that are under way have stamps of one term, so a
// new term makes them all stale, and none overtakes another.
bool Caller::try_update_stamp(const Core& core) {
  const bool has_transfers_under_way = std::ranges::any_of(calls_, [](const CallPtr& call) {
    return call->transfer_ != ForwardedCall::Transfer::none && call->state_ != State::unsent;
  });
  if (is_restamping_ && has_transfers_under_way) return false;
  is_restamping_ = false;
  const Position latest = std::max({log::last_position(core.store), leader_stamp_, Position{1}});
  if (!has_transfers_under_way || latest.term() == stamp_.term()) stamp_ = latest;
  return true;
}

void Caller::give_up(ForwardedCall& call, const Error& reason) {
  const bool is_in_doubt = call.state_ != State::unsent || call.options_.may_have_run;
  if (call.state_ == State::sent) cancel(call);
  if (!is_in_doubt) {
    call.failure_ = reason;
  } else {
    const std::string detail = call.state_ == State::unsent ? reason.message()
                               : call.state_ == State::sent
                                   ? "the leader did not answer in time"
                                   : "this host did not receive the leader's commit in time";
    call.failure_ = base::error_of(Code::outcome_unknown, detail);
  }
  call.state_ = State::done;
}

Result<void> Caller::open_connection(const Core& core) {
  if (auto known = expect_known_leader(core); !known) return known;
  if (is_line_open_) return {};
  const auto opened = connection_->open(core);
  // A daemon that starts attaches the book before it listens.
  if (!opened && opened.error().code == Code::not_served)
    return base::error_of(Code::level_unavailable, opened.error().detail);
  if (!opened) return opened.error();
  is_line_open_ = true;
  ++lines_opened_;
  return {};
}

void Caller::send_unsent(const Core& core, int64_t now_ns) {
  const auto is_unsent = [](const CallPtr& call) { return call->state_ == State::unsent; };
  auto next = std::ranges::find_if(calls_, is_unsent);
  if (next == calls_.end() || now_ns < next_attempt_ns_) return;
  // The daemon may have closed a connection that was idle, and no call is in doubt because of that.
  if (is_line_open_ && sent_.empty()) exchange();
  if (is_restarting_ && !std::ranges::all_of(calls_, is_unsent)) return;
  if (!try_update_stamp(core)) return;
  if (const auto opened = open_connection(core); !opened) {
    obstacle_ = opened.error();
    next_attempt_ns_ = now_ns + 2 * kNsPerMs;
    return;
  }
  is_restarting_ = false;
  obstacle_ = base::error_of(Code::backpressure, "earlier calls are still waiting for the leader");
  bool is_order_begun = false;
  bool could_overtake = false;
  // Under backpressure they would only be refused, and take the room of the other calls.
  bool are_sent_singly = false;
  for (const CallPtr& call : calls_) {
    are_sent_singly |= call->has_met_backpressure();
    if (!call->options_.order || is_unsent(call)) continue;
    is_order_begun = true;
    could_overtake |= call->lacks_answer() || call->hold_up_;
  }
  for (; next != calls_.end() && cost_ < base::kCallerCostMax; ++next) {
    if (!is_unsent(*next)) continue;
    const bool keeps_order = (*next)->options_.order.has_value();
    if (keeps_order && could_overtake && are_sent_singly) continue;
    if ((*next)->transfer_ != ForwardedCall::Transfer::none)
      (*next)->options_.stamp = (*next)->choose_stamp(core, stamp_);
    Position& begun_after = (*next)->options_.begun_after;
    if (begun_after == Position{}) begun_after = log::durable_position(core.store);
    send(**next, now_ns, is_order_begun);
    is_order_begun |= keeps_order;
    could_overtake |= keeps_order;
    sent_.push_back(*next);
  }
}

void Caller::send(ForwardedCall& call, int64_t now_ns, bool is_order_begun) {
  CASBOOK_ASSERT(call.state_ == State::unsent);
  call.state_ = State::sent;
  call.number_ = ++last_number_;
  call.sent_ns_ = now_ns;
  cost_ += base::cost_of_call(call.body_.size());
  const int64_t elapsed_ms =
      std::clamp<int64_t>((now_ns - call.begun_ns_) / kNsPerMs, 0, INT32_MAX);
  CallHead head{.number = call.number_, .elapsed_ms = static_cast<uint32_t>(elapsed_ms)};
  if (call.options_.needs_confirmation) head.flags |= base::kCallNeedsConfirmation;
  if (call.options_.may_have_run) head.flags |= base::kCallMayHaveRun;
  if (call.options_.unchanged_since) head.flags |= base::kCallIsConditional;
  const bool is_stamped = call.options_.stamp != Position{};
  if (is_stamped) head.flags |= base::kCallIsStamped;
  if (call.transfer_ != ForwardedCall::Transfer::none) head.flags |= base::kCallEndsAttempts;
  if (call.options_.order) {
    CASBOOK_ASSERT(call.transfer_ != ForwardedCall::Transfer::none);
    head.flags |= base::kCallKeepsOrder;
    if (is_order_begun) head.flags |= base::kCallFollows;
  }
  const Position before = is_stamped ? call.options_.stamp : call.options_.begun_after;
  head.position = call.options_.unchanged_since.value_or(before).value;
  base::append_call_frame(out_, head, call.body_);
}

std::optional<Position> Caller::awaited_position() const {
  const auto first =
      std::ranges::find(calls_, State::answered, [](const CallPtr& call) { return call->state_; });
  return first == calls_.end() ? std::nullopt : std::optional((*first)->position_);
}

int64_t Caller::pause_ns() const {
  const bool has_more =
      !out_.empty() || (!calls_.empty() && calls_.back()->state_ == State::unsent);
  return has_more ? kNsPerMs : kCallerPauseNsMax;
}

Caller::Pause Caller::plan_pause(const Core& core) const {
  // A wait for a position does not end for a commit that this book lacks.
  const std::chrono::milliseconds time(find_commit_ahead(core) ? 1 : pause_ns() / kNsPerMs);
  const std::optional<Position> position = sent_.empty() ? awaited_position() : std::nullopt;
  // It ends at once in a file to which nothing more is applied.
  if (position && !is_over(core) && check_journal(core)) return {time, position};
  const auto events = static_cast<short>(out_.empty() ? POLLIN : POLLIN | POLLOUT);
  return {time, std::nullopt, {sent_.empty() ? -1 : descriptor(), events, 0}};
}

void Caller::sleep(const Core& core) const {
  auto [time, position, connection] = plan_pause(core);
  if (position) return (void)wait_unmeasured(core, *position, Level::durable, time);
  if (base::simulate_sleep_until(deadline_after(time))) return;
  poll(&connection, 1, static_cast<int>(time.count()));
}

void Caller::await(BookAccess::Impl& book, ForwardedCall& call, const std::stop_token& stop) {
  uint64_t cancelled_number = UINT64_MAX;
  // Bounded by the call's deadline.
  while (!call.is_done()) {
    if (stop.stop_requested() &&
        (call.state_ == State::unsent || cancelled_number != call.number_)) {
      cancelled_number = call.number_;
      cancel(call);
    }
    const auto core = book.share();
    advance(core.get());
    if (!call.is_done()) sleep(*core);
  }
  if (call.options_.is_measured && !call.body_.empty() && book.view()->attachment)
    record_wait(*book.view(), call.begun_ns_ + call.lease_wait_ns_);
  if (call.precedes_book_) book.note_own_write(call.position_);
}

}  // namespace casbook::api
