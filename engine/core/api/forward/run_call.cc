#include "api/forward/run_call.h"

#include <algorithm>

#include "api/attempts.h"
#include "api/declines.h"
#include "base/probe.h"
#include "book/accounts/settings.h"
#include "lease/step.h"

namespace casbook::api {

namespace {

// Never leaves this file.
constexpr Code kCallMustWait{};

bool is_same_lease_view(const LeaseView& one, const LeaseView& other) {
  return one.version == other.version && one.held == other.held && one.awaited == other.awaited;
}

Error unknown_after_failover() {
  return base::error_of(Code::outcome_unknown,
                        "the leader changed, and the call cannot be repeated safely");
}

Error incomplete_call(const std::string& lacking) {
  return base::error_of(Code::damaged, "a forwarded call has no " + lacking);
}

Error too_many_payments() {
  return base::bad_argument("payments: expected at most 256 in one forwarded call");
}

Error malformed_payment() {
  return base::error_of(Code::damaged, "a forwarded payment is malformed");
}

bool keeps_order(const base::CallHead& head) { return (head.flags & base::kCallKeepsOrder) != 0; }

// Returns whether a result reports nothing but commits of the call itself. A deposed leader's
// commit reaches no majority, so such a result needs no confirmation round.
bool is_own_commit(const Error& error) { return error.recorded && !error.replayed; }
bool is_own_commit(const Receipt& receipt) { return !receipt.replayed; }
bool is_own_commit(const BatchCall::Answer& answer) { return answer.is_all_recorded; }
bool is_own_commit(const auto& /*any other answer*/) { return false; }
template <class T>
bool is_own_commit(const Result<T>& result);

template <class T>
bool is_own_commit(const std::vector<T>& answers) {
  return std::ranges::all_of(answers, [](const T& answer) { return is_own_commit(answer); });
}

template <class T>
bool is_own_commit(const Result<T>& result) {
  if constexpr (std::is_void_v<T>)
    return false;
  else
    return result ? is_own_commit(*result) : is_own_commit(result.error());
}

template <class T>
bool is_transfer_held_up(const Result<T>& result) {
  if (!result) return is_held_up(result.error());
  if constexpr (std::is_same_v<T, PayCall::Answer>)
    return result->size() == 1 && is_transfer_held_up(result->front());
  return false;
}

// One function for each kind of call.
class CallExecution {
 public:
  explicit CallExecution(const CallContext& context)
      : context_(context), session_(context.session), impl_(SessionAccess::impl_of(session_)) {
    impl_.holder = arena::HolderName{};  // The previous call may have been another caller's.
    impl_.place->leases.set_first_attempt(
        may_have_run() ? std::optional(Position{context_.head.position}) : std::nullopt);
  }

  Result<PayCall::Answer> operator()(const PayCall& call) {
    const auto payments = call.payments.items;
    if (payments.size() > kPayCallPaymentsMax) return too_many_payments();
    PayCall::Answer answers(payments.size(), Receipt{});
    if (call.keeps_order)
      pay_in_order(payments, answers);
    else
      session_.pay_batch(payments, answers);
    if (ends_attempts()) finish_refusals(impl_, payments, answers);
    return check_answers(std::move(answers));
  }

  Result<BatchCall::Answer> operator()(const BatchCall& call) {
    if (!context_.execute_batch || !*context_.execute_batch) return incomplete_call("executor");
    return (*context_.execute_batch)(call.bytes, context_);
  }

  Result<CompoundCall::Answer> operator()(const CompoundCall& call) {
    const auto payments = call.payments.items;
    if (payments.empty() || (!call.is_list && payments.size() != 1) ||
        (!call.terms.empty() && call.terms.size() != payments.size()))
      return malformed_payment();
    // The caller searches the history on its own host.
    return attempt_finally(ends_attempts(), impl_, payments[0], [&] {
      return impl_.submit_list({payments, call.terms, call.is_list}, {.timeout = {}});
    });
  }

  auto operator()(const VoidCall& call) {
    return attempt_finally(ends_attempts(), impl_, Payment(call.hold), [&] {
      return session_.void_hold(call.hold, {Level::memory, {}}, call.user);
    });
  }
  Result<book::EndedAttempts> operator()(const EndAttemptsCall& call) {
    if (call.slot >= kSlotCount) return incomplete_call("valid slot");
    return end_attempts(session_, call.id, call.slot);
  }
  auto operator()(const ExpireHoldsCall&) { return session_.expire_holds(); }
  auto operator()(const ForgetRefundsCall& call) { return session_.forget_refunds(call.before); }
  auto operator()(const FileBlocksCall& call) {
    return impl_.write_file_blocks(call.first, call.bytes, {.timeout = {}});
  }
  auto operator()(const CloseAccountCall& call) {
    return session_.close_account(call.account, change_options());
  }
  auto operator()(const ReopenAccountCall& call) {
    return session_.reopen_account(call.account, change_options());
  }
  auto operator()(const OpenLedgerCall& call) {
    return session_.open_ledger(call.name, call.scale);
  }
  auto operator()(const OpenAccountCall& call) {
    return session_.open_account(call.id, call.options);
  }
  auto operator()(const ChangeAccountCall& call) {
    return session_.change_account(call.account, call.change, change_options());
  }
  auto operator()(const ReleaseCall& call) {
    return session_.release(call.lease, call.operation_id);
  }
  auto operator()(const RenewCall& call) {
    return call.may_shorten ? session_.set_ttl(call.lease, call.ttl)
                            : session_.renew(call.lease, call.ttl);
  }
  auto operator()(const LeaseStatusCall& call) {
    return SessionAccess::book_of(session_).lease_status(call.name, call.token);
  }

  // A lease does not record when its permits were set, so a repetition could undo a later change.
  Result<Position> operator()(const PermitsCall& call) {
    if (may_have_run()) return unknown_after_failover();
    return session_.set_permits(call.name, call.permits);
  }

  Result<Position> operator()(const ConfigureCall& call) {
    impl_.acting_uid = call.uid;
    std::optional<Position> expected = call.expected;
    // A repetition commits only if no setting has changed since before the first attempt.
    if (!expected && may_have_run())
      expected = std::min(book::read_settings_position(impl_.place->core->store),
                          Position{context_.head.position});
    auto position = session_.configure(call.changes, {}, expected);
    if (position || position.error().code != Code::settings_changed || !may_have_run())
      return position;
    const auto settings = book::read_settings(impl_.place->core->store);
    const auto is_in_force = [&](const SettingChange& change) {
      return settings->find(change.key) == change.value;
    };
    return settings && std::ranges::all_of(call.changes, is_in_force) ? settings->position
                                                                      : position;
  }

  Result<AcquireCall::Answer> operator()(const AcquireCall& call) {
    using std::chrono::milliseconds;
    if (call.holder.word == 0 && !call.options.detached) return incomplete_call("holder");
    AcquireOptions options = call.options;
    const bool waits = options.wait.count() > 0;
    const milliseconds left =
        waits ? options.wait - milliseconds(context_.head.elapsed_ms) : milliseconds(0);
    options.wait = context_.may_wait ? std::max(left, milliseconds(1)) : milliseconds(0);
    options.stop = context_.may_wait.value_or(std::stop_token());
    if (may_have_run() && base::mutated(base::Mutant::forward_resend_anew))
      options.operation_id = 0;
    impl_.holder = call.holder;
    auto grants = acquire(call, options);
    if (grants) note_grant();
    const bool is_held = !grants && grants.error().code == Code::lease_held;
    return is_held && waits && !context_.may_wait ? kCallMustWait : grants;
  }

  // The runner takes these three itself.
  Result<lease::Arrival> operator()(const AwaitTurnCall&) { return kCallMustWait; }
  Result<void> operator()(const UseTurnCall&) { return {}; }
  Result<void> operator()(const EndTurnCall&) { return {}; }

  auto operator()(const AbandonCall& call) {
    return abandon_acquisition(session_, call.name, call.owner_id);
  }

  Result<void> operator()(const FreeCall& call) {
    return impl_.commit([&](SessionAccess::Impl::Place& at) {
      return at.leases.free_abandoned(at.writer, at.locate(call.lease));
    });
  }

  // The first attempt would have ended the token.
  Result<Grant> operator()(const DowngradeCall& call) {
    if (call.holder.word == 0) return incomplete_call("holder");
    impl_.holder = call.holder;
    auto grant = session_.downgrade(call.lease, call.permits);
    const Code code = grant ? Code{} : grant.error().code;
    const bool has_ended = code == Code::lease_missing || code == Code::lease_superseded;
    return has_ended && may_have_run() ? unknown_after_failover() : grant;
  }

  // Without a token, a second attempt could take the lease from its next holder.
  Result<Revoked> operator()(const RevokeCall& call) {
    if (may_have_run() && !call.options.token) return unknown_after_failover();
    if (!call.evicts) return session_.request_release(call.name, call.options);
    if (!context_.may_wait && call.options.grace.count() > 0) return kCallMustWait;
    RevokeOptions options = call.options;
    options.stop = context_.may_wait.value_or(std::stop_token());
    return session_.revoke(call.name, options);
  }

  Result<LeaseStepCall::Answer> operator()(const LeaseStepCall& call) {
    if (call.operation_id == 0) return incomplete_call("operation ID");
    LeaseStepCall::Answer answer;
    bool is_applied = false;
    const auto position = session_.change_leases([&](LeaseStep& any_step) -> Result<void> {
      auto& step = static_cast<lease::Step&>(any_step);
      answer = {};
      is_applied = false;
      if (auto read = read_again(step, call, answer.reads); !read) return read;
      if (may_have_run()) answer.position = step.find_operation(call.operation_id);
      if (answer.position) return {};
      is_applied = std::ranges::equal(call.reads, answer.reads, is_same_lease_view, &StepRead::view,
                                      &StepRead::view);
      if (is_applied) write(step, call);
      const bool is_in_doubt = !is_applied && may_have_run() && has_lost_holder(call, answer.reads);
      return is_in_doubt ? unknown_after_failover() : Result<void>();
    });
    if (!position) return position.error();
    if (is_applied) answer.position = *position;
    if (answer.position) answer.reads.clear();
    if (answer.position &&
        std::ranges::count(call.writes, StepWrite::Kind::grant, &StepWrite::kind))
      note_grant();
    return answer;
  }

 private:
  bool may_have_run() const { return (context_.head.flags & base::kCallMayHaveRun) != 0; }
  bool ends_attempts() const { return (context_.head.flags & base::kCallEndsAttempts) != 0; }

  void note_grant() const {
    if (context_.has_granted) *context_.has_granted = true;
  }

  ChangeOptions change_options() const {
    if (!may_have_run() && (context_.head.flags & base::kCallIsConditional) == 0) return {};
    return {.unchanged_since = Position{context_.head.position}};
  }

  // If the book was shut for one payment, the caller has to send the whole call again.
  Result<PayCall::Answer> check_answers(PayCall::Answer answers) const {
    for (Result<Receipt>& answer : answers) {
      if (answer) continue;
      if (is_shut(answer.error())) return answer.error();
      answer = in_view_of_attempts(answer.error(), context_.head);
    }
    return answers;
  }

  void pay_in_order(std::span<const Payment> payments, PayCall::Answer& answers) {
    bool must_stop = false;
    for (size_t i = 0; i < payments.size(); ++i) {
      answers[i] = must_stop ? answers[i - 1] : session_.pay(payments[i]);
      must_stop = !answers[i] && (is_held_up(answers[i].error()) || is_shut(answers[i].error()));
    }
  }

  Result<AcquireCall::Answer> acquire(const AcquireCall& call, const AcquireOptions& options) {
    const std::vector<std::string_view> names(call.names.begin(), call.names.end());
    if (call.is_all_or_none || names.size() != 1) return session_.wait_acquire_all(names, options);
    const auto grant = session_.wait_acquire(names[0], options);
    return grant ? Result(AcquireCall::Answer{*grant}) : grant.error();
  }

  static Result<void> read_again(lease::Step& step, const LeaseStepCall& call,
                                 std::vector<StepRead>& reads) {
    for (const StepRead& read : call.reads) {
      const auto view = step.read(read.name);
      if (!view) return view.error();
      reads.push_back({read.name, *view, step.remaining_max(read.name)});
    }
    return {};
  }

  static void write(lease::Step& step, const LeaseStepCall& call) {
    step.name_operation(call.operation_id);
    for (const StepWrite& write : call.writes) {
      step.set_user_tag(write.user_tag);
      if (write.kind == StepWrite::Kind::grant) step.grant(write.name, write.value, write.ttl);
      if (write.kind == StepWrite::Kind::set_deadline) step.set_deadline(write.name, write.ttl);
      if (write.kind == StepWrite::Kind::release) step.release(write.name);
    }
  }

  // Returns whether a holder that the step would end has left. The first attempt may have ended
  // it, and the work must then not run again on its successor.
  static bool has_lost_holder(const LeaseStepCall& call, std::span<const StepRead> present) {
    for (size_t i = 0; i < call.reads.size(); ++i) {
      const StepRead& read = call.reads[i];
      const auto ends_it = [&](const StepWrite& write) {
        return write.name == read.name && write.kind != StepWrite::Kind::set_deadline;
      };
      if (read.view.held && read.view.lease.token != present[i].view.lease.token &&
          std::ranges::any_of(call.writes, ends_it))
        return true;
    }
    return false;
  }

  const CallContext& context_;
  Session& session_;
  SessionAccess::Impl& impl_;
};

}  // namespace

Error in_view_of_attempts(const Error& refusal, const base::CallHead& head) {
  if (keeps_order(head) && is_held_up(refusal)) return refusal;  // Its caller sends it again.
  const Code code = refusal.code;
  const bool has_not_looked = code == Code::backpressure || code == Code::slot_moved ||
                              code == Code::slot_moving || code == Code::not_admitted ||
                              code >= Code::book_missing;
  // A client that knows of no earlier attempt would make the change again, with a new condition.
  const bool hides_attempt =
      code == Code::account_changed && (head.flags & base::kCallIsStamped) != 0;
  if ((head.flags & base::kCallMayHaveRun) == 0 || !(has_not_looked || hides_attempt))
    return refusal;
  return base::error_of(Code::outcome_unknown,
                        "the call was repeated after a change of leader, and "
                        "then failed with " +
                            refusal.message());
}

CallEnd run_call(const CallContext& context, const AnyCall& call, Bytes& answer) {
  const bool is_stamped = (context.head.flags & base::kCallIsStamped) != 0;
  const auto stamp = stamp_session(context.session, {{is_stamped ? context.head.position : 0}});
  if (context.follows_held_up_call) {
    const commit::Store& store = SessionAccess::impl_of(context.session).place->core->store;
    CallWriter{answer}(Result<void>(book::stale_stamp_error(store)));
    return CallEnd::held_up;
  }
  return std::visit(
      [&](const auto& one) {
        using Answer = typename std::remove_cvref_t<decltype(one)>::Answer;
        Result<Answer> result = CallExecution(context)(one);
        if (!result && result.error().code == kCallMustWait) return CallEnd::must_wait;
        if (!result && is_shut(result.error())) return CallEnd::lost_lead;
        if (!result) result = in_view_of_attempts(result.error(), context.head);
        CallWriter{answer}(result);
        if (keeps_order(context.head) && is_transfer_held_up(result)) return CallEnd::held_up;
        return is_own_commit(result) ? CallEnd::committed : CallEnd::answered;
      },
      call);
}

}  // namespace casbook::api
