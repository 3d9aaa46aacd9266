#include "shard_history/history_export.h"

#include <bitset>

#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/shown_payments.h"
#include "protocol/inheritance.h"

namespace casbook::sharding {

namespace {

constexpr size_t kItemsPerPage = 8192;
constexpr uint64_t kRecordsPerPage = 200'000;

// Refunded sums can change after slots have come back, and a restore replaces records.
uint64_t find_edition(const commit::Store& store) {
  const book::SlotTable table(store);
  uint64_t edition = commit::peek_word(store, table.unit(0), book::kAdmission).version;
  for (uint32_t group = 1; group <= kGroupsMax; ++group)
    edition =
        std::max(edition, commit::peek_word(store, table.unit(group), book::kLastAttempt).version);
  return edition + 1;
}

class HistoryExporter {
 public:
  HistoryExporter(history::Timeline& timeline, ExportPage& page)
      : core_(timeline.core()), page_(page) {
    for (uint32_t group = 1; group <= kGroupsMax; ++group)
      if (const auto records = find_inherited_records(core_, group))
        if (const history::Range range{records->first.lsn(), records->last.lsn()};
            timeline.has(range))
          inherited_[group] = range;
  }

  void add_gap(const history::Gap& gap) {
    number_ = (gap.last_lsn + 1) * kItemsPerRecord;
    add_item({InheritedRecord::Kind::gap, gap.last_lsn + 1, gap.behind_ms},
             {make_tag(group_, ExportTag::extent)});
  }

  Result<void> add(const log::Record& record) {
    number_ = record.position.lsn() * kItemsPerRecord + 1;
    InheritedRecord inherited{InheritedRecord::Kind::opening, record.position.value,
                              record.time_ms};
    if (record.kind == log::Kind::open_account) add_openings(record, inherited);
    if (auto item = read_inherited_item(record);
        item && inherited_[item->group].has(record.position.lsn()))
      page_.items.emplace_back(std::move(*item)).number = number_++;
    inherited.kind = InheritedRecord::Kind::handover;
    for (const book::Handover& handover : table_.list_handovers(record)) {
      inherited.handover = handover;
      if (had_accounts_in(handover.slot))
        add_item(inherited, {make_tag(group_, ExportTag::slot, handover.slot)});
      else
        ++number_;  // The later numbers stay the same if a transit account is opened there.
    }
    for (PaymentInfo& payment : book::read_payments(core_.tables, record))
      if (auto added = add_payment(record, payment); !added) return added;
    return {};
  }

  void add_end(Position end) {
    number_ = (end.lsn() + 1) * kItemsPerRecord - 1;
    add_item({InheritedRecord::Kind::end, end.value}, {make_tag(group_, ExportTag::extent)});
  }

 private:
  bool had_accounts_in(uint32_t slot) {
    if (!used_slots_) {
      used_slots_.emplace();
      for (uint64_t i = 0, count = core_.accounts.accounts_opened(); i < count; ++i)
        used_slots_->set(slot_of(AccountId{core_.accounts.id_at(i)}));
    }
    return used_slots_->test(slot);
  }

  void add_item(const InheritedRecord& inherited, std::vector<uint64_t> tags) {
    page_.items.push_back({number_++, group_, std::move(tags), encode(inherited)});
  }

  void add_openings(const log::Record& record, const InheritedRecord& inherited) {
    for (const log::Change& change : std::span(record.changes, record.change_count))
      if (const uint64_t account = core_.tables.account_of(change.unit());
          account != UINT64_MAX && change.word() == book::kTraits)
        add_item(inherited, {make_tag(group_, ExportTag::opening, core_.accounts.id_at(account))});
  }

  Result<void> add_payment(const log::Record& record, PaymentInfo& payment) {
    const bool is_shown = book::is_step_of_crossing(core_.tables, record)
                              ? book::hide_internal_hold(payment)
                              : !book::is_step_of_move(core_.tables, record, payment);
    auto described = describe_past(core_, payment);
    if (!described) return described.error();
    if (auto added = add_refund_facts(core_, record, *described); !added) return added;
    InheritedRecord inherited{
        is_shown ? InheritedRecord::Kind::payment : InheritedRecord::Kind::internal_step,
        record.position.value, record.time_ms};
    std::vector<uint64_t> tags;
    if (is_shown) tags.push_back(make_tag(group_, ExportTag::payment_id, payment.id.value));
    for (const PastPayment::Line& line : described->lines) {
      const commit::Unit unit =
          core_.tables.account(payment.postings[inherited.before.size()].account.index);
      auto& before = inherited.before.emplace_back();
      for (const uint32_t word : {book::kAvailable, book::kHeld}) {
        const log::Change* const change = book::find_change(record, unit, word);
        if (!change || line.is_remote) continue;
        before[word] = static_cast<Amount>(change->old_value);
        tags.push_back(make_tag(group_, ExportTag{word}, line.account));
      }
    }
    inherited.payment.push_back(std::move(*described));
    if (!tags.empty()) add_item(inherited, std::move(tags));
    return {};
  }

  const api::Core& core_;
  ExportPage& page_;
  const book::SlotTable table_{core_.store};
  const uint32_t group_ = table_.own_group();
  std::map<uint32_t, history::Range> inherited_;  // the valid copies that this book has, by group
  std::optional<std::bitset<kSlotCount>> used_slots_;
  uint64_t number_ = 0;
};

}  // namespace

uint64_t make_tag(uint32_t group, ExportTag what, uint32_t slot) {
  const uint64_t words[] = {group, static_cast<uint64_t>(what), slot};
  return base::hash_bytes(words, sizeof words);
}

uint64_t make_tag(uint32_t group, ExportTag what, const ExternalId& id) {
  const ExternalId canonical = id.canonical();
  return base::hash_bytes(canonical.words().data(), sizeof(canonical.words()),
                          make_tag(group, what, static_cast<uint32_t>(canonical.kind())));
}

Result<ExportPage> read_history_export(history::BookHistory& history,
                                       const ReadHistoryExport& request) {
  history::Timeline& timeline = history.timeline();
  const book::SlotTable table(timeline.core().store);
  ExportPage page{find_edition(timeline.core().store)};
  if (table.head().move.phase != book::MovePhase::none ||
      std::ranges::count(table.states(), table.own_group(), &book::SlotState::group) != 0)
    return base::bad_argument("the group has slots");
  if (history.is_fetching() || history.end().value < table.version())
    return base::error_of(Code::backpressure, "the leader does not have all of its history yet");
  const uint64_t first = std::max<uint64_t>(request.first_lsn, 1);
  history::Range records{1, 0};
  for (const history::Range& run : timeline.runs())
    if (records.is_empty()) records = history::intersect(run, {first, history.end().lsn()});
  HistoryExporter writer(timeline, page);
  for (const history::Gap& gap : history.list_gaps()) {
    page.missing_records += gap.last_lsn + 1 - gap.first_lsn;
    if (gap.first_lsn <= first && first <= gap.last_lsn) writer.add_gap(gap);
  }
  Result<void> added;
  const auto read = timeline.read(records, [&](const log::Record& record) {
    const uint64_t lsn = record.position.lsn();
    added = writer.add(record);
    page.next_lsn = lsn == history.end().lsn() ? 0 : lsn + 1;
    return added && page.items.size() < kItemsPerPage && lsn < records.first + kRecordsPerPage;
  });
  if (!read || !added) return read ? added.error() : read.error();
  if (page.next_lsn == 0) writer.add_end(history.end());
  return page;
}

}  // namespace casbook::sharding
