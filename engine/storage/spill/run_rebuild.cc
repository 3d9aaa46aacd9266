#include "spill/run_rebuild.h"

#include <map>
#include <unordered_map>

#include "base/error.h"
#include "book/accounts/payment_record.h"
#include "book/ids/id_entry.h"
#include "book/spill/spilled_entries.h"
#include "journal/directory_storage.h"
#include "spill/run_builder.h"

namespace casbook::spill {

namespace {

using book::HoldCell;
using book::HoldKey;

constexpr size_t kEntriesInPiece = 4'000'000;
constexpr uint64_t kRebuiltBetweenLooks = 4096;

// The words that one record has written into one cell. The others have version 0.
commit::CellImage read_written(std::span<const log::Change> changes, uint64_t position) {
  commit::CellImage image{};
  for (const log::Change& change : changes) {
    if (!change.writes()) continue;
    image.value[change.word()] = change.new_value;
    image.word_version[change.word()] = position;
  }
  return image;
}

class RecordEntries {
 public:
  RecordEntries(const api::Core& core, RunBuilder& builder)
      : tables_(core.tables), hash_seed_(core.mapping->geometry().hash_seed), builder_(builder) {}

  Result<void> take(const log::Record& record) {
    if (record.kind == log::Kind::move_horizon || record.kind == log::Kind::forget_refunds)
      return {};
    bool has_spent_cell = false;
    for (std::span rest(record.changes, record.change_count); !rest.empty();) {
      const commit::Unit unit = rest.front().unit();
      size_t count = 1;
      while (count < rest.size() && rest[count].unit() == unit) ++count;
      const auto changes = rest.first(count);
      rest = rest.subspan(count);
      if (unit >= tables_.payments(0) && unit < tables_.payments(tables_.payment_buckets()))
        take_ids(record, read_written(changes, record.position.value));
      if (unit < tables_.hold(0) || unit >= tables_.hold(tables_.hold_cells())) continue;
      const HoldCell cell{HoldCell::kOnDisk, read_written(changes, record.position.value)};
      if (auto taken = take_cell(record, cell); !taken) return taken;
      has_spent_cell |= cell.state() == book::kSpentState;
    }
    for (const PaymentInfo& payment : book::read_payments(tables_, record))
      if (payment.executed && book::concerns_hold(payment) && payment.kind != PaymentKind::hold)
        take_hold_step(payment, has_spent_cell && book::hold_id_of(payment) == payment.id);
    return {};
  }

 private:
  void add(const book::SpillWords& words) { builder_.add(book::SpillEntry(words.data())); }

  void take_ids(const log::Record& record, const commit::CellImage& bucket) {
    for (uint32_t i = 0; i < commit::kIdEntriesMax; ++i) {
      if (bucket.value[book::word_of(i, book::kIdAnswer)] == 0) continue;
      book::IdForm form = book::whole_form_of(bucket, i, commit::kIdEntriesMax);
      if (bucket.word_version[book::word_of(i, book::kIdLow)] == 0) {
        // Only the answer is new. If a move of slots has written it, an earlier record has it too.
        const auto payments = book::read_payments(tables_, record);
        if (payments.empty()) continue;
        form.take(payments.back().id.value);
      }
      add(book::encode_spilled_id(form, book::answer_of(bucket, i)));
    }
  }

  Result<void> take_cell(const log::Record& record, HoldCell cell) {
    const auto is_written = [&](uint32_t word) { return cell.image.word_version[word] != 0; };
    if (cell.state() == book::kRefundsState) {
      refunded_positions_[cell.image.value[book::kHoldKey + 1]] = cell.image.value[book::kHoldKey];
    } else if (cell.is_open() && is_written(book::kHoldContent)) {
      open_holds_[book::hash_spilled_cell(HoldKey::of(cell), hash_seed_)] = cell.image;
    } else if (cell.is_spillable() && !is_written(book::kHoldContent)) {
      return {};  // take_hold_step() has the rest of the cell
    } else if (!is_written(book::kHoldInfo)) {
      if (auto completed = complete_sums(record, cell); !completed) return completed;
    }
    if (cell.is_spillable()) add(book::encode_spilled_cell(cell, hash_seed_));
    return {};
  }

  // Does nothing if the hold was placed before the gap. A hold whose cell is spent leaves no entry.
  void take_hold_step(const PaymentInfo& step, bool is_spent) {
    const HoldKey key = HoldKey::of_hold(book::hold_id_of(step));
    const auto open = open_holds_.find(book::hash_spilled_cell(key, hash_seed_));
    if (open == open_holds_.end()) return;
    commit::CellImage& image = open->second;
    image.value[book::kHoldAmount] = static_cast<uint64_t>(step.hold.amount);
    image.value[book::kHoldCaptured] = static_cast<uint64_t>(step.hold.captured);
    const HoldState state = book::hold_state_after(step);
    if (state == HoldState::open) return;
    image.value[book::kHoldInfo] = book::with_state(image.value[book::kHoldInfo], state);
    image.word_version[book::kHoldInfo] = step.position.value;
    image.value[book::kHoldEndedMs] = static_cast<uint64_t>(step.time_ms);
    if (!is_spent) add(book::encode_spilled_cell({HoldCell::kOnDisk, image}, hash_seed_));
    open_holds_.erase(open);
  }

  // Release 0.2 wrote the key of refunded sums only with a payment's first refund.
  Result<void> complete_sums(const log::Record& record, HoldCell& cell) {
    if (cell.last_change() == 0) return {};
    const auto payments = book::read_payments(tables_, record);
    if (payments.empty() || payments.front().kind != PaymentKind::refund ||
        payments.front().linked || book::concerns_hold(payments.front()))
      return {};
    const uint64_t id_hash = HoldKey::of_refunds({.id = payments.front().related}).words[1];
    const auto position = refunded_positions_.find(id_hash);
    if (position == refunded_positions_.end())
      return base::error_of(Code::past_missing, "the first refund of a payment is before the gap");
    cell.image.value[book::kHoldInfo] = book::kRefundsState;
    cell.image.value[book::kHoldKey] = position->second;
    cell.image.value[book::kHoldKey + 1] = id_hash;
    return {};
  }

  const book::Tables& tables_;
  const uint64_t hash_seed_;
  RunBuilder& builder_;
  std::unordered_map<uint64_t, commit::CellImage> open_holds_;  // by the hash of the key
  std::unordered_map<uint64_t, uint64_t> refunded_positions_;   // by the hash of the ID
};

}  // namespace

Result<void> rebuild_runs(past::Timeline& timeline, book::SpillRange gap,
                          const std::function<bool()>& must_stop) {
  const past::Range records{Position{gap.after}.lsn() + 1, Position{gap.until}.lsn()};
  if (!timeline.has(records) || timeline.end().lsn() < records.last)
    return base::error_of(Code::past_missing, "the archive lacks records from LSN " +
                                                  std::to_string(records.first) + " to " +
                                                  std::to_string(records.last));
  const auto storage = journal::DirectoryStorage::open(book::id_runs_path(timeline.directory()));
  if (!storage) return storage.error();
  const api::Core& core = timeline.core();
  RunBuilder builder(core.store, {});
  RecordEntries entries(core, builder);
  Result<void> done;
  uint64_t written = gap.after;
  auto read = timeline.read(records, [&](const log::Record& record) {
    const uint64_t position = record.position.value;
    done = entries.take(record);
    if (done && builder.size() >= kEntriesInPiece && position < gap.until)
      done = builder.write(**storage, "rebuild", {std::exchange(written, position), position}, -1);
    if (done && position % kRebuiltBetweenLooks == 0 && must_stop()) done = Code::wait_cancelled;
    return static_cast<bool>(done);
  });
  if (!read) return read;
  if (!done) return done;
  return builder.write(**storage, "rebuild", {written, gap.until}, -1);
}

}  // namespace casbook::spill
