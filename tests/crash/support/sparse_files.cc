#include "crash/support/sparse_files.h"

#include <filesystem>
#include <fstream>
#include <system_error>

#include <fcntl.h>
#include <unistd.h>

#include "arena/os_file.h"

namespace casbook::test_support {

SparseContent read_sparse_file(const std::string& path) {
  constexpr off_t kStepBytes = 4096;
  const arena::OsFile file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  SparseContent content{.file_bytes = std::filesystem::file_size(path)};
  for (off_t at = 0; (at = lseek(file.fd(), at, SEEK_DATA)) >= 0; at += kStepBytes) {
    std::string page(kStepBytes, '\0');
    const ssize_t bytes = pread(file.fd(), page.data(), page.size(), at);
    if (bytes < 0) break;
    page.resize(static_cast<size_t>(bytes));
    if (page.find_first_not_of('\0') != std::string::npos)
      content.pages.emplace(static_cast<uint64_t>(at), std::move(page));
  }
  if (errno != ENXIO) throw std::system_error(errno, std::generic_category(), "read " + path);
  return content;
}

void copy_sparse_file(const std::string& from, const std::string& to) {
  const SparseContent content = read_sparse_file(from);
  std::ofstream copy;
  copy.exceptions(std::ios::failbit | std::ios::badbit);
  copy.open(to, std::ios::binary);
  for (const auto& [offset, page] : content.pages)
    copy.seekp(static_cast<std::streamoff>(offset)) << page;
  copy.close();
  std::filesystem::resize_file(to, content.file_bytes);
  std::filesystem::permissions(to, std::filesystem::status(from).permissions());
}

}  // namespace casbook::test_support
