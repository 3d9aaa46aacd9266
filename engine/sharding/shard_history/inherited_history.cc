// The GroupHistory of a removed group. Its items are in this book's log, in their original order.
#include <numeric>

#include "base/assert.h"
#include "base/error.h"
#include "protocol/inheritance.h"
#include "shard_history/history_export.h"

namespace casbook::sharding {

namespace {

uint64_t original_lsn_of(const InheritedRecord& record) { return Position{record.position}.lsn(); }

class InheritedHistory final : public GroupHistory {
 public:
  InheritedHistory(const TimedHistory& search, uint32_t group) : search_(search), group_(group) {}

  Result<void> open() {
    if (const auto found = find_inherited_records(search_.core(), group_))
      records_ = {found->first.lsn(), found->last.lsn()};
    if (!search_.history.timeline().has(records_)) return gap();
    bool has_end = false;
    auto done = read(make_tag(group_, ExportTag::extent), records_,
                     [&](uint64_t, const InheritedRecord& record) {
                       has_end = record.kind == InheritedRecord::Kind::end;
                       (has_end ? end_ : behind_gap_) = record;
                       return true;
                     });
    return !done || has_end ? done : gap();
  }

  Result<PastPayments> find_uses(const ExternalId& id, const IsEnough&) override {
    PastPayments uses{.may_have_more = unbroken_after() != 0};
    const auto done = read(make_tag(group_, ExportTag::payment_id, id), records_,
                           [&](uint64_t, const InheritedRecord& record) {
                             for (const PastPayment& use : record.payment)
                               if (use.id == id && book::has_own_id(use.as_info()))
                                 uses.payments.insert(uses.payments.begin(), use);
                             return true;
                           });
    return done ? Result(uses) : done.error();
  }

  Result<book::OwnershipHistory> answer(const ListOwnership& request) override {
    if (auto found = find_opening(request.account); !found) return found.error();
    book::OwnershipHistory ownership{{}, unbroken_after(), unbroken_after()};
    const uint64_t tag = make_tag(group_, ExportTag::slot, slot_of(AccountId{request.account}));
    const auto done = read(tag, records_, [&](uint64_t, const InheritedRecord& record) {
      if (record.handover.lsn > std::max(opened_lsn_, unbroken_after()))
        ownership.add(group_, record.handover);
      return true;
    });
    return done ? Result(ownership) : done.error();
  }

  Result<PastPayments> answer(const ReadLines& request) override {
    if (auto found = find_opening(request.account); !found) return found.error();
    const uint64_t tag = make_tag(group_, ExportTag::available, request.account);
    const bool meets_gap = request.after < unbroken_after();
    if (meets_gap && !request.is_newest_first) return gap();
    const auto first = find_after(tag, std::max(request.after, unbroken_after()));
    const auto beyond = first ? find_after(tag, request.until) : first;
    if (!beyond) return beyond.error();
    const history::Range records{first->lsn, beyond->lsn - 1};
    auto page = request.is_newest_first ? read_backward(tag, records, request.count)
                                        : read_forward(tag, records, request.count);
    if (page && meets_gap && page->payments.empty()) return gap();
    if (page) page->may_have_more |= meets_gap;
    return page;
  }

  Result<TimeCut> answer(const FindCut& request) override {
    if (auto found = find_opening(request.account); !found) return found.error();
    if (unbroken_after() != 0 && request.time_ms <= behind_gap_.time_ms) return gap();
    const auto later = find_first(
        make_tag(group_, ExportTag::available, request.account),
        [&](const InheritedRecord& record) { return record.time_ms >= request.time_ms; });
    return later ? Result(TimeCut{original_lsn_of(later->record) - 1}) : later.error();
  }

  // Without a later change a balance is zero, because the group was drained.
  Result<PastBalance> answer(const ReadPastBalance& request) override {
    if (auto found = find_opening(request.account); !found) return found.error();
    if (request.lsn < unbroken_after()) return gap();
    PastBalance balance;
    for (const uint32_t word : {book::kHeld, book::kAvailable}) {
      const auto later =
          find_after(make_tag(group_, ExportTag{word}, request.account), request.lsn);
      if (!later) return later.error();
      const InheritedRecord& record = later->record;
      balance.position = record.position - 1;
      const size_t line =
          record.payment.empty() ? SIZE_MAX : record.payment[0].find_line(request.account);
      if (line < record.before.size())
        (word == book::kHeld ? balance.held : balance.available) = record.before[line][word];
    }
    return balance;
  }

 private:
  struct Found {
    uint64_t lsn;  // in this book
    InheritedRecord record;
  };

  Result<void> find_opening(const ExternalId& account) {
    opened_lsn_ = 0;
    return read(make_tag(group_, ExportTag::opening, account), records_,
                [this](uint64_t, const InheritedRecord& record) {
                  opened_lsn_ = original_lsn_of(record);
                  return false;
                });
  }

  // A gap before the opening of an account hides nothing of it.
  uint64_t unbroken_after() const {
    const uint64_t behind = original_lsn_of(behind_gap_);
    return behind <= opened_lsn_ ? 0 : behind - 1;
  }

  Error gap() const {
    return base::error_of(Code::past_missing, "a part of the history of the removed group " +
                                                  std::to_string(group_) + " is missing");
  }

  Result<void> read(uint64_t tag, history::Range records,
                    const std::function<bool(uint64_t lsn, const InheritedRecord&)>& sink) const {
    Result<void> decoded;
    const auto done =
        search_.read(history::key_of_tag(tag), records, [&](const log::Record& record) {
          if (std::ranges::count(book::list_inherited_tags(record), tag) == 0) return true;
          const auto item = read_inherited_item(record);
          const auto stored =
              item ? decode_inherited_record(item->inherited_record) : Code::damaged;
          if (!stored) decoded = stored.error();
          return stored && sink(record.position.lsn(), *stored);
        });
    return done ? decoded : done;
  }

  // Bisects for the first record with the tag that `is_late`. Without one, it returns the end.
  // The first probe starts at the beginning, and is the only one for an account with few records.
  Result<Found> find_first(uint64_t tag,
                           const std::function<bool(const InheritedRecord&)>& is_late) const {
    constexpr int kRecordsPerProbe = 32;
    Found found{records_.last + 1, end_};
    for (history::Range rest = records_, upper = rest; !rest.is_empty();
         upper = {std::midpoint(rest.first, rest.last), rest.last}) {
      rest.last = upper.first - 1;
      int early = 0;
      const auto done = read(tag, upper, [&](uint64_t lsn, const InheritedRecord& record) {
        if (is_late(record)) {
          found = {lsn, record};
          return false;
        }
        rest = {lsn + 1, upper.last};
        return ++early < kRecordsPerProbe;
      });
      if (!done) return done.error();
      if (early != 0 && early < kRecordsPerProbe) break;
    }
    return found;
  }

  Result<Found> find_after(uint64_t tag, uint64_t original_lsn) const {
    return find_first(
        tag, [&](const InheritedRecord& record) { return original_lsn_of(record) > original_lsn; });
  }

  // Returns false, and adds nothing, if the page is full.
  static bool add_line(PastPayments& page, const PastPayment& payment, size_t count) {
    CASBOOK_ASSERT(count != 0);
    page.may_have_more =
        page.payments.size() >= count && page.payments.back().position != payment.position;
    if (!page.may_have_more) page.payments.push_back(payment);
    return !page.may_have_more;
  }

  Result<PastPayments> read_forward(uint64_t tag, history::Range records, size_t count) const {
    PastPayments page;
    const auto done = read(tag, records, [&](uint64_t, const InheritedRecord& record) {
      return record.kind != InheritedRecord::Kind::payment ||
             add_line(page, record.payment[0], count);
    });
    return done ? Result(page) : done.error();
  }

  // The slices grow while they have few lines, and shrink if one has too many.
  Result<PastPayments> read_backward(uint64_t tag, history::Range records, size_t count) const {
    PastPayments page;
    for (uint64_t size = count; !records.is_empty();) {
      size = std::min(size, records.count());
      const auto slice = read_forward(tag, {records.last + 1 - size, records.last}, 4 * count);
      if (!slice) return slice.error();
      if (slice->may_have_more) {
        size /= 2;
        continue;
      }
      for (auto line = slice->payments.rbegin(); line != slice->payments.rend(); ++line)
        if (!add_line(page, *line, count)) return page;
      records.last -= size;
      size *= 2;
    }
    return page;
  }

  const TimedHistory search_;
  const uint32_t group_;
  history::Range records_{1, 0};
  InheritedRecord behind_gap_;  // for the last gap
  InheritedRecord end_;
  uint64_t opened_lsn_ = 0;  // of the account of the request, if it is known
};

}  // namespace

Result<std::unique_ptr<GroupHistory>> open_inherited_history(const TimedHistory& search,
                                                             uint32_t group) {
  auto history = std::make_unique<InheritedHistory>(search, group);
  if (auto opened = history->open(); !opened) return opened.error();
  return std::unique_ptr<GroupHistory>(std::move(history));
}

}  // namespace casbook::sharding
