#include "service/history/known_ids.h"

#include <set>

#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "book/ids/file_payment_ids.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "history/timeline.h"
#include "log/log_reader.h"

namespace casbook::service {

PaymentId id_of_form(const book::IdForm& form) {
  if (form.kind == book::kDigestKind) return {};
  if (form.kind != book::kUlidKind)
    return {ExternalId::of_words(static_cast<ExternalId::Kind>(form.kind), form.bytes, form.words)};
  constexpr std::string_view kUlidDigits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
  __extension__ using Bits = unsigned __int128;
  Bits bits = Bits{form.words[1]} << 64 | form.words[0];
  std::string text(26, '0');
  for (size_t i = text.size(); i-- > 0; bits >>= 5)
    text[i] = kUlidDigits[static_cast<size_t>(bits & 31)];
  return *PaymentId::parse(text);
}

Result<void> name_digests(const std::shared_ptr<api::Core>& core, std::span<ScannedId> items) {
  const auto take_names = [&](const log::Record& record) {
    const auto answered = std::ranges::equal_range(
        items, record.position, {}, [](const ScannedId& item) { return item.answer.position; });
    for (const PaymentInfo& payment : book::read_payments(core->tables, record)) {
      book::IdForm form{};
      form.take(payment.id.value);
      for (ScannedId& item : answered)
        if (item.id.empty() && item.digest == form.words[0]) item.id = payment.id.value.text();
    }
    return true;
  };
  std::set<uint64_t> past_lsns;
  const auto record = std::make_unique<log::Record>();
  for (const ScannedId& item : items) {
    if (!item.id.empty()) continue;
    if (log::fetch(core->store, item.answer.position.lsn(), *record) == log::Fetch::got)
      take_names(*record);
    else
      past_lsns.insert(item.answer.position.lsn());
  }
  if (past_lsns.empty()) return {};
  history::Timeline timeline(core);
  if (auto opened = timeline.open(); !opened) return opened;
  history::Selection wanted;
  for (const uint64_t lsn : past_lsns)
    if (timeline.has({lsn, lsn})) wanted.add({lsn, lsn});
  auto read = timeline.read(std::move(wanted), take_names);
  return read || read.error().code == Code::past_missing ? Result<void>() : read;
}

Result<book::PayerSlot> find_slot_of_id(const api::Core& core, const PaymentId& id) {
  const book::SlotHead head = book::SlotTable(core.store).head();
  book::PayerSlot slot;
  while (head.is_placed() && slot != kSlotCount) {
    const auto use =
        core.ids.find(id, {slot.value_or(kSlotCount), head.placed, book::IdScope::kOthers});
    if (book::is_unreadable(use)) return book::spill_unreadable();
    if (!use) break;
    slot = slot ? kSlotCount : book::slot_in_content(use->content);
  }
  return slot;
}

Result<void> scan_ids(
    const api::Core& core,
    const std::function<void(const book::IdForm&, const book::IdAnswer&)>& visit) {
  const auto pass_on = [&](const book::SpillEntry& entry) {
    visit(entry.form(), book::answer_of(entry));
  };
  // An id can be both in the table and on disk.
  const uint64_t seed = core.mapping->geometry().hash_seed;
  const bool may_spill = book::can_spill(core.store);
  std::vector<std::pair<uint64_t, uint64_t>> in_table;
  (void)!book::scan_tables(core.store, {0, UINT64_MAX}, [&](const book::SpillEntry& entry) {
    if (entry.is_id()) pass_on(entry);
    if (may_spill) in_table.emplace_back(entry.position(), entry.hash(seed));
    return Result<void>();
  });
  std::ranges::sort(in_table);
  const auto visited = book::visit_spilled(core.store, 0, [&](const book::SpillEntry& entry) {
    if (entry.is_id() &&
        !std::ranges::binary_search(in_table, std::pair(entry.position(), entry.hash(seed))))
      pass_on(entry);
  });
  return visited ? Result<void>() : visited.error();
}

Result<bool> read_executed(const std::shared_ptr<api::Core>& core, Position from,
                           const std::function<bool(const PaymentInfo&)>& visit) {
  bool goes_on = true;
  const auto take = [&](const log::Record& record) {
    for (const PaymentInfo& payment : book::read_payments(core->tables, record))
      if (payment.executed) goes_on &= visit(payment);
    return goes_on;
  };
  const uint64_t end = log::log_end(core->store);
  const bool is_ring_only = from == Position{};
  uint64_t lsn = is_ring_only ? log::log_floor(core->store) : from.lsn();
  const auto record = std::make_unique<log::Record>();
  for (; lsn < end && goes_on; ++lsn) {
    if (log::fetch(core->store, lsn, *record) == log::Fetch::got)
      take(*record);
    else if (!is_ring_only)
      break;
  }
  if (lsn >= end || !goes_on) return false;
  history::Timeline timeline(core);
  if (auto opened = timeline.open(); !opened) return opened.error();
  bool has_gap = false;
  for (const history::Range& run : std::vector(timeline.runs())) {
    has_gap |= run.first > lsn;
    const history::Range range{std::max(run.first, lsn), std::min(run.last, end - 1)};
    const auto read = timeline.read(range, take);
    if (!read && read.error().code != Code::past_missing) return read.error();
    has_gap |= !read;
    if (!goes_on) break;
  }
  return has_gap;
}

Result<FileTags> list_file_tags(const std::shared_ptr<api::Core>& core) {
  constexpr size_t kTagsMax = 16'384;
  FileTags tags;
  const auto add = [&tags](book::ShortTag tag, Position position) {
    if (tags.size() >= kTagsMax && !tags.contains(tag)) tag = kAnyFile;
    uint64_t& first = tags.try_emplace(tag, UINT64_MAX).first->second;
    first = std::min(first, position.lsn());
  };
  std::vector<Position> hashed;
  const auto scanned = scan_ids(*core, [&](const book::IdForm& form, const book::IdAnswer& answer) {
    if (const auto tag = form.find_file_tag()) add(*tag, {answer.position});
    const bool may_be_paid = answer.code == 0 || answer.code == book::kCrossing;
    if (may_be_paid && form.kind == book::kUuidKind && book::may_be_hashed_id(id_of_form(form)))
      hashed.push_back({answer.position});
  });
  if (!scanned) return scanned.error();
  if (hashed.empty()) return tags;
  std::ranges::sort(hashed);
  size_t keyed = 0;
  // What cannot be read counts as a payment of any file.
  (void)!read_executed(core, hashed.front(), [&](const PaymentInfo& payment) {
    if (payment.user_data[1] != 0 && std::ranges::binary_search(hashed, payment.position)) {
      add(book::shorten_tag(payment.user_data[0]), payment.position);
      keyed += book::may_be_hashed_id(payment.id);
    }
    return payment.position < hashed.back();
  });
  if (keyed < hashed.size()) add(kAnyFile, hashed.front());
  return tags;
}

}  // namespace casbook::service
