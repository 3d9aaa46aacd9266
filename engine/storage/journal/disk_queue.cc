#include "journal/disk_queue.h"

#include <cerrno>
#include <system_error>
#include <utility>

#include <liburing.h>

#include "arena/file_room.h"
#include "base/assert.h"
#include "base/clock.h"
#include "journal/directory_storage.h"

namespace casbook::journal {

namespace {
// An entry's user data is twice its job's slot, plus one for a sync, or else kWakeUp.
constexpr uint64_t kWakeUp = UINT64_MAX - 1;  // UINT64_MAX is liburing's own
constexpr uint32_t kWakeUps = 8;              // ring entries reserved for wake-ups
// How long to avoid the ring after a cancellation. Each one stalls payments for about 30 ms.
constexpr int64_t kRingRetryNs = 2'000'000'000;
constexpr const char* kRingRefused = "io_uring_refused";
}  // namespace

DiskQueue::DiskQueue(uint32_t depth, Shortage shortage)
    : shortage_(std::move(shortage)), slots_(depth) {
  const int failure = open_ring(2 * depth + kWakeUps);
  const bool is_limit = failure == ENOMEM || failure == EMFILE;
  const std::string text =
      "io_uring is refused (" + std::generic_category().message(failure) +
      "), so the journal uses pwrite and fdatasync, which are just as durable. To allow concurrent "
      "writes, " +
      (is_limit ? "raise ulimit -l and ulimit -n"
                : "permit io_uring (seccomp profile, sysctl kernel.io_uring_disabled)") +
      " and restart the daemon";
  shortage_.limits.report(kRingRefused, failure == 0 ? "" : text);
}

// Returns an errno.
int DiskQueue::open_ring(uint32_t entries) {
  auto ring = std::make_unique<io_uring>();
  if (const int failure = io_uring_queue_init(entries, ring.get(), 0)) return -failure;
  // A seccomp filter may allow only the setup. The feature flag implies writes (Linux 5.6).
  const int entered =
      ring->features & IORING_FEAT_RW_CUR_POS ? io_uring_get_events(ring.get()) : -ENOSYS;
  if (entered < 0) {
    io_uring_queue_exit(ring.get());
    return -entered;
  }
  // The waiter is woken once for a write and its sync, where the kernel can (5.17).
  if (ring->features & IORING_FEAT_CQE_SKIP) silent_ = IOSQE_CQE_SKIP_SUCCESS;
  ring_ = std::move(ring);
  return 0;
}

// Waits for pending jobs, because the kernel may read a write's buffer even after the ring is
// closed. Entries left by a short submission are submitted first, or they would never complete.
DiskQueue::~DiskQueue() {
  if (!ring_) return;
  Lock lock(mutex_);
  if (io_uring_sq_ready(ring_.get()) != 0) (void)submit();
  while (in_ring_ > 0) await_ring(lock);
  io_uring_queue_exit(ring_.get());
}

Result<void> DiskQueue::write(File& file, uint64_t offset, std::span<const std::byte> bytes,
                              uint64_t token) {
  return begin({file.descriptor(), offset, bytes, Completion{token}});
}

Result<void> DiskQueue::sync(File& file, uint64_t token) {
  return begin({.fd = file.descriptor(), .sync = Completion{token}});
}

Result<void> DiskQueue::write_and_sync(File& file, uint64_t offset,
                                       std::span<const std::byte> bytes, uint64_t write_token,
                                       uint64_t sync_token) {
  return begin({file.descriptor(), offset, bytes, Completion{write_token}, Completion{sync_token}});
}

Result<void> DiskQueue::begin(const Job& job) {
  const std::lock_guard lock(mutex_);
  if (in_ring_ + plain_.size() >= slots_.size()) return Code::backpressure;
  if (!ring_ || (plain_until_ns_ != 0 && base::monotonic_ns() < plain_until_ns_)) {
    plain_.push_back(job);
    wake_waiter();
    return {};
  }
  size_t slot = 0;
  while (slots_[slot]) ++slot;  // bounded: there is room
  slots_[slot] = job;
  ++in_ring_;
  CASBOOK_ASSERT(io_uring_sq_space_left(ring_.get()) >= 2);
  if (job.write) {
    io_uring_sqe* const entry = io_uring_get_sqe(ring_.get());
    io_uring_prep_write(entry, job.fd, job.bytes.data(), static_cast<unsigned>(job.bytes.size()),
                        job.offset);
    if (job.sync) entry->flags |= IOSQE_IO_LINK | silent_;
    entry->user_data = 2 * slot;
  }
  if (job.sync) {
    io_uring_sqe* const entry = io_uring_get_sqe(ring_.get());
    io_uring_prep_fsync(entry, job.fd, IORING_FSYNC_DATASYNC);
    entry->user_data = 2 * slot + 1;
  }
  return submit();
}

Result<void> DiskQueue::submit() {
  const auto prepared = static_cast<int>(io_uring_sq_ready(ring_.get()));
  int submitted = -EINTR;
  while (submitted == -EINTR || submitted == -EAGAIN) submitted = io_uring_submit(ring_.get());
  if (submitted < 0) return disk_error(-submitted, "submit to", "io_uring");
  // A sync that is not sent with its write is not linked to it any more.
  if (submitted != prepared) return disk_error(EAGAIN, "submit all to", "io_uring");
  return {};
}

// Processes the ring's completions. Blocks for one first, unless fallback jobs are waiting.
void DiskQueue::await_ring(Lock& lock) {
  CASBOOK_ASSERT(lock.owns_lock() && ring_);
  io_uring_cqe* entry = nullptr;
  if (plain_.empty()) {
    lock.unlock();
    while (io_uring_wait_cqe(ring_.get(), &entry) == -EINTR) continue;
    lock.lock();
  }
  // Progress: each round takes one completion off the ring.
  while (io_uring_peek_cqe(ring_.get(), &entry) == 0) {
    if (entry->user_data != kWakeUp)
      note_result(entry->user_data / 2, entry->user_data & 1, entry->res);
    io_uring_cqe_seen(ring_.get(), entry);
  }
}

// A silent pair has one completion: the write's if that failed, and otherwise the sync's.
void DiskQueue::note_result(size_t slot, bool is_of_sync, int result) {
  if (!slots_[slot]) return;  // a short submission split the pair, and the queue has failed
  Job& job = *slots_[slot];
  CASBOOK_ASSERT(in_ring_ != 0);
  const bool is_short = !is_of_sync && static_cast<size_t>(result) != job.bytes.size();
  (is_of_sync ? job.sync : job.write)->error_number = result < 0 ? -result : is_short ? EAGAIN : 0;
  if (!is_of_sync && job.sync) {
    job.sync->error_number = ECANCELED;
    if (silent_ == 0) return;
  }
  const int of_write = job.write ? job.write->error_number : 0;
  const int of_sync = job.sync ? job.sync->error_number : 0;
  const bool is_cancelled = (of_write != 0 ? of_write : of_sync) == ECANCELED;
  if (is_cancelled) {
    plain_until_ns_ = base::monotonic_ns() + kRingRetryNs;
    shortage_.limits.report(kRingRefused,
                            "io_uring cannot start a thread, so the journal uses pwrite and "
                            "fdatasync, which are just as durable. To use io_uring, raise the "
                            "limit on tasks (ulimit -u, TasksMax=, docker --pids-limit)");
  } else if (plain_until_ns_ != 0 && is_of_sync && base::monotonic_ns() >= plain_until_ns_) {
    plain_until_ns_ = 0;
    shortage_.limits.report(kRingRefused, {});
  }
  const bool has_sync_failed = of_sync != 0 && of_sync != ECANCELED;  // Q3
  if (!has_sync_failed && (is_cancelled || of_write == EAGAIN || shortage_.may_pass(of_write)))
    plain_.push_back(job);  // Q2
  else
    finish(job);
  slots_[slot].reset();
  --in_ring_;
}

void DiskQueue::run_plainly(Lock& lock) {
  CASBOOK_ASSERT(lock.owns_lock() && !plain_.empty());
  Job job = plain_.front();
  plain_.pop_front();
  lock.unlock();
  const int failure =
      shortage_.wait_out([&job] { return arena::write_whole(job.fd, job.offset, job.bytes); });
  if (job.write) job.write->error_number = failure;
  if (job.sync) job.sync->error_number = failure != 0 ? ECANCELED : fdatasync(job.fd) ? errno : 0;
  lock.lock();
  finish(job);
}

void DiskQueue::finish(const Job& job) {
  if (job.write) done_.push_back(*job.write);
  if (job.sync) done_.push_back(*job.sync);
}

size_t DiskQueue::wait(std::span<Completion> completions) {
  Lock lock(mutex_);
  if (done_.empty()) {
    if (ring_)
      await_ring(lock);
    else
      woken_.wait(lock, [this] { return std::exchange(is_woken_, false) || !plain_.empty(); });
    // Run queued writes together so that one sync covers them, but report each sync at once.
    for (bool has_synced = !done_.empty(); !has_synced && !plain_.empty(); run_plainly(lock))
      has_synced = plain_.front().sync.has_value();
  }
  size_t count = 0;
  for (; count < completions.size() && !done_.empty(); done_.pop_front())
    completions[count++] = done_.front();
  return count;
}

void DiskQueue::wake() {
  const std::lock_guard lock(mutex_);
  wake_waiter();
}

void DiskQueue::wake_waiter() {
  if (!ring_) {
    is_woken_ = true;
    return woken_.notify_one();
  }
  io_uring_sqe* const entry = io_uring_get_sqe(ring_.get());
  if (!entry) return;  // the submission queue is full, so a completion will wake the waiter
  io_uring_prep_nop(entry);
  entry->user_data = kWakeUp;
  (void)submit();
}

}  // namespace casbook::journal
