// The JVM makes each class loader load its own copy of a library. If all copies ran, each
// redeployment would keep its memory and its keys for thread-local storage, of which a process has
// only 1,024. So the first copy serves them all, and the others go with their class loaders.
#pragma once

#include <dlfcn.h>
#include <link.h>

#include <string>

namespace casbook::java {

// The notes of a library include its build ID, which the linker derives from the contents.
inline std::string read_notes(const dl_phdr_info& library) {
  std::string notes;
  for (size_t i = 0; i < library.dlpi_phnum; ++i) {
    const auto& segment = library.dlpi_phdr[i];
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
    notes.append(reinterpret_cast<const char*>(library.dlpi_addr + segment.p_vaddr),
                 segment.p_memsz);
  }
  return notes;
}

// Calls `visit` for each library, in the order of their loading, until it returns true.
template <class Visit>
void find_library(Visit visit) {
  const auto call = [](dl_phdr_info* library, size_t, void* visitor) -> int {
    return (*static_cast<Visit*>(visitor))(*library);
  };
  dl_iterate_phdr(call, &visit);
}

// Returns the exported function `name` of the first loaded copy of this library, or null. That copy
// is never unloaded, because its threads may outlive their client.
inline void* find_in_first_copy(const char* name) {
  static const char in_library = 0;
  Dl_info own{};
  if (dladdr(&in_library, &own) == 0) return nullptr;
  std::string notes;
  find_library([&](const dl_phdr_info& library) {
    notes = read_notes(library);
    return library.dlpi_addr == reinterpret_cast<uintptr_t>(own.dli_fbase);
  });
  std::string path;
  find_library([&](const dl_phdr_info& library) {
    path = library.dlpi_name;
    return read_notes(library) == notes;
  });
  void* const first = dlopen(path.c_str(), RTLD_NOW | RTLD_NOLOAD | RTLD_NODELETE);
  return first ? dlsym(first, name) : nullptr;
}

}  // namespace casbook::java
