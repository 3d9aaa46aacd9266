#include "cli/own_program.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "shared/output.h"
#include "support/find_program.h"

namespace casbook::cli {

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
