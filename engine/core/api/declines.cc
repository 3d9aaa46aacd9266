#include "api/declines.h"

#include "api/session_commit.h"
#include "base/error.h"

namespace casbook::api {

bool is_unrecorded_decline(const Error& error) {
  if (error.recorded || error.code == Code::payment_conflict) return false;
  return base::proof_of(error.code) != base::Proof::nothing || error.code == Code::ledger_missing ||
         error.code == Code::payment_missing || error.code == Code::account_not_empty;
}

std::optional<Error> finish_refusal(SessionAccess::Impl& session, const Payment& first,
                                    book::PayerSlot slot, Error refusal) {
  if (!is_unrecorded_decline(refusal)) return refusal;
  const auto ended = session.commit([&](SessionAccess::Impl::Place& at) {
    book::SlotCheck slots(at.core->store, at.core->tables);
    slots.begin();
    return book::end_attempts(at.writer, at.core->tables, at.payer.ids(), first.id(),
                              slot ? slot : slots.find_payer_slot(first));
  });
  if (!ended) return ended.error();
  if (ended->is_id_used) return std::nullopt;
  refusal.position = ended->floor.value;
  return refusal;
}

void finish_refusals(SessionAccess::Impl& session, std::span<const Payment> payments,
                     std::span<Result<Receipt>> answers) {
  CASBOOK_ASSERT(answers.size() >= payments.size());
  for (size_t i = 0; i < payments.size(); ++i) {
    if (answers[i]) continue;
    const auto refusal = finish_refusal(session, payments[i], {}, answers[i].error());
    answers[i] = refusal ? Result<Receipt>(*refusal) : session.pay_in_memory(payments[i]);
  }
}

}  // namespace casbook::api
