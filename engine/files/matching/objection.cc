#include "files/matching/objection.h"

#include <algorithm>

#include "base/error.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

namespace {

Result<bool> has_paid_row(const Plan& plan, service::LedgerService& book) {
  bool has_found = false;
  std::vector<PaymentId> ids;
  const auto look_up = [&]() -> Result<void> {
    const auto uses = find_id_uses(book, std::exchange(ids, {}));
    if (!uses) return uses.error();
    has_found |= std::ranges::count(*uses, IdUse::taken) > 0;
    return {};
  };
  auto read = read_steps(plan, [&](const Step& step) {
    if (!has_found && !step.is_rejected())
      ids.push_back(*PaymentId::parse(step.rows[0].text(plan.form.header).payment_id));
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (read) read = look_up();
  return read ? Result(has_found) : read.error();
}

}  // namespace

Result<void> check_objection(Plan& plan, service::LedgerService& book) {
  const std::string& objection = plan.form.objection;
  if (objection.empty()) return {};
  const auto is_begun = has_paid_row(plan, book);
  if (!is_begun) return is_begun.error();
  if (!*is_begun) return base::bad_argument(objection + ". This run paid nothing");
  plan.doubt(objection + ". The file is not refused, because a part of it is paid");
  return {};
}

}  // namespace casbook::files
