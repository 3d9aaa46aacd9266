// The reads that need the history of other groups.
#pragma once

#include "gateway/commands/query.h"
#include "gateway/payments/group_search.h"
#include "gateway/payments/visibility.h"
#include "service/queries/payment_details.h"

namespace casbook::gateway {

// Completes the lookup of a payment with what other groups have recorded. It runs as a job.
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

// If `past` is set, the result describes its as_info(), whose handles index its lines.
service::PaymentDescriber make_describer(const Call& call, const sharding::PastPayment* past);

// Adds the record of an answer that has moved here, and refunded sums that the report lacks.
GroupReport complete_report(const GroupSearch& groups, service::PaymentReport report,
                            book::PayerSlot slot, bool wants_sums);

// Works as PaymentFinder::report() does, but also searches the history that this group has
// inherited.
Result<GroupReport> report_in_group(const GroupSearch& groups, const Book& book,
                                    const api::PaymentSelector& selector);

// Statements and past balances in a sharded deployment, from all groups that have had the account.

// Returns whether the functions below apply. A transit account belongs to one book.
bool may_have_moved(const Call& call, const AccountInfo& account);

Result<client::PaymentPage> read_group_statement(const Query& query, const AccountInfo& account);
Result<service::MovementPage> read_group_movements(Call& call, const AccountInfo& account,
                                                   const service::ReadMovements& request);
Result<Balance> read_group_balance(Call& call, const AccountInfo& account, int64_t before_ms);

}  // namespace casbook::gateway
