#include "base/processor.h"

#if defined(__x86_64__)
#include <cpuid.h>
#else
#include <sys/auxv.h>
#endif

namespace casbook::base {

const char* why_processor_is_unfit() {
#if defined(__x86_64__)
  // The result is cached, because a hypervisor traps each cpuid.
  static const bool is_fit = [] {
    constexpr unsigned kNeeded = bit_CMPXCHG16B | bit_SSSE3 | bit_SSE4_1 | bit_SSE4_2 | bit_POPCNT;
    unsigned a = 0, b = 0, features = 0, d = 0;
    __cpuid(1, a, b, features, d);
    return (features & kNeeded) == kNeeded;
  }();
  return is_fit ? nullptr
                : "this processor is not x86-64-v2 (SSE4.2, POPCNT, CMPXCHG16B): use a newer "
                  "processor, "
                  "or pass the host's processor to the virtual machine (qemu -cpu host)";
#else
  constexpr unsigned long kNeeded = HWCAP_ATOMICS | HWCAP_CRC32;
  return (getauxval(AT_HWCAP) & kNeeded) == kNeeded
             ? nullptr
             : "this processor is not ARMv8.1 (LSE atomics, CRC32): use a newer processor";
#endif
}

}  // namespace casbook::base
