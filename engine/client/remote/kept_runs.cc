#include "client/remote/kept_runs.h"

#include "client/calls/kept_transfer.h"
#include "service/requests/validation.h"

namespace casbook::client {
namespace {

constexpr size_t kRunTransfersMax = 256;
constexpr size_t kPartialRunsMax = 4;
// A kept transfer fits into the smallest max_request.
constexpr size_t kKeptBytesMax = 1024 - service::kBatchOverheadBytesMax;
// A transfer becomes a request this long before its deadline.
constexpr std::chrono::milliseconds kRunDeadlineLead{20};
// The family and the index of the alternative.
constexpr size_t kTransferPrefixBytes = 2;

// It is cheaper than check_request(), which words the refusal of all others.
bool is_surely_valid(const Transfer& transfer) {
  const auto has_valid_account = [](const Transfer::Leg& leg) {
    return static_cast<bool>(AccountId::parse(leg.account));
  };
  return !transfer.amount && transfer.payer.empty() && check_fields(transfer) &&
         ExternalId::parse(transfer.id) &&
         (transfer.related.empty() || ExternalId::parse(transfer.related)) &&
         std::ranges::all_of(transfer.postings, has_valid_account);
}

}  // namespace

bool KeptRuns::Run::is_full() const { return members.size() == kRunTransfersMax; }

RequestPtr KeptRuns::Run::make_request(size_t index) const {
  const size_t start = (index == 0 ? 0 : ends[index - 1]) + kTransferPrefixBytes;
  const Member& member = members[index];
  auto request = std::make_shared<Request>(
      read_kept_transfer(std::string_view(bytes).substr(start)), member.timeout, member.began_ns);
  request->tag = member.tag;
  return request;
}

[[gnu::flatten]] bool KeptRuns::keep(Backend::Submission& sent) {
  const auto* const transfer = std::get_if<Transfer>(&sent.request);
  if (!transfer || !sent.tag || sent.timeout <= kRunDeadlineLead || !is_one_group_.load_relaxed() ||
      !is_surely_valid(*transfer))
    return false;
  const int64_t now_ns = base::monotonic_ns();
  const std::lock_guard lock(mutex_);
  if (keeps_none_) return false;
  if (waiting_.empty() || waiting_.back().is_full()) waiting_.emplace_back();
  Run& run = waiting_.back();
  // It makes room first, so that nothing throws after the run has the bytes.
  if (const size_t count = run.members.size(); count == run.members.capacity()) {
    run.ends.reserve(8 * count + 4);
    run.members.reserve(8 * count + 4);
  }
  const size_t start = run.bytes.size();
  service::flat::append(run.bytes, service::Family::client, sent.request.index(), *transfer);
  if (run.bytes.size() - start > kKeptBytesMax) {
    run.bytes.resize(start);
    return false;
  }
  run.ends.push_back(static_cast<uint32_t>(run.bytes.size()));
  run.members.push_back({*sent.tag, now_ns, sent.timeout});
  sent.is_kept = true;
  const int64_t deadline_ns = now_ns + bounded_ns(sent.timeout);
  const bool is_earliest = deadline_ns < run.deadline_ns;  // as the first member always is
  if (is_earliest) run.deadline_ns = deadline_ns;
  return is_earliest || run.is_full();
}

void KeptRuns::return_waiting(Run& run) {
  for (size_t i = 0; i < run.members.size(); ++i)
    if (!run.members[i].request) listener_->adopt(run.members[i].request = run.make_request(i));
}

void KeptRuns::return_member(Run& run, size_t index) {
  if (run.members[index].request) return;
  RequestPtr request = run.make_request(index);
  request->step = Step::forwarded;
  listener_->adopt(request);
  run.members[index].request = std::move(request);
}

void KeptRuns::return_sent(Run& run) {
  run.is_returned = true;
  for (size_t i = 0; i < run.members.size(); ++i) return_member(run, i);
  run.deadline_ns = kNever;
}

void KeptRuns::return_kept(bool is_last) {
  const std::lock_guard lock(mutex_);
  keeps_none_ |= is_last;
  for (Run& run : sent_) return_sent(run);
  for (; !waiting_.empty(); waiting_.pop_front()) return_waiting(waiting_.front());
}

// A run that has been returned may have a member that has ended, which must not get a later stamp.
bool KeptRuns::has_ended(const Run& run, bool is_sent) {
  const auto is_abandoned = [](const Member& one) {
    return one.request && one.request->is_abandoned();
  };
  const std::lock_guard lock(mutex_);
  return run.is_returned && (!is_sent || std::ranges::all_of(run.members, is_abandoned));
}

void KeptRuns::finish(Runs::iterator run, RemoteAttempts& attempts) {
  std::vector<TaggedReceipt> receipts;
  receipts.reserve(run->members.size());
  Runs done;
  std::unique_lock lock(mutex_);
  for (size_t i = 0; i < run->members.size(); ++i) {
    const auto paid = read_answer<Paid>(run->replies[i].value);
    if (paid && !run->members[i].request)
      receipts.push_back({run->members[i].tag, *paid});
    else
      return_member(*run, i);
  }
  if (!receipts.empty()) listener_->complete(receipts);
  partial_count_ -= !run->is_full();
  done.splice(done.end(), sent_, run);
  lock.unlock();
  for (size_t i = 0; i < run->members.size(); ++i) {
    const RequestPtr& request = run->members[i].request;
    if (!request) continue;
    request->step.reset();
    attempts.take_reply(request, run->replies[i]);
  }
}

int64_t KeptRuns::send_due(RemoteAttempts& attempts) {
  const auto& facts = attempts.router().facts();
  is_one_group_.store_relaxed(facts && !facts->is_sharded);
  const std::lock_guard lock(mutex_);
  const int64_t soon_ns = base::monotonic_ns() + bounded_ns(kRunDeadlineLead);
  while (!waiting_.empty()) {
    const auto run = waiting_.begin();
    if (run->members.empty() || run->deadline_ns <= soon_ns) {
      return_waiting(*run);
      waiting_.pop_front();
      continue;
    }
    if (!run->is_full() && partial_count_ >= kPartialRunsMax) break;
    run->replies.reserve(run->members.size());
    const auto take = [this, run, &attempts](GatewayReply& reply) {
      run->replies.push_back(std::move(reply));
      if (run->replies.size() == run->members.size()) finish(run, attempts);
    };
    attempts.router().send(
        {{.bytes = run->bytes, .is_change = true, .is_stamped = true, .ends = run->ends},
         take,
         [this, run](bool is_sent) { return has_ended(*run, is_sent); }});
    partial_count_ += !run->is_full();
    sent_.splice(sent_.end(), waiting_, run);
  }
  int64_t deadline_ns = waiting_.empty() ? kNever : waiting_.front().deadline_ns;
  for (Run& run : sent_) {
    if (run.deadline_ns <= soon_ns) return_sent(run);
    deadline_ns = std::min(deadline_ns, run.deadline_ns);
  }
  return deadline_ns == kNever ? kNever : deadline_ns - bounded_ns(kRunDeadlineLead);
}

}  // namespace casbook::client
