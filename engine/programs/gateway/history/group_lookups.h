// Completes the lookup of a payment with what other groups have recorded. It runs as a job.
#pragma once

#include "gateway/payments/disclosure.h"
#include "gateway/payments/group_search.h"
#include "service/history/payment_finder.h"

namespace casbook::gateway {

struct GroupReport {
  service::PaymentReport report;
  // If it is given, the report has its as_info().
  std::optional<sharding::PastPayment> past{};
  book::PayerSlot slot_of_id{};  // report_in_group() sets it for a payment without a record.

  bool is_readable_in(const Call& call) const {
    return past ? may_read_payment(call.user(), *past)
                : may_read_payment(call, report.found.payment);
  }
  const sharding::PastPayment* find_past() const { return past ? &*past : nullptr; }
};

// Adds the record of an answer that has moved here, and refunded sums that the report lacks.
GroupReport complete_report(const GroupSearch& groups, service::PaymentReport report,
                            book::PayerSlot slot, bool wants_sums);

// Works as PaymentFinder::report() does, but also searches the history that this group has
// inherited.
Result<GroupReport> report_in_group(const GroupSearch& groups, const Book& book,
                                    const api::PaymentSelector& selector);

}  // namespace casbook::gateway
