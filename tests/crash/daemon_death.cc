// The daemon dies, or is stopped, at every fault point that its life passes: what was reported
// durable is there for the next daemon, each once, with memory as it was or with memory lost.
#include <filesystem>
#include <fstream>
#include <set>

#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "book/ids/age.h"
#include "support/served_book.h"
#include "support/small_book.h"

namespace casbook::daemon_death_test {
namespace {

using namespace test_support;
using base::FaultPoint;

// How the daemon that is struck comes to its book.
enum class Course { create, adopt, resume, reopen, recover };
constexpr Course kCourses[] = {Course::create, Course::adopt, Course::resume, Course::reopen,
                               Course::recover};

std::string name_of(Course course) {
  switch (course) {
    case Course::create:
      return "Create";
    case Course::adopt:
      return "Adopt";
    case Course::resume:
      return "Resume";
    case Course::reopen:
      return "Reopen";
    case Course::recover:
      return "Recover";
  }
  return "";
}

// Of these ids a life takes some hundreds; whoever comes to the book goes through all.
constexpr uint64_t kPayments = 4000;

struct SmallServedBook : ServedBook {
  SmallServedBook() { place().limits[3] = std::to_string(kPayments); }
};

void create_unjournaled(const ServedBook& served) {
  CreateOptions options;
  options.directory = served.place().shm;
  options.accounts = 64, options.sessions = 16;
  options.payments = std::stoull(served.place().limits[3]);
  options.records = 4096, options.leases = 32, options.ledgers = 4;
  Book book = must(Book::create(served.place().book, options));
  Session session = must(book.open_session(Level::memory));
  ASSERT_TRUE(workload::Clients::open(session, kPayersMax));
}

// The daemon or the first payer commits the first tick of a book's age. The payers wait for it, so
// that the daemon passes the fault points of that commit in every life and not only in some.
void await_first_tick(const ServedBook& served, DaemonProcess& daemon) {
  if (!daemon.await_serving()) return;
  const Book observer = must(Book::observe(served.place().book, served.place().shm));
  const auto core = BookAccess::core_of(observer);
  EXPECT_TRUE(await([&] {
    return daemon.has_ended() ||
           commit::peek_word(core->store, core->tables.book(), book::kAge).version != 0;
  }));
}

// The daemon borrows whichever session the payers leave free. Closing it passes the fault points of
// that session's last commit, so every session needs one.
void commit_in_every_session(ServedBook& served) {
  served.payers().stop();
  {
    Book book = must(Book::attach(served.place().book, served.place().shm));
    std::vector<Session> sessions;
    while (auto session = book.open_session(Level::memory)) {
      const auto grant = must(session->try_acquire("used", {.ttl = std::chrono::hours(1)}));
      EXPECT_TRUE(session->release(grant.lease));
      sessions.push_back(std::move(*session));
    }
  }
  served.payers().start();
}

// Up to where the daemon of that course begins.
void prepare(ServedBook& served, Course course) {
  if (course == Course::create) return;
  if (course == Course::adopt) return create_unjournaled(served);
  served.expect_kept(ServedBook::End::kill);
  if (course != Course::recover) commit_in_every_session(served);
  if (course == Course::reopen) served.expect_kept(ServedBook::End::stop);
  if (course != Course::recover) return;
  served.go_on_in_memory();
  served.lose_arena();
}

struct Passage {
  FaultPoint point;
  uint64_t times;
};

std::vector<Passage> passages_of(Course course) {
  Shared<PointCounts> counts;
  ServedBook served;  // A slow life would fill a small table, and add the points of a spill.
  prepare(served, course);
  served.payers().stop();  // The check of a reopened book would help them by chance.
  {
    DaemonProcess daemon(served.place(), [&] { count_points(*counts); });
    await_first_tick(served, daemon);
    served.live_through(daemon);
    EXPECT_EQ(daemon.wait().exit_code, 0) << daemon.events();
  }
  std::vector<Passage> list;
  for (size_t i = 0; i < kFaultPoints; ++i)
    if (const uint64_t times = (*counts)[i]) list.push_back({static_cast<FaultPoint>(i), times});
  return list;
}

// Each point and the first and a later passage of it; every other time memory is lost too.
class DaemonDeath : public testing::TestWithParam<Course> {
 protected:
  // Whether the daemon died of it. Whatever became of it, the book is sound.
  bool strike(FaultPoint point, uint64_t nth, bool is_lost) {
    SCOPED_TRACE(std::string(base::fault_point_name(point)) + ":" + std::to_string(nth) +
                 (is_lost ? ", memory lost" : ", memory kept"));
    SmallServedBook served;
    prepare(served, GetParam());
    bool is_dead = false;
    {
      DaemonProcess daemon(served.place(), {point, nth});
      // The wait can take a second, and the points of the journal do not depend on it.
      if (point < FaultPoint::segment_after_create) await_first_tick(served, daemon);
      served.live_through(daemon);
      // A killed daemon's lock is released, and calls fail, before waitpid() reports its death.
      EXPECT_TRUE(await([&] { return daemon.has_ended(); }))
          << "it neither died nor came to its end\n"
          << daemon.events();
      is_dead = daemon.kill().exit_code == -1;
    }
    is_lost &= !served.is_unjournaled();
    served.go_on_in_memory();
    if (is_lost) served.lose_arena();
    served.expect_kept(ServedBook::End::stop);
    return is_dead;
  }
  // How often a point is passed is chance: the more often, the longer the machine takes for the
  // same. A later passage that a life does not come to again is looked for nearer to the first, and
  // the first some times.
  bool strike_until_death(FaultPoint point, uint64_t nth, bool is_lost) {
    for (int firsts = 0; firsts < kFirstsMax; nth = std::max<uint64_t>(nth / 4, 1)) {
      if (strike(point, nth, is_lost)) return true;
      if (HasFatalFailure()) return false;
      firsts += nth == 1;
    }
    return false;
  }
  static constexpr int kFirstsMax = 2;
};

TEST_P(DaemonDeath, LosesNothingThatWasDurable) {
  uint64_t deaths = 0, strikes = 0;
  std::string missed;
  for (const Passage& passage : passages_of(GetParam()))
    for (const uint64_t nth : std::set{uint64_t{1}, passage.times / 2}) {
      if (nth == 0) continue;
      const bool is_lost = ++strikes % 2;
      if (strike_until_death(passage.point, nth, is_lost))
        ++deaths;
      else
        missed += std::string(" ") + base::fault_point_name(passage.point);
      if (HasFatalFailure()) return;
    }
  // Others may have helped or waited once by chance: some points are not met again.
  EXPECT_GE(deaths, strikes * 9 / 10) << "not met again:" << missed;
  std::printf("%llu deaths, not met again:%s\n", static_cast<unsigned long long>(deaths),
              missed.c_str());
}

INSTANTIATE_TEST_SUITE_P(Courses, DaemonDeath, testing::ValuesIn(kCourses),
                         [](const auto& course) { return name_of(course.param); });

// Killed in a recovery, and again in the one after that.
TEST(DaemonDeathTwice, OfRecoveriesIsSurvived) {
  constexpr FaultPoint kPoints[] = {FaultPoint::create_after_file, FaultPoint::recover_after_load,
                                    FaultPoint::serve_after_state, FaultPoint::recover_after_open,
                                    FaultPoint::recover_before_rename};
  for (const FaultPoint first : kPoints) {
    SmallServedBook served;
    prepare(served, Course::recover);
    for (const FaultPoint second : kPoints) {
      SCOPED_TRACE(std::string(base::fault_point_name(first)) + ", then " +
                   base::fault_point_name(second));
      for (const FaultPoint point : {first, second}) {
        DaemonProcess daemon(served.place(), {point, 1});
        EXPECT_EQ(daemon.wait().exit_code, -1) << daemon.events();
        EXPECT_FALSE(std::filesystem::exists(served.place().arena_file()));
      }
      served.expect_kept(ServedBook::End::kill);
      served.go_on_in_memory();
      served.lose_arena();
      if (HasFatalFailure()) return;
    }
  }
}

}  // namespace
}  // namespace casbook::daemon_death_test
