// A daemon under the limits of a host: rlimits and seccomp filters of its own process, and other
// file systems on loop devices. Each test skips itself where the machine lacks the means.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include <gmock/gmock.h>
#include <sys/resource.h>

#include "api/book_impl.h"
#include "api/history_client.h"
#include "base/clock.h"
#include "daemon/runtime/control_socket.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "support/faulty_storage.h"
#include "support/forbidden_calls.h"
#include "support/loop_disk.h"
#include "support/process_state.h"
#include "support/served_book.h"
#include "support/small_book.h"

namespace casbook::host_limits_test {
namespace {

namespace fs = std::filesystem;
using namespace test_support;
using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

// Sets the soft limit of a process, 0: of this one; at most to the hard one.
bool set_limit(pid_t pid, decltype(RLIMIT_NPROC) resource, rlim_t value) {
  rlimit limit{};
  if (prlimit(pid, resource, nullptr, &limit) != 0) return false;
  limit.rlim_cur = std::min(value, limit.rlim_max);
  return prlimit(pid, resource, &limit, nullptr) == 0;
}

class HostLimits : public testing::Test {
 protected:
  void TearDown() override {
    if (HasFailure() && daemon_) std::fputs(daemon_->events().c_str(), stderr);
  }
  bool mount(int mebibytes, const Words& mkfs, int sector_bytes = 512) {
    place().journal =
        disk_.emplace(folder_.path(), mebibytes, mkfs, sector_bytes).path() + "/journal";
    return disk_->is_there();
  }
  DaemonPlace& place() { return served_.place(); }
  DaemonProcess& start(const std::function<void()>& before = [] {}) {
    return daemon_.emplace(place(), before);
  }
  // Returns the text of a trouble; empty: it does not stand.
  std::string trouble(const std::string& name) {
    for (const auto& each : daemon::read_troubles(place().shm, place().book))
      if (each.name == name) return each.text;
    return {};
  }
  bool comes(const std::string& name, const std::string& words) {
    const auto is_it = [&](const auto& each) {
      return each.name == name && each.text.contains(words);
    };
    return await([&] {
      return std::ranges::any_of(daemon::read_troubles(place().shm, place().book), is_it);
    });
  }
  bool goes(const std::string& name) {
    return await([&] { return trouble(name).empty(); });
  }
  Book attach() { return must(Book::attach(place().book, place().shm)); }
  // Makes a commit that takes no payment id, and returns whether it is synced in that time.
  bool syncs(std::chrono::milliseconds timeout = 30s) {
    Book book = attach();
    Session session = must(book.open_session(Level::memory));
    must(session.release(must(session.try_acquire("probe", {.ttl = 1h})).lease));
    return static_cast<bool>(book.wait(book.position(), Level::durable, timeout));
  }
  bool is_paid_through() {
    const bool is_paid = served_.pay_through(*daemon_);
    served_.payers().stop();
    return is_paid;
  }
  void expect_nothing_lost() {
    daemon_->kill();
    served_.lose_arena();
    served_.expect_kept(ServedBook::End::stop);
  }

  DiskDirectory folder_;
  std::optional<LoopDisk> disk_;
  ServedBook served_{1};
  std::optional<DaemonProcess> daemon_;
};

// --- tasks ---

// `ulimit -u` counts by user and spares root: the daemon gets a user that no other process has.
class TaskLimit : public HostLimits {
 protected:
  void SetUp() override {
    place().journal = folder_.path() + "/journal";
    if (chown(folder_.path().c_str(), user_, user_) != 0 ||
        chown(place().shm.c_str(), user_, user_) != 0 || !as_user([this] {
          return access(folder_.path().c_str(), W_OK) == 0 &&
                 access(place().shm.c_str(), W_OK) == 0;
        }))
      GTEST_SKIP() << "no other user can be had, or reach the temporary files";
    place().write_config();
    fs::permissions(place().config_file(), fs::perms(0644));
    ASSERT_TRUE(start_with(RLIM_INFINITY).await_serving() && is_paid_through());
    ASSERT_TRUE(await_asleep(daemon_->pid()));  // A thread of the start may still be ending.
    needed_ = count_lasting_threads();
    daemon_->kill();
    served_.lose_arena();  // so that a recovery meets the limit too
  }
  rlim_t count_lasting_threads() const {
    rlim_t count = 0;
    for (const auto& task :
         fs::directory_iterator("/proc/" + std::to_string(daemon_->pid()) + "/task")) {
      std::string name;
      std::ifstream(task.path() / "comm") >> name;
      count += !name.empty() && !name.starts_with("iou-") && name != "checkpoint" &&
               name != "archivist" && name != "indexer" && !name.ends_with('~');
    }
    return count;
  }
  bool become_user() const { return setgid(user_) == 0 && setuid(user_) == 0; }
  bool as_user(const std::function<bool()>& body) const {
    return Started([&] { return become_user() && body() ? 0 : 1; }).wait().exit_code == 0;
  }
  DaemonProcess& start_with(rlim_t tasks) {
    return start([this, tasks, parent = getpid()] {
      if (!become_user() || !set_limit(0, RLIMIT_NPROC, tasks)) _exit(9);
      die_with(parent);
    });
  }
  bool allow(rlim_t tasks) {
    return as_user([&] { return set_limit(daemon_->pid(), RLIMIT_NPROC, tasks); });
  }

  const uid_t user_ = 1'900'000'000 + static_cast<uid_t>(getpid());
  rlim_t needed_ = 0;
};

TEST_F(TaskLimit, IsReportedAtStartupAndAwaitedUntilRaisedOrSigterm) {
  for (const rlim_t tasks : {1, 2, 3}) {
    start_with(tasks);
    ASSERT_TRUE(comes("thread_refused", "ulimit -u")) << tasks;
    const Ended ended = daemon_->stop();
    EXPECT_EQ(ended.exit_code, 3) << ended.err;
    EXPECT_THAT(ended.err, Not(HasSubstr("event=serving")));
  }
  start_with(2);
  ASSERT_TRUE(comes("thread_refused", "ulimit -u") && allow(RLIM_INFINITY));
  EXPECT_TRUE(is_paid_through());
  EXPECT_EQ(trouble("thread_refused"), "");
}

TEST_F(TaskLimit, DoesNotLetAnIdleHistoryReaderBlockAnother) {
  ASSERT_TRUE(start_with(RLIM_INFINITY).await_serving() && is_paid_through());
  const Book first = attach(), second = attach();
  const auto search = [](const Book& book) {
    return code_of(book.find_payment(payment_id("never sent"), {}, 10s));
  };
  const Code unlimited = search(attach());
  ASSERT_THAT(unlimited, testing::AnyOf(Code::payment_missing, Code::past_missing));
  ASSERT_TRUE(allow(1));
  EXPECT_EQ(search(first), unlimited);
  EXPECT_EQ(search(second), unlimited);
  EXPECT_EQ(search(first), unlimited);
}

TEST_F(TaskLimit, ThatBlocksIoUringAndCheckpointsStopsNoPayment) {
  // These three run before the recovery, which then cannot take a task for io_uring: the main
  // thread, the history service and the reporter.
  start_with(3);
  ASSERT_TRUE(comes("thread_refused", "ulimit -u") && allow(needed_));
  ASSERT_TRUE(is_paid_through());
  EXPECT_TRUE(comes("io_uring_refused", "pwrite and fdatasync"));
  EXPECT_EQ(code_of(attach().request_checkpoint(10ms)), Code::wait_timeout);
  EXPECT_TRUE(comes("thread_refused", "checkpoint") && syncs());
  const std::string control = must(daemon::control_path(place().shm, place().book));
  EXPECT_EQ(code_of(daemon::ask_daemon(control, {{"command", "none"}}, 30'000)),
            Code::bad_argument);
  ASSERT_TRUE(allow(RLIM_INFINITY));
  EXPECT_TRUE(await([&] { return attach().status().journal.checkpoint_ms != 0; }));
  EXPECT_TRUE(goes("thread_refused"));
  EXPECT_TRUE(await([&] {
    return syncs() && trouble("io_uring_refused").find("cannot start") == std::string::npos;
  }));
  expect_nothing_lost();
}

// --- seccomp ---

class ForbiddenCalls : public HostLimits {
  void SetUp() override {
    if (!can_forbid_calls()) GTEST_SKIP() << "no seccomp filters here";
  }
};

TEST_F(ForbiddenCalls, IoUringIsReplacedByPlainWrites) {
  for (const uint32_t call : {SYS_io_uring_setup, SYS_io_uring_enter}) {
    start([call] { forbid_calls({call}, EPERM); });
    ASSERT_TRUE(is_paid_through() && served_.rotate(*daemon_));
    EXPECT_THAT(trouble("io_uring_refused"), HasSubstr("seccomp profile"));
    expect_nothing_lost();
  }
}

TEST_F(ForbiddenCalls, DaemonRunsWithoutOptionalSystemCalls) {
  start([] {
    forbid_calls({SYS_io_uring_setup, SYS_getrandom, SYS_statx, SYS_renameat2, SYS_fallocate,
                  SYS_sched_setattr, SYS_setpriority, SYS_mlock, SYS_clock_adjtime},
                 EPERM);
  });
  ASSERT_TRUE(is_paid_through());
  EXPECT_TRUE(comes("clock_state_unknown", "clock_adjtime"));
  EXPECT_TRUE(attach().request_checkpoint(30s));
  EXPECT_EQ(daemon_->stop().exit_code, 0);
  expect_nothing_lost();
}

TEST_F(ForbiddenCalls, ForbiddenCloneFailsTheStart) {
  const Ended ended = start([] { forbid_calls({SYS_clone, SYS_clone3}, EPERM); }).wait();
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_THAT(ended.err, HasSubstr("Allow clone and clone3"));
}

// --- files ---

TEST_F(HostLimits, TooFewOrTooSmallFilesAreRefusedAtTheStart) {
  EXPECT_THAT(start([] { set_limit(0, RLIMIT_NOFILE, 48); }).wait().err,
              HasSubstr("needs 64 open files, but the limit is 48. Raise ulimit -n"));
  const std::string refusal = start([] { set_limit(0, RLIMIT_FSIZE, 1 << 20); }).wait().err;
  ASSERT_THAT(refusal, HasSubstr("bytes, but the file size limit is 1048576. Raise ulimit -f"));
  EXPECT_FALSE(fs::exists(place().journal + "/state"));
  const rlim_t needed = std::stoul(refusal.substr(refusal.find("files of ") + 9));
  start([=] { set_limit(0, RLIMIT_FSIZE, needed); });
  EXPECT_TRUE(is_paid_through() && attach().request_checkpoint(30s));
}

TEST_F(HostLimits, DaemonWaitsOutDescriptorExhaustion) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "the sanitizer's check of types needs a pipe";
#endif
  start([] { set_limit(0, RLIMIT_NOFILE, 64); });
  ASSERT_TRUE(is_paid_through() && set_limit(daemon_->pid(), RLIMIT_NOFILE, 3));
  EXPECT_EQ(code_of(attach().request_checkpoint(10ms)), Code::wait_timeout);
  EXPECT_TRUE(comes("journal_waits", "raise ulimit -n"));
  ASSERT_TRUE(set_limit(daemon_->pid(), RLIMIT_NOFILE, 64));
  EXPECT_TRUE(attach().request_checkpoint(30s) && goes("journal_waits") && syncs());
  expect_nothing_lost();
}

TEST_F(HostLimits, LoweredFileSizeLimitStallsTheJournalUntilRaisedOrSigterm) {
  constexpr rlim_t kBytes = 64 << 10;  // below the end of the journal, above that of the events
  daemon_.emplace(place());
  ASSERT_TRUE(is_paid_through());
  const auto hold_up = [&] {
    return set_limit(daemon_->pid(), RLIMIT_FSIZE, kBytes) &&
           await([&] { return !syncs(100ms) && !trouble("journal_waits").empty(); });
  };
  ASSERT_TRUE(hold_up());
  EXPECT_THAT(trouble("journal_waits"), HasSubstr("raise ulimit -f"));
  ASSERT_TRUE(set_limit(daemon_->pid(), RLIMIT_FSIZE, RLIM_INFINITY));
  EXPECT_TRUE(syncs() && goes("journal_waits") && is_paid_through());
  ASSERT_TRUE(hold_up());
  EXPECT_EQ(daemon_->stop().exit_code, 3);
  expect_nothing_lost();
}

TEST_F(HostLimits, AFailedCheckpointIsReportedUntilOneSucceeds) {
  start();
  ASSERT_TRUE(is_paid_through());
  fs::create_directory(place().journal + "/checkpoint.new");
  EXPECT_EQ(code_of(attach().request_checkpoint(30s)), Code::io_error);
  EXPECT_THAT(trouble("checkpoint_failed"), HasSubstr("checkpoint.new"));
  fs::remove(place().journal + "/checkpoint.new");
  EXPECT_TRUE(attach().request_checkpoint(30s));
  EXPECT_EQ(trouble("checkpoint_failed"), "");
}

// A node's arena in this process. Its journal is in memory, so only the arena needs descriptors.
class NodeWithoutDescriptors : public testing::Test {
 protected:
  void SetUp() override {
#ifdef __SANITIZE_ADDRESS__
    GTEST_SKIP() << "the sanitizer's check of types needs a pipe";
#endif
    config_.create.directory = shm_.path();
    must(host_.rebuild({}));
  }
  void TearDown() override {
    base::probes.fault = nullptr;
    set_limit(0, RLIMIT_NOFILE, RLIM_INFINITY);
  }
  std::future<Code> begin_rebuild() {
    auto rebuilt = std::async(std::launch::async, [this] { return code_of(host_.rebuild({})); });
    await([&] {
      return !daemon::standing_troubles().empty() ||
             rebuilt.wait_for(0s) == std::future_status::ready;
    });
    EXPECT_THAT(
        daemon::standing_troubles(),
        testing::ElementsAre(testing::Field(&daemon::Trouble::text, HasSubstr("raise ulimit -n"))));
    return rebuilt;
  }
  void expect_waited_out() {
    auto rebuilt = begin_rebuild();
    set_limit(0, RLIMIT_NOFILE, RLIM_INFINITY);
    EXPECT_EQ(rebuilt.get(), kDone);
    EXPECT_TRUE(daemon::standing_troubles().empty());
    EXPECT_TRUE(host_.served()->mapping().name().holds());
  }

  ScratchDirectory shm_;
  test::FaultyStorage disk_{1};
  daemon::Config config_{.book = "b", .create = small_options()};
  daemon::HostedArena host_{config_, disk_, {.journal_id = 1, .reserved_term = 1}};
};

TEST_F(NodeWithoutDescriptors, WaitsToCreateItsFileAndToOpenIt) {
  set_limit(0, RLIMIT_NOFILE, 0);
  expect_waited_out();
  base::probes.fault = [](base::FaultPoint point) {
    if (point == base::FaultPoint::replace_before_rename) set_limit(0, RLIMIT_NOFILE, 0);
  };
  expect_waited_out();
}

TEST_F(NodeWithoutDescriptors, KeepsTheRightsThatTheJournalRecorded) {
  if (geteuid() != 0) GTEST_SKIP() << "only root gives a book to any group";
  journal::BookShape shape = host_.served()->shape();
  shape.group = 4711;
  must(journal::Appender::open(disk_, 1, shape, {}, {.segment_bytes = journal::kSegmentBytesMin}));
  set_limit(0, RLIMIT_NOFILE, 0);
  expect_waited_out();
  EXPECT_EQ(host_.served()->shape().group, shape.group);
}

TEST_F(NodeWithoutDescriptors, EndsItsWaitWhenItIsStopped) {
  set_limit(0, RLIMIT_NOFILE, 0);
  auto rebuilt = begin_rebuild();
  host_.stop();
  EXPECT_EQ(rebuilt.get(), Code::wait_cancelled);
}

// --- address space ---

TEST_F(HostLimits, TooLittleAddressSpaceIsRefusedWithTheRequiredSize) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "the sanitizer reserves terabytes";
#endif
  // The command itself, for it has another allocator than this program.
  const auto start_with = [&](rlim_t mebibytes) -> DaemonProcess& {
    place().write_config();
    const std::string program = place().program, file = place().config_file();
    return start([=] {
      set_limit(0, RLIMIT_AS, mebibytes << 20);
      _exit(execl(program.c_str(), program.c_str(), "serve", file.c_str(), nullptr));
    });
  };
  ASSERT_FALSE(start_with(180).await_serving());
  const Ended refused = daemon_->wait();
  EXPECT_EQ(refused.exit_code, 3);
  ASSERT_THAT(refused.err, HasSubstr("address space, but the limit is 180 MiB. Raise ulimit -v"));
  EXPECT_FALSE(fs::exists(place().journal + "/state"));
  const rlim_t needed = std::stoul(refused.err.substr(refused.err.find("needs ") + 6));
  for (const char* how : {"created", "recovered"}) {
    served_.lose_arena();
    start_with(needed);
    ASSERT_TRUE(is_paid_through() && attach().request_checkpoint(30s)) << how;
    // The history keeps its mapping. The metrics, the scrub and a resize must still find room.
    const auto listed =
        api::ask_history(*BookAccess::core_of(attach()), {.kind = api::HistoryKind::listed}, 30s);
    EXPECT_NE(code_of(listed), Code::no_memory) << how;
    EXPECT_TRUE(await([&] {
      uint64_t pages = 0;
      std::ifstream("/proc/" + std::to_string(daemon_->pid()) + "/statm") >> pages;
      return pages * getpagesize() + 3 * fs::file_size(place().arena_file()) <= needed << 20;
    })) << how;
    EXPECT_EQ(daemon_->stop().exit_code, 0) << how;
    place().limits = {"--payments", "10000000"};  // the book keeps its own
  }
}

// --- time ---

TEST_F(HostLimits, AClockStepIsReportedAndStopsNoPayment) {
  start([] { signal(SIGUSR1, [](int) { base::injected_clock.wall_offset_ms = -259'200'000; }); });
  ASSERT_TRUE(is_paid_through());
  daemon_->signal(SIGUSR1);
  // The trouble itself may be over at once: a book believes a clock that is synchronised.
  EXPECT_TRUE(daemon_->await_event("this host's clock"));
  EXPECT_TRUE(is_paid_through());
}

// --- file systems ---

TEST_F(HostLimits, AFullBtrfsIsWrittenInPlaceAndAfterASnapshotWaitedFor) {
  if (!mount(256, {"mkfs.btrfs", "-q"})) GTEST_SKIP() << disk_->why_not();
  start();
  ASSERT_TRUE(is_paid_through());
  // What the preparer gave back would be room.
  ASSERT_TRUE(await([&] {
    std::error_code ignored;
    return fs::file_size(place().journal + "/segment.new", ignored) == 4 << 20;
  }));
  Filler filler(disk_->path() + "/filler");
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(syncs());
  const Words snapshot{"btrfs", "subvolume", "snapshot", disk_->path(),
                       disk_->path() + "/snapshot"};
  if (Started("/usr/bin/env", snapshot).wait().exit_code != 0) GTEST_SKIP() << "no snapshot";
  const Filler rest(disk_->path() + "/rest");
  if (!await([&] { return !syncs(100ms) && !trouble("journal_waits").empty(); }) && syncs())
    GTEST_SKIP() << "this btrfs has found room again";
  filler.remove();
  fs::remove(disk_->path() + "/snapshot/filler");
  EXPECT_TRUE(syncs(60s) && goes("journal_waits") && is_paid_through());
  expect_nothing_lost();
}

TEST_F(HostLimits, SectorsOf16KiBAreWrittenThroughThePageCache) {
  if (!mount(512, {"mkfs.xfs", "-q", "-b", "size=16384", "-s", "size=16384"}, 16384))
    GTEST_SKIP() << disk_->why_not();
  start();
  ASSERT_TRUE(is_paid_through() && attach().request_checkpoint(30s));
  EXPECT_THAT(trouble("direct_io_unavailable"), HasSubstr("16384"));
  expect_nothing_lost();
}

}  // namespace
}  // namespace casbook::host_limits_test
