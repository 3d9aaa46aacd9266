#include "book/pay/attempt_floors.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/clock.h"
#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/accounts.h"
#include "book/ids/id_home.h"
#include "book/pay/attempt_traces.h"
#include "log/log_reader.h"

namespace casbook::book {

namespace {

// The buckets that have the floor of an ID. The first is its home.
class FloorBuckets {
 public:
  static constexpr uint32_t kCount = 4;

  FloorBuckets(const commit::Store& store, const Tables& tables, const PaymentId& id)
      : store_(store), tables_(tables) {
    CASBOOK_ASSERT(tables.payment_buckets() >= kCount);
    key_.form.take(id.value);
    place_id(key_, tables.payment_buckets(), store.mapping().geometry().hash_seed);
  }

  Unit home() const { return tables_.payments(key_.home); }
  // Each of the others is in its own third of the table after the home, so all are distinct. Each
  // also has its own hash, because IDs with a common step would often share several buckets.
  Unit at(uint32_t index) const {
    if (index == 0) return home();
    const uint64_t buckets = tables_.payment_buckets();
    const uint64_t third = (buckets - 1) / (kCount - 1);
    const uint64_t hash = base::hash_bytes(&key_.hash, sizeof key_.hash, index);
    const uint64_t distance = 1 + (index - 1) * third + base::reduce(hash, third);
    return tables_.payments((key_.home + distance) % buckets);
  }
  uint64_t version_at(uint32_t index) const {
    return commit::peek_word(store_, at(index), kOver).version;
  }
  bool is_floor_above(Position position) const {
    for (uint32_t i = 0; i < kCount; ++i)
      if (version_at(i) <= position.value) return false;
    return true;
  }
  bool are_all_written_by(const log::Record& record) const {
    const std::span changes(record.changes, record.change_count);
    for (uint32_t i = 0; i < kCount; ++i)
      if (!std::ranges::contains(changes, at(i), &log::Change::unit)) return false;
    return record.kind == commit::Kind::move_horizon;
  }

 private:
  const commit::Store& store_;
  const Tables& tables_;
  PaymentIds::Key key_;
};

}  // namespace

bool is_stamp_stale_slow(log::LogWriter& writer, const Tables& tables, const PaymentId& id) {
  const commit::Store& store = writer.store();
  const auto& [position, slot] = writer.stamp();
  CASBOOK_ASSERT(writer.stamp().is_set());
  if (base::mutated(base::Mutant::stamp_ignored)) return false;
  if (position.term() != store.control().gate.load_acquire() >> 1) return true;  // [gate]
  const SlotTable slots(store);
  if (slots.version() > position.value && (!slot || slots.changed_at(*slot) > position))
    return true;
  // Reading the home first completes a commit that has locked it.
  const FloorBuckets buckets(store, tables, id);
  return commit::read_word(store, writer.executor(), buckets.home(), kOver).version >
             position.value &&
         buckets.is_floor_above(position);
}

bool may_have_ended_attempts(const commit::Store& store, const Tables& tables, const PaymentId& id,
                             Position after) {
  return FloorBuckets(store, tables, id).is_floor_above(after);
}

// A word's version names the commit that wrote it last. If the ring has lost that commit, only a
// second word with the same version tells that it wrote several.
bool shows_ended_attempts(const commit::Store& store, const Tables& tables, const PaymentId& id,
                          Position after) {
  const FloorBuckets buckets(store, tables, id);
  if (!buckets.is_floor_above(after)) return false;
  std::array<uint64_t, FloorBuckets::kCount> versions{};
  for (uint32_t i = 0; i < versions.size(); ++i) versions[i] = buckets.version_at(i);
  log::Record record;
  return std::ranges::any_of(versions, [&](uint64_t version) {
    const bool is_in_ring = log::fetch(store, Position{version}.lsn(), record) == log::Fetch::got;
    return is_in_ring ? buckets.are_all_written_by(record)
                      : std::ranges::count(versions, version) > 1;
  });
}

Error stale_stamp_error(const commit::Store& store) {
  return base::error_for(base::Reason::stale_stamp,
                         static_cast<int64_t>(log::last_position(store).value));
}

Result<void> guard_floor(log::LogWriter& writer, const Tables& tables, const PaymentId& id,
                         commit::WriteSet& set) {
  const commit::Store& store = writer.store();
  const Unit home = FloorBuckets(store, tables, id).home();
  const uint64_t version = commit::read_cell<1>(store, writer.executor(), home).version;
  if (is_stamp_stale(writer, tables, id) && !base::mutated(base::Mutant::lease_stamp_ignored))
    return stale_stamp_error(store);
  set.guard(home, version);
  return {};
}

PaymentId floor_id_of_lease(std::string_view name) {
  return {ExternalId::of_number(1, base::hash_bytes(name.data(), name.size()))};
}

Result<EndedAttempts> end_attempts(log::LogWriter& writer, const Tables& tables,
                                   const PaymentIds& ids, const PaymentId& id, PayerSlot slot) {
  const commit::Store& store = writer.store();
  const FloorBuckets buckets(store, tables, id);
  SlotCheck slots(store, tables);
  const auto set = std::make_unique<commit::WriteSet>();
  // Progress: a conflict means that another commit has changed a bucket or the slots.
  for (;;) {
    slots.begin();
    if (auto served = slot ? slots.admit_slot(*slot) : Result<void>(); !served)
      return served.error();
    set->clear();
    set->describe(commit::Kind::move_horizon, base::wall_clock_ms());
    for (uint32_t i = 0; i < FloorBuckets::kCount; ++i) {
      const auto bucket = commit::read_cell<kOver + 1>(store, writer.executor(), buckets.at(i));
      set->set(buckets.at(i), kOver, bucket.version, bucket.value[kOver], bucket.value[kOver]);
    }
    // Every use of the ID writes its home bucket, so that version vouches for the lookup.
    const auto answer = ids.find(id);
    if (is_unreadable(answer)) return spill_unreadable();
    slots.add_to(*set);
    const commit::CommitResult result = writer.commit(*set);
    if (result.outcome == commit::Outcome::committed)
      return EndedAttempts{{result.position}, answer.has_value()};
    if (result.outcome != commit::Outcome::conflict) return failure_of(store, result.outcome);
  }
}

}  // namespace casbook::book
