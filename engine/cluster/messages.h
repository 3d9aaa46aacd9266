// What groups ask each other, and the command asks them: PROTOCOL.md. On the wire a message is CBOR
// of {format, cluster, to, type, body}; an answer is {body} or {error, detail}.
//
// Any request may be lost, doubled or late. An answer is given when all that it shows has the
// book's best level.
#pragma once

#include <chrono>

#include "book/crossings.h"
#include "book/slot_cargo.h"
#include "cluster/layout.h"
#include "cluster/terms.h"

namespace casbook::cluster {

struct Done {};

struct Description {
  uint64_t cluster = 0, changes = 0, accounts = 0;
  uint32_t group = 0;
  book::Membership membership = book::Membership::none;
  book::Move move;
  Directory groups;  // this and the next: unless the asker knows them
  std::vector<SlotRun> runs;
  std::string trouble;  // why its last move failed
  Terms terms{};        // with the scales, unless the asker knows as many ledgers
};
// Any book answers it, whatever cluster and group were meant.
struct Describe {
  using Answer = Description;
  uint64_t known_changes = 0, known_ledgers = 0;
};

struct Join {
  using Answer = Done;
  Directory groups;
};

// In order, up to the first that cannot be decided. Later ones would be kept until that one has
// ended, and might take the room that its own decision needs.
struct Decisions {
  std::vector<book::Decision> decided;
  Code hindrance{};
};
struct Credits {
  using Answer = Decisions;
  uint32_t source = 0;
  uint64_t settled = 0;
  std::vector<book::Credit> credits;
  Level level = Level::memory;  // the source's best level, which its receipts promise
};

// The steps of a move, from its source.
struct MoveStep {
  using Answer = Done;
  enum class Kind { receive, unload, adopt, withdraw } kind = Kind::receive;
  uint32_t source = 0, epoch = 0;
  uint64_t attempt = 0;
  std::vector<uint32_t> slots{};  // of receive and adopt
  uint32_t page = 0;              // of unload: counts up
  book::Cargo cargo{};
  Terms terms{};  // of the source, without the scales
};

// Asks for no further move, or no further crossing, for so long. A favour: no proof rests on it.
struct Pause {
  using Answer = Done;
  uint32_t moves_ms = 0, crossings_ms = 0;
};

struct Weigh {
  using Answer = book::SlotWeights;
};

struct BookReport {
  uint64_t accounts = 0;  // in the slots that it serves
  std::vector<std::string> problems;
};
struct AuditBook {
  using Answer = BookReport;
};

struct TransitLine {
  std::string ledger;
  uint32_t scale = 0;
  Amount balance = 0;
  uint64_t version = 0;
  bool operator==(const TransitLine&) const = default;
};
struct CrossingLine {
  uint32_t peer = 0;
  uint64_t attempt = 0;
  std::string ledger{};  // of a credit
  Amount amount = 0;
};
struct TransitReport {
  std::vector<TransitLine> transit;
  std::vector<CrossingLine> open, credited;
};
struct ReadTransit {
  using Answer = TransitReport;
  bool lists_crossings = false;
};

using Request =
    std::variant<Describe, Join, Credits, MoveStep, Pause, Weigh, AuditBook, ReadTransit>;
using Answer =
    std::variant<Done, Description, Decisions, book::SlotWeights, BookReport, TransitReport>;

struct Envelope {
  uint64_t cluster = 0;
  uint32_t to = 0;
  Request request;
};

// Errors of both decoders: bad_argument.
std::string encode(const Envelope& envelope);
Result<Envelope> decode_request(std::string_view bytes);
std::string encode(const Result<Answer>& answer);
Result<Answer> decode_answer(std::string_view bytes);

// The way to the leaders of a cluster's groups, for one thread.
class Link {
 public:
  virtual ~Link() = default;

  // Any error may mean that it was done, or will be.
  template <class Question>
  Result<typename Question::Answer> ask(uint64_t cluster, uint32_t group, Question question,
                                        std::chrono::milliseconds timeout) {
    const auto bytes = exchange(group, encode({cluster, group, std::move(question)}), timeout);
    auto answer = bytes ? decode_answer(*bytes) : bytes.error();
    if (!answer) return of_group(group, answer.error());
    auto* const typed = std::get_if<typename Question::Answer>(&*answer);
    if (!typed) return of_group(group, {.code = Code::damaged, .detail = "another answer"});
    return std::move(*typed);
  }

 private:
  virtual Result<std::string> exchange(uint32_t group, const std::string& request,
                                       std::chrono::milliseconds timeout) = 0;
  static Error of_group(uint32_t group, Error error);
};

}  // namespace casbook::cluster
