// Tests `apply` with a path that is not a file, a full disk, and a directory that is removed during
// the run.
#include <sys/stat.h>

#include <filesystem>

#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_apply_files_test {
namespace {

using test_support::Ended;
using test_support::kApplyHeader;
using test_support::Started;

class CommandApplyFiles : public test_support::ApplyBook {
 protected:
  CommandApplyFiles() : ApplyBook(test_support::command_path()) {}
};

TEST_F(CommandApplyFiles, ADirectoryIsRefusedAsInput) {
  const Ended ended = run({"apply", "b", bench_.directory(), "--rejects", file()});
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_NE(ended.err.find("FILE: cannot read"), ended.err.npos) << ended.err;
}

TEST_F(CommandApplyFiles, TheRejectsNeverReplaceTheFileOrADevice) {
  const Ended itself = apply(kApplyHeader, {"--rejects", bench_.directory() + "/./rows.csv"});
  EXPECT_EQ(itself.exit_code, 2);
  EXPECT_NE(itself.err.find("--rejects: expected a path other"), itself.err.npos) << itself.err;
  EXPECT_EQ(read(file()), kApplyHeader);
  const std::string device = bench_.directory() + "/device";
  std::filesystem::create_symlink("/dev/null", device);
  EXPECT_EQ(apply(kApplyHeader, {"--rejects", device}).exit_code, 0);
  EXPECT_TRUE(std::filesystem::is_symlink(device));
}

TEST_F(CommandApplyFiles, AFullDiskIsFoundBeforeAnythingIsPaid) {
  const std::string full = bench_.directory() + "/full";
  std::filesystem::create_symlink("/dev/full", full);
  const Ended ended = apply(std::string(kApplyHeader) + "p,bank,bob,1,CZK\n", {"--rejects", full});
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_EQ(available("bob"), "0.00");
}

// The file comes through a pipe, so that the folder can be removed while it is read.
TEST_F(CommandApplyFiles, RejectsThatCannotBeWrittenDoNotHideWhatWasPaid) {
  const std::string folder = bench_.directory() + "/out", pipe = bench_.directory() + "/pipe";
  std::filesystem::create_directory(folder);
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  Started started(bench_.program(), bench_.words({"apply", "b", pipe, "--rejects",
                                                  folder + "/rejects.csv", "--json"}));
  std::ofstream rows(pipe);  // returns when it is opened for reading
  rows << kApplyHeader << "p,bank,bob,1,CZK\n" << std::flush;
  std::filesystem::remove_all(folder);
  rows.close();
  const Ended ended = started.wait();
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_EQ(ended.object().at("executed"), 1);
  EXPECT_NE(ended.err.find("--rejects: cannot write"), ended.err.npos) << ended.err;
}

}  // namespace
}  // namespace casbook::command_apply_files_test
