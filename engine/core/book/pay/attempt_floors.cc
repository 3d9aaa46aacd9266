#include "book/pay/attempt_floors.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/accounts.h"
#include "book/ids/id_home.h"
#include "log/log_reader.h"

namespace casbook::book {

namespace {

Unit find_home_bucket(const commit::Store& store, const Tables& tables, const PaymentId& id) {
  PaymentIds::Key key;
  key.form.take(id.value);
  place_id(key, tables.id_bucket(), tables.payment_buckets(), store.mapping().geometry().hash_seed);
  return tables.payments(key.home);
}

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
  if (commit::peek_word(store, tables.book(), kAge).version > position.value &&
      Age(store, tables).peek_forgotten_horizon() > position.value)
    return true;
  const Unit home = find_home_bucket(store, tables, id);
  return commit::read_word(store, writer.executor(), home, kOver).version > position.value;
}

Error stale_stamp_error(const commit::Store& store) {
  return base::error_for(base::Reason::stale_stamp,
                         static_cast<int64_t>(log::last_position(store).value));
}

Result<void> guard_floor(log::LogWriter& writer, const Tables& tables, const PaymentId& id,
                         commit::WriteSet& set) {
  const commit::Store& store = writer.store();
  const Unit home = find_home_bucket(store, tables, id);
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
  const Unit home = find_home_bucket(store, tables, id);
  SlotCheck slots(store, tables);
  const auto set = std::make_unique<commit::WriteSet>();
  // Progress: a conflict means that another commit has changed the bucket or the slots.
  for (;;) {
    slots.begin();
    if (auto served = slot ? slots.admit_slot(*slot) : Result<void>(); !served)
      return served.error();
    // Every use of the ID writes its home bucket, so this version vouches for the lookup.
    const auto bucket = commit::read_cell<kOver + 1>(store, writer.executor(), home);
    const auto answer = ids.find(id, slots.scope_of(slot));
    if (is_unreadable(answer)) return spill_unreadable();
    set->clear();
    set->describe(commit::Kind::move_horizon, base::wall_clock_ms());
    set->set(home, kOver, bucket.version, bucket.value[kOver], bucket.value[kOver]);
    slots.add_to(*set);
    const commit::CommitResult result = writer.commit(*set);
    if (result.outcome == commit::Outcome::committed)
      return EndedAttempts{{result.position}, answer.has_value()};
    if (result.outcome != commit::Outcome::conflict) return failure_of(store, result.outcome);
  }
}

}  // namespace casbook::book
