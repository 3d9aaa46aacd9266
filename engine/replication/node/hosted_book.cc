#include "node/hosted_book.h"

#include "base/assert.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::replicate {
namespace {

// A committed entry of a later term fixes where the arena's own term has ended.
void announce_end_of_term(const commit::Store& store, const raft::Log& log, uint64_t index) {
  const uint64_t term = store.control().gate.load_acquire() >> 1;  // [gate]
  if (log.term_at(index) <= term) return;
  const Position kept = log.position_at(log.last_index_upto(term));
  if (kept == Position{} || kept.term() > term || kept.lsn() >= log::log_end(store)) return;
  // Relaxed: the word is true by itself.
  store.mapping().forwarding().undone_lsn.store_relaxed(kept.lsn() + 1);
  log::publish_durable(store, kept);
}

}  // namespace

bool continues_arena(const raft::Log& log, const commit::Store& store) {
  const Position durable = log::durable_position(store);
  return log.holds(durable) && !log.begins_behind(durable.lsn() + 1);
}

// Relaxed: only the daemon writes the role, and no other data is read because of the position.
void announce_committed(const commit::Store& store, const raft::Log& log, uint64_t index) {
  CASBOOK_ASSERT(index <= log.last_index());
  if (!continues_arena(log, store)) return;
  if (store.replication().role.load_relaxed() == static_cast<uint64_t>(arena::ReplicaRole::sealed))
    announce_end_of_term(store, log, index);
  store.mapping().forwarding().committed.store_relaxed(log.position_at(index).value);
  arena::notify(store.own_event(arena::kDurableEvent));
}

}  // namespace casbook::replicate
