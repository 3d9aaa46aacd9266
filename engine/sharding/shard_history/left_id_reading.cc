#include "shard_history/left_id_reading.h"

#include "base/error.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "migration/formats/former_cells.h"
#include "protocol/inheritance.h"

namespace casbook::sharding {

namespace {

constexpr uint64_t kLeftIdsPerPage = 8192;

// Returns the position up to which IDs may have expired in this book, or 0.
Result<Position> find_expiry_horizon(history::Timeline& timeline) {
  Position horizon{timeline.core().ids.reuse_horizon()};
  const uint64_t first = timeline.runs().front().first;
  if (horizon.value != 0 || first > timeline.end().lsn()) return horizon;
  // Releases 0.2 and 0.3 left no trace in the cells when they lengthened a window.
  const auto take_layout = [&](log::Record&, const arena::FixedHeader& layout) {
    if (migration::has_finite_window(layout.geometry)) horizon = timeline.end();
    return false;
  };
  const auto read =
      timeline.read_unmoved(history::Selection(history::Range{first, first}), take_layout);
  return read ? Result(horizon) : read.error();
}

// An heir has the payments of a removed group, but not their entries. Of a payment that the payee's
// group has refused, it has only the void of the internal hold, whose ID is the payment's.
std::optional<MovedId> derive_inherited_id(const InheritedRecord& inherited) {
  if (inherited.payment.empty()) return std::nullopt;
  const PastPayment& payment = inherited.payment.front();
  const bool is_refused_crossing = inherited.kind == InheritedRecord::Kind::internal_step &&
                                   payment.kind == PaymentKind::hold_void;
  const bool is_of_payer = inherited.kind == InheritedRecord::Kind::payment &&
                           !payment.find_payer().is_remote && book::has_own_id(payment.as_info());
  if (!is_refused_crossing && !is_of_payer) return std::nullopt;
  const Code code = is_refused_crossing ? Code::payment_conflict : payment.refusal;
  MovedId id{.answer = {static_cast<uint8_t>(code), payment.time_ms, payment.position,
                        guess_placed_content(payment)}};
  id.form.take(book::mark_recorded_id({payment.id}).value);
  return id;
}

// Fills one page.
class LeftIdReader {
 public:
  LeftIdReader(history::BookHistory& history, const ReadLeftIds& request)
      : history_(history), request_(request), page_{.next = request.cursor} {
    for (const uint32_t slot : request.slots) slots_.set(slot % kSlotCount);
  }

  Result<LeftIds> read() {
    const auto done = request_.group == head_.group ? read_own() : read_inherited();
    if (!done) return done.error();
    std::ranges::stable_sort(page_.ids, std::greater(),
                             [](const MovedId& id) { return id.answer.position; });
    return std::move(page_);
  }

 private:
  void add(const MovedId& id) {
    if (slots_[book::slot_in_content(id.answer.content)]) page_.ids.push_back(id);
  }

  Result<void> read_own() {
    const auto horizon = find_expiry_horizon(timeline_);
    if (!horizon) return horizon.error();
    if (horizon->value != 0 && !page_.next.is_in_records) return read_entries(*horizon);
    const auto source = [this](RecordRange range, const RecordSink& sink) {
      return read_records({range.first.lsn(), range.last.lsn()}, sink);
    };
    return place_ids(core_.store, core_.tables, source,
                     {{commit::kFirstLsn}, {std::min(horizon->value, head_.placed)}},
                     [this](const auto& form, const auto& answer) { add({form, answer}); });
  }

  // The conversion has put the evicted IDs into the runs, which outlast a dropped history.
  Result<void> read_entries(Position horizon) {
    const auto take = [&](const book::SpillEntry& entry) {
      if (!entry.is_id() || entry.code() == book::kCrossing || entry.position() > horizon.value)
        return Result<void>();
      const MovedId id{entry.form(), book::answer_of(entry)};
      const uint64_t lsn = Position{entry.position()}.lsn();
      if (entry.position() > head_.placed)
        add(id);
      else if (!timeline_.has({lsn, lsn}))
        page_.slotless.push_back(id);
      return Result<void>();
    };
    const uint64_t pages = book::read_spill_figures(core_.store).ids / kLeftIdsPerPage + 1;
    const uint64_t first = page_.next.first_hash;
    const uint64_t last = first + std::min(UINT64_MAX / pages, UINT64_MAX - first);
    page_.next = {last + 1, last == UINT64_MAX};
    // A book that was converted without a journal has them in its table, until they are spilled.
    const uint64_t spilled = book::read_spill_state(core_.store, core_.tables).spilled;
    if (first == 0 && spilled < horizon.value)
      if (auto read = book::scan_tables(core_.store, {spilled, horizon.value}, take); !read)
        return read.error();
    const auto read = book::visit_spilled(core_.store, 0, take, book::HashRange{first, last});
    return read ? Result<void>() : read.error();
  }

  // Whether a removed group had a finite window is unknown, so all of its records count.
  Result<void> read_inherited() {
    const RecordRange range = find_inherited_records(core_, request_.group).value_or(RecordRange{});
    Result<void> decoded;
    const auto take = [&](const log::Record& record) {
      const auto item = read_inherited_item(record);
      if (!item || item->group != request_.group) return true;
      const auto inherited = decode_inherited_record(item->inherited_record);
      if (!inherited) decoded = inherited.error();
      if (const auto id = inherited ? derive_inherited_id(*inherited) : std::nullopt) add(*id);
      return static_cast<bool>(decoded);
    };
    const auto read = read_records({range.first.lsn(), range.last.lsn()}, take);
    return read ? decoded : read;
  }

  // Reads the newest of the wanted records that the cursor has not passed, and skips any gap.
  Result<void> read_records(history::Range wanted, const RecordSink& sink) {
    wanted = history::intersect(wanted, {1, page_.next.last_lsn});
    history::Range records{1, 0};
    for (const history::Range& run : timeline_.runs())
      if (const history::Range part = history::intersect(run, wanted); !part.is_empty())
        records = part;
    page_.next.last_lsn = 0;
    if (!wanted.is_empty() && history_.is_fetching())
      return base::error_of(Code::backpressure, "the leader does not have all of its history yet");
    if (records.is_empty()) return {};
    records.first = records.last + 1 - std::min(records.count(), kLeftIdsPerPage);
    page_.next.last_lsn = records.first - 1;
    return timeline_.read(records, sink);
  }

  history::BookHistory& history_;
  history::Timeline& timeline_ = history_.timeline();
  const ReadLeftIds& request_;
  const api::Core& core_ = timeline_.core();
  const book::SlotHead head_ = book::SlotTable(core_.store).head();
  SlotSet slots_;
  LeftIds page_;
};

}  // namespace

Result<LeftIds> read_left_ids(history::BookHistory& history, const ReadLeftIds& request) {
  return LeftIdReader(history, request).read();
}

}  // namespace casbook::sharding
