// The page at /ui, and the state that it asks for each second. Its charts come from page_history.h.
#pragma once

#include "api/core.h"
#include "daemon/metrics/page_history.h"
#include "daemon/metrics/page_server.h"

namespace casbook::daemon {

// Returns live_page.html, which is compiled in.
Page make_live_page();
// Returns the current state as JSON, or only troubles and events without `core`. It contains no
// account IDs, payment IDs or amounts. It is only for the page, and programs should use /metrics.
Page make_live_state(const std::string& book, const std::shared_ptr<api::Core>& core,
                     const PageContext& context, const PageHistory& history,
                     const char* why_not_ready);

}  // namespace casbook::daemon
