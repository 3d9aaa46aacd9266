// Pays a batch of separate payments and waits for a level, for casbook_pay_batch().
#pragma once

#include <span>
#include <vector>

#include <casbook/casbook.h>

namespace casbook::bindings {

// Returns, for each payment, a result with the same meaning as that of Session::pay() with a level.
// The payments share one timeout. Precondition: `session` was opened from `book`.
std::vector<Result<Receipt>> pay_batch_until(const Book& book, Session& session,
                                             std::span<const Payment> payments, Until until);

}  // namespace casbook::bindings
