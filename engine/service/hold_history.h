// What has become of a hold, however long ago it was placed.
#pragma once

#include "service/ledger_service.h"

namespace casbook::service {

// Asks the book, and searches the history if the book has forgotten the hold and `may_search`.
// Returns nothing if neither tells. Precondition: `placing` is an executed hold.
std::optional<HoldInfo> find_hold_of(LedgerService& book, const PaymentInfo& placing,
                                     bool may_search);

}  // namespace casbook::service
