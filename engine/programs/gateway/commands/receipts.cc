#include "gateway/commands/receipts.h"

#include <map>

#include "book/accounts/reading.h"
#include "gateway/commands/forwarding.h"
#include "gateway/commands/options.h"
#include "gateway/commands/routing.h"

namespace casbook::gateway {

namespace {

// A table of holds that crossings have filled has room again when they end.
constexpr uint64_t kRoomPatienceMs = 5000;

bool is_crossing(const Result<Receipt>& answer) {
  return !answer && answer.error().code == Code::outcome_unknown;
}

struct AwaitedCrossing {
  const api::Core& core;  // A3 of answer_queue.h
  PaymentId id;
  uint64_t content;
  Protocol protocol;
  Level level;
  bool is_replay;
  AccountId payee;
  WantedDetails details;

  std::optional<LateAnswer> operator()() const {
    auto answer = sharding::find_answer(core, id, content);
    if (!answer || is_crossing(*answer)) return std::nullopt;
    Reply reply;
    reply.set_protocol(protocol);
    if (!*answer) {
      Error refusal = answer->error();
      refusal.replayed &= is_replay;
      // Once the money is held, only the payee's group can refuse the payment.
      if (refusal.recorded) refusal.detail = "credit account " + base::quoted(payee.value.text());
      return LateAnswer{std::string(reply.error(error_line(refusal)).bytes()),
                        Position{refusal.position}.lsn()};
    }
    Receipt& receipt = **answer;
    receipt.replayed = is_replay;
    write_receipt(reply, receipt, level, book::SlotTable(core.store).head().group, details);
    return LateAnswer{std::string(reply.bytes()), receipt.position.lsn()};
  }
};

}  // namespace

ReceiptDetails::ReceiptDetails(const Call& call, const PaymentId& id, bool wants_balances)
    : user_(call.client.user), id_(id), slot_(call.slot), wants_balances_(wants_balances) {
  CASBOOK_ASSERT(call.file);
  core_ = call.file->share_core();
}

void ReceiptDetails::want_amount(uint32_t scale, const Result<PaymentInfo>& earlier) {
  scale_ = scale;
  if (!earlier) return;
  earlier_position_ = earlier->position;
  earlier_amount_ = book::moved_by(*earlier);
}

void ReceiptDetails::write(Reply& reply, const Receipt& receipt) const {
  if (scale_) {
    const bool is_earlier = !receipt.moved && receipt.position == earlier_position_;
    const std::optional<Amount> moved = is_earlier ? earlier_amount_ : receipt.moved;
    reply.text("amount");
    moved ? reply.text(format_amount(*moved, *scale_)) : reply.nil();
  }
  if (!wants_balances_) return;
  reply.text("balances");
  // The record names the accounts, which the request of a refund may leave out.
  const auto payment = book::look_up(core_->store, core_->tables, core_->ids, id_, slot_);
  if (payment && payment->record_held && payment->position == receipt.position)
    write_balances(reply, *payment);
  else
    reply.nil();
}

void ReceiptDetails::write_balances(Reply& reply, const PaymentInfo& payment) const {
  std::map<std::string, std::string> shown;
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    const auto account = core_->accounts.info(payment.postings[i].account);
    if (account && user_->has_over_account(Right::read, account->ledger, account->id))
      shown[account->id.value.text()] = format_amount(payment.available[i], account->scale);
  }
  reply.map(static_cast<uint32_t>(shown.size()));
  for (const auto& [account, available] : shown) reply.text(account).text(available);
}

void write_receipt(Reply& reply, const Receipt& receipt, Level level, uint32_t group,
                   const WantedDetails& details) {
  reply.map(4 + (group != 0) + (details ? details->count_fields() : 0));
  reply.text("position").position(receipt.position);
  reply.text("replayed").integer(receipt.replayed);
  reply.text("time_ms").integer(receipt.time_ms);
  reply.text("level").text(level_name(level));
  if (group != 0) reply.text("group").integer(group);
  if (details) details->write(reply, receipt);
}

Result<void> answer_payment(Call& call, const Result<Receipt>& receipt,
                            const WantedDetails& details) {
  const bool is_new =
      receipt ? !receipt->replayed : receipt.error().recorded && !receipt.error().replayed;
  if (is_new) call.needs_confirmation = false;
  if (!receipt) return receipt.error();
  const uint32_t group = call.slot ? book::SlotTable(call.file->core().store).head().group : 0;
  write_receipt(call.reply, *receipt, call.condition.level, group, details);
  return {};
}

void answer_forwarded_payment(Call& call, std::function<Result<Receipt>()> outcome,
                              const WantedDetails& details) {
  answer_when_forwarded(call,
                        [outcome = std::move(outcome), details](Reply& reply) -> Result<void> {
                          const Result<Receipt> receipt = outcome();
                          if (!receipt) return receipt.error();
                          write_receipt(reply, *receipt, Level::durable, 0, details);
                          return {};
                        });
}

Result<void> answer_across(Call& call, const sharding::Order& order, const WantedDetails& details) {
  const api::Core& core = call.file->core();
  const uint64_t content = order.content();
  const auto first = sharding::find_answer(core, order.payment.id(), content);
  if (first && !is_crossing(*first)) return answer_payment(call, *first, details);
  if (!first) {
    const auto pinned_session = call.file->pinned_session();
    const auto group =
        pinned_session ? sharding::begin_crossing(**pinned_session, order) : pinned_session.error();
    if (!group && api::is_shut(group.error())) return api::why_shut(core, group.error());
    const Code code = group ? Code{} : group.error().code;
    Service& service = call.service;
    if (code == Code::book_full &&
        service.loop.now_ms() < service.crossing_begun_ms + kRoomPatienceMs)
      return call.postpone(group.error());
    if (!group && code != Code::outcome_unknown) return group.error();
    if (group) service.peer_state.wake(*group), service.crossing_begun_ms = service.loop.now_ms();
  }
  const bool is_debit_first = order.payment.postings()[0].side == Side::debit;
  call.condition.promise = std::make_shared<Promise>(
      AwaitedCrossing{core, order.payment.id(), content, call.client.protocol, call.condition.level,
                      first.has_value(), order.accounts[is_debit_first ? 1 : 0], details});
  return {};
}

}  // namespace casbook::gateway
