// The size of the pages that books lie on: 2 MiB where the system gives them.
#pragma once

#include <sys/prctl.h>

namespace casbook::growth {

// A book that this process makes meanwhile lies on pages of 4 KiB.
class SmallPages {
 public:
  SmallPages() { prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); }
  ~SmallPages() { prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0); }
  SmallPages(const SmallPages&) = delete;
  SmallPages& operator=(const SmallPages&) = delete;
};

// Which part of this process's shared memory is mapped by entries of 2 MiB.
double share_of_huge_pages();

}  // namespace casbook::growth
