// Tests which file systems may hold a journal. Mounting needs root; without it, only the host's own
// tmpfs can be tested.
#include "maintenance/host/journal_place.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>

#include <gmock/gmock.h>

#include "daemon/daemon.h"
#include "support/child_process.h"
#include "support/scratch_directory.h"
#include "support/small_book.h"

namespace casbook::daemon::daemon_journal_place_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

constexpr int kNotAllowed = 77, kRefused = 1, kTaken = 0;

// In a mount namespace of its own: nothing of it is seen elsewhere.
int where(const std::string& directory, const std::function<bool()>& mount_there) {
  Child child([&] {
    const bool is_apart = unshare(CLONE_NEWNS) == 0 &&
                          mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
    if (!is_apart || !mount_there()) _exit(kNotAllowed);
    _exit(expect_disk(directory) ? kTaken : kRefused);
  });
  return WEXITSTATUS(child.wait());
}

TEST(JournalLocation, InSharedMemoryIsRefusedWithItsNameAndWhatIsExpected) {
  const ScratchDirectory shm;                                // of /dev/shm
  const auto placed = expect_disk(shm.path() + "/journal");  // to be made yet
  ASSERT_EQ(code_of(placed), Code::bad_argument);
  EXPECT_THAT(placed.error().detail, HasSubstr(shm.path() + "/journal is on a tmpfs"));
  EXPECT_THAT(placed.error().detail, HasSubstr("Use a directory on a disk"));

  Config config;
  config.book = "book";
  config.create.directory = shm.path();
  config.journal.directory = shm.path() + "/journal";
  EXPECT_EQ(code_of(serve(config)), Code::bad_argument);
  EXPECT_FALSE(std::filesystem::exists(config.journal.directory)) << "nothing was begun";
}

TEST(JournalLocation, OnRamfsOrAnInMemoryOverlayIsRefused) {
  const std::string root = std::filesystem::temp_directory_path() / "casbook-place-XXXXXX";
  std::string path = root;
  ASSERT_NE(mkdtemp(path.data()), nullptr);
  if (!expect_disk(path)) GTEST_SKIP() << path << " is in memory itself";
  const auto make = [&](const char* name) {
    std::filesystem::create_directories(path + "/" + name);
    return path + "/" + name;
  };
  const std::string lower = make("lower"), merged = make("merged"), memory = make("memory");
  const std::string upper = make("upper"), work = make("work");
  const auto overlay = [&](const std::string& of_upper, const std::string& of_work) {
    const std::string options =
        "lowerdir=" + lower + ",upperdir=" + of_upper + ",workdir=" + of_work;
    return mount("overlay", merged.c_str(), "overlay", 0, options.c_str()) == 0;
  };
  const auto mount_memory = [&](const char* type) {
    return mount("none", memory.c_str(), type, 0, nullptr) == 0;
  };
  const int ramfs = where(memory, [&] { return mount_memory("ramfs"); });
  const int on_disk = where(merged, [&] { return overlay(upper, work); });
  const int in_memory = where(merged, [&] {
    return mount_memory("tmpfs") && std::filesystem::create_directory(memory + "/upper") &&
           std::filesystem::create_directory(memory + "/work") &&
           overlay(memory + "/upper", memory + "/work");
  });
  std::filesystem::remove_all(path);
  if (ramfs == kNotAllowed) GTEST_SKIP() << "nothing may be mounted here";
  EXPECT_EQ(ramfs, kRefused);
  EXPECT_TRUE(on_disk == kTaken || on_disk == kNotAllowed) << on_disk;
  EXPECT_TRUE(in_memory == kRefused || in_memory == kNotAllowed) << in_memory;
}

}  // namespace
}  // namespace casbook::daemon::daemon_journal_place_test
