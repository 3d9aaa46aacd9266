#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "journal/directory_storage.h"
#include "spill/removed_runs.h"
#include "support/scratch_directory.h"

namespace casbook::test::spill_removed_runs_test {
namespace {

namespace fs = std::filesystem;
using spill::RemovedRuns;

class RemovedIdRuns : public testing::Test {
 protected:
  void remove_run(const std::string& name, uint64_t bytes, int64_t now_ns) {
    const std::string path = directory_.path() + "/" + name;
    std::ofstream(path).close();
    fs::resize_file(path, bytes);
    removed_.keep(storage_, name, now_ns);
    fs::remove(path);
  }
  std::set<std::string> list_open() const {
    std::set<std::string> names;
    for (const auto& entry : fs::directory_iterator("/proc/self/fd")) {
      std::error_code ignored;
      const fs::path target = fs::read_symlink(entry, ignored);
      if (target.parent_path() == directory_.path()) names.insert(target.filename());
    }
    return names;
  }

  test_support::ScratchDirectory directory_;
  journal::DirectoryStorage storage_ = journal::DirectoryStorage::at(directory_.path());
  RemovedRuns removed_;
};

TEST_F(RemovedIdRuns, StayOpenForAWhileIfTheyAreLarge) {
  remove_run("first", RemovedRuns::kKeptBytesMin, 10);
  remove_run("small", RemovedRuns::kKeptBytesMin - 1, 10);
  remove_run("second", RemovedRuns::kKeptBytesMin, 20);
  removed_.keep(storage_, "missing", 20);
  removed_.close_due(RemovedRuns::kKeptNs + 9);
  EXPECT_EQ(list_open(), (std::set<std::string>{"first (deleted)", "second (deleted)"}));
  removed_.close_due(RemovedRuns::kKeptNs + 10);
  EXPECT_EQ(list_open(), (std::set<std::string>{"second (deleted)"}));
  removed_.close_all();
  EXPECT_TRUE(list_open().empty());
}

TEST_F(RemovedIdRuns, AreClosedAtOnceIfTheDiskNeedsTheirRoom) {
  remove_run("sparse", storage_.find_free_bytes().value() / 2, 0);
  EXPECT_TRUE(list_open().empty());
}

TEST_F(RemovedIdRuns, TakeFewDescriptors) {
  for (int i = 0; i < 100; ++i) remove_run(std::to_string(i), RemovedRuns::kKeptBytesMin, 0);
  EXPECT_LE(list_open().size(), 24U);
}

}  // namespace
}  // namespace casbook::test::spill_removed_runs_test
