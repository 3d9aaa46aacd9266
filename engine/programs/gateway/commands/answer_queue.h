// The answers of one connection, in the order of its requests.
//
//  A1  An answer becomes sendable only when the log that it may show has reached its level, and
//      a majority has answered its confirmation round, if it has one.
//  A2  One that does not get there is never sent: an error takes its place, or the queue ends.
//  A3  All conditions and watermarks are of one file of the book, in which an LSN never names
//      two records. Before the gateway leaves a file it empties each queue by final watermarks.
//  A4  An answer is void if its request changed nothing and met an outage only after it had run.
//      The request is run again if all later answers are void too, so a pipeline keeps its order.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/types.h>

namespace casbook::gateway {

// A request's effect on the book, which selects the error if its answer cannot be confirmed.
enum class Effect : uint8_t {
  reads,  // wait_timeout
  pays,   // outcome_unknown
  // Also outcome_unknown, but a cluster closes the connection instead. That looks like a crashed
  // Redis server, which is the only unknown outcome that lock clients recover from.
  changes_leases
};

// An answer that becomes known only after its request has run. The loop polls for it on each turn.
struct DeferredAnswer {
  std::string bytes;
  uint64_t lsn = 0;
  bool is_void = false;
};
using Promise = std::function<std::optional<DeferredAnswer>()>;

// The time in which a request may be run again (A4). It is zero for one that must not be.
struct RetryWindow {
  uint64_t began_ms = 0;
  uint64_t until_ms = 0;
};

struct Condition {
  Level level = Level::memory;
  Effect effect = Effect::reads;
  uint64_t lsn = 0;
  uint64_t deadline_ms = 0;
  std::shared_ptr<Promise> promise{};  // gives the answer and its LSN
  uint64_t round = 0;                  // the round that must confirm this host as the leader, or 0
  bool is_forwarded = false;           // the promise resolves in time, even if the file is replaced
  bool is_lasting = false;             // once durable, the answer holds even without its round
  int64_t began_ns = 0;                // when the request was run, if its wait is to be measured
  RetryWindow repeat{};
  std::optional<uint64_t> tag{};  // of a flat request

  bool is_immediate() const { return level == Level::memory && !promise && round == 0; }
};

struct Watermarks {
  uint64_t durable_lsn = 0;
  bool are_final = false;  // this file's watermarks will not advance
  bool are_replicated = false;
  bool is_file_left = false;
  uint64_t confirmed_round = 0;
  bool has_lost_lead = false;

  bool confirm(uint64_t round) const { return round <= confirmed_round; }
  bool cover(Level level, uint64_t lsn) const {
    return level == Level::memory || lsn <= durable_lsn;
  }
};

class AnswerQueue {
 public:
  using WaitObserver = std::function<void(int64_t began_ns)>;

  struct VoidRequests {
    std::string input;
    std::vector<uint64_t> began_ms;  // of each request
  };

  // It keeps `request` if the condition allows a repeat.
  void push(std::string_view answer, const Condition& condition = {},
            std::string_view request = {});
  // Returns whether a void answer is known. The connection must run no further request meanwhile.
  bool has_void_answer();
  // Removes and returns the requests that settle() has left to be run again.
  VoidRequests take_void_requests();
  // Has all void answers that are held now sent as errors.
  void forbid_repeats();
  // Releases the answers that the watermarks allow, and fails overdue ones. Returns false if the
  // rest were dropped, in which case the connection must close after the sendable bytes.
  //
  // It tells `observer` of each measured wait that has ended in any way. Consecutive answers that
  // begin and end together are one wait, like the payments of a batch in the library.
  [[nodiscard]] bool settle(const Watermarks& watermarks, uint64_t now_ms,
                            const WaitObserver& observer = {});

  // Returns the first piece of what may be sent. More may follow after note_sent().
  std::string_view sendable() const { return sendable_.view(); }
  void note_sent(size_t bytes) { sendable_.drop(bytes); }
  // Returns the condition of the first answer that is held back, or null.
  const Condition* awaited() const { return held_.empty() ? nullptr : &held_.front().condition; }
  bool is_empty() const { return held_.empty() && outcomes_.empty() && sendable().empty(); }
  // Returns what is allocated for the answers, which is more than their size.
  size_t memory_bytes() const;

 private:
  // First in, first out. It grows by pieces, because one string would need three times its size
  // while it doubles. What is appended together stays in one piece.
  class Bytes {
   public:
    void append(std::string_view bytes) {
      if (later_.empty() && bytes_.size() + bytes.size() <= kPieceBytes)
        bytes_ += bytes;
      else
        append_slow(bytes);
    }
    // Returns the rest of the first piece, which is empty only if there is no other.
    std::string_view view() const { return std::string_view(bytes_).substr(dropped_); }
    // Precondition: view() has that many bytes.
    void drop(size_t count);
    size_t memory_bytes() const { return bytes_.empty() ? 0 : bytes_.capacity() + later_bytes_; }

   private:
    static constexpr size_t kPieceBytes = 128 << 10;

    void append_slow(std::string_view bytes);

    std::string bytes_;  // the first piece
    size_t dropped_ = 0;
    std::list<std::string> later_;
    size_t later_bytes_ = 0;  // their capacity
  };
  struct Held {
    Condition condition;
    size_t bytes;
    std::string late{};
    uint32_t request_bytes = 0;
    bool is_void = false;

    // Returns whether the answer is known.
    bool try_collect();
  };
  enum class Repeat { no, undecided, yes };

  Repeat judge_repeat(const Watermarks& watermarks, uint64_t now_ms);
  bool release(const Watermarks& watermarks, uint64_t now_ms, const WaitObserver& observer);
  void send(const Condition& condition, std::string_view answer);
  void send(const Condition& condition, const Error& error);
  void close_outcomes();

  std::deque<Held> held_;
  Bytes held_bytes_, sendable_;
  std::string outcomes_;  // of flat requests, which follow `sendable_` as one bulk string
  Bytes requests_;
  bool must_repeat_ = false;
};

}  // namespace casbook::gateway
