#include "cli/descendants.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace casbook::cli {

namespace {

std::optional<Descendant> read_process(const std::filesystem::path& folder) {
  Descendant process{.pid =
                         static_cast<pid_t>(std::strtol(folder.filename().c_str(), nullptr, 10))};
  if (process.pid <= 0) return std::nullopt;
  std::string text;
  std::getline(std::ifstream(folder / "stat"), text, '\0');
  // "pid (name) state parent group": the name may contain any character.
  const size_t name_end = text.rfind(')');
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(text.substr(name_end + 1));
  char state = 0;
  if (!(fields >> state >> process.parent >> process.group)) return std::nullopt;
  process.is_zombie = state == 'Z';
  return process;
}

// Returns false if this process has no child left.
bool reap_children() {
  pid_t reaped = 0;
  do reaped = waitpid(-1, nullptr, WNOHANG);
  while (reaped > 0);
  return reaped == 0;
}

}  // namespace

std::vector<Descendant> list_descendants(std::span<const pid_t> spared) {
  std::error_code failure;
  if (std::filesystem::read_symlink("/proc/self", failure) != std::to_string(getpid())) return {};
  std::map<pid_t, std::vector<Descendant>> children;
  for (std::filesystem::directory_iterator entry("/proc", failure), end; entry != end;
       entry.increment(failure)) {
    const auto process = read_process(entry->path());
    if (process && std::ranges::count(spared, process->pid) == 0)
      children[process->parent].push_back(*process);
  }
  std::vector<Descendant> found = std::move(children[getpid()]);
  // Ends because each list of children is taken once.
  for (size_t i = 0; i < found.size(); ++i)
    if (auto below = children.extract(found[i].pid))
      std::ranges::copy(below.mapped(), std::back_inserter(found));
  return found;
}

// A scan can miss a process that forks and exits, so the proof of the end is to have no child left.
// Children that are spared or cannot be killed prevent that proof; several empty scans then do.
void kill_descendants(std::span<const pid_t> spared) {
  constexpr int kEmptyScansMax = 20;
  for (int empty_scans = 0; empty_scans < kEmptyScansMax && reap_children();) {
    ++empty_scans;
    // A zombie gets the signal too, because its other threads may still run.
    for (const Descendant& process : list_descendants(spared))
      if (kill(process.pid, SIGKILL) == 0 && !process.is_zombie) empty_scans = 0;
    poll(nullptr, 0, 1);
  }
}

}  // namespace casbook::cli
