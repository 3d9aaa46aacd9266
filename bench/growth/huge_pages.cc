#include "growth/huge_pages.h"

#include <algorithm>
#include <fstream>
#include <string>

namespace casbook::growth {

double share_of_huge_pages() {
  double resident = 0, huge = 0;
  std::ifstream file("/proc/self/smaps_rollup");
  for (std::string line; std::getline(file, line);) {
    const auto value = [&] { return std::stod(line.substr(line.find(':') + 1)); };
    if (line.starts_with("Rss:")) resident = value();
    if (line.starts_with("ShmemPmdMapped:")) huge = value();
  }
  return huge / std::max(1.0, resident);
}

}  // namespace casbook::growth
