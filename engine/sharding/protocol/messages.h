// The requests that groups receive are described in ../PROTOCOL.md. On the wire a message is
// CBOR of {protocol, cluster, to, incarnation, admission, to_admission, type, body}. An answer is
// {protocol, type, body} or {protocol, error, detail}.
//
// Any request may be lost, doubled or late. An answer is given when all that it shows has the
// book's best level.
#pragma once

#include <chrono>

#include "crossing/crossings.h"
#include "protocol/history_messages.h"
#include "slots/group_settings.h"
#include "slots/layout.h"
#include "slots/slot_contents.h"
#include "slots/slot_weights.h"

namespace casbook::sharding {

// Bump it with any change to a message, to its meaning, or to the encoding of packed credits.
constexpr uint64_t kGroupProtocol = 2;

// The credits of one request take at most so much, which every gateway accepts.
constexpr size_t kCreditBytesPerMessage = 60 << 10;

struct Done {};

using Admissions = std::map<uint32_t, uint32_t>;  // by group: book::PeerIdentity::admission

struct AdmissionState {
  uint64_t incarnation = 0;
  bool is_admitted = true;
  uint32_t own = 0;    // SlotHead::admission
  Admissions known{};  // the newest of each group that has one
};

struct Description {
  uint64_t cluster = 0, changes = 0, accounts = 0;
  uint32_t group = 0;
  book::Membership membership = book::Membership::none;
  book::Move move;
  Directory groups;  // this and the next: unless the asker knows them
  std::vector<SlotRun> runs;
  std::string trouble;    // why its last move failed
  GroupSettings terms{};  // with the scales, unless the asker knows as many ledgers
  AdmissionState admission{};
};
// Any book answers this request, whichever cluster and group it was addressed to.
struct Describe {
  using Answer = Description;
  uint64_t known_changes = 0, known_ledgers = 0;
};

struct Join {
  using Answer = Done;
  Directory groups;
};

// Tells a group of admissions. With an incarnation it admits the addressed book itself.
struct Admit {
  using Answer = Done;
  Directory groups;
  Admissions admissions;
  uint64_t incarnation = 0;
};

// The decisions are in order, and stop at the first credit that cannot be decided. Later ones would
// be kept until it has ended, and might take the room that its decision needs.
struct Decisions {
  std::vector<Decision> decided;
  Code stop_reason{};
};
struct Credits {
  using Answer = Decisions;
  uint32_t source = 0;
  uint64_t settled = 0;
  std::vector<std::byte> credits{};  // from pack_credits()
  Level level = Level::memory;       // the source's best level, which its receipts promise
  uint64_t after = 0;                // Nothing is decided unless this attempt has been.
};

// A step of a slot move, sent by the source group.
struct MoveStep {
  using Answer = Done;
  enum class Kind { receive, write, adopt, withdraw } kind = Kind::receive;
  uint32_t source = 0, epoch = 0;
  uint64_t attempt = 0;
  std::vector<uint32_t> slots{};  // of receive and adopt
  uint32_t page = 0;              // of write: counts up
  SlotContents contents{};
  GroupSettings terms{};  // of the source, without the scales
};

// Asks a group to start no moves, or no crossings, for a time. Correctness does not depend on it.
struct Pause {
  using Answer = Done;
  uint32_t moves_ms = 0, crossings_ms = 0;
};

struct MeasureSlots {
  using Answer = SlotWeights;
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
  // These are of an open one.
  std::string id{};  // quoted
  std::optional<ExternalId> payment{}, hold{};
  int64_t since_ms = 0;
  // These tell the payment and the hold from those of other payers with the same IDs.
  uint64_t content = 0;
  uint64_t hold_content = 0;

  // Returns whether the credit may be from this attempt, or from a later one of the same payment.
  bool may_have_led_to(const Credit& credit) const {
    return payment == credit.id && attempt <= credit.attempt &&
           (credit.content == 0 || content == credit.content);
  }
};
struct TransitReport {
  std::vector<TransitLine> transit;
  std::vector<CrossingLine> open, credited;
  std::vector<CrossingLine> redirected{};  // decided as slot_moved
  // By source: its mark `settled`, and the highest of its positions that this group has heard of.
  std::map<uint32_t, uint64_t> settled{}, heard{};
  // The book's last position, and the last that it shares with the incarnation that was admitted.
  uint64_t position = 0, shared_position = 0;
  int64_t shared_ms = 0;  // the time of that commit, or 0 if the ring lacks it
};
struct ReadTransit {
  using Answer = TransitReport;
  bool lists_crossings = false;
};

// Has the payee's group refuse an attempt that it has not decided yet, and returns the decision.
struct CancelAttempt {
  using Answer = Decisions;
  uint32_t source = 0;
  uint64_t attempt = 0;
};

// Has the payer's group act on a decision that the command has found out.
struct EndAttempt {
  using Answer = Done;
  CrossingLine open;
  Decision decision;
};

// What one group has booked of a payment across groups.
struct Booking {
  bool is_credit = false;  // It is the target's.
  uint32_t peer = 0;       // 0: the record does not name it, and has only the ID and the amount
  Credit credit;
  uint64_t position = 0;  // of the record
};

// Has a restored book make up for the lost counterparts of another group's bookings.
struct RepairBookings {
  using Answer = Done;
  uint32_t peer = 0;
  uint64_t settled = 0;           // as in Credits
  std::vector<Booking> bookings;  // as the peer has them
};

struct MovedSumsReport {
  book::Refunded sums{};
};
// Asks for refunded sums that move with a slot. Fails with slot_moving at any other epoch.
struct ReadMovedSums {
  using Answer = MovedSumsReport;
  uint32_t slot = 0;
  uint32_t epoch = 0;
  uint64_t hash = 0;  // as in MovedSums
};

struct IdUse {
  bool is_used = false;
};
// Asks whether a payer of the slot has used the ID. Fails with slot_moving unless it is served.
struct ReadIdUse {
  using Answer = IdUse;
  ExternalId id;
  uint32_t slot = 0;
};

// Has a group that awaits IDs go on without those of a lost group: left_ids.h.
struct SkipLeftIds {
  using Answer = Done;
  uint32_t group = 0;
};

// The gateway answers those of the following that need the book's history or its daemon.

struct Bookings {
  std::vector<Booking> bookings;
  uint64_t next_lsn = 0;                 // at which to ask again; 0: these are the last
  bool is_complete = true;               // the history has no gap since that time
  uint64_t first_lsn = 0;                // of this page; 0 if the group has no history
  uint64_t last_lsn = 0;                 // of the whole list
  uint64_t first_position = UINT64_MAX;  // of the record at first_lsn
};
struct ListBookings {
  using Answer = Bookings;
  uint32_t peer = 0;
  int64_t since_ms = 0;
  uint64_t first_lsn = 0;          // in place of the time
  std::optional<ExternalId> id{};  // only this payment's bookings
  bool is_of_any_peer = false;     // Such a list begins after the last gap.
  uint64_t last_lsn = 0;           // 0: the end of the history
};

// Asks the source for the credit of a crossing, if that is still open. It needs no history.
struct ReadOpenCredit {
  using Answer = Bookings;
  CrossingLine open;
};

struct BackupState {
  uint64_t position = 0;
  std::string path{};  // on the leader's host
};
struct TakeCheckpoint {
  using Answer = BackupState;
  std::string name;  // of the backup, which must not exist yet
};
struct CopyBackup {
  using Answer = BackupState;
  std::string name;
  uint64_t position = 0;  // of a checkpoint
  std::string cut;        // the text of the file that ties the groups' backups together
};

// The index is the type on the wire.
using Request =
    std::variant<Describe, Join, Credits, MoveStep, Pause, MeasureSlots, AuditBook, ReadTransit,
                 Admit, CancelAttempt, EndAttempt, RepairBookings, FindPayment, ListBookings,
                 TakeCheckpoint, CopyBackup, ReadMovedSums, ReadOpenCredit, FindUses, ListOwnership,
                 ReadLines, FindCut, ReadPastBalance, ReadHistoryExport, Inherit, ReadIdUse,
                 ReadLeftIds, SkipLeftIds>;
using Answer =
    std::variant<Done, Description, Decisions, SlotWeights, BookReport, TransitReport, FoundPayment,
                 Bookings, BackupState, MovedSumsReport, PastPayments, book::OwnershipHistory,
                 TimeCut, PastBalance, ExportPage, Inherited, IdUse, LeftIds>;

template <class... Question>
bool is_one_of(const Request& request) {
  return (std::holds_alternative<Question>(request) || ...);
}

// Returns whether the request is one of those that HostHistory answers.
inline bool is_history_request(const Request& request) {
  return is_one_of<FindPayment, FindUses, ListOwnership, ReadLines, FindCut, ReadPastBalance,
                   ReadHistoryExport, ReadLeftIds>(request);
}

template <class Value>
// NOLINTNEXTLINE(performance-unnecessary-value-param): only a void has nothing to move
Result<Answer> as_answer(Result<Value> result) {
  if (!result) return result.error();
  if constexpr (std::is_void_v<Value>)
    return Answer(Done{});
  else
    return Answer(std::move(*result));
}

struct Envelope {
  uint64_t cluster = 0;
  uint32_t to = 0;
  Request request;
  // Identifies the sender. It is 0 from the command.
  uint64_t incarnation = 0;
  uint32_t admission = 0;
  uint32_t to_admission = 0;  // the addressed group's newest admission, as far as the sender knows
};

// Returns the envelope in which a book sends a request. Errors: not_admitted.
Result<Envelope> address_from(const api::Core& core, uint32_t to, Request request);

// Errors of both decoders: bad_argument; group_unavailable if the message is of another protocol.
std::string encode(const Envelope& envelope);
Result<Envelope> decode_request(std::string_view bytes);
std::string encode(const Result<Answer>& answer);
Result<Answer> decode_answer(std::string_view bytes);

// Sends requests to the leaders of the groups. It is not thread-safe.
class Link {
 public:
  virtual ~Link() = default;

  // After any error, the request may have been executed or may still be.
  template <class Question>
  Result<typename Question::Answer> ask(uint64_t cluster, uint32_t group, Question question,
                                        std::chrono::milliseconds timeout) {
    return send<Question>({cluster, group, std::move(question)}, timeout);
  }
  // Asks on behalf of a book. Sends nothing unless that book is admitted.
  template <class Question>
  Result<typename Question::Answer> ask(const api::Core& sender, uint32_t group, Question question,
                                        std::chrono::milliseconds timeout) {
    const auto envelope = address_from(sender, group, std::move(question));
    if (!envelope) return envelope.error();
    return send<Question>(*envelope, timeout);
  }

  // Sends all questions at once, and passes their answers to `take` until that or one of them
  // fails.
  template <class Question, class Take>
  Result<void> ask_in_order(const api::Core& sender, uint32_t group,
                            std::vector<Question> questions, std::chrono::milliseconds timeout,
                            Take take) {
    std::vector<std::string> requests;
    for (Question& question : questions) {
      const auto envelope = address_from(sender, group, std::move(question));
      if (!envelope) return envelope.error();
      requests.push_back(encode(*envelope));
    }
    Result<void> outcome;
    exchange_all(group, requests, timeout, [&](const Result<std::string>& bytes) {
      if (!outcome) return;
      const auto answer = read_answer<Question>(group, bytes);
      outcome = answer ? take(*answer) : answer.error();
    });
    return outcome;
  }

 protected:
  using TakeReply = std::function<void(const Result<std::string>&)>;

 private:
  template <class Question>
  Result<typename Question::Answer> send(const Envelope& envelope,
                                         std::chrono::milliseconds timeout) {
    return read_answer<Question>(envelope.to, exchange(envelope.to, encode(envelope), timeout));
  }

  template <class Question>
  Result<typename Question::Answer> read_answer(uint32_t group, const Result<std::string>& bytes) {
    auto answer = bytes ? decode_answer(*bytes) : bytes.error();
    if (!answer && answer.error().code == Code::group_unavailable) prefer_another_host(group);
    if (!answer) return of_group(group, answer.error());
    auto* const typed = std::get_if<typename Question::Answer>(&*answer);
    if (!typed)
      return of_group(group,
                      {.code = Code::damaged, .detail = "the reply does not match the request"});
    return std::move(*typed);
  }

  virtual Result<std::string> exchange(uint32_t group, const std::string& request,
                                       std::chrono::milliseconds timeout) = 0;
  // May stop after a reply that is an error.
  virtual void exchange_all(uint32_t group, std::span<const std::string> requests,
                            std::chrono::milliseconds timeout, const TakeReply& take) {
    for (const std::string& request : requests) take(exchange(group, request, timeout));
  }
  // Follows a reply that the group is unavailable. That may be true of only the host that sent it,
  // such as one with another protocol. It may be called during exchange_all().
  virtual void prefer_another_host(uint32_t /*group*/) {}
  static Error of_group(uint32_t group, Error error);
};

}  // namespace casbook::sharding
