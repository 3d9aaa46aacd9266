// Tests the owner, group and mode of a served book. They are checked before anything is created,
// and the configuration overrides the values that the journal recorded.
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <grp.h>

#include "maintenance/host/formatting.h"
#include "support/daemon_process.h"
#include "support/places.h"

namespace casbook {
namespace {

namespace fs = std::filesystem;
using namespace test_support;
using testing::HasSubstr;

constexpr uid_t kUnprivileged = 65534;  // and the number of its group

// Books of a user without rights, served with a configuration that changes.
class BookPermissions : public testing::Test {
 protected:
  void SetUp() override {
    if (getuid() != 0) GTEST_SKIP() << "needs root to become somebody else";
    ASSERT_EQ(chown(scratch_.path().c_str(), kUnprivileged, kUnprivileged), 0);
  }
  std::string journal() const { return scratch_.path() + "/journal"; }
  std::string arena_file() const { return scratch_.path() + "/casbook.b"; }
  // `arena`: lines of the table [arena].
  std::string config(const std::string& arena) const {
    std::string path = scratch_.path() + "/b.toml";
    std::ofstream(path)
        << "book = \"b\"\n[journal]\nin_memory = true\nsegment = \"4MiB\"\ndirectory = \""
        << journal()
        << "\"\n[arena]\naccounts = 64\npayments = 2000\nsessions = 16\nrecords = 1024\n"
        << (arena.find("directory") == arena.npos ? "directory = \"" + scratch_.path() + "\"\n"
                                                  : "")
        << arena;
    return path;
  }
  DaemonProcess start(uid_t user, const std::string& arena) const {
    const std::string path = config(arena);
    return DaemonProcess(std::make_unique<Started>([user, path] {
      // Opened before: the clone may lie where others cannot look.
      const int program = open(command_path().c_str(), O_RDONLY | O_CLOEXEC);
      if (setgroups(0, nullptr) != 0 || setgid(user) != 0 || setuid(user) != 0) return 126;
      // Formatting fails where there is a journal, and where the daemon reports a problem too.
      if (const auto read = daemon::read_config(path)) (void)!daemon::format_journal(*read);
      const char* const words[] = {"casbook", "serve", path.c_str(), nullptr};
      fexecve(program, const_cast<char* const*>(words), environ);
      return 127;
    }));
  }
  // Serves and stops again; the file of the book as it was meanwhile, and the events.
  struct Served {
    struct stat file{};
    std::string events;
  };
  Served serve(uid_t user, const std::string& arena) const {
    DaemonProcess daemon = start(user, arena);
    EXPECT_TRUE(daemon.await_serving()) << daemon.events();
    Served served;
    EXPECT_EQ(stat(arena_file().c_str(), &served.file), 0);
    const Ended ended = daemon.stop();
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    served.events = ended.err;
    return served;
  }
  void expect_refused(const std::string& arena, const std::string& key) const {
    const Ended ended = start(kUnprivileged, arena).wait();
    EXPECT_THAT(ended.exit_code, testing::AnyOf(2, 3));
    EXPECT_THAT(ended.err, HasSubstr(key + ": expected "));
    for (const auto& file : fs::directory_iterator(journal()))
      EXPECT_EQ(file.path().filename(), "formatted") << "nothing is recorded that was never had";
  }

  ScratchDirectory scratch_;
};

TEST_F(BookPermissions, UnattainablePermissionsAreRefusedBeforeAJournalIsCreated) {
  expect_refused("group = \"0\"\nmode = \"0660\"\n", "arena.group");
  expect_refused("owner = \"0\"\n", "arena.owner");
  expect_refused("mode = \"0440\"\n", "arena.mode");
  expect_refused("directory = \"/proc/none\"\n", "arena.directory");
  EXPECT_EQ(serve(kUnprivileged, "mode = \"0660\"\n").file.st_mode & 0777, 0660u);
}

TEST_F(BookPermissions, TheConfigurationWinsOverWhatWasRecorded) {
  serve(0, "group = \"12345\"\nmode = \"0660\"\n");
  // In memory still, then lost and recovered.
  struct stat file = serve(0, "group = \"12346\"\nmode = \"0640\"\n").file;
  EXPECT_EQ(file.st_gid, 12346u);
  EXPECT_EQ(file.st_mode & 0777, 0640u);
  ASSERT_TRUE(fs::remove(arena_file()));
  file = serve(0, "group = \"12347\"\nmode = \"0620\"\n").file;
  EXPECT_EQ(file.st_gid, 12347u);
  EXPECT_EQ(file.st_mode & 0777, 0620u);
  ASSERT_TRUE(fs::remove(arena_file()));
  file = serve(0, "").file;
  EXPECT_EQ(file.st_gid, 12347u) << "what is not configured stays";
  EXPECT_EQ(file.st_mode & 0777, 0620u);
}

// As release 185c9c6 left journals, and as one of root's looks to the service's user.
TEST_F(BookPermissions, UnattainableRecordedOwnershipOnlyCausesAWarning) {
  serve(0, "owner = \"0\"\ngroup = \"0\"\nmode = \"0660\"\n");
  for (const auto& entry : fs::recursive_directory_iterator(journal()))
    ASSERT_EQ(chown(entry.path().c_str(), kUnprivileged, kUnprivileged), 0);
  ASSERT_EQ(chown(journal().c_str(), kUnprivileged, kUnprivileged), 0);
  ASSERT_TRUE(fs::remove(arena_file()));
  const Served served = serve(kUnprivileged, "");
  EXPECT_THAT(served.events, HasSubstr("event=recorded_rights_not_given"));
  EXPECT_EQ(served.file.st_uid, kUnprivileged);
  EXPECT_EQ(served.file.st_gid, kUnprivileged);
  EXPECT_EQ(served.file.st_mode & 0777, 0660u);
}

}  // namespace
}  // namespace casbook
