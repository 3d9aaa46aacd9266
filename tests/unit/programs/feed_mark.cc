// The locks by which feeds report their position.
#include "shared/feed_mark.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "arena/life_lock.h"
#include "support/id_table.h"
#include "support/small_book.h"

namespace casbook::daemon::feed_mark_test {
namespace {

using namespace test_support;
using testing::ElementsAre;

TEST(FeedMarks, ShowTheLastPositionOfEachFeedWhileItRuns) {
  constexpr uint64_t kLastLsn = (uint64_t{1} << 48) - 1;
  SmallBook book;
  const IdTable below{book};
  const arena::Mapping& mapping = below.store.mapping();
  const arena::OsFile file(open(mapping.path().c_str(), O_RDWR | O_CLOEXEC));
  ASSERT_TRUE(arena::try_lock_byte(file, uint64_t{1} << 62)) << "as `casbook apply` does";
  FeedMark redis(mapping, FeedTarget::redis);
  EXPECT_THAT(read_feed_marks(mapping), ElementsAre());
  redis.move_to(kLastLsn);
  {
    FeedMark postgresql(mapping, FeedTarget::postgresql);
    FeedMark output(mapping, FeedTarget::standard_output);
    output.move_to(0);
    for (const uint64_t lsn : {5, 6, 6, 900, 7}) {
      postgresql.move_to(lsn);
      EXPECT_THAT(read_feed_marks(mapping), ElementsAre(FeedStatus{FeedTarget::standard_output, 0},
                                                        FeedStatus{FeedTarget::postgresql, lsn},
                                                        FeedStatus{FeedTarget::redis, kLastLsn}));
    }
  }
  EXPECT_THAT(read_feed_marks(mapping), ElementsAre(FeedStatus{FeedTarget::redis, kLastLsn}));
}

}  // namespace
}  // namespace casbook::daemon::feed_mark_test
