#include "client/calls/request_queue.h"

#include <numeric>

#include "api/subscription_pages.h"
#include "base/probe.h"
#include "client/calls/capture_debit.h"
#include "client/calls/resolution.h"

namespace casbook::client {

namespace {

constexpr int64_t kRetryPauseNsMax = 100 * base::kNsPerMs;
constexpr int64_t kProbePauseNsMax = 16 * base::kNsPerMs;
constexpr int64_t kHeldBackNsMax = 1000 * base::kNsPerMs;
constexpr int64_t kPollPauseNsMax = 20 * base::kNsPerMs;  // between the attempts of a wait
constexpr int64_t kSweepPauseNsMin = 2 * base::kNsPerMs;  // A sweep visits all open requests.

std::chrono::milliseconds wait_of(const AnyRequest& request) {
  if (const auto* const claim = std::get_if<AcquireLease>(&request)) return claim->wait;
  if (const auto* const lock = std::get_if<AcquireLock>(&request)) return lock->wait;
  if (const auto* const following = std::get_if<FollowPayments>(&request)) return following->wait;
  return {};
}

// Returns whether a scan between these cursors may have stopped before the end of the log.
bool is_long_scan(const std::string& from, const std::string& to) {
  const auto first = api::parse_follow_cursor(from);
  const auto last = api::parse_follow_cursor(to);
  return first && last && last->position.lsn() >= first->position.lsn() + api::kRecordsInScanMax;
}

bool has_caller(const Request& request) { return request.tag || request.waiter; }

bool is_transfer_under_backpressure(const Request& request) {
  const auto& [result, verdict] = request.last;
  return verdict == Verdict::repeat && result.error().code == Code::backpressure &&
         is_one_of<Transfer, Linked>(request.asked);
}

}  // namespace

Request::Request(AnyRequest request, std::chrono::milliseconds timeout, int64_t now_ns)
    : asked(std::move(request)),
      began_ns(now_ns),
      wait_until_ns(now_ns + bounded_ns(wait_of(asked))),
      deadline_ns(wait_until_ns + bounded_ns(timeout)) {
  if (const auto* const following = std::get_if<FollowPayments>(&asked)) cursor = following->cursor;
  if (is_one_of<AcquireLease>(asked)) holder.id = base::random_word() | 1;
}

void RequestQueue::admit(const RequestPtr& request, int64_t now_ns) {
  CASBOOK_ASSERT(!request->open_ && !request->outcome);
  request->open_ = open_.emplace_hint(open_.end(), request->tag.value_or(0), request);
  if (is_closed_ && has_caller(*request)) return end(request, unresolved(client_closed()));
  next_sweep_ns_ = std::min(next_sweep_ns_, request->deadline_ns);
  if (const auto* const claim = std::get_if<AcquireLease>(&request->asked))
    return admit_acquisition(request, *claim);
  if (is_one_of<AcquireLock>(request->asked)) return continue_lock(request, now_ns);
  if (const auto* const release = std::get_if<ReleaseLease>(&request->asked)) {
    const HoldingPtr& lease = Holding::of(release->lease);
    if (!lease->members().empty()) return start_lock_release(request, lease->members(), now_ns);
    request->released = leases_.release(lease);
    if (!request->released) return end(request, {AnyAnswer(Done{}), Resolution::paid});
  }
  start(request);
}

void RequestQueue::admit_acquisition(const RequestPtr& request, const AcquireLease& claim) {
  if (try_reenter(request)) return;
  request->holder.description = describe_holder(claim);
  if (!claim.owner.empty())
    request->of_owner_ = of_owners_.emplace(std::pair(claim.name, claim.owner), request);
  start(request);
}

bool RequestQueue::try_reenter(const RequestPtr& request) {
  auto entry = leases_.try_reenter(std::get<AcquireLease>(request->asked));
  if (!entry) return false;
  if (*entry)
    end(request, {AnyAnswer(**entry), Resolution::paid});
  else
    end(request, {entry->error(), Resolution::declined});
  return true;
}

void RequestQueue::start(const RequestPtr& request) {
  CASBOOK_ASSERT(!request->is_running_ && !request->paused_);
  if (!request->refusal && lacks_debit(request->asked))
    return start_hold_lookup(request, make_hold_lookup(request->asked));
  started_.push_back(request);
  request->is_running_ = true;
  running_acquisitions_ += is_one_of<AcquireLease>(request->asked);
}

// The lookup has no deadline of its own, because it ends with its capture.
void RequestQueue::start_hold_lookup(const RequestPtr& capture, AnyRequest read) {
  const auto lookup = std::make_shared<Request>(std::move(read), kLeaseTtlMax, capture->began_ns);
  lookup->resumed_ = capture;
  capture->step_ = lookup;
  admit(lookup, capture->began_ns);
}

void RequestQueue::finish_hold_lookup(const RequestPtr& lookup) {
  const RequestPtr capture = std::move(lookup->resumed_);
  CASBOOK_ASSERT(capture->open_.has_value());
  auto [next_lookup, outcome] = apply_hold_lookup(*lookup, *capture);
  if (outcome) return end(capture, std::move(*outcome));
  next_lookup ? start_hold_lookup(capture, std::move(*next_lookup)) : start(capture);
}

void RequestQueue::settle(const RequestPtr& request, int64_t now_ns) {
  CASBOOK_ASSERT(request->is_running_);
  request->is_running_ = false;
  Attempt& last = request->last;
  if (request == probe_ && !is_transfer_under_backpressure(*request)) resume_held_back();
  const bool acquires = is_one_of<AcquireLease>(request->asked);
  running_acquisitions_ -= acquires;
  if (acquires && try_settle_acquisition(request, now_ns)) return;
  if (!request->open_) return void(last = {});
  if (last.verdict == Verdict::answered && try_wait_on(request, now_ns)) return;
  if (Ended outcome = resolve(*request)) {
    end(request, std::move(*outcome));
    return act_on_outcome(request, now_ns);
  }
  // A pause would only let the new stamp age.
  if (last.verdict != Verdict::repeat ||
      (last.result.error().reason == base::Reason::stale_stamp && request->repeat_count % 8 != 0))
    return start(request);
  request->obstacle_ = std::make_unique<Error>(last.result.error());
  if (is_transfer_under_backpressure(*request)) return hold_back(request, now_ns);
  pause(request, kRetryPauseNsMax, now_ns);
}

// Keeps a grant, or releases what may be one. Returns whether the request waits for that release.
bool RequestQueue::try_settle_acquisition(const RequestPtr& request, int64_t now_ns) {
  const auto& claim = std::get<AcquireLease>(request->asked);
  Attempt& last = request->last;
  if (auto* const lease = last.result ? std::get_if<HeldLease>(&*last.result) : nullptr) {
    const HoldingPtr grant = Holding::of(*lease);
    if (request->open_ && !has_ended(grant->status().state)) {
      *lease = request->lock_ ? leases_.keep_for_lock(grant) : leases_.keep(claim, grant);
      return false;
    }
    grant->stop();
    last.result = Code::lease_expired;
  }
  if (last.result) return false;
  // A grant can outlast its TTL on its way through an outage.
  const bool has_expired = last.result.error().code == Code::lease_expired;
  if (has_expired) last.verdict = Verdict::repeat;
  if (!std::exchange(request->is_in_doubt, false) && !has_expired) return false;
  if (base::mutated(base::Mutant::client_doubtful_grant_kept)) {
    request->holder.id += 2;
    return false;
  }
  const RequestPtr release =
      start_release(std::make_shared<Holding>(Fence{claim.name, {}}, request->holder, 0), now_ns);
  if (!request->open_ || last.verdict != Verdict::repeat) return false;
  release->resumed_ = request;
  request->obstacle_ = std::make_unique<Error>(last.result.error());
  return true;
}

// Passes on what the answer to one request means for others.
void RequestQueue::act_on_outcome(const RequestPtr& request, int64_t now_ns) {
  if (request->resumed_ && is_read(request->asked)) return finish_hold_lookup(request);
  const Resolved<AnyAnswer>& outcome = *request->outcome;
  if (const RequestPtr resumed = std::move(request->resumed_); resumed && resumed->open_) {
    resumed->holder.id += 2;  // A late copy of the release must not hit the next grant.
    pause(resumed, kRetryPauseNsMax, now_ns);
  }
  const auto* const claim = std::get_if<AcquireLease>(&request->asked);
  if (claim && outcome && !claim->owner.empty()) {
    auto [next, after] = of_owners_.equal_range({claim->name, claim->owner});
    while (next != after) try_reenter(RequestPtr((next++)->second));
  }
  const auto transfers = transfers_of(request->asked);
  if (outcome.resolution == Resolution::declined &&
      outcome.error().code == Code::lease_superseded && transfers.size() == 1 &&
      transfers[0].guards.size() == 1)
    leases_.note_superseded(transfers[0].guards[0]);
  if (request->lock_) finish_lock_step(request, now_ns);
}

// Returns whether the request keeps waiting for its lease or for payments.
bool RequestQueue::try_wait_on(const RequestPtr& request, int64_t now_ns) {
  const Result<AnyAnswer>& result = request->last.result;
  if (result && is_one_of<FollowPayments>(request->asked)) {
    const auto& page = std::get<PaymentPage>(*result);
    // The caller needs its first cursor at once, or a failure would make it skip payments.
    if (!page.payments.empty() || request->cursor == "now") return false;
    const int64_t halfway_ns = std::midpoint(request->wait_until_ns, request->deadline_ns);
    if (is_long_scan(std::exchange(request->cursor, page.next), page.next) && now_ns < halfway_ns) {
      start(request);
      return true;
    }
  } else if (result || result.error().code != Code::lease_held) {
    return false;
  }
  if (now_ns >= request->wait_until_ns) return false;
  request->obstacle_.reset();
  pause(request, std::min(kPollPauseNsMax, request->wait_until_ns - now_ns), now_ns);
  return true;
}

void RequestQueue::end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome) {
  ended_.push_back(request);
  request->has_ended.store_release(true);  // [request-ended] before its caller learns of the end
  request->outcome = std::move(outcome);
  end_pause(*request);
  if (request == probe_) {
    probe_.reset();
    probe_due_ns_ = 0;
  }
  if (request->of_owner_) of_owners_.erase(*std::exchange(request->of_owner_, std::nullopt));
  open_.erase(*std::exchange(request->open_, std::nullopt));
  if (const RequestPtr step = request->step_.lock(); step && step->open_)
    end(step, unresolved({Code::wait_cancelled}));
}

void RequestQueue::end_pause(Request& request) {
  if (request.paused_) paused_.erase(*std::exchange(request.paused_, std::nullopt));
  if (request.held_back_) held_back_.erase(*std::exchange(request.held_back_, std::nullopt));
}

void RequestQueue::pause_until(const RequestPtr& request, int64_t due_ns) {
  end_pause(*request);
  request->paused_ = paused_.emplace(due_ns, request);
}

// The pause ends at a multiple of its length, so that the requests of an outage share a batch.
void RequestQueue::pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns) {
  int64_t& pause_ns = request->pause_ns_;
  pause_ns = std::min(std::max(2 * pause_ns, base::kNsPerMs), pause_ns_max);
  pause_until(request, now_ns - now_ns % pause_ns + pause_ns);
}

void RequestQueue::hold_back(const RequestPtr& transfer, int64_t now_ns) {
  pause_until(transfer, now_ns - now_ns % kHeldBackNsMax + kHeldBackNsMax);
  transfer->held_back_ = held_back_.insert(held_back_.end(), transfer);
  if (transfer == probe_) probe_.reset();
  if (probe_ || probe_due_ns_ != kNever) return;
  probe_pause_ns_ = std::clamp(2 * probe_pause_ns_, base::kNsPerMs, kProbePauseNsMax);
  probe_due_ns_ = now_ns + probe_pause_ns_;
}

void RequestQueue::start_probe() {
  CASBOOK_ASSERT(!probe_);
  probe_due_ns_ = kNever;
  if (held_back_.empty()) return;
  probe_ = held_back_.front();
  end_pause(*probe_);
  start(probe_);
}

void RequestQueue::resume_held_back() {
  probe_.reset();
  probe_pause_ns_ = 0;
  while (!held_back_.empty()) {
    const RequestPtr transfer = held_back_.front();
    end_pause(*transfer);
    start(transfer);
  }
}

void RequestQueue::cancel(const RequestPtr& request, Error error, int64_t now_ns) {
  if (!request->open_) return;
  end(request, unresolved(std::move(error)));
  release_members(*request, now_ns);
  // A caller that does not wait for its release still wants it.
  if (request->released && has_caller(*request)) start_release(request->released, now_ns);
}

void RequestQueue::cancel(uint64_t tag, int64_t now_ns) {
  // Ending one request can end another, so this walks a copy.
  const auto [first, after] = open_.equal_range(tag);
  for (const auto& [same_tag, request] : std::multimap(first, after))
    if (request->tag) cancel(request, {Code::wait_cancelled}, now_ns);
}

// It has no timeout, because a recovery gives the lease its whole TTL again.
RequestPtr RequestQueue::start_release(const HoldingPtr& lease, int64_t now_ns) {
  auto release = std::make_shared<Request>(ReleaseLease{HeldLease(lease)}, kLeaseTtlMax, now_ns);
  admit(release, now_ns);
  return release;
}

void RequestQueue::release_lease(const HoldingPtr& lease, int64_t now_ns) {
  if (leases_.contains(lease)) start_release(lease, now_ns);
}

void RequestQueue::close(int64_t now_ns) {
  is_closed_ = true;
  for (const auto& [tag, request] : std::multimap(open_))
    if (has_caller(*request)) cancel(request, client_closed(), now_ns);
  while (const HoldingPtr lease = leases_.find_any()) start_release(lease, now_ns);
}

Error RequestQueue::explain_timeout(const Request& request) {
  if (request.defect) return *request.defect;
  if (const RequestPtr step = request.step_.lock(); step && step->open_)
    return explain_timeout(*step);
  const bool may_have_run = request.is_running_ || request.is_in_doubt;
  const Error* const obstacle = request.obstacle_.get();
  if (obstacle &&
      (!may_have_run || is_read(request.asked) || obstacle->code == Code::outcome_unknown))
    return *obstacle;
  return base::error_of(is_read(request.asked) ? Code::wait_timeout : Code::outcome_unknown,
                        obstacle ? "an attempt failed with " + obstacle->message()
                                 : "there was no answer at the client's level in time");
}

void RequestQueue::advance(int64_t now_ns) {
  if (now_ns >= next_sweep_ns_) {
    int64_t earliest_ns = kNever;
    std::vector<RequestPtr> overdue;
    for (const auto& [tag, request] : open_)
      if (request->deadline_ns > now_ns)
        earliest_ns = std::min(earliest_ns, request->deadline_ns);
      else
        overdue.push_back(request);
    next_sweep_ns_ = std::max(earliest_ns, now_ns + kSweepPauseNsMin);
    for (const RequestPtr& request : overdue) cancel(request, explain_timeout(*request), now_ns);
  }
  if (now_ns >= probe_due_ns_) start_probe();
  while (!paused_.empty() && paused_.begin()->first <= now_ns) {
    const RequestPtr request = paused_.begin()->second;
    end_pause(*request);
    is_one_of<AcquireLock>(request->asked) ? continue_lock(request, now_ns) : start(request);
  }
}

int64_t RequestQueue::next_due_ns() const {
  return std::min(
      {next_sweep_ns_, probe_due_ns_, paused_.empty() ? kNever : paused_.begin()->first});
}

}  // namespace casbook::client
