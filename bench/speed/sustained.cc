// The durable rate that one host holds while it takes checkpoints and evicts IDs.
#include "speed/deployment.h"
#include "speed/memory_book.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

void take_turn(const Scale& scale, MemoryBook& memory, bool has_archive) {
  const BatchRun in_memory =
      pay_in_batches(memory.book, memory.accounts, {.batch = scale.batch, .level = Level::memory},
                     after_seconds(scale.steady_seconds));
  const Deployment deployment(1, {.accounts = scale.many_accounts,
                                  .payments = scale.ids,
                                  .has_default_checkpoints = true,
                                  .has_archive = has_archive});
  const double bytes_before = deployment.read_disk_bytes();
  const BatchRun run =
      deployment.pay({.batch = scale.batch}, after_seconds(scale.sustained_seconds));
  const double bytes = deployment.read_disk_bytes() - bytes_before;
  print_sample(has_archive ? "with the archive" : "without the archive",
               {{"rate", run.rate()},
                {"memory_rate", in_memory.rate()},
                {"disk_bytes", bytes / static_cast<double>(run.payments)},
                {"batches", static_cast<double>(run.batches)},
                {"p50_us", run.p50_us},
                {"p99_us", run.p99_us},
                {"p999_us", run.p999_us},
                {"worst_us", run.worst_us}});
}

}  // namespace

void measure_sustained(const Scale& scale) {
  static MemoryBook memory(scale);  // removed by exit() too
  for (uint32_t turn = 0; turn < scale.long_turns; ++turn) take_turn(scale, memory, false);
  take_turn(scale, memory, true);
}

}  // namespace casbook::bench
