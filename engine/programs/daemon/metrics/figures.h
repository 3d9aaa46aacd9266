// What the metrics say of a book, from one look at its arena. They have no counters of their own,
// so nothing is slower for them. engine/docs/monitoring.md lists the names.
#pragma once

#include <memory>
#include <string>

#include "api/core.h"
#include "daemon/metrics/page_context.h"

namespace casbook::daemon {

// Returns the text for Prometheus; every figure bears the label book=`book`. Without `core` it has
// only the figures of this process and of the gateways.
std::string format_metrics(const std::string& book, const std::shared_ptr<api::Core>& core,
                           const PageContext& context = {});

}  // namespace casbook::daemon
