// Finds and ends the processes below this one, whatever their process group or session.
//
// The caller has to be a subreaper (PR_SET_CHILD_SUBREAPER), or orphans escape to init.
#pragma once

#include <span>
#include <vector>

#include <sys/types.h>

namespace casbook::cli {

struct Descendant {
  pid_t pid = 0, parent = 0, group = 0;
  bool is_zombie = false;
};

// Lists parents before their children. Leaves out the processes in `spared` and all below them.
// Returns none if /proc is missing or belongs to another PID namespace.
std::vector<Descendant> list_descendants(std::span<const pid_t> spared = {});

// Kills all descendants that this user may signal, and returns when they have ended. Reaps every
// child, a spared one too if it has ended.
void kill_descendants(std::span<const pid_t> spared = {});

}  // namespace casbook::cli
