#include "node/replica.h"

#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "journal/restore_terms.h"
#include "journal/ring_records.h"
#include "log/growth.h"
#include "log/log_reader.h"
#include "log/payment_commit.h"
#include "log/terms.h"
#include "node/payment_plan.h"
#include "node/record_plan.h"

namespace casbook::replicate {

using base::error_of;
using commit::Outcome;

namespace {

std::string name_of(Position position) {
  return "record of term " + std::to_string(position.term()) + ", lsn " +
         std::to_string(position.lsn());
}
Error diverged(Position position, const std::string& what) {
  return error_of(Code::damaged, name_of(position) + ": " + what);
}

uint64_t gate_of(const commit::Store& store) {
  return store.control().gate.load_acquire();  // [gate]
}

// The records of an entry, one after the other. They come from another host: input. They are read
// some way ahead, so that their cells come while earlier records are applied.
class Records {
 public:
  Records(const commit::Store& store, const LogEntry& entry)
      : store_(store), entry_(entry), body_(entry.body) {}

  // Null: there are no more. Valid until the next call.
  const journal::BodyRecord* next() {
    while (read_ - taken_ < kRecordsAhead && read_one()) ++read_;
    return taken_ == read_ ? nullptr : &ahead_[taken_++ % kRecordsAhead];
  }
  bool is_at_end() const { return taken_ == entry_.count && body_.is_at_end(); }
  const journal::BodyReader& body() const { return body_; }

 private:
  static constexpr uint32_t kRecordsAhead = 8;

  bool read_one() {
    journal::BodyRecord& record = ahead_[read_ % kRecordsAhead];
    has_stopped_ = has_stopped_ || read_ == entry_.count || !body_.next(record) ||
                   record.position != Position::of(entry_.term, entry_.first_lsn + read_);
    if (has_stopped_) return false;
    if (record.is_packed())
      prefetch_payment(store_, record.payment);
    else
      prefetch_record(store_, record.encoded);
    return true;
  }

  const commit::Store& store_;
  const LogEntry& entry_;
  journal::BodyReader body_;
  journal::BodyRecord ahead_[kRecordsAhead];
  uint32_t read_ = 0, taken_ = 0;
  bool has_stopped_ = false;
};

}  // namespace

Replica::Replica(const commit::Store& store, arena::Attachment& attachment, uint32_t session)
    : store_(store), attachment_(attachment), writer_(store, session) {
  writer_.set_applier(true);
  next_lsn_ = log::log_end(store);
}

Result<std::unique_ptr<Replica>> Replica::open(const commit::Store& store,
                                               arena::Attachment& attachment) {
  // R3. What a dead applier had published takes the next LSN, or never will.
  attachment.take_over_the_dead();
  auto session = attachment.open_session();
  if (!session) return session.error();
  return std::unique_ptr<Replica>(new Replica(store, attachment, *session));
}

Replica::~Replica() { attachment_.close_session(writer_.session()); }

Result<void> Replica::apply(const LogEntry& entry) {
  if (entry.type != journal::EntryType::records) return {};
  Records records(store_, entry);
  while (const journal::BodyRecord* const record = records.next())
    if (auto applied = apply_record(records.body(), *record); !applied) return applied;
  if (records.is_at_end()) return {};
  return error_of(Code::damaged, "log entry " + std::to_string(entry.index) + " of term " +
                                     std::to_string(entry.term) +
                                     ": the entry's body does not match its count of records");
}

// What is below the end has been applied before; nothing can be said of what left the ring but
// whether its term had that LSN.
Result<void> Replica::compare_held(std::span<const uint64_t> words) const {
  const Position position{words[2]};
  log::EncodedRecord held;
  switch (log::fetch_encoded(store_, position.lsn(), held)) {
    case log::Fetch::got:
      if (held.count == words.size() &&
          std::memcmp(held.words, words.data(), words.size_bytes()) == 0)
        return {};
      return diverged(position, "this host's book has the " + name_of(held.position()) +
                                    " there, with different content");
    case log::Fetch::overrun:
      if (log::standing_of(store_, position) != log::Standing::undone) return {};
      return diverged(position, "this host's book has a record of another term at that lsn");
    case log::Fetch::end:
    case log::Fetch::damaged:
      break;
  }
  return diverged(position, "the record at that lsn in this host's book cannot be read");
}

Result<void> Replica::apply_record(const journal::BodyReader& body,
                                   const journal::BodyRecord& record) {
  if (record.position.lsn() < next_lsn_) return compare_held(body.expand(record, expanded_));
  if (auto admitted = admit_next(record.position); !admitted) return admitted;
  const bool may_be_short = record.is_packed() && body.has_layout(store_.paid_cells());
  const uint64_t committed = may_be_short ? try_commit_payment(record.payment) : 0;
  if (committed == 0) return commit_next(body.expand(record, expanded_), record.position);
  if (committed != record.position.value)
    return diverged(record.position, "it was committed as the " + name_of({committed}));
  ++next_lsn_;
  return {};
}

// R4. Returns the position of the commit, or 0 if nothing has changed. It has the linearization
// point and the crash windows of LogWriter::commit_payment().
uint64_t Replica::try_commit_payment(const commit::PaymentImage& payment) {
  commit::PaymentRun run;
  if (!plan_payment(store_, payment, run)) return 0;
  uint64_t reference = 0;
  commit::PaymentRecord* const record =
      writer_.begin_payment(reference, commit::count_extension_slots(payment.words));
  if (!record) return 0;
  return writer_.commit_payment(run, *record, reference, commit::extension_of(payment),
 !commit::find_changing_extension(payment));
}

// Checks that a record at this position may be committed next, and follows its term.
Result<void> Replica::admit_next(Position position) {
  if (position.lsn() != next_lsn_)
    return diverged(position, "this host's book expects lsn " + std::to_string(next_lsn_));
  const uint64_t gate = gate_of(store_);
  if (gate & 1)
    return diverged(position,
                    "this host's book still accepts commits in term " + std::to_string(gate >> 1));
  if (store_.closed_code() == Code::quarantined)
    return error_of(Code::quarantined, name_of(position) + " was not applied");
  if (position.term() < gate >> 1 || position.term() > kTermMax)
    return diverged(position, "this host's book is in term " + std::to_string(gate >> 1));
  if (position.term() > gate >> 1) writer_.executor().follow_term(position.term(), position.lsn());
  return {};
}

Result<void> Replica::commit_next(std::span<const uint64_t> words, Position position) {
  if (std::string different = plan_record(store_, words, set_); !different.empty())
    return diverged(position, different);
  if (auto allocated = log::allocate_for_record(store_, words.data()); !allocated) return allocated;
  const commit::CommitResult result = writer_.commit(set_);
  switch (result.outcome) {
    case Outcome::committed:
      break;
    case Outcome::backpressure:
      return error_of(
          Code::backpressure,
          name_of(position) + " cannot be applied until a log subscriber on this host catches up");
    case Outcome::refused: {
      const commit::EntryValue& entry = set_.entries()[result.refused_entry];
      return diverged(position, "cell " + std::to_string(entry.unit()) + " word " +
                                    std::to_string(entry.word()) + " does not allow the change");
    }
    case Outcome::conflict:
      return diverged(position, "a cell has a different version than the record expects");
    case Outcome::sealed:
      return diverged(position, "the book has an end-of-term mark that did not come from the log");
  }
  if (result.position != position.value)
    return diverged(position, "it was committed as the " + name_of({result.position}));
  ++next_lsn_;
  count();
  return {};
}

// For people.
void Replica::count() {
  arena::SessionSlot& slot = store_.session(writer_.session());
  log::count_payments(set_, slot);
}

Result<LogEntry> Replica::take(uint64_t from_lsn, uint64_t bytes_max) const {
  // Kept between calls, so that a small entry does not pay for clearing all the room.
  thread_local std::vector<std::byte> room;
  room.resize(journal::room_after(std::min(bytes_max, journal::kEntryBytesMax)));
  journal::BodyWriter body(store_.paid_cells(), room);
  if (auto taken = journal::take_records(store_, from_lsn, body, bytes_max, "replicated"); !taken)
    return taken.error();
  const std::span finished(room.data(), body.finish());
  return LogEntry{.term = body.first().term(),
                  .first_lsn = from_lsn,
                  .count = body.count(),
                  .body = {finished.begin(), finished.end()}};
}

Result<Position> Replica::promote(uint64_t term) {
  const auto opened = [&]() -> Position {
    return {store_.control().term_starts[term % kTermStarts].load_relaxed()};
  };
  const uint64_t gate = gate_of(store_);
  if (gate == (term << 1 | 1)) return opened();
  if (gate & 1 || gate >> 1 >= term)
    return error_of(Code::bad_argument,
                    "term " + std::to_string(term) + " cannot begin: the book is " +
                        (gate & 1 ? "open" : "closed") + " in term " + std::to_string(gate >> 1));
  if (store_.closed_code() == Code::quarantined) return Code::quarantined;
  if (term > kTermMax) return journal::no_term_left();
  const uint64_t lsn = writer_.executor().open(term);
  if (lsn == 0 && gate_of(store_) != (term << 1 | 1))
    return error_of(Code::bad_argument, "term " + std::to_string(term) + " has already ended");
  next_lsn_ = log::log_end(store_);
  return opened();
}

void Replica::resume() {
  CASBOOK_ASSERT((gate_of(store_) & 1) == 0);
  next_lsn_ = log::log_end(store_);
}

Result<Position> Replica::seal(uint64_t term) {
  if (gate_of(store_) >> 1 < term)
    return error_of(Code::bad_argument,
                    "term " + std::to_string(term) + " was never opened on this host");
  const uint64_t lsn = writer_.executor().seal(term);
  next_lsn_ = log::log_end(store_);
  return lsn ? Position::of(term, lsn) : Position{};
}

}  // namespace casbook::replicate
