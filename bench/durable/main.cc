// The durable path beside its floors, on one disk, in one run. Prints Markdown.
//
//   bench_durable [--tiny]
//   bench_durable --one-voter [--tiny]      a host alone beside a group of one
//
// Works below $CASBOOK_BENCH_DIR, or below the build folder. --tiny: only to show that it works.
#include "durable/engine_rows.h"
#include "served/place.h"

namespace casbook::bench {
namespace {

constexpr uint64_t kBlockFileBytes = 16 << 20;

int print_engine(const Place& place, const Effort& effort) {
  ServedShape shape{.accounts = effort.accounts, .payments = effort.payments};
  static ServedBook sleeping(place.folder("book"), shape);
  shape.spin_us = 200;
  static ServedBook spinning(place.folder("spin"), shape);
  for (ServedBook* book : {&sleeping, &spinning}) {
    if (const std::string why = book->serve(); !why.empty()) {
      std::fprintf(stderr, "bench_durable: %s\n", why.c_str());
      return 1;
    }
    book->fill();
  }
  SyncedFile file(place.path() + "/blocks", kBlockFileBytes);
  Table table({"durable payments", "floor", "casbook", "ratio"});
  add_one_caller_rows("one caller", effort, sleeping, file, table);
  add_one_caller_rows("one caller with spin_us = 200", effort, spinning, file, table);
  add_group_rows(effort, sleeping, table);
  table.print();
  return 0;
}

int compare_with_one_voter(const Place& place, const Effort& effort) {
  const ServedShape shape{.accounts = effort.accounts, .payments = effort.payments};
  static ServedBook alone(place.folder("alone"), shape), voter(place.folder("voter"), shape);
  if (!alone.serve().empty() || !voter.serve().empty()) return 1;
  alone.fill(), voter.fill();
  if (!voter.grow_to_one_voter()) return std::puts(voter.said().c_str()), 1;
  print_one_voter(effort, alone, voter);
  return 0;
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  using namespace casbook::bench;
  const int one_voter = argc > 1 && std::strcmp(argv[1], "--one-voter") == 0;
  const int tiny = argc > 1 && std::strcmp(argv[argc - 1], "--tiny") == 0;
  if (argc != 1 + one_voter + tiny) {
    std::fprintf(stderr, "usage: bench_durable [--one-voter] [--tiny]\n");
    return 2;
  }
  const Effort effort = tiny ? Effort::tiny() : Effort{};
  static const Place place("durable");  // removed by exit() too
  return one_voter ? compare_with_one_voter(place, effort) : print_engine(place, effort);
}
