#include "book/accounts/hold_table.h"

#include <vector>

#include "base/error.h"
#include "base/hash.h"
#include "base/id_spelling.h"
#include "base/inlining.h"
#include "book/accounts/slot_check.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "commit/fresh_cells.h"

namespace casbook::book {

PaymentId HoldCell::id() const {
  std::array<uint64_t, 5> words;
  std::copy_n(image.value + kHoldKey, words.size(), words.begin());
  const uint64_t info = image.value[kHoldInfo];
  return {ExternalId::of_words(static_cast<ExternalId::Kind>(info >> 8 & 0xff),
                               static_cast<uint8_t>(info >> 16), words)};
}

HoldKey HoldKey::of_hold(const PaymentId& id) {
  if (id.value.kind() != ExternalId::Kind::text || base::is_canonical_text(id.value))
    return {id.value.words(), static_cast<uint64_t>(id.value.kind())};
  const ExternalId canonical = id.value.canonical();
  return {canonical.words(), static_cast<uint64_t>(canonical.kind())};
}

// The position separates payments that reuse an ID. The ID separates the payments of one list.
HoldKey HoldKey::of_refunds(const PaymentInfo& payment) {
  const HoldKey id = of_hold(payment.id);
  return {{payment.position.value, base::hash_bytes(&id, sizeof id)}, 0};
}

// Unlike its position, the time of a payment is the same for all groups.
HoldKey HoldKey::of_moved_refunds(const PaymentInfo& payment, uint64_t name) {
  const uint64_t words[] = {of_refunds(payment).words[1], static_cast<uint64_t>(payment.time_ms),
                            name};
  return {{kMovedRefundsKey + (name >> kPrintBits), base::hash_bytes(words, sizeof words)}, 0};
}

HoldKey HoldKey::of_id_text(const PaymentId& id, uint32_t part) {
  return {id.value.words(), kIdTextState + part};
}

HoldKey HoldKey::of(const HoldCell& cell) {
  const uint64_t* const words = cell.image.value + kHoldKey;
  const auto with_all_words = [words](uint64_t of_kind) {
    return HoldKey{{words[0], words[1], words[2], words[3], words[4]}, of_kind};
  };
  if (cell.state() >= kIdTextState && cell.state() < kFileBlockState)
    return with_all_words(cell.state());
  if (cell.state() < kRefundsState) {
    const uint64_t info = cell.image.value[kHoldInfo];
    const uint64_t kind = info >> 8 & 0xff;
    return base::is_canonical_text(kind, info >> 16 & 0xff, words) ? with_all_words(kind)
                                                                   : of_hold(cell.id());
  }
  return {{cell.image.value[kHoldKey], cell.image.value[kHoldKey + 1]},
          cell.state() == kRefundsState ? 0 : cell.state()};
}

void HoldTable::read_unit(Unit unit, commit::CellImage& image) const {
  if (executor_)
    commit::read_cell(store_, *executor_, unit, kHoldWords, image);
  else
    commit::peek_cell(store_, unit, kHoldWords, image);
}

HoldCell HoldTable::read(uint32_t index) const {
  HoldCell cell;  // Clearing its image would take as long as reading it.
  cell.index = index;
  if (index < count())
    read_unit(tables_.hold(index), cell.image);
  else
    cell.image = {};
  return cell;
}

uint64_t HoldTable::hash_of(const HoldKey& key) const {
  return hash_spilled_cell(key, store_.mapping().geometry().hash_seed);
}

[[CASBOOK_FLATTEN]] uint32_t HoldTable::probe(uint64_t hash, commit::Probe at) const {
  const uint64_t first_count = store_.mapping().first_cells(arena::CellTable::holds).count - 1;
  return 1 + static_cast<uint32_t>(commit::draw_cell(hash, at, first_count));
}

void HoldTable::put_reach(const HoldKey& key, commit::Probe at, uint64_t version) const {
  const HoldCell home = read(probe(hash_of(key)));
  commit::put_word(store_, tables_.hold(home.index), kReach,
                   commit::Reach{home.image.value[kReach]}.including(at).word, version);
}

PayerSlot HoldTable::slot_of_account(uint32_t account) const {
  if (account >= tables_.account_count()) return std::nullopt;
  const uint64_t traits = commit::peek_word(store_, tables_.account(account), kTraits).value;
  return traits & kNamed ? PayerSlot(slot_in_traits(traits)) : std::nullopt;
}

PayerSlot HoldTable::slot_of_hold(const HoldCell& hold) const {
  return hold.is_internal() ? slot_in_content(hold.image.value[kHoldContent])
                            : slot_of_account(hold.account());
}

HoldTable::Filter HoldTable::in_slot(PayerSlot slot) const {
  if (!slot) return {};
  return
      [this, own = *slot](const HoldCell& hold) { return slot_of_hold(hold).value_or(own) == own; };
}

HoldCell HoldTable::find(const HoldKey& key, HoldCell& home, const Filter& accepts) const {
  // The home is read first. Every key that it knows is then in a part that this thread sees.
  const uint64_t hash = hash_of(key);
  home.index = probe(hash);
  if (home.index < count())
    read_unit(tables_.hold(home.index), home.image);
  else
    home.image = {};
  HoldCell cell;
  const auto has_key = [&](commit::Probe at) {
    if (at.part == 0 && at.step == 0) {
      cell = home;
    } else {
      cell.index = probe(hash, at);
      read_unit(tables_.hold(cell.index), cell.image);
    }
    return cell.state() != 0 && HoldKey::of(cell) == key && (!accepts || accepts(cell));
  };
  if (!commit::Reach{home.image.value[kReach]}.search(doublings(), has_key)) cell = {};
  return cell;
}

HoldCell HoldTable::find(const HoldKey& key, const Filter& accepts) const {
  HoldCell home;
  return find(key, home, accepts);
}

Result<HoldCell> HoldTable::recall(const HoldKey& key, HoldCell& home,
                                   const Filter& accepts) const {
  const HoldCell in_table = find(key, home, accepts);
  if (in_table.index != 0) return in_table;
  const auto search =
      find_spilled(store_, {hash_of(key)}, [&key, &accepts](const SpillEntry& entry) {
        return !entry.is_id() && HoldKey::of(cell_of(entry)) == key &&
               (!accepts || accepts(cell_of(entry)));
      });
  if (!search) return search.error();
  if (search->entry.empty()) return in_table;
  return cell_of(SpillEntry(search->entry.data()));
}

Result<HoldCell> HoldTable::recall(const HoldKey& key, const Filter& accepts) const {
  HoldCell home;
  return recall(key, home, accepts);
}

Result<HoldCell> HoldTable::recall_hold(const PaymentId& id, PayerSlot slot) const {
  const HoldKey key = HoldKey::of_hold(id);
  auto found = recall(key, in_slot(slot));
  const PayerSlot first = !slot && found && found->index != 0 ? slot_of_hold(*found) : std::nullopt;
  if (!first) return found;
  const auto other = recall(key, std::not_fn(in_slot(first)));
  if (!other) return other.error();
  return other->index == 0 ? found : refuse_shared_id(id);
}

Result<HoldCell> HoldTable::recall_captured(const PaymentId& id, const Payment& capture) const {
  for (const Posting& posting : postings_of(capture)) {
    if (posting.side != Side::debit) continue;
    auto found = recall(HoldKey::of_hold(id), in_slot(slot_of_account(posting.account.index)));
    if (!found || found->index != 0) return found;
  }
  return HoldCell{};
}

bool HoldTable::has_crossing(const PaymentId& id, PayerSlot slot) const {
  const HoldCell hold = find_crossing(id);
  return hold.is_internal() && (!slot || slot_of_hold(hold) == slot);
}

bool HoldTable::is_free(const HoldCell& cell, uint64_t ended_until) const {
  if (cell.is_spillable() &&
      cell.last_change() <= find_spilled_word(store_, tables_).load_relaxed())
    return true;
  if (cell.state() == kRefundsState) return cell.image.value[kHoldKey] < refund_floor();
  if (cell.state() == kDecisionState) {
    const auto source = static_cast<uint32_t>(cell.image.value[kHoldKey]);
    return cell.image.value[kHoldKey + 1] < SlotTable(store_).group_word(source, kSettled);
  }
  if (cell.state() >= kIdTextState && cell.state() < kFileBlockState) {
    // A commit that places the hold again also writes this cell, which was read before the hold.
    const HoldKey key{HoldKey::of(cell).words, static_cast<uint64_t>(ExternalId::Kind::text)};
    return find(key, [&](const HoldCell& hold) { return !is_free(hold, ended_until); }).index == 0;
  }
  if (cell.state() > kRefundsState) return cell.state() == kSpentState;
  return !cell.is_open() && cell.image.word_version[kHoldInfo] <= ended_until;
}

void HoldTable::visit_all(const Visit& visit) const {
  for (uint32_t index = 1; index < count(); ++index) {
    // Relaxed: every acknowledged commit has left its version or its lock in the cell.
    if (store_.cell(tables_.hold(index)).state.load_relaxed() == 0) continue;
    const HoldCell cell = read(index);
    if (cell.state() != 0 && !visit(cell)) return;
  }
}

HoldCell HoldTable::read_link(uint32_t account, uint32_t index) const {
  if (index != 0) return read(index);
  HoldCell profile{};
  read_unit(tables_.profile(account), profile.image);
  profile.image.value[kHoldLinks] = profile.image.value[kHolds];
  profile.image.word_version[kHoldContent] = 0;
  return profile;
}

bool HoldTable::visit_open(uint32_t account, const Visit& visit) const {
  // The most recently visited holds. One commit placed them all, so they share a position.
  uint64_t position = 0;
  uint32_t cells[kLinkedPostingsMax];
  size_t cell_count = 0;
  HoldCell at = read_link(account, 0);
  // Progress: each hold has one predecessor, and the walk starts over only after a commit on the
  // ring.
  while (at.newer() != 0) {
    const HoldCell next = read(at.newer());
    if (read_link(account, at.index).image.version != at.image.version) {
      at = read_link(account, 0);
      continue;
    }
    if (!next.is_open() || next.account() != account || next.older() != at.index ||
        next.placed() < at.placed())
      return false;
    at = next;
    if (at.placed() < position) continue;
    if (at.placed() > position) cell_count = 0;
    position = at.placed();
    if (std::count(cells, cells + cell_count, at.index) != 0) continue;
    if (cell_count == std::size(cells)) return false;
    cells[cell_count++] = at.index;
    if (!visit(at)) break;
  }
  return true;
}

PaymentId HoldTable::id_of(const HoldCell& hold) const {
  const PaymentId digest = hold.id();
  const uint32_t bytes = hold.image.value[kHoldInfo] >> 16 & 0xff;
  if (bytes <= kIdBytesMax || bytes > kPaymentIdBytesMax) return digest;
  uint64_t words[kPaymentIdBytesMax / sizeof(uint64_t)];
  for (uint32_t part = 0; part < count_id_text_cells(bytes); ++part) {
    const HoldCell cell = find(HoldKey::of_id_text(digest, part));
    if (cell.index == 0) return digest;
    std::copy_n(cell.image.value + kIdText, kIdTextWords, words + size_t{part} * kIdTextWords);
  }
  const auto id = PaymentId::parse({reinterpret_cast<const char*>(words), bytes});
  return id && *id == digest ? *id : digest;
}

HoldInfo HoldTable::describe(const HoldCell& cell, int64_t age_ms) const {
  const commit::CellImage& image = cell.image;
  const auto number = [&](uint32_t word) { return static_cast<int64_t>(image.value[word]); };
  const uint64_t traits =
      cell.account() < tables_.account_count()
          ? commit::peek_word(store_, tables_.account(cell.account()), kTraits).value
          : 0;
  HoldInfo info{.id = id_of(cell),
                .account = {cell.account(), static_cast<uint32_t>(traits & kLedgerMask)},
                .state = static_cast<HoldState>(cell.state()),
                .amount = cell.amount(),
                .captured = cell.captured(),
                .code = cell.code(),
                .placed_ms = number(kHoldPlacedMs),
                .ended_ms = cell.is_open() ? 0 : number(kHoldEndedMs),
                .placed = {cell.placed()},
                .ended = {cell.is_open() ? 0 : image.word_version[kHoldInfo]}};
  if (cell.is_open() && image.value[kHoldDue] < kNeverDue)
    info.remaining = std::chrono::milliseconds(number(kHoldDue) - age_ms);
  return info;
}

Result<void> carry_holds(const commit::Store& from, const commit::Store& to, uint64_t ended_until) {
  const Tables old_tables(from), tables(to);
  commit::Executor executor(from);
  const HoldTable old(from, old_tables, &executor), table(to, tables);
  HoldCell head = old.read(0);
  head.image.value[kDoublings] = 0;
  commit::put_cell(to, tables.hold(0), head.image);
  std::vector<uint32_t> moved;
  bool fits = true;
  old.visit_all([&](HoldCell cell) {
    if (old.is_free(cell, ended_until)) return true;
    const HoldKey key = HoldKey::of(cell);
    HoldCell place;
    const auto at =
        table.find_room(key, place, [](const HoldCell& other) { return other.state() == 0; });
    fits = at.has_value();
    if (!fits) return false;
    moved.resize(old.count());  // The table may grow during a trial copy.
    moved[cell.index] = place.index;
    cell.image.count = kReach;  // The reach belongs to the cell, and does not move with the hold.
    commit::put_cell(to, tables.hold(place.index), cell.image);
    table.put_reach(key, *at, cell.image.word_version[kHoldInfo]);
    return true;
  });
  if (!fits)
    return base::bad_argument(
        "holds: the limit is too small for the holds and refunds that the book contains. Give a "
        "larger --holds");
  const auto relink = [&](Unit unit, uint32_t word) {
    const uint64_t links = commit::peek_word(to, unit, word).value;
    const auto now = [&](uint64_t index) { return index < moved.size() ? moved[index] : 0; };
    commit::put_word(to, unit, word, uint64_t{now(links >> 32)} << 32 | now(links & UINT32_MAX), 0);
  };
  table.visit_all([&](const HoldCell& cell) {
    if (!cell.is_open() || cell.account() >= tables.account_count()) return true;
    relink(tables.hold(cell.index), kHoldLinks);
    if (cell.older() == 0) relink(tables.profile(cell.account()), kHolds);
    return true;
  });
  return {};
}

}  // namespace casbook::book
