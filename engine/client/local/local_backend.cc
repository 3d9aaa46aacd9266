#include "client/local/local_backend.h"

#include "api/history_client.h"
#include "api/measured_waits.h"
#include "client/calls/resolution.h"
#include "client/local/local_round.h"
#include "client/local/log_watcher.h"
#include "client/local/transfer_forwarder.h"
#include "client/local/turn_watcher.h"
#include "service/requests/book_number.h"

namespace casbook::client {
namespace {

// A caller sleeps on the book's futex for this long. Then it takes the slow path, where a stop or a
// close can end its wait.
constexpr std::chrono::milliseconds kDirectWaitMax{20};
// Searches of the history share most of their cost. So a client gathers them for this long, while
// it submits at least that many other requests for each one.
constexpr std::chrono::milliseconds kSearchGathering{4};
constexpr uint64_t kSubmissionsPerSearchMin = 16;

constexpr size_t kWorkerCount = static_cast<size_t>(Step::level);

Step first_step_of(const Request& request) {
  if (is_one_of<AcquireLease, ReleaseLease>(request.asked)) return Step::lease;
  if (is_one_of<ListHolds, ReadStatement>(request.asked)) return Step::statement;
  const bool needs_no_round = is_one_of<Transfer, Linked>(request.asked) && !request.refusal;
  return needs_no_round ? Step::commit : Step::read;
}

bool is_awaited_here(const Request& request) {
  return request.blocked_thread == std::this_thread::get_id();
}

// Even the ID of such an original has to be read from the disk, if the book has it at all.
bool refunds_spilled_payment(const AnyRequest& request, const api::Core& core) {
  const auto* const transfer = std::get_if<Transfer>(&request);
  if (!transfer || transfer->kind != PaymentKind::refund) return false;
  const auto original = PaymentId::parse(transfer->related);
  return original && core.ids.spill_view().load_spilled() != 0 &&
         !core.ids.find_in_table(*original);
}

class LocalBackend final : public Backend {
 public:
  LocalBackend(const AttachedBook::Identity& book, const ClientOptions& options)
      : level_(options.level),
        attached_(book, options),
        batches_(attached_, options, [this] { watcher_.wake(); }) {}

  Result<void> open() {
    const auto file = attached_.find_file();
    if (!file) return file.error();
    const api::Core& core = *(*file)->core;
    return check_level_offered(level_, api::best_level(core));
  }

  Result<std::unique_ptr<Backend>> reopen(const ClientOptions& options) const override {
    return std::unique_ptr<Backend>(new LocalBackend(attached_.identity(), options));
  }

  Result<uint64_t> find_book_number() override {
    const auto file = attached_.find_file();
    return file ? Result(service::number_of_book(*(*file)->core)) : file.error();
  }

  Result<void> start_threads(AttemptListener& listener) override {
    listener_ = &listener;
    batches_.set_listener(listener);
    forwarder_.set_listener(listener);
    return watcher_.start(listener);
  }
  Ended commit_directly(Submission& sent) override;
  bool commits_here() const override { return true; }
  void commit_kept() override { batches_.commit_open(); }
  void return_kept(bool is_last) override {
    batches_.return_kept(is_last);
    forwarder_.return_kept(is_last);
  }
  void start(Requests requests) override;
  void note_ended(Requests requests) override;
  // The leases of a client that has closed are free in any case.
  std::chrono::seconds release_timeout() const override { return std::chrono::seconds(2); }
  void close() override;

 private:
  struct Worker {
    std::thread thread;  // It starts at its first request.
    base::Condition has_work;
    std::deque<RequestPtr> queue;
    api::Caller caller;
  };

  Ended commit_alone(Submission& sent, AttachedBook::LockedSession taken);
  bool try_attempt_here(const RequestPtr& request, Step step);
  bool try_continue_lease(const RequestPtr& request, bool is_alone);
  void distribute(Requests requests);
  bool run_worker(Step step);
  void gather_searches(size_t searched_count);

  const Level level_;
  AttemptListener* listener_ = nullptr;
  std::stop_source stop_;
  AttachedBook attached_;
  LocalBatches batches_;
  LogWatcher watcher_{attached_, batches_, level_};
  TransferForwarder forwarder_{*this, attached_, level_};
  TurnWatcher turns_{attached_, *this};
  base::PrivateAtomic<uint64_t> batched_count_{};  // Relaxed: a lost count only gathers less.
  uint64_t batched_before_search_ = 0;             // Only the worker of searches uses it.
  std::mutex mutex_;                               // of the workers' threads and queues
  std::array<Worker, kWorkerCount> workers_;
};

Ended LocalBackend::commit_directly(Submission& sent) {
  sent.is_kept = forwarder_.try_keep(sent);
  if (sent.is_kept || !is_one_of<Transfer, Linked>(sent.request)) return std::nullopt;
  auto taken = sent.tag ? attached_.take_own_session() : attached_.try_take_session();
  if (!taken) return std::nullopt;
  sent.is_kept = batches_.try_keep(*taken, sent);
  if (sent.is_kept) {
    batched_count_.store_relaxed(batched_count_.load_relaxed() + 1);
    return std::nullopt;
  }
  if (sent.tag) batches_.commit_open(*taken);
  return commit_alone(sent, std::move(*taken));
}

Ended LocalBackend::commit_alone(Submission& sent, AttachedBook::LockedSession taken) {
  AttachedBook::PooledSession& pooled = *taken.pooled;
  const api::Core& core = *pooled.file->core;
  if (!api::check_leading(core) || !api::check_level(core, level_)) return std::nullopt;
  const int64_t began_ns = level_ == Level::memory ? 0 : base::monotonic_ns();
  if (sent.tag && refunds_spilled_payment(sent.request, core)) {
    sent.begun = std::make_shared<Request>(sent.request, sent.timeout, base::monotonic_ns());
    sent.begun->step = Step::search;
    return std::nullopt;
  }
  Result<AnyAnswer> answer = pooled.executor->execute(sent.request, *pooled.session);
  if (!answer) {
    sent.begun = std::make_shared<Request>(sent.request, sent.timeout, base::monotonic_ns());
    continue_refused(*sent.begun, answer.error(), pooled.file, level_);
    const bool is_final = answer.error().recorded && sent.begun->step == Step::done;
    return is_final ? resolve(*sent.begun) : std::nullopt;
  }
  if (level_ == Level::memory) return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  const Position awaited = find_awaited(core, std::get_if<Paid>(&*answer));
  const FilePtr file = pooled.file;
  taken.lock.unlock();
  if (!sent.tag &&
      api::wait_unmeasured(core, awaited, level_, std::min(kDirectWaitMax, sent.timeout))) {
    api::record_wait(core, began_ns);
    return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  }
  sent.begun = std::make_shared<Request>(sent.request, sent.timeout, began_ns);
  await_level(*sent.begun, std::move(*answer), file, awaited);
  return std::nullopt;
}

// An attempt on a lease waits for nothing on a leader, and one of a transfer waits for nothing on a
// follower. So they need no other thread.
bool LocalBackend::try_attempt_here(const RequestPtr& request, Step step) {
  const FilePtr file = attached_.known_file();
  if (!file || file->core->has_moved()) return false;
  LocalRound round({*this, attached_, file, level_, step},
                   workers_[static_cast<size_t>(step)].caller, forwarder_);
  if (round.is_forwarded() != (step == Step::commit)) return false;
  round.run({&request, 1});
  return true;
}

// Returns whether it has taken the request. Otherwise that goes on in its step.
bool LocalBackend::try_continue_lease(const RequestPtr& request, bool is_alone) {
  if (request->step.value_or(Step::lease) == Step::lease)
    return is_alone && try_attempt_here(request, Step::lease);
  const auto& [result, verdict] = request->last;
  if (!result && result.error().code == Code::lease_held && verdict == Verdict::answered &&
      base::monotonic_ns() < request->wait_until_ns && turns_.try_add(request))
    return true;
  if (request->arrival != 0 && (verdict != Verdict::repeat || request->is_abandoned()))
    turns_.end_turn(*request);
  if (request->step == Step::level && is_awaited_here(*request)) {
    const std::chrono::nanoseconds left(request->deadline_ns - base::monotonic_ns());
    const auto timeout =
        std::min(kDirectWaitMax, std::chrono::floor<std::chrono::milliseconds>(left));
    if (api::wait_unmeasured(*request->file->core, request->awaited, Level::durable, timeout)) {
      request->file.reset();
      request->step = Step::done;
    }
  }
  return false;
}

// It also takes the requests whose attempt continues in another step.
void LocalBackend::start(Requests requests) {
  if (requests.size() == 1 && !requests[0]->step && is_awaited_here(*requests[0]) &&
      first_step_of(*requests[0]) == Step::commit && try_attempt_here(requests[0], Step::commit))
    return;
  const auto is_of_lease = [](const RequestPtr& one) {
    return is_one_of<AcquireLease, ReleaseLease>(one->asked);
  };
  if (std::ranges::none_of(requests, is_of_lease)) return distribute(requests);
  std::vector<RequestPtr> others;
  for (const RequestPtr& request : requests)
    if (!is_of_lease(request) || !try_continue_lease(request, requests.size() == 1))
      others.push_back(request);
  distribute(others);
}

void LocalBackend::distribute(Requests requests) {
  if (requests.empty()) return;
  std::vector<RequestPtr> watched;
  std::vector<RequestPtr> done;
  std::array<bool, kWorkerCount> has_work{};
  std::unique_lock lock(mutex_);
  if (stop_.stop_requested()) return;
  for (const RequestPtr& request : requests) {
    const Step step = request->step.value_or(first_step_of(*request));
    if (step == Step::forwarded) continue;
    if (step >= Step::level) {
      (step == Step::done ? done : watched).push_back(request);
      continue;
    }
    Worker& worker = workers_[static_cast<size_t>(step)];
    const auto turn = [this, step] { return run_worker(step); };
    if (worker.thread.joinable() || start_loop(worker.thread, "casbook-client", turn)) {
      has_work[static_cast<size_t>(step)] |= worker.queue.empty() || !request->tag;
      worker.queue.push_back(request);
    } else {
      done.emplace_back(request)->last = {Code::no_memory, Verdict::repeat};
    }
  }
  lock.unlock();
  for (size_t i = 0; i < kWorkerCount; ++i)
    if (has_work[i]) workers_[i].has_work.notify_one();
  if (!watched.empty()) watcher_.add(watched);
  for (const RequestPtr& request : done) request->step.reset();
  listener_->settle(done);
}

bool LocalBackend::run_worker(Step step) {
  Worker& worker = workers_[static_cast<size_t>(step)];
  std::unique_lock lock(mutex_);
  worker.has_work.wait(lock, [&] { return !worker.queue.empty() || stop_.stop_requested(); });
  if (stop_.stop_requested()) return false;
  const auto end = worker.queue.begin() + std::min<ptrdiff_t>(std::ssize(worker.queue), 1024);
  const std::vector<RequestPtr> batch(worker.queue.begin(), end);
  worker.queue.erase(worker.queue.begin(), end);
  lock.unlock();
  const auto only_follows = [](auto& one) { return is_one_of<FollowPayments>(one->asked); };
  const bool must_be_current = step == Step::read ? !std::ranges::all_of(batch, only_follows)
                                                  : step != Step::commit && step != Step::lease;
  auto file = attached_.find_file();
  if (file && must_be_current)
    if (auto current = catch_up(**file); !current) file = current.error();
  if (file) {
    api::stop_searches_with(stop_.get_token());
    LocalRound({*this, attached_, *file, level_, step, must_be_current}, worker.caller, forwarder_)
        .run(batch);
    if (step == Step::search) gather_searches(batch.size());
    return true;
  }
  for (const RequestPtr& request : batch) fail_attempt(*request, file.error());
  start(batch);
  return true;
}

// A blocking call ends the wait.
void LocalBackend::gather_searches(size_t searched_count) {
  const uint64_t batched = batched_count_.load_relaxed();
  const uint64_t since_last = batched - std::exchange(batched_before_search_, batched);
  if (since_last < kSubmissionsPerSearchMin * searched_count) return;
  Worker& worker = workers_[static_cast<size_t>(Step::search)];
  std::unique_lock lock(mutex_);
  worker.has_work.wait_for(lock, kSearchGathering, [&] {
    return stop_.stop_requested() ||
           std::ranges::any_of(worker.queue, [](const RequestPtr& one) { return !one->tag; });
  });
}

// Counts the whole wait of each change, with its retries and also if it has timed out.
void LocalBackend::note_ended(Requests requests) {
  for (const RequestPtr& request : requests)
    if (is_one_of<AcquireLease>(request->asked) && request->wait_until_ns > request->began_ns)
      turns_.remove(request);
  const FilePtr file = level_ == Level::memory ? nullptr : attached_.known_file();
  for (const RequestPtr& request : requests)
    if (file && !is_read(request->asked) && !is_one_of<AcquireLock>(request->asked) &&
        request->wait_until_ns == request->began_ns)
      api::record_wait(*file->core, request->began_ns);
}

void LocalBackend::close() {
  {
    const std::lock_guard lock(mutex_);
    stop_.request_stop();
  }
  turns_.stop();
  forwarder_.stop();
  attached_.close();
  for (Worker& worker : workers_) {
    worker.has_work.notify_one();
    if (worker.thread.joinable()) worker.thread.join();
  }
  watcher_.stop();
}

}  // namespace

Result<std::unique_ptr<Backend>> open_local_backend(std::string_view name,
                                                    const ClientOptions& options) {
  auto backend = std::make_unique<LocalBackend>(AttachedBook::Identity{std::string(name)}, options);
  if (auto opened = backend->open(); !opened) return opened.error();
  return std::unique_ptr<Backend>(std::move(backend));
}

}  // namespace casbook::client
