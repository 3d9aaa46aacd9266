// Reaches a function of the C library that this program has replaced.
#pragma once

#include <dlfcn.h>

// The pointer has no guarded initialisation, because a guard may itself call a replaced function.
#define CASBOOK_REAL(name)                               \
  ([] {                                                  \
    static void* real = nullptr;                         \
    if (real == nullptr) real = dlsym(RTLD_NEXT, #name); \
    return reinterpret_cast<decltype(&::name)>(real);    \
  }())
