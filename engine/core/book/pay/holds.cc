#include "book/pay/holds.h"

#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_check.h"
#include "book/pay/attempt_floors.h"
#include "book/spill/spill_state.h"
#include "log/growth.h"
#include "log/log_reader.h"

namespace casbook::book {

using base::Mutant;
using commit::Outcome;
using commit::WriteSet;

namespace {

// Returns the value that `set` is going to write into a word, if it writes that word.
std::optional<uint64_t> find_planned(const WriteSet& set, Unit unit, uint32_t word) {
  const uint64_t where = commit::make_where(unit, word, commit::Mode::set);
  const auto entries = set.entries();
  // The entries are sorted, and those of holds come last.
  size_t end = entries.size();
  while (end > 0 && entries[end - 1].where > where) --end;
  if (end == 0 || entries[end - 1].where != where) return std::nullopt;
  return entries[end - 1].b;
}

struct CellWord {
  uint64_t value;
  uint64_t cell_version;
};

// Works like commit::read_word(), but returns the version of the whole cell.
CellWord read_cell_word(log::LogWriter& writer, Unit unit, uint32_t word) {
  commit::Cell& cell = writer.store().cell(unit);
  const uint64_t state = cell.state.load_acquire();  // [release]
  const uint64_t value = cell.word(word).lo.load_relaxed();
  base::acquire_fence();  // [lock]
  if (!commit::is_reference(state) && cell.state.load_relaxed() == state) return {value, state};
  commit::CellImage image;
  commit::read_cell(writer.store(), writer.executor(), unit, word + 1, image);
  return {image.value[word], image.version};
}

}  // namespace

void Holds::put(WriteSet& set, const HoldCell& cell, uint32_t word, uint64_t value) const {
  const uint64_t version = base::mutated(Mutant::hold_read_late)
                               ? table_.read(cell.index).image.version
                               : cell.image.version;
  set.amend(tables_.hold(cell.index), word, version, value, cell.image.value[word]);
}

bool Holds::is_taken_in(const WriteSet& set, const HoldCell& cell) const {
  const auto planned = set.entries_of(tables_.hold(cell.index));
  return !planned.empty() && planned.front().word() == kHoldInfo;
}

Result<HoldCell> Holds::take_cell(WriteSet& set, const HoldKey& key, const HoldCell& home,
                                  Room room) {
  CASBOOK_ASSERT(table_.count() != 0);
  bool has_met_spillable = false;
  const uint32_t doublings = table_.doublings();
  const auto is_usable = [&](const HoldCell& cell) {
    if (room == Room::of_crossings && cell.index % 8 == 0) return false;
    has_met_spillable |= cell.is_spillable();
    // Otherwise a due hold would keep its cell until a payment needs its money.
    if (cell.is_open() && is_due(cell)) (void)try_end(cell, HoldState::expired);
    return table_.is_free(cell) && !is_taken_in(set, cell);
  };
  if (HoldCell cell; const auto at = table_.find_room(key, cell, is_usable)) {
    for (uint32_t word = 0; word < kReach; ++word)
      if (cell.image.value[word] != 0) put(set, cell, word, 0);
    const uint64_t reach =
        find_planned(set, tables_.hold(home.index), kReach).value_or(home.image.value[kReach]);
    put(set, home, kReach, commit::Reach{reach}.including(*at).word);
    return cell;
  }
  if (has_met_spillable && urge_spill(writer_, tables_)) return awaiting_spill();
  return log::refuse_for_room(
      writer_, arena::GrowingTable::holds, doublings,
      "the table of holds and refunds is full: enlarge it with casbook resize --holds");
}

uint32_t Holds::relink(WriteSet& set, uint32_t account, uint32_t index, Link link,
                       uint32_t to) const {
  if (index >= table_.count()) return 0;  // damage, which fsck names
  const Unit unit = index == 0 ? tables_.profile(account) : tables_.hold(index);
  const uint32_t word = index == 0 ? uint32_t{kHolds} : uint32_t{kHoldLinks};
  const CellWord read = read_cell_word(writer_, unit, word);
  const uint64_t links = find_planned(set, unit, word).value_or(read.value);
  const uint64_t shift = link == Link::older ? 32 : 0;
  set.amend(unit, word, read.cell_version,
            (links & ~(uint64_t{UINT32_MAX} << shift)) | uint64_t{to} << shift, links);
  return static_cast<uint32_t>(links >> shift);
}

uint64_t Holds::due_after(std::chrono::milliseconds ttl) const {
  if (ttl == kHoldForever) return kNeverDue;
  // The hold was due in the group that it comes from, so no restart may make it valid here.
  if (ttl.count() <= 0) return static_cast<uint64_t>(std::min(age_.durable_ms(), age_.now_ms()));
  return static_cast<uint64_t>(age_.now_ms() + ttl.count() + 1);  // one more: age is rounded down
}

void Holds::add_open(WriteSet& set, const HoldCell& cell, const NewHold& hold) const {
  const ExternalId& id = hold.payment.id().value;
  const Posting& debit = hold.payment.postings()[0];
  const uint32_t account = debit.account.index;
  const uint32_t newest = relink(set, account, 0, Link::older, cell.index);
  put(set, cell, kHoldInfo, hold_info(HoldState::open, id, account, hold.payee_group));
  put(set, cell, kHoldAmount, static_cast<uint64_t>(debit.amount + hold.captured));
  put(set, cell, kHoldLinks, uint64_t{newest} << 32);
  put(set, cell, kHoldDue, due_after(hold.ttl));
  if (hold.captured != 0) put(set, cell, kHoldCaptured, static_cast<uint64_t>(hold.captured));
  put(set, cell, kHoldContent, hold.content);
  const uint64_t code = hold.payment.code() | uint64_t{hold.user_tag} << 32;
  if (code != 0) put(set, cell, kHoldCode, code);
  put(set, cell, kHoldPlacedMs, static_cast<uint64_t>(hold.date_ms));
  for (uint32_t i = 0; i < id.words().size(); ++i)
    if (id.words()[i] != 0) put(set, cell, kHoldKey + i, id.words()[i]);
  relink(set, account, newest, Link::newer, cell.index);
}

Result<void> Holds::add_id_text(WriteSet& set, const PaymentId& id, Room room) {
  if (!id.value.has_digest()) return {};
  uint64_t words[kPaymentIdBytesMax / sizeof(uint64_t)] = {};
  id.value.long_text().copy(reinterpret_cast<char*>(words), sizeof words);
  for (uint32_t part = 0; part < count_id_text_cells(id.value.size()); ++part) {
    const HoldKey key = HoldKey::of_id_text(id, part);
    HoldCell home;
    // An earlier hold with this ID may have left the cell. It is written again, so that a commit
    // that has found it free conflicts with this one.
    Result<HoldCell> cell = table_.find(key, home);
    if (cell->index == 0 || is_taken_in(set, *cell)) cell = take_cell(set, key, home, room);
    if (!cell) return cell.error();
    put(set, *cell, kHoldInfo, key.kind);
    for (uint32_t i = 0; i < kIdTextWords; ++i)
      put(set, *cell, kIdText + i, words[part * kIdTextWords + i]);
    for (uint32_t i = 0; i < key.words.size(); ++i) put(set, *cell, kHoldKey + i, key.words[i]);
  }
  return {};
}

void Holds::add_update(WriteSet& set, const HoldCell& hold, const HoldCell& after,
                       std::optional<std::chrono::milliseconds> ttl) const {
  CASBOOK_ASSERT(hold.is_open());
  // This word is always written, so that the commit depends on the cell.
  put(set, hold, kHoldCaptured, after.image.value[kHoldCaptured]);
  if (after.amount() != hold.amount()) put(set, hold, kHoldAmount, after.image.value[kHoldAmount]);
  if (ttl) put(set, hold, kHoldDue, due_after(*ttl));
  if (!after.is_open())
    add_end(set, hold, static_cast<HoldState>(after.state()), static_cast<int64_t>(set.time_ms()));
}

void Holds::add_end(WriteSet& set, const HoldCell& hold, HoldState state, int64_t date_ms) const {
  // The same commit may have ended a neighbour.
  const uint64_t links = find_planned(set, tables_.hold(hold.index), kHoldLinks)
                             .value_or(hold.image.value[kHoldLinks]);
  const auto older = static_cast<uint32_t>(links >> 32);
  const auto newer = static_cast<uint32_t>(links);
  put(set, hold, kHoldEndedMs, static_cast<uint64_t>(date_ms));
  put(set, hold, kHoldInfo, with_state(hold.image.value[kHoldInfo], state));
  relink(set, hold.account(), older, Link::newer, newer);
  relink(set, hold.account(), newer, Link::older, older);
}

// The commit accepts any version of the account. No limit applies, since the money is its own.
void Holds::add_return(WriteSet& set, const HoldCell& hold, HoldState state,
                       std::string_view user) const {
  const int64_t date_ms = base::wall_clock_ms();
  const bool is_expiry = state == HoldState::expired;
  const bool is_move = state == HoldState::moved;
  set.describe(is_expiry ? commit::Kind::hold_expiry : commit::Kind::hold_void, date_ms);
  set.add(tables_.account(hold.account()), kAvailable, hold.held(), INT64_MIN, INT64_MAX);
  set.add(tables_.account(hold.account()), kHeld, -hold.held(), 0, INT64_MAX);
  add_end(set, hold, state, date_ms);
  if (is_move) put(set, hold, kHoldInfo, kSpentState);
  Payment back(table_.id_of(hold));
  const HoldEffect effect = effect_of_return(hold);
  back.add(posting_of(effect));
  back.code(hold.code()).user(user);
  PaymentContent content;
  content.take(back);
  const PaymentTerms terms{is_expiry ? PaymentKind::hold_expiry
                           : is_move ? PaymentKind::hold_move
                                     : PaymentKind::hold_void};
  note_payment(set, back, content, 0, {terms, effect});
}

Result<void> Holds::check_return(const HoldCell& hold) const {
  const uint64_t available =
      commit::peek_word(writer_.store(), tables_.account(hold.account()), kAvailable).value;
  Result<void> fits = judge_return(hold, static_cast<Amount>(available));
  // If another session has ended the hold meanwhile, its money was counted twice.
  if (!fits && table_.read(hold.index).image.version != hold.image.version) return {};
  return fits;
}

Result<bool> Holds::try_end(const HoldCell& hold, HoldState state, std::string_view user) {
  if (hold.account() >= tables_.account_count() || !hold.has_sound_amounts()) return Code::damaged;
  SlotCheck slots(writer_.store(), tables_);
  slots.begin();
  if (auto admitted = slots.admit_money(hold.account()); !admitted) return admitted.error();
  WriteSet set;
  add_return(set, hold, state, user);
  slots.add_in_any_book(set);
  base::fault_point(base::FaultPoint::payment_planned);
  const Outcome outcome = writer_.commit(set).outcome;
  if (outcome == Outcome::conflict) return false;
  if (outcome == Outcome::refused) {
    if (auto fits = check_return(hold); !fits) return fits.error();
    return Code::amount_overflow;
  }
  if (outcome != Outcome::committed) return failure_of(writer_.store(), outcome);
  base::fault_point(base::FaultPoint::payment_committed);
  return true;
}

Result<HoldInfo> Holds::void_hold(const PaymentId& id, std::string_view user, PayerSlot slot) {
  if (const char* defect = defect_of_user(user)) return base::bad_argument(defect);
  // Progress: another round follows a commit on the account's holds, this one's or another's.
  for (bool has_ended_it = false;;) {
    const auto found = table_.recall_hold(id, slot);
    if (!found) return found.error();
    const HoldCell& hold = *found;
    const Result<void> allowed = judge_void(hold, id);
    // Report hold_ended only if this group still owns the account's slot.
    if (!allowed && allowed.error().code != Code::hold_ended) return allowed.error();
    SlotCheck slots(writer_.store(), tables_);
    slots.begin();
    const auto admitted = slots.admit_money(hold.account());
    if (!admitted && !has_ended_it) return admitted.error();
    if (table_.read(hold.index).image.version != hold.image.version) continue;
    if (!allowed) return allowed.error();
    if (!hold.is_open()) {
      HoldInfo info = table_.describe(hold, 0);
      if (id.value.has_digest()) info.id = id;
      return info;
    }
    if (is_stamp_stale(writer_, tables_, id)) return stale_stamp_error(writer_.store());
    const auto ended =
        is_due(hold) ? try_end(hold, HoldState::expired) : try_end(hold, HoldState::voided, user);
    if (!ended) return ended.error();
    has_ended_it = *ended;
    slot = table_.slot_of_hold(hold);
  }
}

Result<bool> Holds::expire_first_due(uint32_t account) {
  if (table_.count() == 0 || account >= tables_.account_count()) return false;
  const int64_t age_ms = age_.now_ms();
  HoldCell due{};
  // A std::function stores two captured references without allocating.
  const bool is_sound = table_.visit_open(account, [&age_ms, &due](const HoldCell& hold) {
    if (hold.is_due(age_ms)) due = hold;
    return due.index == 0;
  });
  if (!is_sound) return Code::damaged;
  if (due.index == 0) return false;
  const auto ended = try_end(due, HoldState::expired);
  return ended ? Result<bool>(true) : ended;
}

Result<bool> Holds::expire_if_due(uint32_t cell, int64_t age_ms) {
  // Progress: as in void_hold().
  for (HoldCell hold = table_.read(cell); hold.is_due(age_ms); hold = table_.read(cell)) {
    Result<bool> ended = try_end(hold, HoldState::expired);
    if (!ended || *ended) return ended;
  }
  return false;
}

Result<uint64_t> Holds::expire_all_due() {
  const int64_t age_ms = age_.now_ms();
  uint64_t count = 0;
  std::optional<Error> failure;
  table_.visit_all([&](const HoldCell& hold) {
    if (!hold.is_due(age_ms)) return true;
    const Result<bool> ended = expire_if_due(hold.index, age_ms);
    count += ended && *ended;
    if (ended || is_slot_refusal(ended.error())) return true;  // The account's group expires it.
    if (ended.error().code == Code::not_admitted)
      return false;  // A lost payment may have captured it.
    failure = ended.error();
    return failure->code == Code::amount_overflow;
  });
  if (failure) return *failure;
  return count;
}

Result<void> Holds::forget_refunds(Position before) {
  if (table_.count() == 0) return {};
  if (before.value > log::last_position(writer_.store()).value + 1)
    return base::bad_argument("the position is after the end of the log");
  // Progress: a conflict means that another session raised the floor.
  for (;;) {
    const HoldCell head = table_.read(0);
    if (head.image.value[kRefundFloor] >= before.value) return {};
    WriteSet set;
    set.describe(commit::Kind::forget_refunds, base::wall_clock_ms());
    put(set, head, kRefundFloor, before.value);
    const Outcome outcome = writer_.commit(set).outcome;
    if (outcome == Outcome::committed) return {};
    if (outcome != Outcome::conflict) return failure_of(writer_.store(), outcome);
  }
}

}  // namespace casbook::book
