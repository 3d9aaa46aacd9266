// A container may have its own time namespace, whose clocks are offset. The processes of one book
// compare deadlines, so each must use the host's clocks.
#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "support/child_process.h"
#include "support/small_book.h"

#ifndef CLONE_NEWTIME
#define CLONE_NEWTIME 0x00000080
#endif

namespace casbook::time_namespace_test {
namespace {

using namespace test_support;

// The children of this process are a day ahead, or behind. False: not allowed here.
bool move_children(int64_t seconds) {
  if (unshare(CLONE_NEWTIME) != 0) return false;
  const std::string offsets =
      "monotonic " + std::to_string(seconds) + " 0\nboottime " + std::to_string(seconds) + " 0\n";
  const int file = open("/proc/self/timens_offsets", O_WRONLY | O_CLOEXEC);
  const bool is_set = write(file, offsets.data(), offsets.size()) == ssize_t(offsets.size());
  close(file);
  return is_set;
}

constexpr int kNotAllowed = 77;

TEST(TimeNamespace, OfAContainerEndsNoLeaseEarly) {
  SmallBook small;
  const Lease lease =
      must(small.session.try_acquire(
               "till", {.ttl = std::chrono::minutes(1), .owner_id = 1, .detached = true}))
          .lease;
  const int64_t here = base::boot_clock_ns();
  Child outer([&] {
    if (!move_children(86'400)) _exit(kNotAllowed);
    Child inner([&] {
      Book book = must(Book::attach("book", small.directory.path()));
      Session session = must(book.open_session());
      const auto taken = session.try_acquire("till", {.owner_id = 2});
      const int64_t apart = base::boot_clock_ns() - here;
      if (code_of(taken) != Code::lease_held || apart > 60'000'000'000) _exit(1);
      // And a wait ends when it should, not a day later.
      if (code_of(session.wait_acquire("till", {.owner_id = 2}, std::chrono::milliseconds(20))) !=
          Code::wait_timeout)
        _exit(2);
    });
    _exit(WEXITSTATUS(inner.wait()));
  });
  const int code = WEXITSTATUS(outer.wait());
  if (code == kNotAllowed) GTEST_SKIP() << "no time namespace may be made here";
  EXPECT_EQ(code, 0);
  EXPECT_TRUE(small.session.renew(lease, std::chrono::minutes(1)));
}

}  // namespace
}  // namespace casbook::time_namespace_test
