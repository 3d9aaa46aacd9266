// The name of the file in which the daemon of a cluster lists the members for its gateway.
#pragma once

#include <string>

namespace casbook::arena {

inline std::string members_path(const std::string& directory, const std::string& book) {
  return directory + "/.casbook-members." + book;
}

}  // namespace casbook::arena
