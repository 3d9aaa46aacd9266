// The payments that the requests of a pipeline name, so that they can be fetched together.
#pragma once

#include <string_view>
#include <vector>

#include <casbook/payment.h>

#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

// Returns the ID that a request refunds or looks up, or nothing. A wrong guess only costs time.
std::string_view guess_sought_id(Words words);
// Returns the first IDs that the complete requests in `input` refund or look up.
std::vector<PaymentId> list_sought_ids(RequestReader reader, std::string_view input,
                                       size_t count_max);

}  // namespace casbook::gateway
