// Takes the samples of one measurement for scripts/bench, and prints each as a line of JSON.
//
//   bench_speed PART [--tiny]
//
// Works below $CASBOOK_BENCH_DIR, or below the build folder. --tiny only shows that it works.
// Exit status: 0 measured, 1 failed, 2 wrong usage, 77 this machine cannot run the part.
#include <cstdio>
#include <string_view>

#include "speed/deployment.h"
#include "speed/parts.h"

namespace casbook::bench {
namespace {

constexpr int kUnavailable = 77;

struct Part {
  const char* name;
  void (*measure)(const Scale& scale);
};

constexpr Part kParts[] = {
    {"sustained", measure_sustained},
    {"shapes", [](const Scale& scale) { measure_shapes(scale, 1); }},
    {"cluster-shapes", [](const Scale& scale) { measure_shapes(scale, 3); }},
    {"hosts", measure_hosts},
    {"one-caller", measure_one_caller},
    {"mutex", measure_mutex},
    {"catch-up", measure_catch_up},
    {"history", measure_history},
    {"old-refunds", measure_old_refunds},
    {"old-ids", measure_old_ids},
};

int run_part(const Part& part, const Scale& scale) {
  try {
    part.measure(scale);
    return 0;
  } catch (const Unavailable& error) {
    std::fprintf(stderr, "bench_speed: %s\n", error.what());
    return kUnavailable;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "bench_speed: %s\n", error.what());
    return 1;
  }
}

int print_usage() {
  std::fprintf(stderr, "usage: bench_speed PART [--tiny]\nPART is one of:");
  for (const Part& part : kParts) std::fprintf(stderr, " %s", part.name);
  std::fprintf(stderr, "\n");
  return 2;
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  namespace bench = casbook::bench;
  const bool is_tiny = argc == 3 && std::string_view(argv[2]) == "--tiny";
  if (argc != 2 && !is_tiny) return bench::print_usage();
  for (const bench::Part& part : bench::kParts)
    if (std::string_view(argv[1]) == part.name)
      return bench::run_part(part, is_tiny ? bench::Scale::tiny() : bench::Scale{});
  return bench::print_usage();
}
