// CASBOOK.PAYLINKED ledger {KIND id option...}... option...
#include "gateway/payments/linked_command.h"
#include "api/lookup.h"

#include "api/payment_uses.h"
#include "api/session_impl.h"
#include "book/pay/compound.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/payments/instruction_terms.h"
#include "gateway/payments/lookups.h"

namespace casbook::gateway {

namespace {

struct LinkedList {
  Call& call;
  std::vector<Instruction> members{};
  std::vector<PaymentTerms> terms{};  // of each member, or none if all are plain payments
  bool wants_balances = false;
};

constexpr std::pair<std::string_view, PaymentKind> kMemberKeywords[] = {
    {"payment", PaymentKind::payment}, {"hold", PaymentKind::hold},
    {"capture", PaymentKind::capture}, {"changehold", PaymentKind::hold_change},
    {"void", PaymentKind::hold_void},  {"refund", PaymentKind::refund}};

template <size_t kKeyword>
Result<void> take_member(LinkedList& into, Words values) {
  if (into.members.size() == book::kLinkedPaymentsMax)
    return base::bad_argument("PAYMENT: expected at most 32 linked payments");
  PaymentId id;
  if (auto parsed = parse_id("payment id", values[0], id); !parsed) return parsed;
  if (auto own = into.call.user().check_payment_id(id); !own) return own;
  const std::string_view ledger =
      into.members.empty() ? into.call.words[1] : into.members.back().ledger;
  into.members.emplace_back(into.call, id, kMemberKeywords[kKeyword].second).ledger = ledger;
  return {};
}

template <size_t kKeyword>
constexpr Option<LinkedList> kMemberOption{kMemberKeywords[kKeyword].first, 1,
                                           take_member<kKeyword>, true};

template <auto Take>
Result<void> take_for_member(LinkedList& into, Words values) {
  CASBOOK_ASSERT(!into.members.empty());
  return Take(into.members.back(), values);
}

Result<void> parse_list(LinkedList& list) {
  static constexpr Option<LinkedList> kOptions[] = {
      kMemberOption<0>,
      kMemberOption<1>,
      kMemberOption<2>,
      kMemberOption<3>,
      kMemberOption<4>,
      kMemberOption<5>,
      {"debit", 2, take_for_member<take_debit>, true},
      {"credit", 2, take_for_member<take_credit>, true},
      {"ledger", 1, take_for_member<take_ledger>, true},
      {"guard", 2, take_for_member<take_guard>, true},
      {"counter", 2, take_for_member<take_counter>, true},
      {"code", 1, take_for_member<take_code>, true},
      {"reference", 1, take_for_member<take_reference>, true},
      {"userdata", 2, take_for_member<take_user_data>, true},
      {"of", 1, take_for_member<take_related>, true},
      {"ttl", 1, take_for_member<take_ttl>, true},
      {"amount", 1, take_for_member<take_amount>, true},
      {"partial", 0, take_for_member<take_partial>, true},
      {"balancing", 1, take_for_member<take_balancing>, true},
      {"close", 0, take_for_member<take_close>, true},
      {"account", 1, take_for_member<kAccountOption<Instruction>.take>, true},
      {"position", 1, take_for_member<kPositionOption<Instruction>.take>, true},
      kBalancesOption<LinkedList>,
      kLevelOption<LinkedList>,
      kTimeoutOption<LinkedList>};
  const Words words = list.call.words.subspan(2);
  if (!find_member_kind(words[0]))
    return bad_word("after the ledger", "PAYMENT, HOLD, CAPTURE, CHANGEHOLD, VOID or REFUND",
                    words[0]);
  return parse_options<LinkedList>(words, kOptions, list);
}

// Accounts of one slot move together, so a retry always finds the group that has the first answer.
bool is_within_slot(const LinkedList& list) {
  for (const Instruction& member : list.members)
    for (const Instruction::Leg& leg : member.legs)
      if (slot_of(leg.account) != list.call.slot) return false;
  return true;
}

Error cross_slot_refusal() {
  return redis_error(
      "CROSSSLOT CASBOOK.PAYLINKED needs all its accounts in one slot. Give them the same {tag}");
}

std::optional<AccountId> find_routing_account(const LinkedList& list) {
  for (const Instruction& member : list.members) {
    if (!member.legs.empty()) return member.legs.front().account;
    if (member.account) return member.account;
  }
  return std::nullopt;
}

Result<void> check_members_terms(LinkedList& list) {
  const auto is_plain = [](const Instruction& member) {
    return book::is_plain(member.terms()) && !member.amount && !member.position;
  };
  if (std::ranges::all_of(list.members, is_plain)) return {};
  for (Instruction& member : list.members) {
    const auto checked = check_terms(member);
    if (!checked) {
      Error refusal = checked.error();
      refusal.payment = static_cast<uint32_t>(list.terms.size());
      return refusal;
    }
    const PaymentTerms& terms = list.terms.emplace_back(checked->terms);
    const auto is_here = [&](const Posting& posting) {
      return is_of_slot(list.call, posting.account);
    };
    if (terms.original && member.legs.empty() &&
        !std::ranges::all_of(book::postings_of(*terms.original), is_here))
      object_to(member, cross_slot_refusal());
  }
  return check_hold_quota(list.call, list.members);
}

Result<void> resolve_list(LinkedList& list) {
  Call& call = list.call;
  Instruction& first = list.members.front();
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  if (first.kind == PaymentKind::payment && first.legs.empty())
    return base::bad_argument("PAYMENT: expected postings after the ID");
  if (auto routed = route_by(call, find_routing_account(list)); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  const bool is_across_slots = call.slot && !is_within_slot(list);
  if (is_across_slots) {
    first.objection = cross_slot_refusal();
    const api::Lookup earlier(call.file->book().lookup(first.payment.id()));
    if (earlier.is_unknown()) return earlier.error();
    if (earlier.is_absent()) return *first.objection;
  }
  for (Instruction& member : list.members) {
    member.wants_balances = list.wants_balances;
    member.is_retry_across_slots = is_across_slots;
    if (auto completed = complete_payment(member); !completed) return completed;
  }
  return check_members_terms(list);
}

// Writes the reply to a list. It keeps copies, for a late answer.
class LinkedAnswer {
 public:
  explicit LinkedAnswer(const LinkedList& list)
      : level_(list.call.is_forwarded ? Level::durable : list.call.condition.level),
        group_(list.call.slot ? book::SlotTable(list.call.file->core().store).head().group : 0),
        book_(list.call.file->share_book()) {
    for (const Instruction& member : list.members) {
      if (const size_t index = wordings_.size(); member.position && list.terms[index].original)
        chosen_originals_.emplace(index, *list.terms[index].original);
      wordings_.emplace_back(member);
      details_.push_back(member.details);
    }
  }

  Result<void> write(Reply& reply, const Result<std::vector<Receipt>>& receipts) const {
    if (!receipts) return reword(receipts.error());
    if (receipts->size() != details_.size())
      return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
    for (const auto& [index, original] : chosen_originals_)
      if (auto same = api::expect_refund_of(*book_, original, (*receipts)[index]); !same)
        return same.error();
    reply.array(receipts->size());
    for (size_t i = 0; i < receipts->size(); ++i)
      write_receipt(reply, (*receipts)[i], level_, group_, details_[i]);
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
  std::shared_ptr<const Book> book_;
  std::map<size_t, PaymentInfo> chosen_originals_;  // of the refunds that name a position
  std::vector<RefusalWording> wordings_;
  std::vector<WantedDetails> details_;
};

Result<void> run_pay_linked(Call& call) {
  LinkedList list{call};
  if (auto parsed = parse_list(list); !parsed) return parsed;
  if (auto resolved = resolve_list(list); !resolved) return resolved;
  std::vector<Payment> payments;
  for (const Instruction& member : list.members) payments.push_back(member.payment);
  const auto request = book::Compound::of_list(payments, list.terms);
  // A list that breaks the limits cannot be encoded for the leader.
  if (auto sound = book::check_compound(request); !sound) return sound;
  LinkedAnswer answer(list);
  if (!call.is_forwarded) {
    // The loop must not wait for the daemon to search again.
    const auto receipts =
        SessionAccess::impl_of(call.file->session()).submit_list(request, {.timeout = {}});
    // The payer's slot is served here, so a redirect would only lead back.
    if (const Instruction& first = list.members.front();
        first.is_retry_across_slots && !receipts && receipts.error().code == Code::slot_moved &&
        check_route(call))
      return *first.objection;
    if (receipts && !receipts->front().replayed) call.needs_confirmation = false;
    call.condition.is_lasting = receipts || receipts.error().recorded;
    return answer.write(call.reply, receipts);
  }
  call.may_precede_book = std::ranges::none_of(list.members, &Instruction::needs_local_commit);
  const api::CallPtr sent = forward_payments(call, api::call_of(request), payments.size());
  answer_when_forwarded(call, [sent, answer = std::move(answer)](Reply& reply) {
    return answer.write(reply, sent->answer<api::CompoundCall::Answer>());
  });
  return {};
}

// The key is the account of the first posting.
constexpr Command kLinkedCommands[] = {
    {"casbook.paylinked", -4, run_pay_linked, kWrites, {5, 5, 1}}};

}  // namespace

std::optional<PaymentKind> find_member_kind(std::string_view word) {
  for (const auto& [keyword, kind] : kMemberKeywords)
    if (is_keyword(word, keyword)) return kind;
  return std::nullopt;
}

Commands linked_commands() { return kLinkedCommands; }

}  // namespace casbook::gateway
