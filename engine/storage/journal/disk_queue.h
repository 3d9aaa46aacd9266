// The I/O queue of a real directory. It uses io_uring if available. Otherwise the thread that calls
// wait() runs pwrite and fdatasync, so the fallback needs no further resources.
//
// - Q1 A job is a write, a sync, or both. Its completions are reported once all of it has ended.
// - Q2 The fallback repeats a job that the ring cancelled for lack of a thread, wrote in part, or
//   refused for a shortage. It writes the same unacknowledged bytes to the same offset.
// - Q3 A sync that ran and failed is never repeated.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

#include "journal/shortage.h"
#include "journal/storage.h"

struct io_uring;

namespace casbook::journal {

class DiskQueue final : public IoQueue {
 public:
  // Allows `depth` pending jobs, and refuses further ones with backpressure.
  DiskQueue(uint32_t depth, Shortage shortage);
  ~DiskQueue() override;

  Result<void> write(File& file, uint64_t offset, std::span<const std::byte> bytes,
                     uint64_t token) override;
  Result<void> sync(File& file, uint64_t token) override;
  Result<void> write_and_sync(File& file, uint64_t offset, std::span<const std::byte> bytes,
                              uint64_t write_token, uint64_t sync_token) override;
  size_t wait(std::span<Completion> completions) override;
  void wake() override;

 private:
  struct Job {
    int fd = -1;
    uint64_t offset = 0;
    std::span<const std::byte> bytes{};
    std::optional<Completion> write{}, sync{};
  };
  using Lock = std::unique_lock<std::mutex>;

  int open_ring(uint32_t entries);
  Result<void> begin(const Job& job);
  // These require the mutex.
  Result<void> submit();
  void wake_waiter();
  void await_ring(Lock& lock);
  void note_result(size_t slot, bool is_of_sync, int result);
  void run_plainly(Lock& lock);
  void finish(const Job& job);

  const Shortage shortage_;
  std::unique_ptr<io_uring> ring_;  // null if io_uring is unavailable
  uint8_t silent_ = 0;              // IOSQE_CQE_SKIP_SUCCESS if the kernel supports it, or 0
  std::mutex mutex_;                // guards the members below, and the ring's submission side
  std::vector<std::optional<Job>> slots_;  // the jobs in the ring
  size_t in_ring_ = 0;
  std::deque<Job> plain_;
  std::deque<Completion> done_;
  int64_t plain_until_ns_ = 0;     // set after a cancellation; 0 while the ring works
  std::condition_variable woken_;  // used only without a ring
  bool is_woken_ = false;
};

}  // namespace casbook::journal
