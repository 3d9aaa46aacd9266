// Keeps keys and passwords out of core dumps.
#pragma once

#include <fstream>

namespace casbook::arena {

// Leaves the heap, the stacks and all other memory of this process and its later children out of
// core dumps. Marking single buffers would miss the copies in libraries and in requests. Only the
// ELF headers remain, which identify the program and its libraries. See core(5).
inline void keep_memory_out_of_core_dumps() {
  std::ofstream("/proc/self/coredump_filter") << "0x10";
}

}  // namespace casbook::arena
