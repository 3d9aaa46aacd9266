#include "files/matching/lost_ids.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

Result<void> doubt_lost_ids(Plan& plan, client::CommandBook& book) {
  const auto may_lack = book.may_lack_ids();
  if (!may_lack) return may_lack.error();
  if (!*may_lack) return {};
  std::vector<PaymentId> ids;
  const auto look_up = [&]() -> Result<void> {
    const auto uses = find_id_uses(book, std::exchange(ids, {}));
    if (!uses) return uses.error();
    // A refusal may be the answer to a second use of a lost ID.
    plan.may_have_lost_ids |=
        std::ranges::any_of(*uses, [](IdUse use) { return use != IdUse::taken; });
    return {};
  };
  uint64_t place = 0;
  auto done = read_steps(plan, [&](const Step& step) -> Result<void> {
    if (plan.is_known_replay(place++) || step.is_rejected() || plan.may_have_lost_ids) return {};
    // The book itself refuses a dated ID that it may have lost.
    for (const PlannedRow& row : step.rows)
      if (const auto id = PaymentId::parse(row.own_id(plan.form.header));
          id && id->value.own_time_ms() < 0)
        ids.push_back(*id);
    return ids.size() < kIdsInQuery ? Result<void>() : look_up();
  });
  if (done) done = look_up();
  if (plan.may_have_lost_ids)
    plan.doubts.add(
        "the book has lost old payment IDs together with their history, so a row that was paid "
        "before its upgrade may be paid again");
  return done;
}

void reject_as_paid(Step& step, std::string_view id) {
  step.reject(base::error_of(
      Code::payment_too_old,
      "payment " + base::quoted(id) + " was paid, and the book lacks its ID. Delete the row"));
}

bool is_rejected_as_paid(const Step& step) { return step.rows[0].reject == Code::payment_too_old; }

}  // namespace casbook::files
