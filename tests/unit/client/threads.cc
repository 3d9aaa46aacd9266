// One client under many threads, on a book in memory.
#include <thread>

#include <poll.h>
#include <sys/wait.h>

#include <casbook/client.h>

#include "support/lease_book.h"

namespace casbook::client::threads_test {
namespace {

using namespace std::chrono_literals;
using test_support::await;
using test_support::code_of;
using test_support::must;

Transfer sale(const std::string& id) {
  return Transfer::payment(id, "EUR").debit("bank", 1).credit("shop", "0.01");
}

template <class T>
T answer(const Result<T>& outcome) {
  return *outcome;
}

class ClientThreads : public testing::Test {
 protected:
  ClientThreads() {
    answer(client_.call(OpenLedger{"EUR", 2}));
    answer(client_.call(OpenAccount{"bank", "EUR", {.min = {}}}));
    answer(client_.call(OpenAccount{"shop", "EUR"}));
  }

  Result<Client> open(Level level) const {
    return Client::open("book", {.level = level, .queue = 4, .directory = directory_.path()});
  }

  static void run_threads(int count, const std::function<void(int)>& work) {
    std::vector<std::jthread> threads(count);
    for (int i = 0; i < count; ++i) threads[i] = std::jthread(work, i);
  }

  bool is_readable() const {
    pollfd event{client_.descriptor(), POLLIN, 0};
    return poll(&event, 1, 0) == 1;
  }

  const AcquireLease patient_{"job", 1h, 1h};
  test_support::ScratchDirectory directory_;
  Book book_ = must(Book::create("book", {.directory = directory_.path(),
                                          .payments = 4000,
                                          .leases = 512,
                                          .sessions = 3,
                                          .records = 4096}));
  Client client_ = must(open(Level::memory));
};

TEST_F(ClientThreads, RefusesALevelThatTheBookLacks) {
  EXPECT_EQ(code_of(open(Level::durable)), Code::level_unavailable);
  EXPECT_EQ(code_of(open(static_cast<Level>(1))), Code::bad_argument);
}

TEST_F(ClientThreads, PaysEachIdOnceUnderHundredsOfLeasesWithThreeSessions) {
  std::atomic<int> first_answers = 0;
  run_threads(20, [&](int thread) {
    std::vector<HeldLease> leases;
    for (int i = 0; i < 200; ++i) {
      if (i < 20)
        leases.push_back(answer(client_.call(AcquireLease{std::to_string(20 * thread + i), 1h})));
      first_answers += !answer(client_.call(sale(std::to_string(i)).guard(leases.back()))).replayed;
    }
  });
  EXPECT_EQ(first_answers, 200);
  EXPECT_EQ(answer(client_.call(ReadAccount{"shop"})).available, 200);
  EXPECT_TRUE(await([&] { return book_.leases().empty(); }));
}

TEST_F(ClientThreads, GivesALeaseToOneThreadAtATimeAndFencesTheFormerHolder) {
  int entries = 0;
  run_threads(16, [&](int) {
    for (int i = 0; i < 10; ++i) {
      const HeldLease lease = answer(client_.call(patient_));
      const int seen = entries;
      answer(client_.call(sale(std::to_string(seen)).guard(lease)));
      entries = seen + 1;
      answer(client_.call(ReleaseLease{lease}));
      EXPECT_EQ(lease.state(), LeaseState::released);
      EXPECT_EQ(client_.call(sale("late").guard(lease)).resolution, Resolution::declined);
    }
  });
  EXPECT_EQ(answer(client_.call(ReadAccount{"shop"})).available, 160);
}

TEST_F(ClientThreads, CountsUncollectedRequestsAgainstTheQueue) {
  const HeldLease lease = answer(client_.call(patient_));
  for (uint64_t tag = 0; tag < 4; ++tag) ASSERT_FALSE(client_.submit(patient_, tag));
  EXPECT_FALSE(is_readable());
  client_.cancel(2);
  EXPECT_TRUE(is_readable());
  EXPECT_EQ(code_of(client_.submit(patient_, 9).value()), Code::backpressure);
  const auto ended = client_.collect();
  ASSERT_EQ(ended.size(), 1U);
  EXPECT_EQ(ended[0].tag, 2U);
  EXPECT_EQ(code_of(ended[0].outcome), Code::wait_cancelled);
  EXPECT_FALSE(is_readable());
  EXPECT_FALSE(client_.submit(patient_, 9));
}

TEST_F(ClientThreads, EndsAWaitAtAStopAndAtTheClose) {
  const HeldLease lease = answer(client_.call(patient_));
  const auto wait = [&](const std::stop_token& stop) {
    EXPECT_EQ(code_of(client_.call(patient_, {}, stop)), Code::wait_cancelled);
  };
  for (int i = 0; i < 20; ++i) {
    const std::jthread stopped(wait);
    std::this_thread::sleep_for(i * 50us);
  }
  run_threads(8, [&](int thread) { thread == 6 ? client_.close() : wait({}); });
  EXPECT_EQ(code_of(client_.call(sale("1"))), Code::wait_cancelled);
  EXPECT_EQ(lease.state(), LeaseState::released);
  EXPECT_TRUE(book_.leases().empty());
  EXPECT_EQ(book_.activity().sessions, 0U);
}

TEST_F(ClientThreads, RefusesAForkedChildAndKeepsItsLease) {
  const HeldLease lease = answer(client_.call(patient_));
  const pid_t child = fork();
  if (child == 0) {
    const bool is_refused =
        code_of(client_.call(sale("1"))) == Code::forked && has_ended(lease.state());
    client_.close();
    _exit(is_refused ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_FALSE(answer(client_.call(sale("1").guard(lease))).replayed);
}

}  // namespace
}  // namespace casbook::client::threads_test
