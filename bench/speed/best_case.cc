// The workload that suits TigerBeetle best, through casbook's gateway and through its library:
// few accounts, IDs in sequence, and one client with one large batch in flight.
#include <unistd.h>

#include "speed/deployment.h"
#include "speed/gateway_client.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

constexpr uint16_t kGatewayPort = 17479;

struct GatewayRun {
  double rate;
  double client_busy;  // the share of the time in which the client used a processor
};

// Returns a loopback address that no other process derives from its own ID.
std::string make_own_address() {
  const pid_t pid = getpid();
  return "127." + std::to_string(128 + (pid >> 16)) + "." + std::to_string(pid >> 8 & 255) + "." +
         std::to_string(pid & 255);
}

GatewayRun pay_through_gateway(const Scale& scale, const Deployment& deployment, uint64_t series) {
  const std::string ip = make_own_address();
  const Process gateway(
      {.words = {casbook_command(), "gateway", deployment.name(), "--listen",
                 ip + ":" + std::to_string(kGatewayPort), "--socket", "none", "--timeout", "1m"},
       .output = "/dev/stderr"});
  GatewayClient client(ip, kGatewayPort, scale.few_accounts, series);
  client.pay(scale.batch);  // the first batch waits until the gateway has attached
  uint64_t paid = 0;
  double elapsed_ns = 0;
  const int64_t start_ns = now_ns();
  const int64_t start_cpu_ns = cpu_ns();
  while (elapsed_ns < scale.steady_seconds * 1e9) {
    client.pay(scale.batch);
    paid += scale.batch;
    elapsed_ns = static_cast<double>(now_ns() - start_ns);
  }
  return {.rate = static_cast<double>(paid) * 1e9 / elapsed_ns,
          .client_busy = static_cast<double>(cpu_ns() - start_cpu_ns) / elapsed_ns};
}

}  // namespace

void measure_best_case(const Scale& scale, uint32_t host_count) {
  const Deployment deployment(host_count, {.accounts = scale.few_accounts,
                                           .payments = scale.ids,
                                           .has_default_checkpoints = true,
                                           .mode = "unicast"});
  const std::string hosts = host_count == 1 ? "one host, " : "three hosts, ";
  const uint64_t series = take_series();
  const GatewayRun gateway =
      deployment.run([&] { return pay_through_gateway(scale, deployment, series); });
  print_sample(hosts + "gateway", {{"rate", gateway.rate}, {"client_busy", gateway.client_busy}});
  const BatchRun library = deployment.pay(
      {.shape = {.id = IdStyle::sequence}, .batch = scale.batch, .is_pipelined = false},
      after_seconds(scale.steady_seconds));
  print_sample(hosts + "library", {{"rate", library.rate()}});
}

}  // namespace casbook::bench
