// Kills the process that moves slots and delivers payments between three groups after each of its
// commits. A second process must complete the work from the state stored in the books.
#include <gtest/gtest.h>

#include "support/child_process.h"
#include "support/group_books.h"
#include "support/strike.h"

namespace casbook::groups_steps_test {
namespace {

using namespace test_support;

TEST(GroupSteps, AreCompletedByTheNextProcessAfterAKillAtAnyCommit) {
  uint64_t kills = 0;
  for (const auto point : {base::FaultPoint::cluster_committed, base::FaultPoint::payment_committed,
                           base::FaultPoint::lease_after_step})
    for (uint64_t nth = 1;; ++nth, ++kills) {
      const GroupFiles files(3);
      Child first([&] {
        GroupBooks books(files);
        arm({point, nth});
        books.found();
        tell_group_story(books);
      });
      if (first.succeeded()) break;
      ASSERT_TRUE(first.was_killed_by(SIGKILL));
      GroupBooks books(files);
      for (const uint32_t group : {1, 2, 3}) ASSERT_TRUE(must(books[group].book.audit()).ok);
      books.found();
      tell_group_story(books);
      ASSERT_EQ(describe_group_story(books), kGroupStoryEnd)
          << base::fault_point_name(point) << " " << nth;
    }
  std::printf("%lu kills\n", kills);
  EXPECT_GT(kills, 60u);
}

}  // namespace
}  // namespace casbook::groups_steps_test
