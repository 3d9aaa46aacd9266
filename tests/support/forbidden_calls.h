// A seccomp filter as containers have it, for a child of a test: it cannot be taken back.
#pragma once

#include <cstddef>
#include <vector>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "support/command.h"

namespace casbook::test_support {

// Has these system calls answer `error_number` from now on. False: the kernel has no filters.
inline bool forbid_calls(const std::vector<uint32_t>& calls, uint32_t error_number) {
  std::vector<sock_filter> code{{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)}};
  for (const uint32_t call : calls) {
    code.push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, call});
    code.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | error_number});
  }
  code.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW});
  const sock_fprog program{static_cast<uint16_t>(code.size()), code.data()};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

inline bool can_forbid_calls() {
  return Started([] { return forbid_calls({}, 0) ? 0 : 1; }).wait().exit_code == 0;
}

}  // namespace casbook::test_support
