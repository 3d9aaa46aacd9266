#include "cli/own_program.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <unistd.h>

#include "shared/output.h"

namespace casbook::cli {

ExitCode become_program(const std::string& name, std::vector<std::string> words) {
  std::string file = "casbook-" + name;
  std::vector<char*> arguments{file.data()};
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);

  std::error_code no_proc;
  const auto built = std::filesystem::read_symlink("/proc/self/exe", no_proc).parent_path();
  const auto installed = (built / "../libexec/casbook").lexically_normal();
  for (const auto& folder : {built, installed}) {
    const std::string program = folder / file;
    execv(program.c_str(), arguments.data());
    if (errno == ENOENT) continue;
    print_error(program + ": " + std::strerror(errno));
    return ExitCode::environment;
  }
  print_error("casbook " + name + " needs the program " + file + ", which is neither in " +
              built.string() + " nor in " + installed.string() +
              ". Install it, or build the target casbook_" + name);
  return ExitCode::environment;
}

}  // namespace casbook::cli
