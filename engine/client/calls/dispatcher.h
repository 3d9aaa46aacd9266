// Runs a RequestQueue on a Backend, and hands the outcomes to the callers. Its one thread keeps the
// queue's time. Thread-safe. Client documents the public functions.
//
// One mutex guards the queue. A thread that holds it may read, watch and stop leases, but makes no
// other call of the backend.
#pragma once

#include <deque>
#include <list>

#include "base/condition.h"
#include "client/calls/request_queue.h"

namespace casbook::client {

class Dispatcher final : private AttemptListener {
 public:
  // What read_job_fences() has returned. An error refuses every transfer.
  using JobFences = Result<std::vector<Fence>>;

  static Result<std::unique_ptr<Dispatcher>> start(std::unique_ptr<Backend> backend,
                                                   const ClientOptions& options,
                                                   JobFences fences = std::vector<Fence>());
  // NOLINTNEXTLINE(bugprone-exception-escape): only a defect or a failed allocation throws
  ~Dispatcher() override { close(); }

  Result<std::unique_ptr<Dispatcher>> reopen() const;
  Resolved<AnyAnswer> call(const AnyRequest& request, Timeout timeout, const std::stop_token& stop);
  Ended submit(const AnyRequest& request, uint64_t tag, Timeout timeout);
  Ended submit_loss_wait(const HeldLease& lease, uint64_t tag);
  std::vector<Completed> collect(std::chrono::milliseconds wait, size_t count_max);
  int descriptor() const { return event_.fd(); }
  void cancel(uint64_t tag);
  void close();
  bool is_forked() const { return mark_.is_forked(); }

 private:
  using Lock = std::unique_lock<std::mutex>;
  // Wakes the thread. A handle of a lease can be destroyed anywhere, and can outlive the client.
  struct Alarm {
    void ring(HoldingPtr orphan = {}, bool is_for_loss = false);

    std::mutex mutex;
    base::Condition rung;
    bool has_rung = false;
    bool has_loss = false;
    std::vector<HoldingPtr> orphans;
  };
  struct LossWait {
    LossWait(RequestPtr its_request, const std::stop_token& lost, std::function<void()> on_loss)
        : request(std::move(its_request)), is_lost(lost), callback(lost, std::move(on_loss)) {}

    RequestPtr request;  // It only carries the tag and the outcome, and keeps the lease.
    std::stop_token is_lost;
    std::stop_callback<std::function<void()>> callback;
  };

  Dispatcher(std::unique_ptr<Backend> backend, const ClientOptions& options, JobFences fences);

  void settle(Requests requests) override;
  void complete(std::span<const TaggedReceipt> receipts) override;
  void adopt(const RequestPtr& request) override;

  // Relaxed: without the mutex, a stale value only lets a concurrent request through.
  bool is_closed() const { return is_closed_.load_relaxed(); }
  bool is_collectable() const { return !receipts_.empty() || !completed_.empty(); }
  bool try_count_uncollected(int64_t change, int64_t limit = INT64_MAX);
  std::optional<AnyRequest> guard_by_job(const AnyRequest& request) const;
  std::chrono::milliseconds choose_timeout(const AnyRequest& request, Timeout timeout) const;
  Result<void> check_call(const Backend::Submission& sent) const;
  Ended commit_directly(Backend::Submission& sent);
  static Ended prepare(Backend::Submission& sent);
  Result<void> check_own(const HeldLease& lease) const;
  void end_loss_waits(std::optional<uint64_t> cancelled_tag);
  // Passes on the queue's news, and unlocks.
  void publish(Lock& lock);
  bool run_timer();

  const base::ForkMark mark_;
  const ClientOptions options_;
  const JobFences job_fences_;
  const std::unique_ptr<Backend> backend_;
  const arena::OsFile event_;
  const std::shared_ptr<Alarm> alarm_ = std::make_shared<Alarm>();
  std::thread timer_;
  std::mutex closing_;
  base::PrivateAtomic<int64_t> uncollected_{};

  std::mutex mutex_;  // of what is below
  RequestQueue queue_;
  std::list<LossWait> loss_waits_;
  int64_t timer_due_ns_ = 0;
  std::deque<TaggedReceipt> receipts_;
  std::deque<RequestPtr> completed_;
  base::Condition has_ended_;
  bool is_signalled_ = false;  // The descriptor is readable.
  base::PrivateAtomic<bool> is_closed_{};
  bool must_stop_ = false;
};

}  // namespace casbook::client
