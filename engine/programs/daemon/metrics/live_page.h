// The page at /ui, and what it asks for each second. The daemon keeps nothing for it but its last
// events: rates and forecasts are the browser's, from one look to the next.
#pragma once

#include "api/core.h"
#include "daemon/metrics/page_server.h"

namespace casbook::daemon {

// Returns live_page.html, which is compiled in.
Page make_live_page();
// Returns one look as JSON; without `core` only troubles and events. It has no id of an account or
// a payment and no amount. For that page only: programs read /metrics.
Page make_live_state(const std::string& book, const std::shared_ptr<api::Core>& core,
                     const char* why_not_ready);

}  // namespace casbook::daemon
