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

// The first attempt of a transfer, on the caller's thread in the book of a leader. Thread-safe.

// A caller sleeps on the book's futex for this long. Then it takes the slow path, where a stop or a
// close can end its wait.
constexpr std::chrono::milliseconds kDirectWaitMax{20};

class DirectCommitter {
 public:
  DirectCommitter(Backend& backend, AttachedBook& attached, LogWatcher& watcher, Level level)
      : backend_(backend), attached_(attached), watcher_(watcher), level_(level) {}

  // Works like Backend::commit_directly().
  Ended commit(Backend::Submission& sent);

 private:
  Ended continue_refused(Backend::Submission& sent, const FilePtr& file, const Error& refusal);

  Backend& backend_;
  AttachedBook& attached_;
  LogWatcher& watcher_;
  const Level level_;
};

Ended DirectCommitter::commit(Backend::Submission& sent) {
  auto taken =
      is_one_of<Transfer, Linked>(sent.request) ? attached_.try_take_session() : std::nullopt;
  if (!taken) return std::nullopt;
  const api::Core& core = *taken->pooled->file->core;
  if (!api::check_leading(core) || !api::check_level(core, level_)) return std::nullopt;
  const int64_t began_ns = level_ == Level::memory ? 0 : base::monotonic_ns();
  Result<AnyAnswer> answer =
      taken->pooled->executor->execute(sent.request, *taken->pooled->session);
  if (!answer) {
    Ended ended = continue_refused(sent, taken->pooled->file, answer.error());
    if (service::needs_search(answer.error())) sent.begun->step = Step::search;
    return ended;
  }
  if (level_ == Level::memory) return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  const PendingReceipt commitment{find_awaited(core, answer), began_ns, sent.timeout};
  if (const auto* const single = std::get_if<Transfer>(&sent.request); single && sent.tag)
    sent.is_kept =
        watcher_.try_keep(*taken, commitment, {*sent.tag, std::get<Paid>(*answer)}, *single);
  if (sent.is_kept) return std::nullopt;
  const FilePtr file = taken->pooled->file;
  taken.reset();
  if (!sent.tag && api::wait_unmeasured(core, commitment.awaited, level_,
                                        std::min(kDirectWaitMax, sent.timeout))) {
    api::record_wait(core, began_ns);
    return Resolved<AnyAnswer>{std::move(answer), Resolution::paid};
  }
  sent.begun = commitment.make_request(sent.request, std::move(*answer), file);
  return std::nullopt;
}

Ended DirectCommitter::continue_refused(Backend::Submission& sent, const FilePtr& file,
                                        const Error& refusal) {
  sent.begun = std::make_shared<Request>(sent.request, sent.timeout, base::monotonic_ns());
  const bool is_current = !refusal.recorded && !is_temporary(refusal) &&
                          !file->core->store.is_replicated() && catch_up(*file);
  finish_in_file({backend_, attached_, file, level_, Step::commit, is_current}, *sent.begun,
                 refusal);
  return refusal.recorded && sent.begun->step == Step::done ? resolve(*sent.begun) : std::nullopt;
}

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

class LocalBackend final : public Backend {
 public:
  LocalBackend(const AttachedBook::Identity& book, const ClientOptions& options)
      : level_(options.level), attached_(book, options), watcher_(attached_, options) {}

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
    forwarder_.set_listener(listener);
    return watcher_.start(listener);
  }
  Ended commit_directly(Submission& sent) override {
    sent.is_kept = forwarder_.try_keep(sent);
    return sent.is_kept ? std::nullopt : direct_.commit(sent);
  }
  bool commits_here() const override { return true; }
  void return_kept(bool is_last) override {
    watcher_.return_kept(is_last);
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

  bool try_attempt_here(const RequestPtr& request, Step step);
  bool try_continue_lease(const RequestPtr& request, bool is_alone);
  void distribute(Requests requests);
  bool run_worker(Step step);

  const Level level_;
  AttemptListener* listener_ = nullptr;
  std::stop_source stop_;
  AttachedBook attached_;
  LogWatcher watcher_;
  DirectCommitter direct_{*this, attached_, watcher_, level_};
  TransferForwarder forwarder_{*this, attached_, level_};
  TurnWatcher turns_{attached_, *this};
  std::mutex mutex_;  // of the workers' threads and queues
  std::array<Worker, kWorkerCount> workers_;
};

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
      has_work[static_cast<size_t>(step)] |= worker.queue.empty();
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

    return true;
  }
  for (const RequestPtr& request : batch) fail_attempt(*request, file.error());
  start(batch);
  return true;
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
