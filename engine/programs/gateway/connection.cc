#include "gateway/connection.h"

#include <sys/socket.h>

#include "api/fetched_payments.h"
#include "base/clock.h"
#include "gateway/commands/dispatch.h"
#include "gateway/payments/prefetch.h"
#include "support/event_log.h"

namespace casbook::gateway {

namespace {

// A pipeline yields to other clients after this much time, or this many bytes of answers.
constexpr uint64_t kSliceMs = 5;
constexpr size_t kSliceAnswerBytes = 128 << 10;
constexpr uint64_t kDrainMs = 1000;
constexpr size_t kUnreadMessageBytesMax = 1 << 20;
constexpr size_t kSubscriptionBytes = 1024;  // an upper estimate
constexpr size_t kUnreadBytesBeforeLoginMax = 64 << 10;
constexpr uint64_t kHandshakeEventPauseMs = 1000;

bool has_unread_input(const Channel& channel) {
  char byte = 0;
  return recv(channel.fd(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

}  // namespace

RequestBuffers::RequestBuffers(const RequestLimits& limits)
    : readers(kPrefetchedRequestsMax, RequestReader(limits)), decoded(readers.size()) {}

Connection::Connection(Service& service, SharedBuffers& buffers, Channel channel, Client client)
    : service_(service),
      buffers_(buffers),
      channel_(std::move(channel)),
      poll_(service.loop, this, uv_poll_init, channel_.fd()),
      client_(std::move(client)) {
  service_.clients.emplace(id(), &client_);
  client_.stamps = std::make_shared<SenderStamps>(channel_.fd(), buffers_.poll_positions.front());
  client_.deliver = [this](std::string_view message) { deliver(message); };
  client_.wake = [this] { wake(); };
  client_.add_tagged = std::bind_front(&TaggedRequests::add, &tagged_);
  client_.cancel_tagged = [this](uint64_t tag) { tagged_.cancel(tag); };
  client_.list_sought_ids = [this] { return prefetch_ids(); };
  update_poll();
}

Connection::~Connection() {
  client_.stamps->note_close();
  service_.clients.erase(id());
  service_.channels.unsubscribe_all(client_);
  service_.client_bytes -= memory_bytes_;
}

void Connection::visit_awaited(const std::function<void(const Condition&)>& visit) const {
  if (answers_.awaited()) visit(*answers_.awaited());
  tagged_.visit_awaited(visit);
}

uint64_t Connection::resume_ms() const {
  if (resume_ms_ && client_.has_news()) return 0;
  return std::min(resume_ms_.value_or(UINT64_MAX), tagged_.resume_ms().value_or(UINT64_MAX));
}

bool Connection::can_read_in_parallel() const {
  return service_.config.threads > 1 && state_ == State::serving && has_sent_request_ &&
         client_.user && !client_.is_closing;
}

bool Connection::try_begin_parallel_slice() {
  const bool is_read_due = std::exchange(is_read_due_, false) && !resume_ms_;
  const bool is_run_due = resume_ms_ && service_.loop.now_ms() >= *resume_ms_;
  if (!(is_read_due || is_run_due) || !can_read_in_parallel()) return false;
  const bool may_run =
      client_.can_run_in_parallel() && repeats_began_ms_.empty() && !answers_.has_void_answer();
  if (!is_read_due && !may_run) return false;
  measure_turn();
  parallel_slice_ = {.may_run_requests = may_run};
  if (is_read_due) parallel_slice_->received.emplace();
  return true;
}

void Connection::run_parallel_slice(RequestBuffers& buffers, Worker& worker) {
  CASBOOK_ASSERT(parallel_slice_ && is_pending_);
  ParallelSlice& slice = *parallel_slice_;
  if (slice.received) {
    slice.received = channel_.read(buffers.received);
    input_.append(buffers.received.data(), slice.received->bytes);
    if (slice.received->bytes != 0) client_.stamps->note_input(!answers_.is_empty());
  }
  if (!slice.may_run_requests || !worker.file) return;
  slice.needs_loop = false;
  worker.turn_ms = measure_turn();
  input_.erase(0, run_slice(input_, buffers, &worker));
}

void Connection::end_parallel_slice(const ParallelSlice& slice) {
  if (state_ != State::serving) return;
  if (slice.received) try_accept_input(*slice.received);
  if (slice.needs_loop) input_.erase(0, run_requests(input_));
  end_slice();
}

void Connection::resume() {
  if (const auto slice = std::exchange(parallel_slice_, std::nullopt)) {
    end_parallel_slice(*slice);
  } else if (resume_ms_ && (service_.loop.now_ms() >= *resume_ms_ || client_.has_news())) {
    input_.erase(0, run_requests(input_));
    end_slice();
  }
  tagged_.resume(buffers_.of_loop.reply);
}

bool Connection::settle(const Watermarks& watermarks) {
  if (state_ != State::serving) return false;
  if (client_.is_closing || client_.has_left) tagged_.drop_postponed();
  tagged_.settle(watermarks, answers_);
  if (client_.is_closing || client_.has_left || !client_.can_restart_request())
    answers_.forbid_repeats();
  if (!answers_.settle(watermarks, service_.loop.now_ms(), service_.wait_recorder()))
    client_.is_closing = true;
  repeat_void_requests();
  if (answers_.sendable().empty()) return false;
  if (service_.file()) client_.stamps->note_reply(service_.file()->last_position());
  return true;
}

// Writes until the socket takes less than it is offered.
void Connection::write_answers() {
  for (std::string_view piece; !(piece = answers_.sendable()).empty();) {
    const auto sent = channel_.write(piece);
    has_write_failed_ = sent.has_ended;
    if (sent.has_ended) return;
    if (sent.bytes != 0) active_ms_ = service_.loop.now_ms();
    answers_.note_sent(sent.bytes);
    if (sent.bytes < piece.size()) return;
  }
}

void Connection::finish_sending() {
  if (state_ != State::serving) return;
  if (has_write_failed_) return close();
  if (client_.is_closing) {
    input_.clear();
    resume_ms_.reset();
    client_.wait.reset();
    client_.turn.reset();
  }
  if (client_.is_closing && answers_.is_empty() && tagged_.is_empty()) {
    if (has_hung_up_) return close();
    channel_.end_writing();
    state_ = State::draining;
    active_ms_ = service_.loop.now_ms();
  }
  update_memory();
  update_poll();
}

bool Connection::try_unschedule() {
  const uint64_t now_ms = service_.loop.now_ms();
  const bool is_asleep = client_.is_asleep && resume_ms_ > now_ms;
  is_pending_ = (resume_ms_ && !is_asleep) || answers_.awaited() || tagged_.is_active();
  if (is_pending_ || !is_asleep) return !is_pending_;
  if (!sleep_timer_) sleep_timer_.emplace(service_.loop, this, uv_timer_init);
  const auto end_sleep = [](uv_timer_t* timer) { owner_of<Connection>(timer).schedule(); };
  uv_timer_start(sleep_timer_->get(), end_sleep, resume_ms_.value_or(now_ms) - now_ms, 0);
  return true;
}

void Connection::wake() {
  if (!resume_ms_) return;
  resume_ms_ = 0;
  schedule();
}

// Requeues the void requests ahead of any postponed request, which then starts again.
void Connection::repeat_void_requests() {
  const auto [requests, began_ms] = answers_.take_void_requests();
  if (requests.empty()) return;
  if (client_.postponed_ms) repeats_began_ms_.push_back(*client_.postponed_ms);
  repeats_began_ms_.insert(repeats_began_ms_.end(), began_ms.rbegin(), began_ms.rend());
  client_.forget_request();
  input_.insert(0, requests);
  pause_request(began_ms.front());
}

void Connection::check_deadlines() {
  const uint64_t now_ms = service_.loop.now_ms();
  if (!client_.user && (has_sent_request_ || !find_implicit_user()) &&
      now_ms > opened_ms_ + kLoginTimeMax.count())
    return close();
  const uint64_t idle_max_ms =
      state_ == State::draining ? kDrainMs : service_.config.idle_max.count();
  const bool is_listening =
      (client_.count_topics() != 0 || !tagged_.is_empty()) && !client_.is_closing;
  if (!is_pending_ && !resume_ms_ && !is_listening && now_ms > active_ms_ + idle_max_ms)
    return close();
  if (client_.is_closing) schedule();
}

void Connection::evict() {
  // With answers pending, the client could mistake an error for the refusal of a request that ran.
  if (!answers_.is_empty() || !tagged_.is_empty() || client_.is_closing) return close();
  input_.clear();
  client_.transaction = {};
  service_.channels.unsubscribe_all(client_);
  refuse("OOM the gateway has reached max_memory and is closing this connection");
  update_memory();
  schedule();
}

void Connection::check_certificate(SSL_CTX* tls) {
  if (state_ != State::serving || client_.is_closing) return;
  const char* const reason = channel_.verify_client_again(tls);
  if (!reason) return;
  client_.is_closing = true;
  schedule();
  daemon::log_event(daemon::Severity::warn, "client_distrusted",
                    {{"from", client_.there.text()}, {"reason", reason}});
}

void Connection::handle_readiness(int status, int events) {
  if (status != 0) return close();
  schedule();
  if ((events & UV_DISCONNECT) != 0) note_hang_up();
  if (((events & UV_READABLE) == 0 && !channel_.must_write_to_read()) || resume_ms_) return;
  is_read_due_ = can_read_in_parallel();
  if (!is_read_due_) receive();
}

// The client may have closed only its sending side, so its requests still get replies.
void Connection::note_hang_up() {
  client_.has_left = true;
  // A client that has left must not be granted the lock that it waited for.
  if (client_.wait) has_hung_up_ = client_.is_closing = true;
  if (client_.job) client_.job->stale_ms = 0;
  wake();
}

// Returns whether there is input to run.
bool Connection::try_accept_input(const Channel::Transfer& got) {
  if (got.handshake_failure && !has_hung_up_) report_refused_handshake(got.handshake_failure);
  if (got.has_ended) has_hung_up_ = client_.is_closing = true;
  if (got.bytes == 0 || client_.is_closing) return false;
  if (!std::exchange(has_sent_request_, true)) log_in_implicitly();
  client_.read_since_input.reset();
  client_.stamps->note_input(!answers_.is_empty());
  return true;
}

void Connection::receive() {
  std::vector<char>& received = buffers_.of_loop.received;
  const auto got = channel_.read(received);
  if (got.has_ended && state_ == State::draining) return close();
  if (!try_accept_input(got)) return;
  const std::string_view bytes(received.data(), got.bytes);
  if (input_.empty()) {
    input_ = bytes.substr(run_requests(bytes));
  } else {
    input_ += bytes;
    input_.erase(0, run_requests(input_));
  }
  end_slice();
}

// Any host that reaches the port can cause a refusal, so only one a second is logged.
void Connection::report_refused_handshake(const char* reason) {
  const uint64_t total = ++service_.counters.handshakes_refused;
  const uint64_t now_ms = service_.loop.now_ms();
  if (now_ms < service_.next_handshake_event_ms) return;
  service_.next_handshake_event_ms = now_ms + kHandshakeEventPauseMs;
  daemon::log_event(daemon::Severity::warn, "handshake_refused",
                    {{"from", client_.there.text()}, {"reason", reason}, {"total", total}});
}

// A client that is over the quota stays connected, because it may still log in as another user.
void Connection::log_in_implicitly() {
  auto user = find_implicit_user();
  client_.is_over_quota = user && lacks_connection(service_.clients, *user, client_);
  if (!client_.is_over_quota) client_.user = std::move(user);
}

// Returns the user that needs no AUTH: that of the client's certificate, or an open default user.
std::shared_ptr<const User> Connection::find_implicit_user() const {
  auto user = service_.find_user(channel_.certified_name());
  if (user && user->credentials.by_certificate) return user;
  user = service_.find_user(kDefaultUser);
  return user && user->credentials.is_open && client_.is_local ? user : nullptr;
}

// Returns how many bytes it has consumed.
size_t Connection::run_requests(std::string_view input) {
  if (answers_.has_void_answer()) {
    client_.awaited.reset();
    pause_request(service_.loop.now_ms());
    return 0;
  }
  service_.turn_ms = measure_turn();
  return run_slice(input, buffers_.of_loop, nullptr);
}

size_t Connection::run_slice(std::string_view input, RequestBuffers& buffers, Worker* worker) {
  BookFile* const file = worker ? worker->file : service_.file();
  std::span<const RequestReader> ahead;
  const uint64_t now_ms = service_.loop.now_ms();
  const int64_t began_ms =
      base::wall_clock_ms();  // the cheapest clock; a jump ends one slice early
  size_t consumed = 0, answer_bytes = 0;
  client_.waits_began_ns = 0;
  resume_ms_.reset();
  while (consumed < input.size() && !client_.is_closing) {
    if (answer_bytes > kSliceAnswerBytes ||
        (consumed != 0 && static_cast<uint64_t>(base::wall_clock_ms() - began_ms) > kSliceMs)) {
      resume_ms_ = now_ms;
      break;
    }
    if (!client_.user && answers_.memory_bytes() > kUnreadBytesBeforeLoginMax) {
      refuse("NOAUTH too many requests before authentication");
      break;
    }
    if (ahead.empty()) ahead = read_ahead(input.substr(consumed), buffers, file);
    if (ahead.empty()) break;
    const RequestReader& reader = ahead.front();
    ahead = ahead.subspan(1);
    if (const auto frames_at = find_frames(reader, input.substr(consumed))) {
      if (try_open_batch(reader.words(), buffers.decoded[0])) consumed += *frames_at;
      ahead = {};
      continue;
    }
    if (!reader.words().empty()) {
      running_input_ = input.substr(consumed);
      const FlatRequest* const flat =
          reader.is_frame() ? &buffers.decoded[&reader - buffers.readers.data()] : nullptr;
      const std::string_view bytes = running_input_.substr(0, reader.bytes());
      if (!try_run_request(reader.words(), flat, bytes, buffers.reply, worker)) break;
      answer_bytes += buffers.reply.bytes().size();
      active_ms_ = now_ms;
    }
    consumed += reader.bytes();
  }
  return consumed;
}

// Returns for how many milliseconds this turn has run requests. The loop's thread calls it first.
uint64_t Connection::measure_turn() {
  const int64_t now_ns = base::monotonic_ns();
  if (buffers_.turn_began_ns == 0) buffers_.turn_began_ns = now_ns;
  return static_cast<uint64_t>((now_ns - buffers_.turn_began_ns) / base::kNsPerMs);
}

// A client could not tell which requests a refusal stands for, so the connection ends with it.
bool Connection::try_open_batch(Words batch, FlatRequest& scratch) {
  const auto refusal = check_batch(batch, scratch);
  if (refusal) refuse(*refusal);
  client_.has_sent_batch = true;
  return !refusal;
}

// Returns false if the request is postponed, and then arranges to resume.
bool Connection::try_run_request(Words words, const FlatRequest* flat, std::string_view bytes,
                                 Reply& reply, Worker* worker) {
  if (!repeats_began_ms_.empty() && !client_.is_admitted) {
    client_.is_admitted = true;
    client_.postponed_ms = repeats_began_ms_.back();
    repeats_began_ms_.pop_back();
  }
  const auto condition = dispatch(service_, client_, words, flat, reply, worker);
  if (condition) client_.stamps->note_request_done();
  if (condition)
    answers_.push(reply.bytes(), *condition, bytes);
  else if (worker)
    parallel_slice_->needs_loop = true;
  else if (client_.retry_ms)
    resume_ms_ = client_.retry_ms;
  else
    pause_request(client_.postponed_ms.value_or(0));
  return condition.has_value();
}

void Connection::pause_request(uint64_t began_ms) {
  resume_ms_ = schedule_retry(began_ms, service_.loop.now_ms());
}

// Returns the next complete requests, and prefetches for them. A malformed request is refused only
// when it is the first, so that those before it are run.
std::span<const RequestReader> Connection::read_ahead(std::string_view input,
                                                      RequestBuffers& buffers, BookFile* file) {
  // A postponed request is likely to be postponed again.
  const bool is_postponed = client_.postponed_ms || client_.is_asleep;
  const size_t count_max = client_.user && !is_postponed ? buffers.readers.size() : 1;
  size_t count = 0;
  for (; count < count_max && !input.empty(); ++count) {
    RequestReader& reader = buffers.readers[count];
    const auto status = reader.read(input, client_.has_sent_batch);
    if (status == RequestReader::Status::malformed && count == 0)
      refuse("ERR Protocol error: " + reader.fault());
    if (status != RequestReader::Status::complete) break;
    if (reader.is_frame() && !buffers.decoded[count].read(reader.words()[0])) {
      if (count == 0) refuse("ERR Protocol error: the frame is malformed");
      break;
    }
    input.remove_prefix(reader.bytes());
  }
  const auto requests = std::span(buffers.readers).first(count);
  if (count > 1 && file) prefetch_payments(*file, requests, buffers.decoded);
  return requests;
}

// Also reads what is waiting in the socket, so that one search serves a long pipeline. It takes
// only a part of the memory that is free, and so causes no eviction.
std::vector<PaymentId> Connection::prefetch_ids() {
  constexpr size_t kAheadBytesMax = 512 << 10;
  const size_t limit = service_.config.memory_bytes_max;
  const size_t budget =
      std::min(kAheadBytesMax, (limit - std::min(limit, service_.client_bytes)) / 16);
  // The shared buffer may hold the running requests.
  std::vector<char> received(buffers_.of_loop.received.size());
  while (running_input_.size() + early_input_.size() + received.size() <= budget) {
    // If the input has ended, the next receive() finds that again.
    const size_t bytes = channel_.read(received).bytes;
    if (bytes == 0) break;
    early_input_.append(received.data(), bytes);
  }
  return list_sought_ids(buffers_.of_loop.readers.front(),
                         std::string(running_input_) + early_input_,
                         budget / api::FetchedPayments::kBytesOfPayment);
}

void Connection::end_slice() {
  if (!early_input_.empty()) {
    input_ += std::exchange(early_input_, {});
    client_.read_since_input.reset();
    if (!resume_ms_) resume_ms_ = service_.loop.now_ms();
  }
  if (!resume_ms_) client_.fetched.reset();
  if (client_.held_up_since_ms && input_.empty() && !has_unread_input(channel_))
    client_.held_up_since_ms.reset();
  update_memory();
  buffers_.shed_memory();
}

// It may be called while any connection runs a request, so it must not close this one at once.
void Connection::deliver(std::string_view message) {
  if (state_ != State::serving || client_.is_closing) return;
  if (answers_.memory_bytes() > kUnreadMessageBytesMax)
    client_.is_closing = true;
  else
    answers_.push(message);
  count_memory();
  schedule();
}

void Connection::refuse(std::string_view error) {
  answers_.push(Reply().error(error).bytes());
  client_.is_closing = true;
}

// Keeps reading while answers accumulate, because clients send a whole pipeline before reading.
void Connection::update_poll() {
  const bool reads = !resume_ms_ && !has_hung_up_;
  const bool writes = !answers_.sendable().empty() || (reads && channel_.must_write_to_read());
  const bool awaits_hang_up = client_.wait || (resume_ms_ && !client_.has_left);
  const int events =
      (reads ? UV_READABLE : 0) | (writes ? UV_WRITABLE : 0) | (awaits_hang_up ? UV_DISCONNECT : 0);
  if (std::exchange(polled_events_, events) == events) return;
  uv_poll_start(poll_.get(), events, [](uv_poll_t* poll, int status, int ready) {
    owner_of<Connection>(poll).handle_readiness(status, ready);
  });
}

void Connection::update_memory() {
  if (input_.capacity() > 4 * input_.size() + 1024) input_.shrink_to_fit();
  count_memory();
}

void Connection::count_memory() {
  const Transaction& transaction = client_.transaction;
  const size_t bytes =
      (input_.empty() ? 0 : input_.capacity()) + answers_.memory_bytes() + transaction.queue_bytes +
      transaction.queue.capacity() * sizeof(decltype(transaction.queue)::value_type) +
      tagged_.memory_bytes() + client_.count_topics() * kSubscriptionBytes +
      (client_.fetched && !input_.empty() ? client_.fetched->memory_bytes() : 0);
  service_.client_bytes += bytes - std::exchange(memory_bytes_, bytes);
}

void Connection::schedule() {
  if (!std::exchange(is_pending_, true)) buffers_.pending.push_back(this);
}

// The server destroys the connection at the end of this turn.
void Connection::close() {
  state_ = State::closed;
  client_.stamps->note_close();
  uv_poll_stop(poll_.get());
  resume_ms_.reset();
  input_.clear();
  answers_ = {};
  tagged_.clear();
  client_.transaction = {};
  client_.wait.reset();
  client_.turn.reset();
  service_.channels.unsubscribe_all(client_);
  update_memory();
  schedule();
}

}  // namespace casbook::gateway
