// The programs that are installed with this one.
#pragma once

#include <unistd.h>

#include <filesystem>

#include <casbook/result.h>

namespace casbook {

// Returns the path of casbook-NAME. Errors: io_error, whose detail begins with `needed_by`.
inline Result<std::string> find_program(const std::string& name, const std::string& needed_by) {
  const std::string file = "casbook-" + name;
  std::error_code no_proc;
  const auto built = std::filesystem::read_symlink("/proc/self/exe", no_proc).parent_path();
  const auto installed = (built / "../libexec/casbook").lexically_normal();
  for (const auto& folder : {built, installed}) {
    std::string program = folder / file;
    if (access(program.c_str(), F_OK) == 0 || errno != ENOENT) return program;
  }
  return Error{.code = Code::io_error,
               .detail = needed_by + " needs the program " + file + ", which is neither in " +
                         built.string() + " nor in " + installed.string() +
                         ". Install it, or build the target casbook_" + name};
}

}  // namespace casbook
