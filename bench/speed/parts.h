// The measurements of bench_speed. Each prints its samples, and throws if it cannot finish.
// bench/README.md describes their methods.
#pragma once

#include "speed/scale.h"

namespace casbook::bench {

void measure_sustained(const Scale& scale);
void measure_shapes(const Scale& scale, uint32_t host_count);
void measure_hosts(const Scale& scale);
void measure_one_caller(const Scale& scale);
void measure_mutex(const Scale& scale);
void measure_catch_up(const Scale& scale);
void measure_history(const Scale& scale);
void measure_old_refunds(const Scale& scale);
void measure_old_ids(const Scale& scale);

}  // namespace casbook::bench
