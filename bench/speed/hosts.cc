// The same durable workload on one host and on three.
#include "speed/deployment.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {

void measure_hosts(const Scale& scale) {
  ServedShape shape{.accounts = scale.few_accounts, .payments = scale.ids};
  const Deployment multicast(3, shape);
  const Deployment alone(1, shape);
  shape.mode = "unicast";
  const Deployment unicast(3, shape);
  const auto take_turn = [&](const char* subject, const Deployment& deployment) {
    const BatchRun run = deployment.pay({.batch = scale.batch}, after_seconds(scale.burst_seconds));
    print_sample(subject, {{"rate", run.rate()}, {"p50_us", run.p50_us}, {"p99_us", run.p99_us}});
  };
  for (uint32_t turn = 0; turn < scale.turns; ++turn) {
    take_turn("one host", alone);
    take_turn("three hosts, multicast", multicast);
    take_turn("three hosts, unicast", unicast);
  }
}

}  // namespace casbook::bench
