#include "client/calls/agenda.h"

#include <numeric>

#include "api/following.h"
#include "base/older_ids.h"
#include "base/random_word.h"
#include "client/calls/resolution.h"

namespace casbook::client {

namespace {

constexpr int64_t kRetryPauseNsMax = 100 * base::kNsPerMs;
constexpr int64_t kPollPauseNsMax = 20 * base::kNsPerMs;
constexpr int64_t kSweepPauseNsMin = 2 * base::kNsPerMs;  // A sweep visits all open requests.
constexpr size_t kDoubtedIdsMax = 1 << 18;

int64_t bounded_ns(std::chrono::milliseconds time) {
  return std::clamp(time, {}, kLeaseTtlMax).count() * base::kNsPerMs;
}

std::chrono::milliseconds wait_of(const AnyRequest& request) {
  if (const auto* const claim = std::get_if<AcquireLease>(&request)) return claim->wait;
  if (const auto* const following = std::get_if<FollowPayments>(&request)) return following->wait;
  return {};
}

// No request of a batch ends before the whole batch has been attempted.
size_t batch_size_of(Stage stage) {
  if (stage == Stage::levels) return SIZE_MAX;
  return stage == Stage::statements || stage == Stage::searches ? 1 : 1024;
}

// Returns when the next waiter may take a released lease. For a tenth of the time, the lease stays
// free for longer than the pause of other clients, whose waiters would otherwise starve.
int64_t find_handover_ns(int64_t now_ns) {
  constexpr int64_t kYieldNs = kPollPauseNsMax * 5 / 4;
  return now_ns % (10 * kYieldNs) < kYieldNs ? now_ns + kYieldNs : now_ns;
}

size_t hash_id(const Transfer& transfer) {
  const auto id = ExternalId::parse(transfer.id);
  return id ? std::hash<std::string>()(base::canonical_text(*id)) : 0;
}

// Returns whether a scan between these cursors may have stopped before the end of the log.
bool is_long_scan(const std::string& from, const std::string& to) {
  const auto first = api::parse_follow_cursor(from);
  const auto last = api::parse_follow_cursor(to);
  return first && last && last->position.lsn() >= first->position.lsn() + api::kRecordsInScanMax;
}

}  // namespace

OpenRequest::OpenRequest(AnyRequest&& asked, std::chrono::milliseconds timeout, int64_t now_ns)
    : Errand(std::move(asked)),
      wait_until_ns_(now_ns + bounded_ns(wait_of(request))),
      deadline_ns_(wait_until_ns_ + bounded_ns(timeout)),
      stage_(first_stage_of(request)) {
  last = Try::handed_to(stage_);
  if (const auto* const following = std::get_if<FollowPayments>(&request))
    cursor = following->cursor;
  if (is_one_of<AcquireLease>(request)) owner = base::random_word() | 1;
}

void Agenda::admit(const RequestPtr& request) {
  CASBOOK_ASSERT(!request->open_ && !request->outcome);
  if (spare_nodes_.empty()) spare_nodes_.push_back(open_.extract(open_.emplace()));
  spare_nodes_.back().key() = request->tag.value_or(0);
  spare_nodes_.back().mapped() = request;
  request->open_ = open_.insert(open_.end(), std::move(spare_nodes_.back()));
  spare_nodes_.pop_back();
  next_sweep_ns_ = std::min(next_sweep_ns_, request->deadline_ns_);
  if (const auto* const release = std::get_if<ReleaseLease>(&request->request))
    leases_.erase(Holding::of(release->lease));
  const auto* const claim = std::get_if<AcquireLease>(&request->request);
  running_acquisitions_ += claim != nullptr;
  if (!claim || claim->wait.count() == 0) return;
  std::list<RequestPtr>& line = lines_[claim->name];
  request->in_line_ = line.insert(line.end(), request);
}

bool Agenda::settle(const RequestPtr& request, int64_t now_ns) {
  CASBOOK_ASSERT(request->is_running_);
  request->is_running_ = false;
  request->settled_doubt_ = request->doubt;
  running_acquisitions_ -= is_one_of<AcquireLease>(request->request);
  if (request->open_) discard_expired_grant(*request);
  const Try& last = request->last;
  if (!request->open_) {
    for (const Transfer& transfer : transfers_of(request->request))
      if (request->stage_ != Stage::levels)
        still_running_.erase(still_running_.find(hash_id(transfer)));
    drop_attempt(*request);
    if (releases_all_) sweep(now_ns);
  } else if (last.end == Try::End::handed_on) {
    if (last.next == Stage::levels) request->obstacle_.reset();
    if (last.next == Stage::leases && must_wait_in_line(*request, now_ns))
      pause_until(request, request->wait_until_ns_);
    else
      make_ready(request, last.next);
  } else if (must_retry(last)) {
    request->obstacle_ = std::make_unique<Error>(last.result.error());
    request->slow_searches += last.result.error().code == Code::wait_timeout;
    pause(request, kRetryPauseNsMax, now_ns);
  } else if (!try_wait_on(request, now_ns)) {
    conclude(request, now_ns);
    return true;
  }
  return false;
}

// A grant can outlast its TTL on its way through an outage. The request then begins again as
// another owner.
void Agenda::discard_expired_grant(OpenRequest& request) {
  const Try& last = request.last;
  if (!is_one_of<AcquireLease>(request.request) || last.end != Try::End::judged) return;
  if (last.result ? !request.has_grant_ended : last.result.error().code != Code::lease_expired)
    return;
  if (last.result) unwanted_.push_back(std::get<HeldLease>(*last.result));
  next_sweep_ns_ = 0;
  request.owner += 2;
  request.doubt = Doubt::none;
  request.pause_ns_ = kRetryPauseNsMax;
  request.last = Try::failure({Code::lease_expired}, Try::End::missed);
}

// Returns whether the request keeps waiting for its lease or for payments.
bool Agenda::try_wait_on(const RequestPtr& request, int64_t now_ns) {
  const Result<AnyAnswer>& result = request->last.result;
  if (result && is_one_of<FollowPayments>(request->request)) {
    const auto& page = std::get<PaymentPage>(*result);
    // The caller needs its first cursor at once, or a failure would make it skip payments.
    if (!page.payments.empty() || request->cursor == "now") return false;
    const int64_t halfway_ns = std::midpoint(request->wait_until_ns_, request->deadline_ns_);
    if (is_long_scan(std::exchange(request->cursor, page.next), page.next) && now_ns < halfway_ns) {
      make_ready(request, Stage::following);
      return true;
    }
  } else if (result || result.error().code != Code::lease_held) {
    return false;
  }
  if (now_ns >= request->wait_until_ns_) return false;
  request->obstacle_.reset();
  pause(request, std::min(kPollPauseNsMax, request->wait_until_ns_ - now_ns), now_ns);
  return true;
}

void Agenda::conclude(const RequestPtr& request, int64_t now_ns) {
  Try& last = request->last;
  const Doubt earlier = last.result ? Doubt::none : recall_doubt(request->request);
  const Resolution resolution = resolve(request->request, last, std::max(earlier, request->doubt));
  if (resolution == Resolution::unresolved) remember_doubt(request->request, request->doubt);
  if (resolution == Resolution::unresolved && last.result.error().is_final()) {
    Error error = last.result.error();
    error.reason = base::Reason::retry_useless;
    last.result = error;
  }
  keep_lease(last);
  if (const auto* const release = std::get_if<ReleaseLease>(&request->request))
    wake_line(release->lease.fence().lease, find_handover_ns(now_ns));
  end(request, {std::move(last.result), resolution});
  if (is_one_of<AcquireLease>(request->request)) last = {};  // It still has a handle.
}

void Agenda::abandon(const RequestPtr& request, Error error) {
  if (!request->open_) return;
  remember_doubt(request->request, request->settled_doubt_);
  if (!request->is_running_)
    drop_attempt(*request);
  else if (request->stage_ != Stage::levels)
    for (const Transfer& transfer : transfers_of(request->request))
      still_running_.insert(hash_id(transfer));
  // A caller that does not wait for its release still wants it.
  if (const auto* const release = std::get_if<ReleaseLease>(&request->request);
      release && (request->tag || request->bell))
    unwanted_.push_back(release->lease);
  if (!unwanted_.empty()) next_sweep_ns_ = 0;
  end(request, unresolved(std::move(error)));
}

void Agenda::end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome) {
  request->outcome = std::move(outcome);
  ended_.push_back(request);
  unpause(*request);
  if (request->in_line_) {
    const auto line = lines_.find(std::get<AcquireLease>(request->request).name);
    const bool was_first = line->second.front() == request;
    line->second.erase(*std::exchange(request->in_line_, std::nullopt));
    if (line->second.empty())
      lines_.erase(line);
    else if (was_first)
      wake_line(line->first, 0);
  }
  auto node = open_.extract(*std::exchange(request->open_, std::nullopt));
  node.mapped().reset();
  if (spare_nodes_.size() < kSpareRequestsMax) spare_nodes_.push_back(std::move(node));
}

void Agenda::make_ready(const RequestPtr& request, Stage stage) {
  CASBOOK_ASSERT(!request->paused_ && !request->is_running_);
  request->stage_ = stage;
  std::deque<RequestPtr>& ready = stages_[static_cast<size_t>(stage)].ready;
  if (ready.empty()) news_.set(static_cast<size_t>(stage));
  ready.push_back(request);
}

void Agenda::pause_until(const RequestPtr& request, int64_t due_ns) {
  request->stage_ = first_stage_of(request->request);
  const auto index = static_cast<size_t>(request->stage_);
  request->paused_ = stages_[index].paused.emplace(due_ns, request);
  news_.set(index);
}

// The pause ends at a multiple of its length, so that the requests of an outage share their
// batches.
void Agenda::pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns) {
  int64_t& pause_ns = request->pause_ns_;
  pause_ns = std::min(std::max(2 * pause_ns, base::kNsPerMs), pause_ns_max);
  pause_until(request, now_ns - now_ns % pause_ns + pause_ns);
}

void Agenda::unpause(OpenRequest& request) {
  if (!request.paused_) return;
  stages_[static_cast<size_t>(request.stage_)].paused.erase(
      *std::exchange(request.paused_, std::nullopt));
}

bool Agenda::must_wait_in_line(const OpenRequest& request, int64_t now_ns) const {
  if (!request.in_line_ || now_ns >= request.wait_until_ns_) return false;
  return lines_.at(std::get<AcquireLease>(request.request).name).front().get() != &request;
}

void Agenda::wake_line(const std::string& lease, int64_t due_ns) {
  const auto line = lines_.find(lease);
  if (line == lines_.end() || !line->second.front()->paused_) return;
  const RequestPtr& first = line->second.front();
  unpause(*first);
  pause_until(first, std::min(due_ns, first->wait_until_ns_));
}

std::vector<RequestPtr> Agenda::take(Stage stage, int64_t now_ns) {
  StageQueue& queue = stages_[static_cast<size_t>(stage)];
  while (next_due_ns(stage) <= now_ns)
    unpause(*queue.ready.emplace_back(queue.paused.begin()->second));
  std::vector<RequestPtr> batch;
  for (; !queue.ready.empty() && batch.size() < batch_size_of(stage); queue.ready.pop_front()) {
    RequestPtr& request = queue.ready.front();
    if (!request->open_) continue;
    request->is_running_ = true;
    running_acquisitions_ += is_one_of<AcquireLease>(request->request);
    batch.push_back(std::move(request));
  }
  return batch;
}

int64_t Agenda::next_due_ns(Stage stage) const {
  const auto& paused = stages_[static_cast<size_t>(stage)].paused;
  return paused.empty() ? kNever : paused.begin()->first;
}

void Agenda::cancel(const RequestPtr& request) { abandon(request, {Code::wait_cancelled}); }

void Agenda::cancel(uint64_t tag) {
  for (auto [next, after] = open_.equal_range(tag); next != after;)
    if (const RequestPtr request = (next++)->second; request->tag) cancel(request);
}

void Agenda::cancel_callers() {
  for (auto next = open_.begin(); next != open_.end();)
    if (const RequestPtr request = (next++)->second; request->tag || request->bell)
      abandon(request, client_closed());
}

Error Agenda::explain_timeout(const OpenRequest& request) {
  const bool may_have_run = request.is_running_ || request.settled_doubt_ != Doubt::none;
  if (request.obstacle_ && (!may_have_run || is_read(request.request) ||
                            request.obstacle_->code == Code::outcome_unknown))
    return *request.obstacle_;
  std::string cause = request.stage_ == Stage::levels ? "the answer did not reach its level in time"
                                                      : "there was no answer in time";
  if (request.obstacle_) cause = "the last attempt failed with " + request.obstacle_->message();
  return base::error_of(is_read(request.request) ? Code::wait_timeout : Code::outcome_unknown,
                        cause);
}

void Agenda::sweep(int64_t now_ns) {
  int64_t earliest_ns = kNever;
  for (auto next = open_.begin(); next != open_.end();) {
    const RequestPtr& request = (next++)->second;
    if (request->deadline_ns_ > now_ns)
      earliest_ns = std::min(earliest_ns, request->deadline_ns_);
    else
      abandon(RequestPtr(request), explain_timeout(*request));
  }
  next_sweep_ns_ = std::max(earliest_ns, now_ns + kSweepPauseNsMin);
  // Only the owner of a handle can copy it, so a count of 1 is not stale.
  for (const std::shared_ptr<Holding>& lease : leases_)
    if (releases_all_ || lease.use_count() == 1) unwanted_.emplace_back(lease);
  for (const HeldLease& lease : std::exchange(unwanted_, {})) {
    const auto release =
        std::make_shared<OpenRequest>(ReleaseLease{lease}, ClientOptions{}.timeout, now_ns);
    admit(release);
    release->is_running_ = false;
    make_ready(release, Stage::leases);
  }
  if (!leases_.empty()) next_sweep_ns_ = std::min(next_sweep_ns_, now_ns + kPollPauseNsMax);
}

void Agenda::close(int64_t now_ns) {
  cancel_callers();
  releases_all_ = true;
  sweep(now_ns);
}

std::vector<HeldLease> Agenda::list_releasing() const {
  std::vector<HeldLease> leases;
  for (const auto& [tag, request] : open_)
    if (const auto* const release = std::get_if<ReleaseLease>(&request->request))
      leases.push_back(release->lease);
  return leases;
}

// No caller will learn the attempt's result.
void Agenda::drop_attempt(OpenRequest& request) {
  const Doubt of_result = request.last.result ? Doubt::may_have_run : Doubt::none;
  remember_doubt(request.request, std::max(request.doubt, of_result));
  keep_lease(std::exchange(request.last, {}));
}

void Agenda::keep_lease(const Try& attempt) {
  const HeldLease* const lease =
      attempt.result ? std::get_if<HeldLease>(&*attempt.result) : nullptr;
  if (!lease) return;
  if (leases_.empty()) next_sweep_ns_ = 0;
  leases_.insert(Holding::of(*lease));
}

void Agenda::remember_doubt(const AnyRequest& request, Doubt doubt) {
  if (doubt == Doubt::none) return;
  for (const Transfer& transfer : transfers_of(request)) {
    const size_t hash = hash_id(transfer);
    const auto [known, is_new] = doubted_.emplace(hash, doubt);
    known->second = std::max(known->second, doubt);
    if (is_new) doubted_in_order_.push_back(hash);
    if (doubted_.size() <= kDoubtedIdsMax) continue;
    doubted_.erase(doubted_in_order_.front());
    doubted_in_order_.pop_front();
  }
}

Doubt Agenda::recall_doubt(const AnyRequest& request) const {
  Doubt doubt = Doubt::none;
  if (doubted_.empty() && still_running_.empty()) return doubt;
  for (const Transfer& transfer : transfers_of(request)) {
    const size_t hash = hash_id(transfer);
    if (still_running_.contains(hash)) return Doubt::may_run_yet;
    if (const auto known = doubted_.find(hash); known != doubted_.end())
      doubt = std::max(doubt, known->second);
  }
  return doubt;
}

}  // namespace casbook::client
