// Tests creating a book and writing a journal on a host with restricted resources or features.
#include <filesystem>
#include <fstream>

#include <gmock/gmock.h>
#include <oneapi/tbb/info.h>
#include <sys/resource.h>
#include <sys/time.h>

#include "arena/available_memory.h"
#include "journal/directory_storage.h"
#include "journal/pipeline.h"
#include "support/daemon_process.h"
#include "support/forbidden_calls.h"
#include "support/loop_disk.h"
#include "support/places.h"
#include "support/small_book.h"

namespace casbook::host_room_test {
namespace {

using namespace test_support;
using testing::ContainsRegex;
using testing::HasSubstr;

Ended create_after(const std::string& directory, const std::function<void()>& before) {
  return Started([&] {
           before();
           const auto book = Book::create("b", {.directory = directory});
           if (!book) std::fputs(book.error().message().c_str(), stderr);
           return book ? 0 : 3;
         })
      .wait();
}

TEST(HostResources, ATooSmallDirectoryIsReportedWithBothSizesAndARemedy) {
  const SmallMemoryDisk small(1);
  if (!small.is_there()) GTEST_SKIP() << "only root can mount";
  EXPECT_THAT(
      create_after(small.path(), [] {}).err,
      ContainsRegex("needs [0-9]+ bytes, but only 1048576 are available .*docker --shm-size"));
}

TEST(HostResources, ALimitOnTheSizeOfFilesIsAnErrorAndNoSignal) {
  const ScratchDirectory scratch;
  const rlimit limit{4096, 4096};
  EXPECT_THAT(create_after(scratch.path(), [&] { setrlimit(RLIMIT_FSIZE, &limit); }).err,
              HasSubstr("4096 are available under the limit on file size. Raise ulimit -f"));
}

// Newer kernels let only fatal signals interrupt it: the filter answers as the older ones do.
TEST(HostResources, CreateReturnsThoughEachFallocateIsInterrupted) {
  const ScratchDirectory scratch;
  const Ended ended = create_after(scratch.path(), [] {
    signal(SIGALRM, [](int) {});
    const itimerval often{{0, 500}, {0, 500}};
    setitimer(ITIMER_REAL, &often, nullptr);
    prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    forbid_calls({SYS_fallocate}, EINTR);
  });
  ASSERT_EQ(ended.exit_code, 0) << ended.err;
  EXPECT_TRUE(must(Book::attach("b", scratch.path())).check().problems.empty());
}

TEST(HostResources, TheTightestCgroupCounts) {
  const ScratchDirectory root;
  const auto write = [&](const std::string& name, const std::string& text) {
    const std::filesystem::path path = root.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  };
  write("/proc/self/cgroup", "0::/slice/unit");
  write("/sys/fs/cgroup/slice/unit/memory.max", "max");
  EXPECT_EQ(arena::cgroup_memory_bytes(root.path()), std::nullopt);
  write("/sys/fs/cgroup/slice/unit/memory.max", "8000");
  write("/sys/fs/cgroup/slice/memory.max", "4000");
  write("/sys/fs/cgroup/slice/memory.stat", "anon_thp 7\nanon 100\nfile 3000\nshmem 200");
  EXPECT_EQ(arena::cgroup_memory_bytes(root.path()), 4000u - 1000 - 300);
  write("/sys/fs/cgroup/slice/memory.high", "2000");
  EXPECT_EQ(arena::cgroup_memory_bytes(root.path()), 4000u - 1000 - 300);
  EXPECT_EQ(arena::cgroup_memory_bytes(root.path(), arena::MemoryLimit::high), 2000u - 500 - 300);
  write("/proc/self/cgroup", "5:pids:/\n4:memory:/docker/unseen");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "400");
  write("/sys/fs/cgroup/memory/memory.stat", "total_rss 250\ntotal_shmem 250");
  EXPECT_EQ(arena::cgroup_memory_bytes(root.path()), 0u);
}

TEST(HostResources, AnOlderProcessorIsAnErrorAndNoSigill) {
#if !defined(__x86_64__) || defined(__SANITIZE_ADDRESS__)
  GTEST_SKIP() << "not for an emulator of x86-64";
#endif
  const ScratchDirectory scratch;
  const Words words{"qemu-x86_64", "-cpu",         "qemu64", command_path(),
                    "--dir",       scratch.path(), "create", "b"};
  const Ended ended = Started("/usr/bin/env", words).wait();
  if (ended.exit_code == 127) GTEST_SKIP() << ended.err;
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_THAT(ended.err, HasSubstr("not x86-64-v2"));
}

TEST(HostResources, APlainQueueSyncsAndReportsFailures) {
  if (!can_forbid_calls()) GTEST_SKIP() << "no seccomp filters here";
  const DiskDirectory disk;
  Started child([&] {
    forbid_calls({SYS_io_uring_setup, SYS_fdatasync}, EIO);
    const auto storage =
        must(journal::DirectoryStorage::open(disk.path(), journal::DirectoryOptions{}));
    const auto file = must(storage->create("file"));
    const auto unwritable = must(storage->open("file", journal::Storage::Access::read));
    const auto queue = must(storage->open_queue(4));
    alignas(journal::kBlockBytes) static constexpr std::byte kBlock[journal::kBlockBytes] = {};
    must(queue->write_and_sync(*file, 0, kBlock, 1, 2));
    must(queue->write_and_sync(*unwritable, 0, kBlock, 3, 4));
    for (journal::Completion done; done.token != 4;)
      if (queue->wait({&done, 1}) == 1)
        std::fprintf(stderr, "%s ",
                     done.error_number ? strerrorname_np(done.error_number) : "done");
    return 0;
  });
  EXPECT_EQ(child.wait().err, "done EIO EBADF ECANCELED ");
}

TEST(HostResources, APipelineWorksInParallelWhereItCan) {
  if (oneapi::tbb::info::default_concurrency() < 2) GTEST_SKIP() << "one processor";
  int left = 2;
  base::AtomicU64 taken{};
  const auto read = [&](int&) { return sleep_us(20'000), left-- > 0; };  // the helper falls asleep
  const auto take = [&](int&) {
    taken.add_relaxed(1);
    EXPECT_TRUE(await([&] { return taken.load_relaxed() == 2; }));
    return true;
  };
  must(journal::Pipeline<int>().run(4, read, take, [](int&) { return true; }));
}

}  // namespace
}  // namespace casbook::host_room_test
