// An atomic word that the processes of a run share. It is zero in newly mapped memory.
//
// It is not a base::AtomicU64, because tests inject faults at each access to one of those, and the
// workload is compiled only once for the normal and the instrumented engine. Every load acquires
// and every store releases, which costs nothing on x86-64.
#pragma once

#include <cstdint>

namespace casbook::workload {

class Word {
 public:
  uint64_t load() const { return __atomic_load_n(&value_, __ATOMIC_ACQUIRE); }
  void store(uint64_t value) { __atomic_store_n(&value_, value, __ATOMIC_RELEASE); }
  // Requires that only one process writes the word.
  void add(uint64_t amount = 1) { store(load() + amount); }

  // Raises the word to at least `value`. Several processes may call this concurrently.
  void raise(uint64_t value) {
    for (uint64_t seen = load(); seen < value && !replace(seen, value);) {
    }
  }
  // Sets the word if it is 0, and returns its resulting value.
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
