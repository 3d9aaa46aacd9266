// Records of the log as they are printed.
#pragma once

#include <casbook/log.h>

#include "service/queries/payment_details.h"
#include "shared/output.h"

namespace casbook::cli {

// Returns the position with its term and LSN.
std::string position_text(Position position);

JsonText record_json(const LogRecord& record, service::PaymentDescriber& names);
// Returns one line for people, with its line break.
std::string record_text(const LogRecord& record, service::PaymentDescriber& names);

}  // namespace casbook::cli
