#include "client/local/local_batches.h"

#include <ranges>

#include "api/measured_waits.h"
#include "client/local/local_round.h"

namespace casbook::client {

namespace {

// A transfer belongs to a burst if it follows the previous one within this time.
constexpr int64_t kBurstGapNsMax = 20'000;
constexpr size_t kSpareBatchesMax = 64;

}  // namespace

// The caller has locked the lane.
void LocalBatches::open_batch(Lane& lane, const FilePtr& file) {
  if (lane.spare.empty()) {
    lane.spare.reserve(kSpareBatchesMax);
    lane.spare.emplace_back();
  }
  lane.open = std::move(lane.spare.back());
  lane.spare.pop_back();
  lane.open->file = file;
  lane.open->awaited = {};
  lane.has_open.store_relaxed(true);
}

bool LocalBatches::try_keep(const AttachedBook::LockedSession& taken,
                            const Backend::Submission& sent) {
  const auto* const transfer = std::get_if<Transfer>(&sent.request);
  if (!transfer || !sent.tag || level_ == Level::memory) return false;
  AttachedBook::PooledSession& pooled = *taken.pooled;
  Lane& lane = lanes_[attached_.index_of(taken)];
  const std::lock_guard lock(lane.mutex);
  if (lane.open && (lane.open->file != pooled.file || lane.open->is_full())) commit(lane, pooled);
  const size_t index = lane.open ? lane.open->size() : 0;
  if (index == lane.prepared.size()) lane.prepared.emplace_back();
  if (lane.is_closed ||
      !pooled.executor->try_prepare(*transfer, *pooled.session, lane.prepared[index]))
    return false;
  if (!lane.open) open_batch(lane, pooled.file);
  if (!lane.open->try_keep(sent)) return false;
  const int64_t now_ns = lane.open->began_ns(index);
  const bool is_in_burst = now_ns - std::exchange(lane.last_submission_ns, now_ns) < kBurstGapNsMax;
  if (is_in_burst && !lane.committed.empty() && !lane.open->is_full()) return true;
  try {
    commit(lane, pooled);
  } catch (const std::bad_alloc&) {
    wake_();  // The transfer has been kept, so its caller must expect an outcome.
  }
  return true;
}

// The caller has locked the session and the lane. If an allocation fails, the batch stays open, and
// its next commit replays the members that have been paid.
void LocalBatches::commit(Lane& lane, AttachedBook::PooledSession& pooled) {
  Batch& batch = *lane.open;
  const api::Core& core = *batch.file->core;
  const bool can_commit = batch.size() != 0 && pooled.file == batch.file &&
                          api::check_leading(core) && api::check_level(core, level_);
  if (can_commit) {
    commit_members(lane, pooled);
    lane.committed.push_back(std::move(batch));
  } else {
    batch.return_kept(*listener_, std::nullopt);
  }
  lane.open.reset();
  lane.has_open.store_relaxed(false);
  if (can_commit && lane.committed.size() == 1) wake_();
}

void LocalBatches::commit_members(Lane& lane, AttachedBook::PooledSession& pooled) {
  Batch& batch = *lane.open;
  batch.receipts.resize(batch.size());
  service::prefetch_further(std::span(lane.prepared).first(batch.size()), *batch.file->core);
  for (size_t i = 0; i < batch.size(); ++i) {
    if (batch.request_at(i)) continue;
    const service::PreparedTransfer& member = lane.prepared[i];
    Result<Paid> paid = service::commit_prepared(member, *pooled.session);
    RequestPtr request = paid ? nullptr : batch.make_request(i);
    if (request)
      paid = pooled.executor->review(request->asked, member, paid.error(), *pooled.session);
    if (paid) {
      batch.receipts[i] = *paid;
      batch.awaited = std::max(batch.awaited, find_awaited(*batch.file->core, &*paid));
    } else {
      continue_refused(*request, paid.error(), batch.file, level_);
      batch.return_as(i, std::move(request), *listener_);
    }
  }
}

void LocalBatches::commit_open(const AttachedBook::LockedSession& taken) {
  Lane& lane = lanes_[attached_.index_of(taken)];
  const std::lock_guard lock(lane.mutex);
  if (lane.open) commit(lane, *taken.pooled);
}

void LocalBatches::commit_if_open(size_t index) {
  if (lanes_[index].has_open.load_relaxed()) commit_open(attached_.lock_session(index));
}

void LocalBatches::commit_open() {
  for (size_t i = 0; i < lanes_.size(); ++i) commit_if_open(i);
}

// The caller has locked the lane.
void LocalBatches::return_committed(Lane& lane) {
  for (; !lane.committed.empty(); lane.committed.pop_front()) {
    Batch& batch = lane.committed.front();
    for (size_t i = 0; i < batch.size(); ++i) {
      if (batch.request_at(i)) continue;
      RequestPtr request = batch.make_request(i);
      await_level(*request, batch.receipts[i], batch.file, batch.awaited);
      batch.return_as(i, std::move(request), *listener_);
    }
  }
}

void LocalBatches::return_kept(bool is_last) {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    const auto taken = attached_.lock_session(i);
    const std::lock_guard lock(lane.mutex);
    lane.is_closed |= is_last;
    if (lane.open) commit(lane, *taken.pooled);
    return_committed(lane);
  }
}

// The transfers that end together count as one wait.
void LocalBatches::complete_reached(Lane& lane) {
  const std::lock_guard lock(lane.mutex);
  const auto is_waiting = [](const Batch& batch) {
    return batch.awaited.lsn() > log::durable_position(batch.file->core->store).lsn();
  };
  const std::ranges::subrange reached(lane.committed.begin(),
                                      std::ranges::find_if(lane.committed, is_waiting));
  if (reached.empty()) return;
  std::vector<TaggedReceipt> receipts;
  receipts.reserve(reached.size() * reached.back().size());
  for (const Batch& batch : reached)
    for (size_t i = 0; i < batch.size(); ++i)
      if (!batch.request_at(i)) receipts.push_back({batch.tag_at(i), batch.receipts[i]});
  if (!receipts.empty()) {
    api::record_wait(*reached.front().file->core, reached.front().began_ns(0));
    listener_->complete(receipts);
  }
  for (Batch& batch : reached | std::views::take(kSpareBatchesMax - lane.spare.size())) {
    batch.clear();
    batch.file.reset();
    lane.spare.push_back(std::move(batch));
  }
  lane.committed.erase(reached.begin(), reached.end());
}

void LocalBatches::complete(const FilePtr& failed_file, const Await& await) {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    complete_reached(lane);
    commit_if_open(i);
    const std::lock_guard lock(lane.mutex);
    const auto must_return = [&, now_ns = base::monotonic_ns()](const Batch& batch) {
      return batch.file == failed_file || batch.due_ns() <= now_ns;
    };
    if (std::ranges::any_of(lane.committed, must_return)) return_committed(lane);
    if (!lane.committed.empty()) await(lane.committed.front().file, lane.committed.front().awaited);
  }
}

}  // namespace casbook::client
