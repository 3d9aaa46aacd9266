// Ends a driver of measure.py, which reads one number from it.
#pragma once

#include <cstdint>
#include <exception>
#include <iostream>
#include <span>

namespace casbook::bench {

// Prints what `measure` returns for the command line, or why it has failed. Returns the exit
// status.
inline int print_figure(double (*measure)(std::span<char*>), std::span<char*> words) try {
  std::cout << static_cast<uint64_t>(measure(words)) << '\n';
  return 0;
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}

}  // namespace casbook::bench
