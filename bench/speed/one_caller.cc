// The latency of one caller's durable payment, beside that of one block that the caller syncs.
#include <cstring>

#include "durable/disk.h"
#include "durable/latencies.h"
#include "speed/deployment.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

constexpr uint32_t kSpinUs = 200;
constexpr uint32_t kCallsInARow = 100;
constexpr uint64_t kBlockFileBytes = 16 << 20;

struct CallerTurn {
  double p50_us;
  double p99_us;
  double block_p50_us;
  double block_p99_us;
};

// Alternates between blocks and payments, so that a drift of the disk affects both.
CallerTurn time_calls(const Scale& scale, const Deployment& deployment, SyncedFile& file,
                      uint64_t series) {
  AttachedBook attached = deployment.attach();
  Session session = must(attached.book.open_session());
  Random random(series);
  const Blocks block(kBlockBytes);
  const uint32_t in_a_row = std::min(kCallsInARow, scale.calls);
  Latencies blocks;
  Latencies payments;
  while (payments.count() < scale.calls) {
    for (uint32_t i = 0; i < in_a_row; ++i) {
      const uint64_t content = random.next();
      std::memcpy(block.data(), &content, sizeof(content));
      blocks.time([&] { file.write_and_sync_in_this_thread(block.data(), kBlockBytes); });
    }
    for (uint32_t i = 0; i < in_a_row; ++i) {
      const Payment payment = transfer(attached.accounts, random, series, payments.count() + 1);
      payments.time([&] { must(session.pay(payment, Level::durable, std::chrono::minutes(1))); });
    }
  }
  return {payments.p50(), payments.p99(), blocks.p50(), blocks.p99()};
}

void take_turn(const Scale& scale, const char* subject, const Deployment& deployment,
               SyncedFile& file) {
  const uint64_t series = take_series();
  const CallerTurn turn =
      deployment.run([&] { return time_calls(scale, deployment, file, series); });
  print_sample(subject, {{"p50_us", turn.p50_us},
                         {"p99_us", turn.p99_us},
                         {"block_p50_us", turn.block_p50_us},
                         {"block_p99_us", turn.block_p99_us}});
}

}  // namespace

void measure_one_caller(const Scale& scale) {
  ServedShape shape{.accounts = scale.some_accounts, .payments = scale.ids};
  const Deployment sleeping(1, shape);
  SyncedFile file(sleeping.folder() + "/blocks", kBlockFileBytes);
  shape.spin_us = kSpinUs;
  std::optional<Deployment> spinning;
  try {
    spinning.emplace(1, shape);
  } catch (const std::runtime_error& error) {
    if (std::strstr(error.what(), "spin_us") == nullptr) throw;
    print_missing("with spinning", "unavailable");
  }
  for (uint32_t turn = 0; turn < scale.turns; ++turn) {
    take_turn(scale, "without spinning", sleeping, file);
    if (spinning) take_turn(scale, "with spinning", *spinning, file);
  }
}

}  // namespace casbook::bench
