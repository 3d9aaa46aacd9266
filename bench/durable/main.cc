// The durable path beside its floors and beside other systems, on one disk, in one run. Prints
// Markdown.
//
//   bench_durable [--tiny] [--without-peers] [--without-engine]
//   bench_durable --one-voter [--tiny]      a host alone beside a group of one
//
// Works below $CASBOOK_BENCH_DIR, or below the build folder. --tiny: only to show that it works.
#include "durable/choice.h"
#include "durable/engine_rows.h"
#include "durable/peer_rows.h"

namespace casbook::bench {
namespace {

Choice read_choice(int argc, char** argv) {
  Choice choice;
  for (int i = 1; i < argc; ++i)
    if (!choice.take(argv[i])) {
      std::fprintf(stderr, "bench_durable: unknown option %s\n", argv[i]);
      std::exit(2);
    }
  choice.heed_environment();
  return choice;
}

void print_engine(const Place& place, const Effort& effort) {
  Table table({"casbook", "floor", "casbook", "ratio"});
  static ServedBook book(place.folder("book"),
                         {.accounts = effort.accounts, .payments = effort.payments});
  if (const std::string why = book.serve(); !why.empty()) {
    std::printf("casbook is skipped: %s\n\n", why.c_str());
    add_floor_rows(place, effort, table);
  } else {
    book.fill();
    add_group_rows(place, effort, book, table);
    add_follower_rows(effort, book, table);
  }
  table.print();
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

void print_peers(const Place& place, const Effort& effort) {
  Table table({"one payment at a time, durable", "p50, us", "times floor", "p99, us", "times floor",
               "1 caller, per s", "4 callers, per s"});
  add_peer_rows(place, effort, table);
  table.print();
}

}  // namespace
}  // namespace casbook::bench

int main(int argc, char** argv) {
  using namespace casbook::bench;
  const int one_voter = argc > 1 && std::strcmp(argv[1], "--one-voter") == 0;
  const Choice choice = read_choice(argc - one_voter, argv + one_voter);
  static const Place place("durable");  // removed by exit() too
  print_machine(place);
  if (one_voter) return compare_with_one_voter(place, choice.effort);
  if (choice.with_engine) print_engine(place, choice.effort);
  if (choice.with_peers) print_peers(place, choice.effort);
  return 0;
}
