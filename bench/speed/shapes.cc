// The cost of the payments that users send, beside that of the plain payment.
#include "speed/deployment.h"
#include "speed/parts.h"
#include "speed/sample.h"

namespace casbook::bench {
namespace {

struct NamedShape {
  const char* name;
  PaymentShape shape;
};

constexpr NamedShape kShapes[] = {
    {"plain", {.id = IdStyle::uuid_text}},
    {"pi_ ID", {.id = IdStyle::provider_text}},
    {"reference", {.id = IdStyle::uuid_text, .has_reference = true}},
    {"fee", {.id = IdStyle::uuid_text, .has_fee = true}},
    {"all three", {.id = IdStyle::provider_text, .has_reference = true, .has_fee = true}},
    {"ULID", {.id = IdStyle::ulid_text}},
    {"order: ID", {.id = IdStyle::order_text}},
};

constexpr uint64_t kEntriesOfLongId = 2;

bool is_long(IdStyle style) {
  return style == IdStyle::provider_text || style == IdStyle::order_text;
}

void take_turn(const Scale& scale, const Deployment& deployment, const NamedShape& named) {
  if (!is_accepted(named.shape.id)) return print_missing(named.name, "refused");
  const double bytes_before = deployment.read_disk_bytes();
  const BatchRun run = deployment.pay({.shape = named.shape, .batch = scale.batch},
                                      after_seconds(scale.burst_seconds));
  const double bytes = deployment.read_disk_bytes() - bytes_before;
  print_sample(named.name,
               {{"rate", run.rate()}, {"disk_bytes", bytes / static_cast<double>(run.payments)}});
}

}  // namespace

void measure_shapes(const Scale& scale, uint32_t host_count) {
  // Long IDs have a book of their own. In a shared one, the plain payment would evict long IDs,
  // and would be charged for a part of their cost.
  const bool is_alone = host_count == 1;
  const ServedShape size{.accounts = scale.some_accounts,
                         .payments = is_alone ? scale.ids_for_shapes : scale.ids};
  const Deployment short_ids(host_count, size);
  const Deployment long_ids(host_count, size);
  // A cluster would need minutes to fill its tables.
  const uint64_t entries = is_alone ? scale.warm_entries_per_id * size.payments : 0;
  short_ids.pay({.batch = scale.batch}, after_payments(entries));
  long_ids.pay({.shape = {.id = IdStyle::provider_text}, .batch = scale.batch},
               after_payments(entries / kEntriesOfLongId));
  for (uint32_t turn = 0; turn < scale.long_turns; ++turn)
    for (const NamedShape& named : kShapes)
      take_turn(scale, is_long(named.shape.id) ? long_ids : short_ids, named);
}

}  // namespace casbook::bench
