// One client's connection. It runs requests in order, and sends each answer once it is safe.
//
//   serving -> dismissed: its answers are still sent -> draining -> closed
//
// Draining reads until the client closes: a socket that is closed with unread input is reset, and
// the client would lose its last answers.
#pragma once

#include "gateway/commands/answer_queue.h"
#include "gateway/commands/service.h"
#include "gateway/protocol/channel.h"
#include "gateway/tagged_requests.h"

namespace casbook::gateway {

class Connection;

// What a thread needs to run requests. It serves one connection at a time.
struct RequestBuffers {
  explicit RequestBuffers(const RequestLimits& limits);

  std::vector<RequestReader> readers;  // one for each request that is read before the first is run
  std::vector<FlatRequest> decoded;    // of each reader that has a frame
  Reply reply{};
  std::vector<char> received = std::vector<char>(32 << 10);
};

// What all connections share.
struct SharedBuffers {
  RequestBuffers of_loop;
  std::function<void()> shed_memory;
  std::vector<Connection*> pending{};  // the connections to process at the end of this turn
  int64_t turn_began_ns = 0;           // when this turn ran its first request, or 0
  // The end of the log before the last two polls of the loop. The first is older than any
  // connection that the last poll has found.
  std::array<Position, 2> poll_positions{};
};

class Connection {
 public:
  Connection(Service& service, SharedBuffers& buffers, Channel channel, Client client);
  ~Connection();

  uint64_t id() const { return client_.id; }
  size_t memory_bytes() const { return memory_bytes_; }
  bool is_closed() const { return state_ == State::closed; }
  // Visits the conditions that hold back its next answers.
  void visit_awaited(const std::function<void(const Condition&)>& visit) const;
  // Returns when resume() should run, or UINT64_MAX.
  uint64_t resume_ms() const;

  // Returns whether it has work for run_parallel_slice(), after which resume() must be called.
  bool try_begin_parallel_slice();
  // Reads its socket, and runs requests until one needs the loop. Any thread may call it.
  void run_parallel_slice(RequestBuffers& buffers, Worker& worker);
  void resume();

  // These three send its answers. settle() returns whether write_answers() has work, which any
  // thread may do.
  bool settle(const Watermarks& watermarks);
  void write_answers();
  void finish_sending();

  // Returns whether it is no longer pending, because only its socket, its timer or Client::wake()
  // can give it work again.
  bool try_unschedule();
  // Ends the connection after a dismissal or a login or idle timeout. Call it periodically.
  void check_deadlines();
  // Frees its memory at once. Its unsent answers are lost, as when the network fails.
  void evict();
  // Dismisses the client if the authorities and revocation lists of `tls` refuse its certificate.
  void check_certificate(SSL_CTX* tls);

 private:
  enum class State { serving, draining, closed };

  struct ParallelSlice {
    bool may_run_requests = false;
    bool needs_loop = true;  // for the first request that is left
    std::optional<Channel::Transfer> received{};
  };

  bool can_read_in_parallel() const;
  void end_parallel_slice(const ParallelSlice& slice);
  void handle_readiness(int status, int events);
  void receive();
  bool try_accept_input(const Channel::Transfer& got);
  void report_refused_handshake(const char* reason);
  void log_in_implicitly();
  std::shared_ptr<const User> find_implicit_user() const;
  size_t run_requests(std::string_view input);
  size_t run_slice(std::string_view input, RequestBuffers& buffers, Worker* worker);
  uint64_t measure_turn();
  bool try_open_batch(Words batch, FlatRequest& scratch);
  bool try_run_request(Words words, const FlatRequest* flat, std::string_view bytes, Reply& reply,
                       Worker* worker);
  void pause_request(uint64_t began_ms);
  void repeat_void_requests();
  void note_hang_up();
  void wake();
  std::span<const RequestReader> read_ahead(std::string_view input, RequestBuffers& buffers,
                                            BookFile* file);
  std::vector<PaymentId> prefetch_ids();
  void end_slice();
  void deliver(std::string_view message);
  void refuse(std::string_view error);
  void update_poll();
  void update_memory();
  void count_memory();
  void schedule();
  void close();

  Service& service_;
  SharedBuffers& buffers_;
  Channel channel_;
  Handle<uv_poll_t> poll_;
  Client client_;
  State state_ = State::serving;
  std::string input_;  // received, and not run yet
  // While requests run: the input from the current one on, and what was received after it.
  std::string_view running_input_;
  std::string early_input_;
  AnswerQueue answers_;
  TaggedRequests tagged_{service_, client_, [this] { schedule(); }};
  std::optional<uint64_t> resume_ms_;
  std::optional<Handle<uv_timer_t>> sleep_timer_;
  // When the requests that are to be run again were first tried. The next one is the last element.
  std::vector<uint64_t> repeats_began_ms_;
  const uint64_t opened_ms_ = service_.loop.now_ms();
  uint64_t active_ms_ = opened_ms_;
  size_t memory_bytes_ = 0;
  int polled_events_ = 0;
  bool has_sent_request_ = false, has_hung_up_ = false, is_pending_ = false;
  bool is_read_due_ = false;  // in this turn's parallel phase
  bool has_write_failed_ = false;
  std::optional<ParallelSlice> parallel_slice_;
};

}  // namespace casbook::gateway
