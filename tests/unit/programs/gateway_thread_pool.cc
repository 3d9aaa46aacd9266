#include <latch>
#include <set>

#include <gtest/gtest.h>

#include "gateway/commands/thread_pool.h"

namespace casbook::gateway {
namespace {

TEST(GatewayThreads, RunEachItemOnceBeforeTheCallerGoesOn) {
  for (const size_t thread_count : {1, 2, 5}) {
    ThreadPool pool;
    ASSERT_TRUE(pool.start(thread_count, "test"));
    for (size_t round = 0; round < 2000; ++round) {
      std::vector<int> runs(round % 9);
      pool.for_each(runs.size(), [&](size_t item, size_t thread) {
        EXPECT_LT(thread, thread_count);
        std::this_thread::yield();
        ++runs[item];
      });
      ASSERT_EQ(runs, std::vector(runs.size(), 1));
    }
  }
}

TEST(GatewayThreads, WorkAtTheSameTimeUnderDifferentNumbers) {
  ThreadPool pool;
  ASSERT_TRUE(pool.start(4, "test"));
  for (int round = 0; round < 20; ++round) {
    std::latch all_running(4);
    std::vector<size_t> threads(4);
    pool.for_each(4, [&](size_t item, size_t thread) {
      threads[item] = thread;
      all_running.arrive_and_wait();
    });
    ASSERT_EQ(std::set(threads.begin(), threads.end()), (std::set<size_t>{0, 1, 2, 3}));
  }
}

}  // namespace
}  // namespace casbook::gateway
