// Processes that pay on hosts of a cluster, and what they measured.
#pragma once

#include "durable/effort.h"
#include "durable/latencies.h"
#include "replicated/served_cluster.h"

namespace casbook::bench {

// One caller on that host; no times: a payment failed.
Latencies pay_one_by_one(const ServedCluster& cluster, uint32_t host, const Effort& effort,
                         Level level);
// kCallers threads of one process commit kInFlight payments and wait for the last to reach the
// level, again and again. Payments per second; 0: one failed.
double pay_together(const ServedCluster& cluster, uint32_t host, double seconds,
                    Level level = Level::durable);
// A payer on each host, the leader's daemon killed: ms until a durable payment was answered on
// another host. The daemon is there again afterwards. 0: nobody paid within 10 s.
double time_failover(ServedCluster& cluster);

}  // namespace casbook::bench
