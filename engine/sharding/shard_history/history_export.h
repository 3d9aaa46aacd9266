// Turns the history of a drained group into the items that its heir stores.
#pragma once

#include "shard_history/group_history.h"

namespace casbook::sharding {

// The tags are a stored format. An item has one for each balance that its commit has written.
enum class ExportTag : uint64_t {
  available = book::kAvailable,
  held = book::kHeld,
  payment_id,
  slot,
  opening,
  extent
};
uint64_t make_tag(uint32_t group, ExportTag what, const ExternalId& id);
uint64_t make_tag(uint32_t group, ExportTag what, uint32_t slot = 0);

// Errors: bad_argument if the group has slots; backpressure while this host fetches records.
Result<ExportPage> read_history_export(history::BookHistory& history,
                                       const ReadHistoryExport& request);

}  // namespace casbook::sharding
