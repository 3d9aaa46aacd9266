#include "machine/support/snapshot.h"

#include <filesystem>
#include <fstream>

#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "journal/directory_storage.h"
#include "machine/support/simulation.h"
#include "support/places.h"
#include "support/scratch_directory.h"

namespace casbook::machine {

namespace fs = std::filesystem;

Snapshot take_snapshot(const std::string& directory) {
  Snapshot files;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    auto& content = files[entry.path().lexically_relative(directory)];
    if (entry.is_directory()) continue;
    content.emplace(entry.file_size(), '\0');
    std::ifstream(entry.path()).read(content->data(), std::ssize(*content));
  }
  return files;
}

void write_snapshot(const std::string& directory, const Snapshot& files) {
  for (const auto& [name, content] : files) {
    const fs::path path = fs::path(directory) / name;
    const auto storage = must(
        journal::DirectoryStorage::open(content ? path.parent_path() : path, {.direct = false}),
        path);
    if (!content) continue;
    const auto file = must(storage->create(path.filename()), path);
    must(file->write(0, std::as_bytes(std::span(*content))), path);
    must(file->sync(), path);
    must(storage->sync_directory(), path);
  }
}

StoredSample::StoredSample(const std::string& name) {
  const test_support::ScratchDirectory unpacked;
  const std::string archive = test_support::project_path("tests/stored/" + name + ".tar.xz");
  // test_support::Started calls functions that exist only within a simulation.
  const pid_t child = fork();
  if (child == 0)
    _exit(execlp("tar", "tar", "-xof", archive.c_str(), "-C", unpacked.path().c_str(), nullptr));
  int status = -1;
  waitpid(child, &status, 0);
  CASBOOK_ASSERT(status == 0);
  std::ifstream(unpacked.path() + "/answers.json") >> answers_;
  for (const auto& entry : fs::directory_iterator(unpacked.path()))
    if (entry.is_directory()) journals_[entry.path().filename()] = take_snapshot(entry.path());
}

const Snapshot& StoredSample::journal(uint64_t number) const {
  return journals_.at(number == 0 ? "journal" : "journal-" + std::to_string(number));
}

}  // namespace casbook::machine
