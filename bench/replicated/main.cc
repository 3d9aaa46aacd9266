// Payments on three hosts. The hosts are namespaces of this machine (root is needed), their disks
// are folders of one. Prints Markdown.
//
//   bench_replicated [--tiny] [--only ROW]...
//
// ROW is one of durable, together, failover, loss, any-host: these rows alone.
//
// Works below $CASBOOK_BENCH_DIR, or below the build folder. --tiny: only to show that it works.
#include "replicated/rows.h"

int main(int argc, char** argv) {
  using namespace casbook::bench;
  Effort effort;
  effort.payments /= 4;  // a group pays fewer in a second, and each host has a table
  Rows rows;
  for (int i = 1; i < argc; ++i) {
    const std::string option = argv[i];
    if (option == "--tiny") {
      effort = Effort::tiny();
    } else if (option == "--only" && i + 1 < argc && rows.add(argv[i + 1])) {
      ++i;
    } else {
      std::fprintf(stderr, "bench_replicated: unknown option %s\n", argv[i]);
      return 2;
    }
  }
  static const Place place("replicated");  // removed by exit() too
  Table table({"casbook on three hosts", "compared with", "result", "ratio"});
  add_casbook_rows(place, effort, rows, table);
  table.print();
  return 0;
}
