#include "client/calls/request_queue.h"

#include <numeric>

#include "api/following.h"
#include "client/calls/resolution.h"

namespace casbook::client {

namespace {

constexpr int64_t kRetryPauseNsMax = 100 * base::kNsPerMs;
constexpr int64_t kSweepPauseNsMin = 2 * base::kNsPerMs;  // A sweep visits all open requests.

std::chrono::milliseconds wait_of(const AnyRequest& request) {
  if (const auto* const claim = std::get_if<AcquireLease>(&request)) return claim->wait;
  if (const auto* const following = std::get_if<FollowPayments>(&request)) return following->wait;
  return {};
}

// Returns when the next waiter may take a released lease. For a tenth of the time, the lease stays
// free for longer than the pause of other clients, whose waiters would otherwise starve.
int64_t find_handover_ns(int64_t now_ns) {
  constexpr int64_t kYieldNs = 25 * base::kNsPerMs;
  return now_ns % (10 * kYieldNs) < kYieldNs ? now_ns + kYieldNs : now_ns;
}

// Returns whether a scan between these cursors may have stopped before the end of the log.
bool is_long_scan(const std::string& from, const std::string& to) {
  const auto first = api::parse_follow_cursor(from);
  const auto last = api::parse_follow_cursor(to);
  return first && last && last->position.lsn() >= first->position.lsn() + api::kRecordsInScanMax;
}

bool has_caller(const Request& request) { return request.tag || request.waiter; }

}  // namespace

Request::Request(AnyRequest request, std::chrono::milliseconds timeout, int64_t now_ns)
    : asked(std::move(request)),
      began_ns(now_ns),
      wait_until_ns(now_ns + bounded_ns(wait_of(asked))),
      deadline_ns(wait_until_ns + bounded_ns(timeout)) {
  if (const auto* const following = std::get_if<FollowPayments>(&asked)) cursor = following->cursor;
  if (is_one_of<AcquireLease>(asked)) owner = base::random_word() | 1;
}

void RequestQueue::admit(const RequestPtr& request, int64_t now_ns) {
  CASBOOK_ASSERT(!request->open_ && !request->outcome);
  request->open_ = open_.emplace_hint(open_.end(), request->tag.value_or(0), request);
  if (is_closed_ && has_caller(*request)) return end(request, unresolved(client_closed()));
  next_sweep_ns_ = std::min(next_sweep_ns_, request->deadline_ns);
  if (const auto* const release = std::get_if<ReleaseLease>(&request->asked))
    leases_.erase(Holding::of(release->lease));
  const auto* const claim = std::get_if<AcquireLease>(&request->asked);
  if (!claim || request->wait_until_ns <= now_ns) return start(request);
  std::list<RequestPtr>& line = lines_[claim->name];
  request->in_line_ = line.insert(line.end(), request);
  line.size() == 1 ? start(request) : pause_until(request, request->wait_until_ns);
}

void RequestQueue::start(const RequestPtr& request) {
  CASBOOK_ASSERT(!request->is_running_ && !request->paused_);
  started_.push_back(request);
  request->is_running_ = true;
  running_acquisitions_ += is_one_of<AcquireLease>(request->asked);
}

void RequestQueue::settle(const RequestPtr& request, int64_t now_ns) {
  CASBOOK_ASSERT(request->is_running_);
  request->is_running_ = false;
  Attempt& last = request->last;
  const bool acquires = is_one_of<AcquireLease>(request->asked);
  running_acquisitions_ -= acquires;
  if (!request->open_) return void(last = {});
  // A grant can outlast its TTL on its way through an outage. The request then needs a new owner.
  if (acquires && !last.result && last.result.error().code == Code::lease_expired) {
    request->owner += 2;
    request->in_doubt_since_ns.reset();
    request->pause_ns_ = kRetryPauseNsMax;
    last.verdict = Verdict::repeat;
  }
  if (last.verdict == Verdict::answered && try_wait_on(request, now_ns)) return;
  if (Ended outcome = resolve(*request)) {
    if (const auto* const release = std::get_if<ReleaseLease>(&request->asked))
      wake_line(release->lease.fence().lease, find_handover_ns(now_ns));
    return end(request, std::move(*outcome));
  }
  // A pause would only let the new stamp age.
  if (last.verdict != Verdict::repeat ||
      (last.result.error().reason == base::Reason::stale_stamp && request->repeat_count % 8 != 0))
    return start(request);
  request->obstacle_ = std::make_unique<Error>(last.result.error());
  pause(request, kRetryPauseNsMax, now_ns);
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
  pause(request, std::min(request->poll_pause_ns, request->wait_until_ns - now_ns), now_ns);
  return true;
}

void RequestQueue::end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome) {
  ended_.push_back(request);
  request->has_ended.store_release(true);  // [request-ended] before its caller learns of the end
  request->outcome = std::move(outcome);
  if (request->paused_) paused_.erase(*std::exchange(request->paused_, std::nullopt));
  if (request->in_line_) {
    const auto line = lines_.find(std::get<AcquireLease>(request->asked).name);
    const bool was_first = line->second.front() == request;
    line->second.erase(*std::exchange(request->in_line_, std::nullopt));
    if (line->second.empty())
      lines_.erase(line);
    else if (was_first)
      wake_line(line->first, 0);
  }
  open_.erase(*std::exchange(request->open_, std::nullopt));
}

void RequestQueue::pause_until(const RequestPtr& request, int64_t due_ns) {
  if (request->paused_) paused_.erase(*std::exchange(request->paused_, std::nullopt));
  request->paused_ = paused_.emplace(due_ns, request);
}

// The pause ends at a multiple of its length, so that the requests of an outage share a batch.
void RequestQueue::pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns) {
  int64_t& pause_ns = request->pause_ns_;
  pause_ns = std::min(std::max(2 * pause_ns, base::kNsPerMs), pause_ns_max);
  pause_until(request, now_ns - now_ns % pause_ns + pause_ns);
}

void RequestQueue::wake_line(const std::string& lease, int64_t due_ns) {
  const auto line = lines_.find(lease);
  if (line != lines_.end() && line->second.front()->paused_)
    pause_until(line->second.front(), std::min(due_ns, line->second.front()->wait_until_ns));
}

void RequestQueue::cancel(const RequestPtr& request, Error error, int64_t now_ns) {
  if (!request->open_) return;
  end(request, unresolved(std::move(error)));
  // A caller that does not wait for its release still wants it.
  if (is_one_of<ReleaseLease>(request->asked) && has_caller(*request))
    admit(std::make_shared<Request>(request->asked, ClientOptions{}.timeout, now_ns), now_ns);
}

void RequestQueue::cancel(uint64_t tag, int64_t now_ns) {
  for (auto [next, after] = open_.equal_range(tag); next != after;)
    if (const RequestPtr request = (next++)->second; request->tag)
      cancel(request, {Code::wait_cancelled}, now_ns);
}

void RequestQueue::release_lease(const std::shared_ptr<Holding>& lease, int64_t now_ns) {
  if (!leases_.contains(lease)) return;
  const ReleaseLease release{HeldLease(lease)};
  admit(std::make_shared<Request>(release, ClientOptions{}.timeout, now_ns), now_ns);
}

void RequestQueue::close(int64_t now_ns) {
  is_closed_ = true;
  for (auto next = open_.begin(); next != open_.end();)
    if (const RequestPtr request = (next++)->second; has_caller(*request))
      cancel(request, client_closed(), now_ns);
  while (!leases_.empty()) release_lease(*leases_.begin(), now_ns);
}

Error RequestQueue::explain_timeout(const Request& request) {
  if (request.defect) return *request.defect;
  const bool may_have_run = request.is_running_ || request.in_doubt_since_ns;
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
  while (!paused_.empty() && paused_.begin()->first <= now_ns) {
    const RequestPtr request = std::move(paused_.extract(paused_.begin()).mapped());
    request->paused_.reset();
    start(request);
  }
}

int64_t RequestQueue::next_due_ns() const {
  return std::min(next_sweep_ns_, paused_.empty() ? kNever : paused_.begin()->first);
}

}  // namespace casbook::client
