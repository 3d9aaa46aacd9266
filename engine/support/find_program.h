// The programs that are installed with this one.
#pragma once

#include <dlfcn.h>
#include <unistd.h>

#include <filesystem>
#include <vector>

#include <casbook/result.h>

namespace casbook {

// Returns where the programs of the shared library are, unless this code is part of the program in
// `own_folder`. The library is in lib, in a folder of lib, or in the folder engine of a build.
inline std::vector<std::filesystem::path> list_library_folders(
    const std::filesystem::path& own_folder) {
  static const char in_library = 0;
  Dl_info library{};
  if (dladdr(&in_library, &library) == 0) return {};
  std::error_code missing;
  const auto folder = std::filesystem::canonical(library.dli_fname, missing).parent_path();
  if (missing || folder == own_folder) return {};
  if (folder.filename() == "engine") return {folder.parent_path()};
  const auto lib = folder.parent_path().filename() == "lib" ? folder.parent_path() : folder;
  return {lib.parent_path() / "libexec/casbook"};
}

// Returns the path of casbook-NAME. Errors: io_error, whose detail begins with `needed_by`.
inline Result<std::string> find_program(const std::string& name, const std::string& needed_by) {
  const std::string file = "casbook-" + name;
  std::error_code no_proc;
  const auto built = std::filesystem::read_symlink("/proc/self/exe", no_proc).parent_path();
  const auto installed = (built / "../libexec/casbook").lexically_normal();
  std::vector<std::filesystem::path> folders = list_library_folders(built);
  folders.insert(folders.begin(), {built, installed});
  for (const auto& folder : folders) {
    std::string program = folder / file;
    if (access(program.c_str(), F_OK) == 0 || errno != ENOENT) return program;
  }
  return Error{.code = Code::io_error,
               .detail = needed_by + " needs the program " + file + ", which is neither in " +
                         built.string() + " nor in " + installed.string() +
                         ". Install it, or build the target casbook_" + name};
}

}  // namespace casbook
