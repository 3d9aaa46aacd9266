#include "gateway/history/payment_reply.h"

#include "gateway/commands/commands.h"
#include "gateway/payments/lookups.h"
#include "service/requests/request_fields.h"

namespace casbook::gateway {

namespace {

// A statement has the released fields in their places, so the later ones are written apart.
void write_changes(Reply& reply, const HistoryLine& line, uint32_t scale) {
  reply.text("change").text(format_amount(line.change, scale));
  reply.text("held_change").text(format_amount(line.held_change, scale));
  reply.text("available").text(format_amount(line.available_after, scale));
}

void write_amount_and_held(Reply& reply, const HistoryLine& line, uint32_t scale) {
  reply.text("amount").text(format_sum(Sum{line.change} + line.held_change, scale)).text("held");
  line.held_after ? reply.text(format_amount(*line.held_after, scale)) : reply.nil();
}

Result<AccountInfo> describe_party(const Call& call, Account account,
                                   const sharding::PastPayment* past) {
  if (!past) return call.file->core().accounts.info(account);
  const sharding::PastPayment::Line& line = past->lines.at(account.index);
  return AccountInfo{.id = {line.account}, .ledger = line.ledger, .scale = line.scale};
}

bool may_read_party(const Call& call, const Result<AccountInfo>& account) {
  return account && call.user().has_over_account(Right::read, account->ledger, account->id);
}

struct PaymentWriter {
  Reply& reply;
  const PaymentInfo& payment;
  std::map<uint32_t, AccountInfo> accounts{};
  bool is_escaped = false;

  Reply& text(std::string_view bytes) {
    return is_escaped ? reply.text(as_utf8(bytes)) : reply.text(bytes);
  }

  bool is_all_utf8() const {
    const auto is_sound = [](const auto& id) { return base::is_utf8(id.value.text()); };
    return base::is_utf8(payment.reference()) && is_sound(payment.id) &&
           is_sound(payment.related) && is_sound(payment.counterparty.account) &&
           std::ranges::all_of(payment.remote_accounts,
                               [](const auto& id) { return base::is_utf8(id.data()); }) &&
           std::ranges::all_of(accounts, [&](const auto& one) { return is_sound(one.second.id); });
  }

  void write_postings() {
    reply.text("postings").array(payment.posting_count);
    for (const Posting& posting : book::postings_of(payment)) {
      const AccountInfo& account = accounts[posting.account.index];
      reply.array(4).text(side_name(posting.side));
      text(book::name_party(payment, &posting - payment.postings.data(), account.id.value.text()))
          .text(format_amount(posting.amount, account.scale))
          .text(account.ledger);
    }
  }

  Result<void> read_accounts(const Call& call, const PaymentForm& form) {
    for (const Posting& posting : book::postings_of(payment)) {
      const auto account = describe_party(call, posting.account, form.past);
      if (!account) return account.error();
      accounts.emplace(posting.account.index, *account);
    }
    return {};
  }

  void write_refunded(const std::optional<book::Refunded>& sums) {
    sums ? reply.array(payment.posting_count) : reply.nil();
    for (size_t i = 0; sums && i < payment.posting_count; ++i)
      reply.text(format_amount((*sums)[i], accounts[payment.postings[i].account.index].scale));
  }

  void write_record(const PaymentForm& form) {
    reply.text("kind").text(payment_kind_name(payment.kind)).text("related");
    text(payment.related.value.text()).text("code").integer(payment.code).text("reference");
    text(payment.reference());
    form.line ? write_changes(reply, *form.line, form.scale) : write_postings();
    if (form.wants_refunded) {
      reply.text("refunded");
      write_refunded(form.refunded);
    }
    reply.text("user_data").array(payment.user_data.size());
    for (const uint64_t word : payment.user_data) reply.text(std::to_string(word));
    reply.text("user").text(payment.user());
    if (payment.counterparty.group != 0) {
      reply.text("counterparty");
      text(payment.counterparty.account.value.text())
          .text("counterparty_group")
          .integer(payment.counterparty.group);
    }
    if (form.line) {
      write_amount_and_held(reply, *form.line, form.scale);
      write_postings();
    }
    if (form.item)
      reply.text("item").integer(*form.item).text("accounts").map(form.followed.size());
    for (const auto& [index, line] : form.followed) {
      write_changes(text(accounts[index].id.value.text()).map(5), *line, accounts[index].scale);
      write_amount_and_held(reply, *line, accounts[index].scale);
    }
  }
};

// Amounts have the scale of the hold's account, or else of the first posting's.
Result<void> write_terms(Call& call, const PaymentInfo& payment,
                         const sharding::PastPayment* past) {
  const bool has_hold = payment.hold.account != Account{};
  const Account of = has_hold ? payment.hold.account : payment.postings[0].account;
  const auto account = payment.record_held ? describe_party(call, of, past) : AccountInfo{};
  if (!account) return account.error();
  const auto amount_text = [&](Amount amount) { return format_amount(amount, account->scale); };
  Reply& reply = call.reply;
  for (const service::RequestField& field : service::request_fields()) {
    if (field.recorded) reply.text(field.reply_name).integer(payment.*field.recorded);
    if (field.keyword == "balancing")
      reply.text("balancing").text(balanced_side_name(payment.balanced));
  }
  reply.text("asked").text(amount_text(payment.asked));
  reply.text("hold");
  // A payee sees its capture, but not how much else the payer has authorised.
  if (!has_hold || !may_read_party(call, account)) return answered(reply.nil());
  reply.map(4).text("account").text(account->id.value.text());
  reply.text("held_change").text(amount_text(payment.hold.held_change));
  reply.text("amount").text(amount_text(payment.hold.amount));
  reply.text("captured").text(amount_text(payment.hold.captured));
  return {};
}

}  // namespace

Result<void> write_payment(Call& call, const PaymentInfo& payment, const PaymentForm& form) {
  PaymentWriter writer{call.reply, payment};
  if (auto read = writer.read_accounts(call, form); !read) return read;
  writer.is_escaped = !form.keeps_bytes && !writer.is_all_utf8();
  const uint32_t of_record = 7 + (form.line ? 5 : 0) + (form.item ? 2 : 0) + form.wants_refunded +
                             (payment.counterparty.group != 0 ? 2 : 0);
  Reply& reply =
      call.reply.map(4 + (payment.record_held ? of_record : 0) + writer.is_escaped).text("id");
  writer.text(payment.id.value.text());
  reply.text("outcome").text(payment.executed ? "executed" : code_name(payment.refusal));
  reply.text("position").position(payment.position);
  reply.text("time_ms").integer(payment.time_ms);
  if (payment.record_held) writer.write_record(form);
  if (writer.is_escaped) reply.text("escaped").integer(1);
  return {};
}

Result<void> write_refunded(Call& call, const PaymentInfo& payment, const PaymentForm& form) {
  PaymentWriter writer{call.reply, payment};
  auto read = writer.read_accounts(call, form);
  if (read) writer.write_refunded(form.refunded);
  return read;
}

Result<void> write_payment_details(Call& call, const PaymentInfo& payment,
                                   const sharding::PastPayment* past) {
  CASBOOK_ASSERT(call.file);
  const auto flags =
      std::ranges::count_if(service::request_fields(), &service::RequestField::reply_name);
  const bool is_across = payment.counterparty.group != 0;
  Reply& reply = call.reply.map(7 + is_across + static_cast<uint32_t>(flags)).text("payment");
  if (auto written = write_payment(call, payment, {.keeps_bytes = true, .past = past}); !written)
    return written;
  reply.text("linked").integer(payment.linked);
  reply.text("ttl_ms").integer(payment.ttl == kHoldForever ? -1 : payment.ttl.count());
  reply.text("available").array(payment.posting_count);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    if (const auto account = describe_party(call, payment.postings[i].account, past);
        may_read_party(call, account) && !book::is_booked_elsewhere(payment, i))
      reply.text(format_amount(payment.available[i], account->scale));
    else
      reply.nil();
  }
  if (auto written = write_terms(call, payment, past); !written || !is_across) return written;
  reply.text("remote").array(payment.posting_count);
  for (uint32_t i = 0; i < payment.posting_count; ++i)
    reply.integer(book::is_booked_elsewhere(payment, i));
  return {};
}

Result<void> write_payment_details(Call& call, std::span<const PaymentInfo> payments) {
  call.reply.array(payments.size());
  for (const PaymentInfo& payment : payments)
    if (auto written = write_payment_details(call, payment); !written) return written;
  return {};
}

}  // namespace casbook::gateway
