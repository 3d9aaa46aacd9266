// A word in memory that the processes of a run share. Zero where that memory is new.
//
// Not base::AtomicU64: in an instrumented engine a test strikes at each access to one of those, and
// the traffic is no part of the engine: it is compiled once for both. Every load acquires and every
// store releases, which costs nothing on x86-64: whoever sees a word sees what its writer did
// before.
#pragma once

#include <cstdint>

namespace casbook::workload {

class Word {
 public:
  uint64_t load() const { return __atomic_load_n(&value_, __ATOMIC_ACQUIRE); }
  void store(uint64_t value) { __atomic_store_n(&value_, value, __ATOMIC_RELEASE); }
  // For the only process that writes it.
  void add(uint64_t amount = 1) { store(load() + amount); }

  // For several. It only grows.
  void raise(uint64_t value) {
    for (uint64_t seen = load(); seen < value && !replace(seen, value);) {
    }
  }
  // Sets it if it is 0. Returns what it is then.
  uint64_t set_once(uint64_t value) {
    uint64_t seen = 0;
    return replace(seen, value) ? value : seen;
  }

 private:
  bool replace(uint64_t& seen, uint64_t value) {
    return __atomic_compare_exchange_n(&value_, &seen, value, false, __ATOMIC_ACQ_REL,
                                       __ATOMIC_ACQUIRE);
  }

  uint64_t value_;
};

}  // namespace casbook::workload
