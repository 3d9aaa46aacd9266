#include "journal/lost_tail.h"

#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/entry_reader.h"

namespace casbook::journal {

namespace {

// Returns the LSN of the last record, or any from `lsn` on. A recovery needs `needed_lsn`.
Result<uint64_t> read_last_segment(const Storage& storage, uint64_t journal_id, uint64_t needed_lsn,
                                   uint64_t lsn) {
  auto segments = list_segments(storage, journal_id, UINT64_MAX);
  if (!segments) return segments.error();
  if (segments->empty()) return uint64_t{0};
  segments->back().needed_lsn = needed_lsn;
  EntryReader reader(storage, std::move(*segments));
  // Bounded by the entries of one segment.
  for (;;) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry || reader.end().next_lsn > lsn) return reader.end().next_lsn - 1;
  }
}

}  // namespace

Witnessed read_own_witness(const Storage& storage) {
  const auto state = read_state(storage);
  if (!state || state->cluster != 0) return {};
  const auto witnessed = read_witness(storage, kOwnWitnessName);
  return witnessed && witnessed->journal_id == state->journal_id ? *witnessed : Witnessed{};
}

std::optional<uint64_t> find_end_before(const Storage& storage, uint64_t journal_id, uint64_t lsn) {
  const auto checkpoints = list_checkpoints(storage);
  if (lsn == 0 || !checkpoints) return std::nullopt;
  const uint64_t checkpoint_lsn =
      checkpoints->empty() ? 0 : checkpoint_position(checkpoints->front())->lsn();
  const auto end_lsn = read_last_segment(storage, journal_id, checkpoint_lsn + 1, lsn);
  if (!end_lsn || *end_lsn >= lsn) return std::nullopt;
  if (checkpoint_lsn < lsn) return std::max(*end_lsn, checkpoint_lsn);
  if (verify_checkpoint(storage, checkpoints->front())) return std::nullopt;
  return *end_lsn;
}

Error describe_lost_tail(const Storage& storage, uint64_t end_lsn, Position durable) {
  return base::error_of(Code::damaged,
                        storage.describe() + " ends at lsn " + std::to_string(end_lsn) +
                            ", but it was durable up to lsn " + std::to_string(durable.lsn()));
}

Result<void> note_cut(Storage& storage, Position last) {
  const auto state = read_state(storage);
  if (!state) return {};
  return write_witness(storage, kOwnWitnessName,
                       {.has_served = true,
                        .journal_id = state->journal_id,
                        .reserved_term = state->reserved_term,
                        .durable = last,
                        .cut_term = state->reserved_term,
                        .path = read_own_witness(storage).path});
}

}  // namespace casbook::journal
