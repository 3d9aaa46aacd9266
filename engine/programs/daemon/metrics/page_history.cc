#include "daemon/metrics/page_history.h"

#include <algorithm>
#include <cmath>

#include <nlohmann/json.hpp>

#include "arena/refusal_counts.h"
#include "base/assert.h"
#include "book/pay/hold_reading.h"
#include "log/durable.h"
#include "shared/feed_mark.h"

namespace casbook::daemon {

namespace {

std::optional<double> compute_rate(uint64_t before, uint64_t now, int64_t elapsed_ms) {
  if (now < before) return std::nullopt;
  const double rate = static_cast<double>(now - before) * 1000 / static_cast<double>(elapsed_ms);
  return std::round(rate * 100) / 100;  // more digits would only lengthen the JSON
}

std::optional<int64_t> compute_p99_ns(const arena::Durations& before, arena::Durations now) {
  now.count = 0;
  for (uint32_t i = 0; i < arena::kDurationBuckets; ++i) {
    now.buckets[i] -= std::min(now.buckets[i], before.buckets[i]);
    now.count += now.buckets[i];
  }
  if (now.count == 0) return std::nullopt;
  return now.quantile(0.99).count();
}

}  // namespace

PageHistory::TableUse PageHistory::read_table_use(const api::Core& core) {
  return {.accounts = core.accounts.accounts_opened(),
          .holds = book::estimate_hold_fill(core.store, core.tables).used};
}

// Relaxed: these are statistics, and the next sample has what this one misses.
PageHistory::Counters PageHistory::read_counters(const api::Core& core) {
  const arena::Mapping& mapping = *core.mapping;
  Counters counters{.file = mapping.header().incarnation,
                    .waits = arena::read_durations(mapping.journal().wait),
                    .syncs = arena::read_durations(mapping.journal().sync)};
  for (uint32_t i = 0; i < core.store.sessions(); ++i)
    counters.payments += core.store.session(i).payments.load_relaxed();
  for (const Code code : arena::kCountedDenials)
    counters.refusals += arena::find_denial_count(mapping, code)->load_relaxed();
  for (const Code code : arena::kCountedRefusals)
    counters.refusals += arena::find_refusal_count(mapping, code)->load_relaxed();
  return counters;
}

bool PageHistory::is_due(int64_t now_ms) const {
  return samples_.empty() || now_ms - samples_.back().at_ms >= kStepMs;
}

void PageHistory::add_sample(const api::Core& core, const PageContext& context, int64_t now_ms) {
  CASBOOK_ASSERT(is_due(now_ms));
  Sample sample{.at_ms = now_ms, .use = read_table_use(core)};
  if (!context.gateways.empty()) sample.gateway_clients = count_gateway_clients(context);
  const uint64_t durable_lsn = log::durable_position(core.store).lsn();
  for (const FeedStatus& feed : read_feed_marks(*core.mapping))
    sample.feed_lag = std::max(sample.feed_lag.value_or(0), feed.count_lag(durable_lsn));
  const Counters before = std::exchange(counters_, read_counters(core));
  if (!samples_.empty() && before.file == counters_.file) {
    const int64_t elapsed_ms = now_ms - samples_.back().at_ms;
    sample.payments_per_second = compute_rate(before.payments, counters_.payments, elapsed_ms);
    sample.refusals_per_second = compute_rate(before.refusals, counters_.refusals, elapsed_ms);
    sample.wait_p99_ns = compute_p99_ns(before.waits, counters_.waits);
    sample.sync_p99_ns = compute_p99_ns(before.syncs, counters_.syncs);
  }
  samples_.push_back(sample);
  while (now_ms - samples_.front().at_ms > kSpanMs) samples_.pop_front();
}

std::string PageHistory::format(int64_t now_ms) const {
  using nlohmann::json;
  json history{{"step_ms", kStepMs}, {"age_ms", json::array()}};
  for (const Sample& sample : samples_) history["age_ms"].push_back(now_ms - sample.at_ms);
  const auto add_figure = [&](const char* name, auto member) {
    json& values = history[name] = json::array();
    for (const Sample& sample : samples_)
      values.push_back(sample.*member ? json(*(sample.*member)) : json());
  };
  add_figure("payments", &Sample::payments_per_second);
  add_figure("refusals", &Sample::refusals_per_second);
  add_figure("wait_ns", &Sample::wait_p99_ns);
  add_figure("sync_ns", &Sample::sync_p99_ns);
  add_figure("clients", &Sample::gateway_clients);
  add_figure("feed_lag", &Sample::feed_lag);
  return history.dump();
}

std::optional<PageHistory::TableUse> PageHistory::find_earlier_use(int64_t now_ms) const {
  for (const Sample& sample : samples_)
    if (now_ms - sample.at_ms <= kForecastSpanMs) return sample.use;
  return std::nullopt;
}

}  // namespace casbook::daemon
