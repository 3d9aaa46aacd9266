#include "shard_history/left_id_reading.h"

#include "base/error.h"
#include "protocol/inheritance.h"
#include "spill/record_entries.h"

namespace casbook::sharding {

namespace {

constexpr uint64_t kLeftIdRecordsPerPage = 8192;

Result<void> read_unplaced_ids(history::Timeline& timeline, history::Range records,
                               const TakeId& take) {
  const auto source = [&](RecordRange, const RecordSink& sink) {
    return timeline.read(records, sink);
  };
  return place_ids(timeline.core().store, timeline.core().tables, source, {}, take);
}

Result<void> read_placed_ids(history::Timeline& timeline, history::Range records,
                             const TakeId& take) {
  spill::RecordEntries entries(timeline.core(), spill::RecordEntries::Scope::ids);
  Result<void> taken;
  const auto take_record = [&](log::Record& record, const arena::FixedHeader& layout) {
    taken = entries.take(record, layout);
    for (const book::SpillWords& words : entries.entries())
      if (const book::SpillEntry entry(words.data()); entry.code() != book::kCrossing)
        take(entry.form(), book::answer_of(entry));
    return static_cast<bool>(taken);
  };
  const auto read = timeline.read_unmoved(history::Selection(records), take_record);
  return read ? taken : read;
}

// An heir has the payments of a removed group, but not their entries.
Result<void> read_inherited_ids(history::Timeline& timeline, history::Range records, uint32_t group,
                                const TakeId& take) {
  Result<void> decoded;
  const auto read = timeline.read(records, [&](const log::Record& record) {
    const auto item = read_inherited_item(record);
    if (!item || item->group != group) return true;
    const auto inherited = decode_inherited_record(item->inherited_record);
    if (!inherited) decoded = inherited.error();
    if (!inherited || inherited->kind != InheritedRecord::Kind::payment)
      return static_cast<bool>(decoded);
    for (const PastPayment& payment : inherited->payment) {
      if (payment.find_payer().is_remote || !book::has_own_id(payment.as_info())) continue;
      book::IdForm form{};
      form.take(payment.id);
      take(form, {static_cast<uint8_t>(payment.refusal), payment.time_ms, payment.position,
                  guess_placed_content(payment)});
    }
    return true;
  });
  return read ? decoded : read;
}

// Whether a removed group had a finite window is unknown, so all of its records count.
history::Range find_expirable_records(const api::Core& core, uint32_t group) {
  if (group == book::SlotTable(core.store).own_group())
    return {1, Position{core.ids.reuse_horizon()}.lsn()};
  const auto inherited = find_inherited_records(core, group);
  return inherited ? history::Range{inherited->first.lsn(), inherited->last.lsn()}
                   : history::Range{1, 0};
}

}  // namespace

Result<LeftIds> read_left_ids(history::BookHistory& history, const ReadLeftIds& request) {
  history::Timeline& timeline = history.timeline();
  const history::Range wanted = history::intersect(
      find_expirable_records(timeline.core(), request.group), {1, request.last_lsn});
  LeftIds page;
  if (wanted.is_empty()) return page;
  if (history.is_fetching())
    return base::error_of(Code::backpressure, "the leader does not have all of its history yet");
  history::Range records{1, 0};
  for (const history::Range& run : timeline.runs())
    if (const history::Range part = history::intersect(run, wanted); !part.is_empty())
      records = part;
  if (records.is_empty()) return page;
  records.first = records.last + 1 - std::min(records.count(), kLeftIdRecordsPerPage);
  const book::SlotHead head = book::SlotTable(timeline.core().store).head();
  const uint64_t placed_lsn = Position{head.placed}.lsn();
  if (records.last > placed_lsn) records.first = std::max(records.first, placed_lsn + 1);

  SlotSet slots;
  for (const uint32_t slot : request.slots) slots.set(slot % kSlotCount);
  const TakeId take = [&](const book::IdForm& form, const book::IdAnswer& answer) {
    if (slots[book::slot_in_content(answer.content)]) page.ids.push_back({form, answer});
  };
  const auto read = request.group != head.group
                        ? read_inherited_ids(timeline, records, request.group, take)
                    : records.last > placed_lsn ? read_placed_ids(timeline, records, take)
                                                : read_unplaced_ids(timeline, records, take);
  if (!read) return read.error();
  std::ranges::reverse(page.ids);
  page.next_lsn = records.first - 1;
  return page;
}

}  // namespace casbook::sharding
