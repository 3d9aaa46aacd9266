#include "book/accounts/accounts.h"

#include <algorithm>
#include <cstring>

#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "book/accounts/account_cells.h"
#include "book/accounts/slot_check.h"
#include "commit/table_parts.h"
#include "log/growth.h"

namespace casbook::book {

using arena::GrowingTable;
using commit::CellImage;
using commit::Kind;
using commit::Outcome;
using commit::WriteSet;

namespace {

constexpr uint64_t kFrozenMask = kDebitsFrozen | kCreditsFrozen;

using base::bad_argument;

uint64_t pack_ledger(uint32_t scale, size_t name_bytes) {
  return 1 | uint64_t{scale} << 8 | uint64_t{name_bytes} << 16;
}

uint64_t traits_of(uint32_t ledger, const AccountLimits& limits, bool closed) {
  uint64_t traits = (ledger & kLedgerMask) | kOpened;
  if (closed) traits |= kClosed;
  if (limits.min_available) traits |= kHasMin | (*limits.min_available == 0 ? uint64_t{kMinIsZero} : 0);
  if (limits.max_available) traits |= kHasMax;
  return traits;
}

AccountLimits limits_of(uint64_t traits, const CellImage& profile) {
  AccountLimits limits = kNoLimits;
  if (traits & kHasMin) limits.min_available = static_cast<Amount>(profile.value[kMinAvailable]);
  if (traits & kHasMax) limits.max_available = static_cast<Amount>(profile.value[kMaxAvailable]);
  return limits;
}

static_assert(kAccountIdWords * sizeof(uint64_t) == kAccountIdBytesMax);

uint8_t count_id_bytes(const CellImage& profile) { return profile.value[kIdInfo] >> 16 & 0xff; }

// Precondition: if the id has more than 40 bytes, all words of the profile were read.
ExternalId id_of(const CellImage& profile) {
  const uint8_t bytes = count_id_bytes(profile);
  if (bytes > kAccountIdBytesMax) return {};
  if (bytes > kIdBytesMax) {
    uint64_t text[kAccountIdWords];
    for (uint32_t i = 0; i < kAccountIdWords; ++i) text[i] = profile.value[account_id_word(i)];
    const auto id = ExternalId::parse({reinterpret_cast<const char*>(text), bytes});
    return id && id->size() == bytes ? *id : ExternalId{};
  }
  std::array<uint64_t, 5> words;
  for (uint32_t i = 0; i < 5; ++i) words[i] = profile.value[kIdWords + i];
  return ExternalId::of_words(static_cast<ExternalId::Kind>(profile.value[kIdInfo] >> 8 & 0xff), bytes, words);
}

// A digest shows neither the slot nor the prefix of a long id, so it must not name that account.
bool is_same_account(const ExternalId& a, const ExternalId& b) {
  return a.has_digest() == b.has_digest() && a == b;
}

bool is_digest(std::string_view text) {
  return text.size() == kIdBytesMax && text.starts_with("long:") &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz234567", 5) == text.npos;
}

Result<void> check_limits(const AccountLimits& limits) {
  if (limits.min_available && limits.max_available && *limits.min_available > *limits.max_available)
    return bad_argument("max_available must not be less than min_available");
  return {};
}

// Every change of an account writes its traits, and a payment does so only if it closes the
// account.
bool was_changed_after(const CellImage& hot, std::optional<Position> position) {
  return position && hot.word_version[kTraits] > position->value;
}

Result<void> expect_in_force(const AccountChange& change, uint64_t traits,
                             const CellImage& profile) {
  const auto frozen = static_cast<Frozen>((traits & kFrozenMask) / kDebitsFrozen);
  if ((change.limits && *change.limits != limits_of(traits, profile)) ||
      (change.code && *change.code != profile.value[kIdInfo] >> 32) ||
      (change.frozen && *change.frozen != frozen))
    return Code::account_changed;
  return {};
}

// Returns the traits that name an account of a cluster.
Result<uint64_t> admit_new(const SlotCheck& slots, const AccountId& id) {
  if (id.value.text().starts_with(kTransitPrefix))
    return bad_argument("account IDs that begin with casbook:transit: are reserved");
  if (auto admitted = slots.admit_slot(slot_of(id)); !admitted) return admitted.error();
  return traits_of_name(name_of(id));
}

}  // namespace

uint64_t pack_id_info(const ExternalId& id, uint32_t code) {
  return 1 | static_cast<uint64_t>(id.kind()) << 8 | uint64_t{id.size()} << 16 |
         uint64_t{code} << 32;
}

AccountInfo decode_account(uint64_t traits, const CellImage& profile) {
  AccountInfo info;
  info.id = {id_of(profile)};
  info.account.ledger = static_cast<uint32_t>(traits & kLedgerMask);
  info.limits = limits_of(traits, profile);
  info.code = static_cast<uint32_t>(profile.value[kIdInfo] >> 32);
  info.user_data = {profile.value[kUserData], profile.value[kUserData + 1]};
  info.opened_ms = static_cast<int64_t>(profile.value[kOpenedMs]);
  info.closed = traits & kClosed;
  info.frozen = static_cast<Frozen>((traits & kFrozenMask) / kDebitsFrozen);
  return info;
}

LedgerInfo decode_ledger(uint32_t index, const CellImage& cell) {
  char name[kLedgerNameBytesMax + 1] = {};
  std::memcpy(name, &cell.value[kLedgerName], kLedgerNameBytesMax);
  const auto scale = static_cast<uint32_t>((cell.value[kLedgerInfo] >> 8) & 0xff);
  return LedgerInfo{index, name, scale, {cell.version}};
}

Error failure_of(const commit::Store& store, Outcome outcome) {
  const Code code = outcome == Outcome::sealed ? store.closed_code() : Code::backpressure;
  return {code, false, 0, 0, {}};
}

Accounts::Accounts(const commit::Store& store, const Tables& tables)
    : store_(store), tables_(tables) {}

void Accounts::read(Unit unit, uint32_t words, commit::Executor* executor,
                    CellImage& image) const {
  if (executor)
    commit::read_cell(store_, *executor, unit, words, image);
  else
    commit::peek_cell(store_, unit, words, image);
}

uint64_t Accounts::ledgers_opened() const {
  const uint64_t opened = commit::peek_word(store_, tables_.book(), kLedgersOpened).value;
  return std::min(opened, tables_.ledger_count());
}

uint64_t Accounts::accounts_opened() const {
  const uint64_t opened = commit::peek_word(store_, tables_.book(), kAccountsOpened).value;
  return std::min(opened, tables_.account_count());
}

Result<LedgerInfo> Accounts::ledger_at(uint32_t index) const {
  if (index >= tables_.ledger_count()) return Code::ledger_missing;
  CellImage image;
  commit::peek_cell(store_, tables_.ledger(index), 3, image);
  if (image.value[kLedgerInfo] == 0) return Code::ledger_missing;
  return decode_ledger(index, image);
}

Result<LedgerInfo> Accounts::find_ledger(std::string_view name) const {
  const uint64_t opened = ledgers_opened();
  for (uint32_t i = 0; i < opened; ++i) {
    auto ledger = ledger_at(i);
    if (ledger && ledger->name == name) return ledger;
  }
  std::string detail = "ledger " + base::quoted(name);
  for (uint32_t i = 0; i < opened; ++i) {
    const auto ledger = ledger_at(i);
    if (!ledger || strcasecmp(ledger->name.c_str(), std::string(name).c_str()) != 0) continue;
    detail += ". Names are case-sensitive, and the book has " + base::quoted(ledger->name);
    break;
  }
  return Error{Code::ledger_missing, false, 0, 0, detail};
}

Result<LedgerInfo> Accounts::open_ledger(log::LogWriter& writer, std::string_view name,
                                         uint32_t scale, int64_t now_ms) const {
  if (name.empty() || name.size() > kLedgerNameBytesMax)
    return bad_argument("ledger name " + base::quoted(name) + ": expected 1 to 16 bytes");
  for (const char c : name)
    if (c <= ' ' || c > '~')
      return bad_argument("ledger name " + base::quoted(name) +
                          ": expected printable ASCII without spaces");
  if (scale > kScaleMax)
    return bad_argument("scale " + std::to_string(scale) + ": expected 0 to 18");
  // Progress: a conflict means that another ledger or account was opened.
  for (;;) {
    CellImage book;
    commit::read_cell(store_, writer.executor(), tables_.book(), kLedgersOpened + 1, book);
    if (auto found = find_ledger(name)) {
      if (found->scale == scale) return found;
      return Error{Code::ledger_exists, false, 0, 0,
                   "ledger " + std::string(name) + " has scale " + std::to_string(found->scale)};
    }
    const uint64_t index = book.value[kLedgersOpened];
    const uint32_t doublings = store_.mapping().count_doublings(GrowingTable::ledgers);
    if (index >= tables_.ledger_count())
      return log::refuse_for_room(writer, GrowingTable::ledgers, doublings,
                   "the table of ledgers is full: enlarge it with casbook resize --ledgers");
    CellImage cell;
    commit::read_cell(store_, writer.executor(), tables_.ledger(index), 3, cell);
    uint64_t words[2] = {};
    std::memcpy(words, name.data(), name.size());
    WriteSet set;
    set.describe(Kind::open_ledger, now_ms);
    set.set(tables_.book(), kLedgersOpened, book.version, index + 1, index);
    set.set(tables_.ledger(index), kLedgerInfo, cell.version, pack_ledger(scale, name.size()), 0);
    set.set(tables_.ledger(index), kLedgerName, cell.version, words[0], 0);
    set.set(tables_.ledger(index), kLedgerName + 1, cell.version, words[1], 0);
    const auto result = writer.commit(set);
    if (result.outcome == Outcome::committed)
      return LedgerInfo{static_cast<uint32_t>(index), std::string(name), scale,
                        {result.position}};
    if (result.outcome != Outcome::conflict) return failure_of(store_, result.outcome);
  }
}

struct Accounts::Place {
  uint64_t index = UINT64_MAX;  // of the account that has the id
  bool has_room = false;
  Unit bucket = 0;              // where it goes else
  uint32_t entry = 0;
  CellImage image;
};

ExternalId Accounts::id_at(uint64_t index) const {
  if (index >= tables_.account_count()) return {};
  CellImage profile;
  commit::peek_cell(store_, tables_.profile(index), kMinAvailable, profile);
  if (count_id_bytes(profile) > kIdBytesMax)
    commit::peek_cell(store_, tables_.profile(index), kProfileWords, profile);
  return id_of(profile);
}

uint32_t Accounts::hash_identity(uint64_t index) const {
  if (index >= tables_.account_count()) return 0;
  const uint64_t traits = commit::peek_word(store_, tables_.account(index), kTraits).value;
  if (!(traits & kOpened) || (traits & kLedgerMask) >= tables_.ledger_count()) return 0;
  CellImage ledger;
  commit::peek_cell(store_, tables_.ledger(traits & kLedgerMask), 3, ledger);
  const ExternalId id = id_at(index).canonical();
  const uint64_t seed =
      base::hash_bytes(ledger.value, 3 * sizeof(uint64_t), static_cast<uint64_t>(id.kind()));
  const uint64_t hash = base::hash_bytes(id.words().data(), sizeof(id.words()), seed);
  return std::max(static_cast<uint32_t>(hash), 1U);
}

uint64_t Accounts::hash_of(const ExternalId& id) const {
  const ExternalId canonical = id.canonical();
  return base::hash_bytes(canonical.words().data(), sizeof(canonical.words()),
                          store_.mapping().geometry().hash_seed + static_cast<uint64_t>(canonical.kind()));
}

// New entries go to the newest part of the directory. All openings write the book's cell, so two of
// them conflict even if they choose different parts.
Accounts::Place Accounts::locate(const ExternalId& id, commit::Executor* executor) const {
  const uint64_t hash = hash_of(id);
  const uint32_t newest = store_.mapping().count_doublings(GrowingTable::accounts);
  Place place = locate_in_part(id, hash, newest, executor);
  for (uint32_t part = newest; part-- > 0 && place.index == UINT64_MAX;)
    place.index = locate_in_part(id, hash, part, executor).index;
  return place;
}

Accounts::Place Accounts::locate_in_part(const ExternalId& id, uint64_t hash, uint32_t part,
                                         commit::Executor* executor) const {
  Place place;
  const auto [first, buckets] =
      commit::find_part(store_.mapping().first_cells(arena::CellTable::directory).count, part);
  const uint64_t home = base::reduce(hash, buckets);
  const uint64_t chain = std::min<uint64_t>(kDirectoryChainMax, buckets);
  for (uint64_t k = 0; k < chain; ++k) {
    place.bucket = tables_.directory(first + (home + k) % buckets);
    read(place.bucket, 2 * kDirectoryEntries, executor, place.image);
    for (uint32_t i = 0; i < kDirectoryEntries; ++i) {
      const uint64_t account_1 = place.image.value[2 * i + 1];
      if (account_1 == 0) {
        place.has_room = true;
        place.entry = i;
        return place;
      }
      if (place.image.value[2 * i] == hash && is_same_account(id_at(account_1 - 1), id)) {
        place.index = account_1 - 1;
        return place;
      }
    }
  }
  return place;
}

Result<Account> Accounts::find(const AccountId& id) const {
  const uint64_t index = locate(id.value, nullptr).index;
  if (index == UINT64_MAX)
    return Error{Code::account_missing, false, 0, 0, "account " + base::quoted(id.value.text())};
  const uint64_t traits = commit::peek_word(store_, tables_.account(index), kTraits).value;
  return Account{static_cast<uint32_t>(index), static_cast<uint32_t>(traits & kLedgerMask)};
}

Result<AccountInfo> Accounts::info(Account account) const {
  if (account.index >= tables_.account_count()) return Code::account_missing;
  const Unit hot = tables_.account(account.index);
  commit::WordImage flags = commit::peek_word(store_, hot, kTraits);
  CellImage profile;
  // Both of one moment: every change of the limits writes the flags. Progress: another round means
  // that they changed meanwhile.
  for (;;) {
    commit::peek_cell(store_, tables_.profile(account.index), kProfileWords, profile);
    const commit::WordImage again = commit::peek_word(store_, hot, kTraits);
    if (again.version == flags.version) break;
    flags = again;
  }
  const uint64_t traits = flags.value;
  if (!(traits & kOpened)) return Code::account_missing;
  auto ledger = ledger_at(static_cast<uint32_t>(traits & kLedgerMask));
  if (!ledger) return Code::damaged;
  AccountInfo info = decode_account(traits, profile);
  info.account = {account.index, ledger->index};
  info.ledger = ledger->name;
  info.scale = ledger->scale;
  info.position = {std::max(profile.version, flags.version)};
  return info;
}

Result<Account> Accounts::confirm_same(uint64_t index, const AccountOptions& options,
                                       uint32_t ledger) const {
  const Account account{static_cast<uint32_t>(index), ledger};
  auto existing = info(account);
  if (!existing) return existing.error();
  const char* field = existing->account.ledger != ledger     ? "ledger"
                      : existing->limits != options.limits   ? "limits"
                      : existing->code != options.code       ? "code"
                      : existing->user_data != options.user_data ? "user data"
                      : existing->closed                     ? "closed"
                                                             : nullptr;
  if (!field) return account;
  return Error{Code::account_exists, false, 0, 0,
               "account " + existing->id.value.text() + " differs in: " + field};
}

Result<Account> Accounts::open(log::LogWriter& writer, const AccountId& id,
                               const AccountOptions& options, int64_t now_ms,
                               uint64_t cluster_traits) const {
  if (id.value.kind() == ExternalId::Kind::none) return bad_argument("the account ID is missing");
  if (id.value.size() > kAccountIdBytesMax) return AccountId::parse(id.value.long_text()).error();
  if (auto ok = check_limits(options.limits); !ok) return ok.error();
  auto ledger = find_ledger(options.ledger);
  if (!ledger) return ledger.error();
  // Progress: a conflict means that another account was opened.
  for (;;) {
    // First: an account that is opened meanwhile changes this cell.
    CellImage book;
    commit::read_cell(store_, writer.executor(), tables_.book(), 3, book);
    SlotCheck slots(store_, tables_);
    if (cluster_traits == 0) slots.begin();
    const auto named = slots.is_member() ? admit_new(slots, id) : cluster_traits;
    if (!named) return named.error();
    const uint32_t doublings = store_.mapping().count_doublings(GrowingTable::accounts);
    const Place place = locate(id.value, &writer.executor());
    if (place.index != UINT64_MAX) return confirm_same(place.index, options, ledger->index);
    if (cluster_traits == 0 && is_digest(id.value.text()))
      return bad_argument("account ID: the digest of a long ID is reserved");
    const uint64_t index = book.value[kAccountsOpened];
    if (index >= tables_.account_count() || !place.has_room)
      return log::refuse_for_room(writer, GrowingTable::accounts, doublings,
                   "the table of accounts is full: enlarge it with casbook resize --accounts");
    CellImage hot, profile;
    commit::read_cell(store_, writer.executor(), tables_.account(index), 3, hot);
    commit::read_cell(store_, writer.executor(), tables_.profile(index), kOpenedMs + 1, profile);
    WriteSet set;
    set.describe(Kind::open_account, now_ms);
    set.set(tables_.book(), kAccountsOpened, book.version, index + 1, index);
    set.set(place.bucket, 2 * place.entry, place.image.version, hash_of(id.value), 0);
    set.set(place.bucket, 2 * place.entry + 1, place.image.version, index + 1, 0);
    set.set(tables_.account(index), kTraits, hot.version,
            traits_of(ledger->index, options.limits, false) | *named, 0);
    slots.add_to(set);
    const auto put = [&](uint32_t word, uint64_t value) {
      if (value != 0) set.set(tables_.profile(index), word, profile.version, value, 0);
    };
    put(kIdInfo, pack_id_info(id.value, options.code));
    uint64_t words[kAccountIdWords] = {};
    std::ranges::copy(id.value.words(), words);
    id.value.long_text().copy(reinterpret_cast<char*>(words), sizeof words);
    for (uint32_t i = 0; i < kAccountIdWords; ++i) put(account_id_word(i), words[i]);
    put(kMinAvailable, static_cast<uint64_t>(options.limits.min_available.value_or(0)));
    put(kMaxAvailable, static_cast<uint64_t>(options.limits.max_available.value_or(0)));
    put(kUserData, options.user_data[0]);
    put(kUserData + 1, options.user_data[1]);
    put(kOpenedMs, static_cast<uint64_t>(now_ms));
    const auto result = writer.commit(set);
    if (result.outcome == Outcome::committed)
      return Account{static_cast<uint32_t>(index), ledger->index};
    if (result.outcome != Outcome::conflict) return failure_of(store_, result.outcome);
  }
}

Result<void> Accounts::change(log::LogWriter& writer, Account account, const AccountChange& change,
                              int64_t now_ms, std::optional<Position> unchanged_since) const {
  if (auto ok = check_limits(change.limits.value_or(AccountLimits{})); !ok) return ok.error();
  const Frozen frozen = change.frozen.value_or(Frozen::no);
  if (frozen > Frozen::both) return bad_argument("frozen: expected no, debits, credits or both");
  if (account.index >= tables_.account_count()) return Code::account_missing;
  // Progress: a conflict means that a payment on this account committed.
  for (uint32_t tries = 0;; ++tries) {
    CellImage hot, profile;
    commit::read_cell(store_, writer.executor(), tables_.account(account.index), 3, hot);
    commit::read_cell(store_, writer.executor(), tables_.profile(account.index), kOpenedMs + 1,
                      profile);
    const uint64_t traits_version =
        commit::read_word(store_, writer.executor(), tables_.account(account.index), kTraits)
            .version;
    if (traits_version != hot.word_version[kTraits]) continue;  // The cells are of two moments.
    const uint64_t traits = hot.value[kTraits];
    if (!(traits & kOpened)) return Code::account_missing;
    SlotCheck slots(store_, tables_);
    slots.begin();
    if (auto admitted = slots.admit_account(account.index); !admitted) return admitted;
    if (was_changed_after(hot, unchanged_since)) return expect_in_force(change, traits, profile);
    if (traits & kClosed) return Code::account_closed;
    WriteSet set;
    slots.add_to(set);
    set.describe(change.code || change.frozen ? Kind::change_account : Kind::set_limits, now_ms);
    const auto put = [&](uint32_t word, uint64_t value) {
      set.set(tables_.profile(account.index), word, profile.version, value, profile.value[word]);
    };
    uint64_t changed = traits;
    if (const auto& limits = change.limits) {
      changed = traits_of(static_cast<uint32_t>(traits & kLedgerMask), *limits, false) |
                (traits & (kFrozenMask | kClusterTraits));
      put(kMinAvailable, static_cast<uint64_t>(limits->min_available.value_or(0)));
      put(kMaxAvailable, static_cast<uint64_t>(limits->max_available.value_or(0)));
    }
    if (change.code)
      put(kIdInfo, (profile.value[kIdInfo] & UINT32_MAX) | uint64_t{*change.code} << 32);
    if (change.frozen)
      changed = (changed & ~kFrozenMask) | static_cast<uint64_t>(frozen) * kDebitsFrozen;
    // Two attempts of one change must conflict, even if both accept any version of the traits.
    if (unchanged_since) put(kUserData, profile.value[kUserData]);
    // Written even where they stay: payments planned with the old limits must conflict. An account
    // that is being emptied has to freeze too, so after some tries at any version of the cell, as
    // long as the traits have the value that was read.
    if (tries < 3)
      set.set(tables_.account(account.index), kTraits, hot.version, changed, traits);
    else
      set.add(tables_.account(account.index), kTraits, static_cast<int64_t>(changed - traits),
              static_cast<int64_t>(changed), static_cast<int64_t>(changed));
    const auto result = writer.commit(set);
    if (result.outcome == Outcome::committed) return {};
    if (result.outcome != Outcome::conflict && result.outcome != Outcome::refused)
      return failure_of(store_, result.outcome);
  }
}

Result<void> Accounts::set_closed(log::LogWriter& writer, Account account, bool is_closed,
                                  int64_t now_ms, std::optional<Position> unchanged_since) const {
  if (account.index >= tables_.account_count()) return Code::account_missing;
  // Progress: a conflict means that a payment on this account committed.
  for (;;) {
    CellImage hot;
    commit::read_cell(store_, writer.executor(), tables_.account(account.index), 3, hot);
    const uint64_t traits = hot.value[kTraits];
    if (!(traits & kOpened)) return Code::account_missing;
    SlotCheck slots(store_, tables_);
    slots.begin();
    if (auto admitted = slots.admit_account(account.index); !admitted) return admitted;
    const bool is_in_force = ((traits & kClosed) != 0) == is_closed;
    if (was_changed_after(hot, unchanged_since))
      return is_in_force ? Result<void>() : Code::account_changed;
    Result<void> answer;
    if (!is_in_force && is_closed && (hot.value[kAvailable] != 0 || hot.value[kHeld] != 0))
      answer = Code::account_not_empty;
    const bool changes = answer && !is_in_force;
    // A stamped request writes the traits in any case, which ends all earlier conditional attempts.
    if (!changes && !writer.stamp().is_set()) return answer;
    WriteSet set;
    slots.add_to(set);
    set.describe(changes && is_closed ? Kind::close_account : Kind::change_account, now_ms);
    set.set(tables_.account(account.index), kTraits, hot.version,
            changes ? traits ^ kClosed : traits, traits);
    const auto result = writer.commit(set);
    if (result.outcome == Outcome::committed) return answer;
    if (result.outcome != Outcome::conflict) return failure_of(store_, result.outcome);
  }
}

}  // namespace casbook::book
