// CASBOOK.PAYLINKED ledger {PAYMENT id postings option...}... option...
#include "book/pay/compound.h"
#include "gateway/commands/forwarding.h"
#include "gateway/commands/instruction.h"
#include "gateway/commands/options.h"
#include "gateway/commands/routing.h"

namespace casbook::gateway {

namespace {

struct LinkedList {
  Call& call;
  std::vector<Instruction> members{};
  bool wants_balances = false;
};

Result<void> take_member(LinkedList& into, Words values) {
  if (into.members.size() == book::kLinkedPaymentsMax)
    return base::bad_argument("PAYMENT: expected at most 32 linked payments");
  PaymentId id;
  if (auto parsed = parse_id("payment id", values[0], id); !parsed) return parsed;
  if (auto own = into.call.user().check_payment_id(id); !own) return own;
  const std::string_view ledger =
      into.members.empty() ? into.call.words[1] : into.members.back().ledger;
  into.members.emplace_back(into.call, id).ledger = ledger;
  return {};
}

template <auto Take>
Result<void> take_for_member(LinkedList& into, Words values) {
  CASBOOK_ASSERT(!into.members.empty());
  return Take(into.members.back(), values);
}

Result<void> parse_list(LinkedList& list) {
  static constexpr Option<LinkedList> kOptions[] = {
      {"payment", 1, take_member, true},
      {"debit", 2, take_for_member<take_debit>, true},
      {"credit", 2, take_for_member<take_credit>, true},
      {"ledger", 1, take_for_member<take_ledger>, true},
      {"guard", 2, take_for_member<take_guard>, true},
      {"counter", 2, take_for_member<take_counter>, true},
      {"code", 1, take_for_member<take_code>, true},
      {"reference", 1, take_for_member<take_reference>, true},
      {"userdata", 2, take_for_member<take_user_data>, true},
      kBalancesOption<LinkedList>,
      kLevelOption<LinkedList>,
      kTimeoutOption<LinkedList>};
  const Words words = list.call.words.subspan(2);
  if (!is_keyword(words[0], "payment")) return bad_word("after the ledger", "PAYMENT", words[0]);
  return parse_options<LinkedList>(words, kOptions, list);
}

// Accounts of one slot move together, so a retry always finds the group that has the first answer.
bool is_within_slot(const LinkedList& list) {
  for (const Instruction& member : list.members)
    for (const Instruction::Leg& leg : member.legs)
      if (slot_of(leg.account) != list.call.slot) return false;
  return true;
}

Result<void> resolve_list(LinkedList& list) {
  Call& call = list.call;
  Instruction& first = list.members.front();
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  if (first.legs.empty()) return base::bad_argument("PAYMENT: expected postings after the ID");
  if (auto routed = route_by(call, first.legs.front().account); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const bool is_across_slots = call.slot && !is_within_slot(list);
  if (is_across_slots) {
    first.objection = redis_error(
        "CROSSSLOT CASBOOK.PAYLINKED needs all its accounts in one slot. Give them the same {tag}");
    if (!call.file->book().lookup(first.payment.id())) return *first.objection;
  }
  for (Instruction& member : list.members) {
    member.wants_balances = list.wants_balances;
    member.is_retry_across_slots = is_across_slots;
    if (auto completed = complete_payment(member); !completed) return completed;
  }
  return {};
}

// Writes the reply to a list. It keeps copies, for a late answer.
class LinkedAnswer {
 public:
  explicit LinkedAnswer(const LinkedList& list)
      : level_(list.call.is_forwarded ? Level::durable : list.call.condition.level),
        group_(list.call.slot ? book::SlotTable(list.call.file->core().store).head().group : 0) {
    for (const Instruction& member : list.members) {
      wordings_.emplace_back(member, PaymentKind::payment);
      balances_.push_back(member.balances);
    }
  }

  Result<void> write(Reply& reply, const Result<std::vector<Receipt>>& receipts) const {
    if (!receipts) return reword(receipts.error());
    if (receipts->size() != balances_.size())
      return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
    reply.array(receipts->size());
    for (size_t i = 0; i < receipts->size(); ++i)
      write_receipt(reply, (*receipts)[i], level_, group_, balances_[i]);
    return {};
  }

 private:
  Error reword(const Error& refusal) const {
    const size_t index = std::min<size_t>(refusal.payment.value_or(0), wordings_.size() - 1);
    Error reworded = wordings_[index].reword(refusal);
    reworded.payment = refusal.payment;
    return reworded;
  }

  Level level_;
  uint32_t group_;
  std::vector<RefusalWording> wordings_;
  std::vector<WantedBalances> balances_;
};

Result<void> run_pay_linked(Call& call) {
  LinkedList list{call};
  if (auto parsed = parse_list(list); !parsed) return parsed;
  if (auto resolved = resolve_list(list); !resolved) return resolved;
  std::vector<Payment> payments;
  for (const Instruction& member : list.members) payments.push_back(member.payment);
  // A list that breaks the limits cannot be encoded for the leader.
  if (auto sound = book::check_compound(book::Compound::of_list(payments)); !sound) return sound;
  LinkedAnswer answer(list);
  if (!call.is_forwarded) {
    const auto receipts = call.file->session().pay_linked(payments);
    // The payer's slot is served here, so a redirect would only lead back.
    if (const Instruction& first = list.members.front();
        first.is_retry_across_slots && !receipts && receipts.error().code == Code::slot_moved &&
        check_route(call))
      return *first.objection;
    if (receipts && !receipts->front().replayed) call.needs_confirmation = false;
    return answer.write(call.reply, receipts);
  }
  const api::CallPtr sent =
      forward_payments(call, api::call_of(book::Compound::of_list(payments)), payments.size());
  answer_when_forwarded(call, [sent, answer = std::move(answer)](Reply& reply) {
    return answer.write(reply, sent->answer<api::CompoundCall::Answer>());
  });
  return {};
}

// The key is the account of the first posting.
constexpr Command kLinkedCommands[] = {
    {"casbook.paylinked", -4, run_pay_linked, kWrites, {5, 5, 1}}};

}  // namespace

Commands linked_commands() { return kLinkedCommands; }

}  // namespace casbook::gateway
