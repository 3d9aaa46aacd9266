#include "cli/apply/objection.h"

#include <algorithm>

#include "base/error.h"
#include "cli/apply/id_uses.h"

namespace casbook::cli {

namespace {

Result<bool> has_paid_row(const Plan& plan, const ApplyTarget& target, BookClient& book) {
  bool has_found = false;
  std::vector<PaymentId> ids;
  const auto look_up = [&]() -> Result<void> {
    const auto uses = find_id_uses(target, book, std::exchange(ids, {}));
    if (!uses) return uses.error();
    has_found |= std::ranges::count(*uses, IdUse::taken) > 0;
    return {};
  };
  auto read = read_steps(plan, [&](const Step& step) {
    if (!has_found && step.worker != Step::kRejected)
      ids.push_back(*PaymentId::parse(step.rows[0].text(plan.form.header).payment_id));
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (read) read = look_up();
  return read ? Result(has_found) : read.error();
}

}  // namespace

Result<void> check_objection(Plan& plan, const ApplyTarget& target) {
  const std::string& objection = plan.form.objection;
  if (objection.empty()) return {};
  const auto book = target.observe();
  if (!book) return book.error();
  const auto is_begun = has_paid_row(plan, target, **book);
  if (!is_begun) return is_begun.error();
  if (!*is_begun) return base::bad_argument(objection + ". This run paid nothing");
  plan.warnings.push_back(objection + ". The file is not refused, because a part of it is paid");
  return {};
}

}  // namespace casbook::cli
