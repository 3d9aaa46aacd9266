#include "client/local/local_round.h"

#include <string>
#include <variant>
#include <vector>

#include "api/attempts.h"
#include "api/fetched_payments.h"
#include "api/renewer.h"
#include "api/subscription_pages.h"
#include "book/accounts/slot_table.h"
#include "client/calls/answer_views.h"
#include "client/calls/holding.h"
#include "client/calls/request.h"
#include "client/calls/resolution.h"
#include "client/local/forwarded_batch.h"
#include "client/local/local_reads.h"
#include "client/local/transfer_forwarder.h"
#include "log/log_reader.h"
#include "support/stored_key.h"

namespace casbook::client {
namespace {

// A lease in a book of this host, which the process's renewal thread keeps.
class LocalHolding final : public Holding {
 public:
  // The handle must report its changes to `signal`.
  LocalHolding(const std::string& name, LeaseHandle handle, uint64_t backend, LossSignal signal)
      : Holding({name, handle.lease().token}, {}, backend, std::move(signal)),
        handle_(std::move(handle)) {}

  void watch() override {
    const std::lock_guard lock(mutex_);
    if (handle_) LeaseHandleAccess::watch(*handle_);
  }

  void stop() override {
    const std::lock_guard lock(mutex_);
    if (!handle_) return;
    const LeaseState state = read_state();
    last_ = {has_ended(state) ? state : LeaseState::released, handle_->lease()};
    handle_.reset();
  }

  void note_release(bool was_held) override {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(has_sent_release_, true) && !was_held && last_.state == LeaseState::released)
      last_.state = LeaseState::revoked;
  }

 private:
  // The book forgets how a grant has ended when a later one is released.
  LeaseState read_state() const {
    const LeaseState state = handle_->state();
    return state == LeaseState::released ? LeaseState::revoked : state;
  }

  LeaseStatus read_status() override {
    const std::lock_guard lock(mutex_);
    return handle_ ? LeaseStatus{read_state(), handle_->lease(), handle_->remaining()} : last_;
  }

  std::mutex mutex_;
  std::optional<LeaseHandle> handle_;
  LeaseStatus last_;
  bool has_sent_release_ = false;
};

// Fetches the payments that a batch of postponed requests refunds or looks up, and blocks
// meanwhile. It fetches nothing for a single payment, whose own search costs no more.
api::FetchedPayments fetch_originals(const api::Core& core, Requests requests) {
  std::vector<PaymentId> ids;
  const auto add = [&ids](const std::string& text) {
    if (const auto id = PaymentId::parse(text)) ids.push_back(*id);
  };
  for (const RequestPtr& request : requests) {
    if (request->is_abandoned() || request->refusal) continue;
    if (const auto* const lookup = std::get_if<FindPayment>(&request->asked)) add(lookup->id);
    for (const Transfer& transfer : transfers_of(request->asked))
      if (transfer.kind == PaymentKind::refund) add(transfer.related);
  }
  if (ids.size() < 2) return {};
  return {core, ids, search_time_of(*requests.front())};
}

// The lines of a statement are durable, and so is their account.
bool has_statement_lines(const Request& request) {
  const Result<AnyAnswer>& answer = request.last.result;
  return answer && is_one_of<ReadStatement>(request.asked) &&
         !std::get<PaymentPage>(*answer).payments.empty();
}

// Hands a transfer's refusal on to a confirmed round, if a lack of news may have caused it.
bool try_defer_refusal(bool is_current, Request& request) {
  const auto& [result, verdict] = request.last;
  if (result || verdict != Verdict::answered || is_current ||
      !is_one_of<Transfer, Linked>(request.asked) ||
      (result.error().recorded && result.error().code != Code::payment_conflict))
    return false;
  request.step = Step::read;
  return true;
}

}  // namespace

Result<void> catch_up(const AttachedFile& file) {
  if (!file.core->store.is_replicated())
    return file.core->has_moved_by_now() ? Code::book_moved : Result<void>();
  if (auto confirmed = file.named.confirm_read(kRoundTimeout); !confirmed) return confirmed.error();
  if (BookAccess::core_of(file.named) != file.core) return Code::book_moved;
  return {};
}

Level level_for(const AnyRequest& request, const AttachedFile& file, Level level) {
  return is_one_of<AcquireLease, ReleaseLease>(request) ? api::best_level(*file.core) : level;
}

// A replayed answer may have arrived with a slot, and so have the position of another group.
Position find_awaited(const api::Core& core, const Paid* paid) {
  if (paid && !paid->replayed) return paid->position;
  if (paid && base::mutated(base::Mutant::client_replay_unawaited)) return {};
  return log::last_position(core.store);
}

void finish_in_file(const AttemptPlace& place, Request& request, Result<AnyAnswer> result) {
  const bool is_lease_held = !result && result.error().code == Code::lease_held;
  request.last = make_attempt(std::move(result));
  request.step = Step::done;
  if (is_lease_held || request.last.verdict == Verdict::repeat ||
      try_defer_refusal(place.is_current, request) || has_statement_lines(request) ||
      level_for(request.asked, *place.file, place.level) == Level::memory)
    return;
  const Result<AnyAnswer>& answer = request.last.result;
  request.awaited = find_awaited(*place.file->core, answer ? std::get_if<Paid>(&*answer) : nullptr);
  request.file = place.file;
  request.step = Step::level;
}

void await_level(Request& request, AnyAnswer answer, FilePtr file, Position awaited) {
  request.last = {std::move(answer)};
  request.is_in_doubt = true;
  request.step = Step::level;
  request.file = std::move(file);
  request.awaited = awaited;
}

void continue_refused(Request& request, const Error& refusal, const FilePtr& file, Level level) {
  const bool is_current = !refusal.recorded && !is_temporary(refusal) &&
                          !file->core->store.is_replicated() && catch_up(*file);
  finish_in_file({file, level, is_current}, request, refusal);
  if (service::needs_search(refusal)) request.step = Step::search;
}

void fail_attempt(Request& request, const Error& error) {
  request.last = make_attempt(error, Verdict::failed);
  request.step = Step::done;
}

void finish_forwarded(Request& request, const ForwardedAttempt& attempt, const ReadAnswer& read) {
  const auto outcome = attempt.call.outcome();
  request.last =
      outcome ? make_attempt(read(attempt.call)) : make_attempt(outcome.error(), Verdict::failed);
  request.step = Step::done;
  // The earlier copy could be granted after this one has been released.
  if (attempt.call.was_repeated() && is_one_of<AcquireLease>(request.asked))
    request.last = {Code::outcome_unknown, Verdict::repeat};
  const Result<AnyAnswer>& result = request.last.result;
  if (!result && result.error().code == Code::outcome_unknown) request.is_in_doubt = true;
  if (outcome) request.awaited = *outcome;
  try_defer_refusal(attempt.is_current, request);
}

LocalRound::LocalRound(const RoundContext& setting, api::Caller& caller,
                       TransferForwarder& forwarder)
    : setting_(setting),
      file_(*setting.file),
      caller_(caller),
      forwarder_(forwarder),
      is_forwarded_(file_.must_forward()) {}

std::chrono::milliseconds LocalRound::search_time(const Request& request) const {
  const bool may_search = setting_.step == Step::search || setting_.step == Step::statement;
  return may_search ? search_time_of(request) : std::chrono::milliseconds(0);
}

service::FileView LocalRound::make_view(const Request& request) const {
  return {file_.book, *file_.core, is_forwarded_, search_time(request), &fetched_};
}

void LocalRound::finish(Request& request, Result<AnyAnswer> result) {
  finish_in_file({setting_.file, setting_.level, setting_.is_current}, request, std::move(result));
}

api::CallOptions LocalRound::forwarding_of(const Request& request) const {
  const auto* const claim = std::get_if<AcquireLease>(&request.asked);
  return {.deadline_ns = api::deadline_after(kRoundTimeout),
          .needs_confirmation = setting_.is_current,
          .begun_after = log::durable_position(file_.core->store),
          .unchanged_since = request.unchanged_since,
          .may_precede_book = true,
          .stamp = request.released ? Position{} : request.stamp,
          .is_measured = false,
          .turn = claim ? std::optional(
                              api::UseTurnCall{lease_name_of_lock(claim->name), request.arrival})
                        : std::nullopt};
}

template <class Commit>
void LocalRound::commit_here(Request& request, Commit commit) {
  const auto given = api::check_level(*file_.core, level_for(request.asked, file_, setting_.level));
  const auto taken = given ? setting_.attached.take_session(setting_.file) : given.error();
  if (!taken) return fail_attempt(request, taken.error());
  const auto stamp = api::stamp_session(*taken->pooled->session, {request.stamp});
  Result<AnyAnswer> result = commit(*taken->pooled->session);
  if (result) request.is_in_doubt = true;
  finish(request, std::move(result));
}

template <class Call, class Here, class Convert>
void LocalRound::change(Request& request, const Call& call, Here here, Convert convert) {
  if (!is_forwarded_)
    return commit_here(request, [&](Session& session) { return convert(here(session)); });
  const auto read = [convert](const api::ForwardedCall& done) {
    return convert(done.answer<typename Call::Answer>());
  };
  forwarded_.push_back({caller_.submit(call, forwarding_of(request)), read});
}

void LocalRound::await_forwarded() {
  std::vector<RequestPtr> answered;
  for (const auto& [call, read, request] : std::exchange(forwarded_, {})) {
    if (!call->is_done()) setting_.backend.start(std::exchange(answered, {}));
    caller_.await(BookAccess::impl_of(file_.named), *call);
    finish_forwarded(*request, {*call, setting_.is_current}, read);
    answered.push_back(request);
  }
  setting_.backend.start(answered);
}

void LocalRound::start_transfer(Request& request) {
  if (request.refusal) return end_attempts(request);
  is_for_forwarder_ = is_forwarded_ && setting_.step != Step::search;
  if (is_for_forwarder_) return;
  const auto transfer = std::make_shared<service::NamedTransfer>(file_.book, request.asked);
  auto view = make_view(request);
  const auto resolved = transfer->resolve(view);
  if (view.is_postponed())
    request.step = Step::search;
  else if (!resolved)
    finish(request, resolved.error());
  else if (is_forwarded_)
    forward_resolved(request, transfer);
  else
    commit_here(request, [&](Session& session) { return transfer->commit(session); });
}

void LocalRound::forward_resolved(Request& request,
                                  const std::shared_ptr<service::NamedTransfer>& transfer) {
  // A request that breaks the limits cannot be encoded.
  if (auto sound = book::check_compound(transfer->compound()); !sound)
    return finish(request, sound.error());
  const auto read = [transfer](const api::ForwardedCall& done) -> Result<AnyAnswer> {
    auto receipts = done.answer<api::CompoundCall::Answer>();
    return receipts ? transfer->answer(*receipts) : transfer->explain(receipts.error());
  };
  forwarded_.push_back(
      {caller_.submit(api::call_of(transfer->compound()), forwarding_of(request)), read});
}

// Returns whether the forwarder has taken the request, which another thread may then change.
bool LocalRound::try_forward(const RequestPtr& request, Position shown) {
  const auto added = forwarder_.add(request, setting_.file, shown);
  if (added) return true;
  request->last = {added.error(), Verdict::repeat};
  request->step = Step::done;
  return false;
}

void LocalRound::end_attempts(Request& request) {
  const FloorKey key = *find_floor_key(request.asked);
  // Unless this group has judged the hold or the original, the ID may belong to another group.
  const Code code = request.refusal->code;
  if (!key.payer && !code_settles(code) && code != Code::hold_exceeded &&
      book::SlotTable(file_.core->store).head().is_member())
    return fail_attempt(request, *request.refusal);
  const api::EndAttemptsCall call{key.id, key.slot()};
  const auto here = [&](Session& session) {
    return api::end_attempts(session, call.id, call.slot);
  };
  change(request, call, here, [&request](const Result<book::EndedAttempts>& ended) {
    request.is_id_used = ended && ended->is_id_used;
    return as_done(ended);
  });
}

void LocalRound::start_change(Request& request) {
  auto view = make_view(request);
  const auto call = resolve_change(request.asked, view);
  if (!call) return finish(request, call.error());
  // Even the first attempt is conditional, because it may run after a later change.
  if (!request.is_in_doubt && find_changed_account(request.asked) &&
      !base::mutated(base::Mutant::client_change_unconditional))
    request.unchanged_since = request.stamp;
  if (!is_forwarded_)
    return commit_here(request, [&](Session& session) {
      return as_done(
          service::commit_change(*call, session, {Level::memory, {}, request.unchanged_since}));
    });
  const auto read = [kind = call->index()](const api::ForwardedCall& done) {
    return as_done(service::read_change_answer(kind, done));
  };
  forwarded_.push_back({caller_.submit(*call, forwarding_of(request)), read});
}

// The lease is renewed from its grant on, because the wait for its level can outlast its TTL.
Result<AnyAnswer> LocalRound::adopt(const AcquireLease& asked, Request& request,
                                    const Result<Grant>& grant) {
  if (!grant) return grant.error();
  request.is_in_doubt = true;
  setting_.attached.keep_renewer(setting_.file);
  const LossSignal signal;
  auto handle = LeaseHandleAccess::adopt(
      file_.named, {lease_name_of_lock(asked.name), asked.ttl, *grant, begun_ns_,
                    [signal](LeaseState state) { signal.report(state); }});
  if (!handle) return handle.error();
  return AnyAnswer(HeldLease(std::make_shared<LocalHolding>(asked.name, std::move(*handle),
                                                            setting_.backend.number(), signal)));
}

void LocalRound::start(const AcquireLease& asked, Request& request) {
  const api::Core& core = *file_.core;
  // Such a lease would exclude no holder in another group.
  if (book::SlotTable(core.store).head().is_member())
    return finish(request,
                  base::bad_argument(
                      "a lease in a sharded deployment needs a client with the gateways' URL"));
  const auto holder =
      core.store.is_replicated() ? BookAccess::impl_of(file_.named).host_holder() : std::nullopt;
  const std::string value = describe_lock(asked.name, request.holder.description);
  const api::AcquireCall call{.names = {lease_name_of_lock(asked.name)},
                              .options = {.ttl = asked.ttl,
                                          .owner_id = request.holder.id,
                                          .operation_id = request.holder.id,
                                          .permits = asked.permits,
                                          .value = value},
                              .holder = holder.value_or(api::name_attachment(core))};
  const auto here = [&](Session& session) {
    SessionAccess::impl_of(session).holder = holder;
    const api::TurnScope turn(session, call.names[0], request.arrival);
    const auto grant = session.try_acquire(call.names[0], call.options);
    return grant ? Result(std::vector{*grant}) : grant.error();
  };
  change(request, call, here, [this, &asked, &request](const Result<std::vector<Grant>>& grants) {
    return adopt(asked, request, api::first_answer(grants));
  });
}

void LocalRound::start(const ReleaseLease&, Request& request) {
  Holding& lease = *request.released;
  if (lease.is_in_doubt()) {
    const api::AbandonCall call{lease_name_of_lock(lease.fence().lease), lease.holder().id};
    const auto here = [&](Session& session) {
      return api::abandon_acquisition(session, call.name, call.owner_id);
    };
    return change(request, call, here, [](const Result<void>& freed) { return as_done(freed); });
  }
  const api::ReleaseCall call{lease.status().lease, is_forwarded_ ? base::random_word() : 0};
  const auto here = [&](Session& session) { return session.release(call.lease); };
  change(request, call, here, [&lease, &request](const Result<Released>& released) {
    const Code code = released ? Code{} : released.error().code;
    const bool was_gone = code == Code::lease_missing || code == Code::lease_superseded;
    if (released || was_gone || code == Code::outcome_unknown)
      lease.note_release(!was_gone || request.is_in_doubt);
    return was_gone ? AnyAnswer(Done{}) : as_done(released);
  });
}

// A page shows only durable payments, so it has no level to wait for.
void LocalRound::start(const FollowPayments& asked, Request& request) {
  auto view = make_view(request);
  auto page = LocalReader{file_, view, search_time(request)}.follow(asked, request.cursor);
  request.step = !page && setting_.step == Step::read ? Step::statement : Step::done;
  if (!page && page.error().code == Code::undone) page = without_retry(page.error());
  // Only a daemon wakes a subscriber.
  if (page && page->payments.empty() && request.cursor != "now" &&
      log::is_journaled(file_.core->store)) {
    request.step = Step::subscription;
    request.file = setting_.file;
    request.awaited = api::parse_follow_cursor(page->next)->position;
  }
  request.last = make_attempt(as_answer(std::move(page)));
}

template <class Kind>
void LocalRound::start(const Kind& asked, Request& request) {
  CASBOOK_ASSERT(setting_.is_current);
  if constexpr (std::is_same_v<typename Kind::Answer, Done>) {
    start_change(request);
  } else {
    auto view = make_view(request);
    auto answer = as_answer(LocalReader{file_, view, search_time(request)}.read(asked));
    if (!view.is_postponed()) return finish(request, std::move(answer));
    request.step = Step::search;
  }
}

// A follower that rebuilds its book lags, but the leader's last answer has shown a later position.
void LocalRound::start_attempt(Request& request, Position shown) {
  request.stamp =
      std::max(log::last_position(file_.core->store), is_forwarded_ ? shown : Position{});
  if (request.is_abandoned()) return fail_attempt(request, {Code::wait_cancelled});
  std::visit([&](const auto& asked) { this->start(asked, request); }, request.asked);
}

void LocalRound::run(Requests requests) {
  constexpr int64_t kBatchNsMax = 2 * base::kNsPerMs;
  if (setting_.step == Step::search) fetched_ = fetch_originals(*file_.core, requests);
  std::vector<RequestPtr> finished;
  int64_t due_ns = base::monotonic_ns() + kBatchNsMax;
  for (const RequestPtr& request : requests) {
    const bool may_block = search_time(*request).count() != 0 && !fetched_.is_complete();
    if (may_block || base::monotonic_ns() > due_ns) {
      setting_.backend.start(std::exchange(finished, {}));
      due_ns = base::monotonic_ns() + kBatchNsMax;
    }
    if (may_block) await_forwarded();
    const Position shown = std::exchange(request->awaited, {});
    start_attempt(*request, shown);
    if (std::exchange(is_for_forwarder_, false) && try_forward(request, shown)) continue;
    if (!forwarded_.empty() && !forwarded_.back().request)
      forwarded_.back().request = request;
    else
      finished.push_back(request);
  }
  setting_.backend.start(finished);
  await_forwarded();
}

}  // namespace casbook::client
