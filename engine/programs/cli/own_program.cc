#include "cli/own_program.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <unistd.h>

#include "shared/output.h"

namespace casbook::cli {

Result<std::string> find_program(const std::string& name, const std::string& needed_by) {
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

ExitCode become_program(const std::string& name, std::vector<std::string> words) {
  std::string file = "casbook-" + name;
  std::vector<char*> arguments{file.data()};
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);

  const auto program = find_program(name, "casbook " + name);
  if (program) execv(program->c_str(), arguments.data());
  print_error(program ? *program + ": " + std::strerror(errno) : program.error().detail);
  return ExitCode::environment;
}

}  // namespace casbook::cli
