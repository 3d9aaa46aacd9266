// The number by which a client knows a book, on any of its hosts or through any gateway.
#pragma once

#include "api/core.h"
#include "base/hash.h"
#include "book/accounts/slot_table.h"
#include "log/incarnations.h"

namespace casbook::service {

inline uint64_t number_of_incarnation(const api::Core& core, uint64_t incarnation) {
  const uint64_t words[] = {core.mapping->geometry().hash_seed, incarnation};
  return base::hash_bytes(words, sizeof words);
}

// A restore changes the number. All groups of a sharded deployment share one.
inline uint64_t number_of_book(const api::Core& core) {
  const book::SlotTable slots(core.store);
  if (slots.own_group() != 0) return slots.head().cluster;
  return number_of_incarnation(core, log::Ancestry(core.store).list().back().id);
}

}  // namespace casbook::service
