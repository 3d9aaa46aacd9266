// A new file outside a journal is written whole, or does not appear.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "journal/synced_file.h"
#include "support/small_book.h"

namespace casbook::test::journal_synced_file_test {
namespace {

using namespace test_support;
namespace fs = std::filesystem;

class SyncedFile : public testing::Test {
 protected:
  std::string read() const { return (std::ostringstream() << std::ifstream(path_).rdbuf()).str(); }

  ScratchDirectory directory_;
  const std::string path_ = directory_.path() + "/new";
};

TEST_F(SyncedFile, HasItsContentAndItsModeDespiteTheUmask) {
  const mode_t former = umask(077);
  const auto written = journal::write_new_file(path_, "text\n", {.mode = 0644});
  umask(former);
  must(written);
  EXPECT_EQ(read(), "text\n");
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms{0644});
}

TEST_F(SyncedFile, KeepsAnExistingFile) {
  must(journal::write_new_file(path_, "first"));
  const Error error = journal::write_new_file(path_, "next", {.description = "key file "}).error();
  EXPECT_EQ(error.code, Code::file_exists);
  EXPECT_EQ(error.detail, "create key file " + path_ + ": File exists");
  EXPECT_EQ(read(), "first");
}

TEST_F(SyncedFile, DoesNotFollowALink) {
  fs::create_symlink(directory_.path() + "/target", path_);
  EXPECT_EQ(code_of(journal::write_new_file(path_, "text")), Code::file_exists);
  EXPECT_FALSE(fs::exists(directory_.path() + "/target"));
}

TEST_F(SyncedFile, IsRemovedAfterAShortWriteAndTheErrorNamesTheCause) {
  rlimit former{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &former), 0);
  const rlimit small{2, former.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  const auto written = journal::write_new_file(path_, "text");
  setrlimit(RLIMIT_FSIZE, &former);
  (void)std::signal(SIGXFSZ, handler);
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().error_number, EFBIG);
  EXPECT_FALSE(fs::exists(path_));
}

}  // namespace
}  // namespace casbook::test::journal_synced_file_test
