// The queue of a real directory: io_uring, and where the kernel does not give that, pwrite and
// fdatasync by the thread that calls wait(). So the fallback needs nothing that could be refused.
//
//   Q1  A job is a write, a sync, or both. Its completions are told when all of it is over.
//   Q2  A job that the ring cancelled (it got no thread), wrote in part, or refused for a shortage
//       is done again by plain calls: the same bytes to the same place, none of them acknowledged.
//   Q3  A sync that ran and failed is never repeated.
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
  // At most `depth` jobs under way; more are refused with backpressure.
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
  // These under the mutex.
  Result<void> submit();
  void wake_waiter();
  void await_ring(Lock& lock);
  void note_result(size_t slot, bool is_of_sync, int result);
  void run_plainly(Lock& lock);
  void finish(const Job& job);

  const Shortage shortage_;
  std::unique_ptr<io_uring> ring_;  // null: refused
  uint8_t silent_ = 0;  // the flag of an entry that tells only of its failure; 0: there is none
  std::mutex mutex_;    // of all below, and of the submission side of the ring
  std::vector<std::optional<Job>> slots_;  // of the jobs in the ring
  size_t in_ring_ = 0;
  std::deque<Job> plain_;
  std::deque<Completion> done_;
  int64_t plain_until_ns_ = 0;     // after a cancellation; 0: the ring works
  std::condition_variable woken_;  // without a ring
  bool is_woken_ = false;
};

}  // namespace casbook::journal
