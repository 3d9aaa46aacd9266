#include "service/history/known_ids.h"

#include "api/payment_search.h"
#include "api/refusal.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "history/timeline.h"
#include "log/log_reader.h"
#include "service/history/file_payment_ids.h"

namespace casbook::service {

namespace {

// The table keeps a ULID as its 128 bits.
ExternalId id_of_form(const book::IdForm& form) {
  if (form.kind != book::kUlidKind)
    return ExternalId::of_words(static_cast<ExternalId::Kind>(form.kind), form.bytes, form.words);
  constexpr std::string_view kUlidDigits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
  __extension__ using Bits = unsigned __int128;
  Bits bits = Bits{form.words[1]} << 64 | form.words[0];
  std::string text(26, '0');
  for (size_t i = text.size(); i-- > 0; bits >>= 5)
    text[i] = kUlidDigits[static_cast<size_t>(bits & 31)];
  return *ExternalId::parse(text);
}

}  // namespace

std::vector<uint64_t> LocalKnownIds::hash_contents(const Payment& payment) {
  book::PaymentContent content;
  content.take(payment);
  if (!book::SlotTable(core_->store).head().is_placed()) return {content.hash()};
  return {content.hash(), book::placed_content(core_->store, core_->tables, payment)};
}

Result<Position> LocalKnownIds::find_position(const PaymentId& id) {
  const api::Lookup known(
      api::read_in(*core_, book::look_up(core_->store, core_->tables, core_->ids, id)));
  if (known.is_unknown()) return known.error();
  return known.is_found() ? known->position : Position{};
}

Result<Position> LocalKnownIds::scan(const WantedIds&,
                                     const std::function<void(const KnownId&)>& visit) {
  Position oldest;
  const auto pass_on = [&](const book::SpillEntry& entry) {
    const book::IdAnswer answer = book::answer_of(entry);
    if (oldest == Position{} || answer.position < oldest.value) oldest = {answer.position};
    visit({.id = {id_of_form(entry.form())},
           .content = answer.content,
           .position = {answer.position},
           .time_ms = answer.time_ms,
           .is_executed = answer.code == 0 || answer.code == book::kCrossing});
  };
  // An id can be both in the table and on disk.
  const uint64_t seed = core_->mapping->geometry().hash_seed;
  const bool may_spill = book::can_spill(core_->store);
  std::vector<std::pair<uint64_t, uint64_t>> in_table;
  (void)!book::scan_tables(core_->store, {0, UINT64_MAX}, [&](const book::SpillEntry& entry) {
    if (entry.is_id()) pass_on(entry);
    if (may_spill) in_table.emplace_back(entry.position(), entry.hash(seed));
    return Result<void>();
  });
  std::ranges::sort(in_table);
  const auto visited = book::visit_spilled(core_->store, 0, [&](const book::SpillEntry& entry) {
    if (entry.is_id() &&
        !std::ranges::binary_search(in_table, std::pair(entry.position(), entry.hash(seed))))
      pass_on(entry);
  });
  return visited ? Result(oldest) : visited.error();
}

Result<SkippedGap> LocalKnownIds::read_payments(Position from, const std::unordered_set<uint64_t>&,
                                                const PaymentVisitor& visit) {
  bool goes_on = true;
  const auto take = [&](const log::Record& record) {
    for (const PaymentInfo& payment : book::read_payments(core_->tables, record))
      if (payment.executed) goes_on &= visit(payment);
    return goes_on;
  };
  const uint64_t end = log::log_end(core_->store);
  const bool is_ring_only = from == Position{};
  uint64_t lsn = is_ring_only ? log::log_floor(core_->store) : from.lsn();
  const auto record = std::make_unique<log::Record>();
  for (; lsn < end && goes_on; ++lsn) {
    if (log::fetch(core_->store, lsn, *record) == log::Fetch::got)
      take(*record);
    else if (!is_ring_only)
      break;
  }
  if (lsn >= end || !goes_on) return SkippedGap{};
  history::Timeline timeline(core_);
  if (auto opened = timeline.open(); !opened) return opened.error();
  SkippedGap gap;
  for (const history::Range& run : std::vector(timeline.runs())) {
    if (run.first > lsn) gap.last_lsn = run.first - 1;
    const history::Range range{std::max(run.first, lsn), std::min(run.last, end - 1)};
    const auto read = timeline.read(range, take);
    if (!read && read.error().code != Code::past_missing) return read.error();
    if (!read) gap.last_lsn = range.last;
    if (!goes_on) break;
  }
  return gap;
}

Result<FileTags> LocalKnownIds::list_files() {
  constexpr size_t kTagsMax = 16'384;
  FileTags tags;
  const auto add = [&tags](uint64_t tag, Position position) {
    if (tags.size() >= kTagsMax && !tags.contains(tag)) tag = kAnyFile;
    uint64_t& first = tags.try_emplace(tag, UINT64_MAX).first->second;
    first = std::min(first, position.lsn());
  };
  std::vector<Position> hashed;
  const auto scanned = scan({}, [&](const KnownId& known) {
    if (const auto file = find_file_in_id(known.id)) add(tag_of_file(*file), known.position);
    if (known.is_executed && may_be_hashed_id(known.id)) hashed.push_back(known.position);
  });
  if (!scanned) return scanned.error();
  if (hashed.empty()) return tags;
  std::ranges::sort(hashed);
  size_t keyed = 0;
  // What cannot be read counts as a payment of any file.
  (void)!read_payments(hashed.front(), {}, [&](const PaymentInfo& payment) {
    if (payment.user_data[1] != 0 && std::ranges::binary_search(hashed, payment.position)) {
      add(payment.user_data[0], payment.position);
      keyed += may_be_hashed_id(payment.id);
    }
    return payment.position < hashed.back();
  });
  if (keyed < hashed.size()) add(kAnyFile, hashed.front());
  return tags;
}

}  // namespace casbook::service
