// The searches of RemoteService for payments.
#include "client/service/remote_service.h"

namespace casbook::client {

namespace {

book::PayerSlot read_slot(const ReplyPart& reply) {
  return reply.has("slot") ? book::PayerSlot(reply["slot"].count()) : std::nullopt;
}

std::optional<service::StoredAnswer> read_id_answer(const ReplyPart& reply) {
  if (!reply.is_list()) return reply.flag() ? std::optional(service::StoredAnswer{}) : std::nullopt;
  const Code refusal = read_outcome(reply["outcome"]);
  return service::StoredAnswer{refusal == Code{},
                               refusal,
                               reply["position"].position(),
                               reply["time_ms"].time_ms(),
                               reply["content"].number(),
                               read_slot(reply)};
}

// An ID that several payers have used has no outcome.
void merge_id_answers(std::optional<service::StoredAnswer>& known,
                      const std::optional<service::StoredAnswer>& next) {
  if (!known) known = next;
  if (!next || !next->slot) return;
  if (next->slot == kSlotCount || known->slot.value_or(*next->slot) != next->slot)
    known = {.slot = kSlotCount};
  else
    known->slot = next->slot;
}

service::PaymentReport read_payment_report(const ReplyPart& reply, AccountDirectory& directory) {
  service::PaymentReport report{{directory.read_payment_details(reply["found"])}};
  api::FoundPayment& found = report.found;
  if (const std::string& why = reply["record_missing"].text(); !why.empty())
    found.record_error = {
        .code = Code::past_missing, .detail = why, .reason = base::Reason::verbatim};
  for (const ReplyPart& guard : reply["leases"].items(kPaymentGuardsMax * kLinkedPostingsMax)) {
    found.guards.push_back({.token = guard.at(1).position()});
    const std::string& name = guard.at(0).text();
    report.lease_names.push_back(name.empty() ? std::nullopt : std::optional(name));
  }
  const ReplyPart refunded = reply["refunded"];
  if (refunded.is_nil()) report.refunded.reset();
  for (uint32_t i = 0; report.refunded && i < found.payment.posting_count; ++i)
    (*report.refunded)[i] =
        refunded.at(i).amount(directory.ledger(found.payment.postings[i].account.ledger).scale);
  return report;
}

history::Movement read_movement(const ReplyPart& reply, const service::AccountReading& account,
                                AccountDirectory& directory) {
  const uint32_t scale = account.info.scale;
  history::Movement movement{.after = {account.info.account, reply["available"].amount(scale),
                                       reply["held"].amount(scale)}};
  LogRecord& record = movement.record;
  record.position = reply["position"].position();
  record.time_ms = reply["time_ms"].time_ms();
  record.kind = reply["record"].named(record_kind_name, RecordKind::other, RecordKind::open);
  for (const ReplyPart& payment : reply["payments"].items(kLinkedPostingsMax))
    record.linked.push_back(directory.read_payment_details(payment));
  if (record.kind != RecordKind::linked_payments && record.linked.size() == 1) {
    record.payment = record.linked.front();
    record.linked.clear();
  }
  return movement;
}

// Requests the pages of a period, and passes each to `take`, which returns false to stop. `take`
// prints, so `read` first makes a value of the whole page, and that is checked.
template <class Read, class Take>
Result<void> read_period(GatewayClient& client, TextRequest request,
                         const service::AskedPeriod& period, Read read, Take take) {
  if (auto checked = service::check_period(period); !checked) return checked;
  std::vector<std::string>& words = request.words;
  // To the gateway, 0 means no limit.
  const auto word_of = [](int64_t time_ms, int64_t min) {
    return std::to_string(std::max(time_ms, min));
  };
  if (period.from_ms) words.insert(words.end(), {"FROM", word_of(*period.from_ms, 1)});
  if (period.to_ms) words.insert(words.end(), {"TO", word_of(*period.to_ms, 2)});
  words.insert(words.end(), {"COUNT", "1000", "CURSOR", ""});
  request.is_search = true;
  for (bool is_first = true; is_first || !words.back().empty(); is_first = false) {
    std::string gaps;
    const auto page = read_reply(client.call(request), [&](ReplyPart reply) {
      reply.expect(is_first || reply["next"].text() != words.back());
      words.back() = reply["next"].text();
      gaps = reply["gaps"].text();
      return read(reply);
    });
    if (!page) return page.error();
    if (!gaps.empty()) return service::refuse_gap(gaps);
    if (!take(*page, is_first)) break;
  }
  return {};
}

}  // namespace

Result<std::vector<std::optional<service::StoredAnswer>>> RemoteService::find_answers(
    std::span<const PaymentId> ids) {
  if (auto answered = check_answered(); !answered) return answered.error();
  std::vector<std::string> texts;
  for (const PaymentId& id : ids) texts.push_back(id.value.text());
  std::vector<std::optional<service::StoredAnswer>> answers(ids.size());
  size_t first = 0;
  for (const std::string& list : join_lists(texts)) {
    const auto count = static_cast<size_t>(std::ranges::count(list, '\n')) + 1;
    // An ID moves with its payer, so a request that can be paid has its ID in a group that is up.
    const TextRequest request{.words = {"CASBOOK.USED", list},
                              .is_optional = is_sharded() && !needs_all_groups_};
    for (const auto& reply : ask_groups(request)) {
      if (request.is_optional && is_unavailable(reply)) continue;
      const auto read = read_reply(reply, [&](ReplyPart uses) {
        for (size_t i = 0; i < count; ++i)
          merge_id_answers(answers[first + i], read_id_answer(uses.at(i)));
        return true;
      });
      if (!read && failure_) failure_ = read.error();
      if (!read) return read.error();
    }
    first += count;
  }
  return answers;
}

api::Lookup<PaymentInfo> RemoteService::lookup(const PaymentId& id) {
  using Answer = api::Lookup<PaymentInfo>;
  const auto answers = find_answers({&id, 1});
  if (!answers) return Answer(answers.error());
  const std::optional<service::StoredAnswer>& use = answers->front();
  if (!use) return Answer(Code::payment_missing);
  return Answer(PaymentInfo{id, use->executed, use->refusal, use->position, use->time_ms});
}

Result<service::PaymentReport> RemoteService::report_payment(const api::PaymentSelector& selector) {
  const PaymentId& id = selector.id;
  TextRequest request{.words = {"CASBOOK.FINDPAYMENT", id.value.text()},
                      .is_search = !selector.is_recent};
  if (selector.is_recent) request.words.emplace_back("RECENT");
  if (selector.position) {
    if (auto single = refuse_if_sharded("--position"); !single) return single.error();
    request.words.insert(request.words.end(),
                         {"POSITION", std::to_string(selector.position->value)});
  }
  struct Answer {
    service::PaymentReport report;
    book::PayerSlot slot_of_id;
  };
  const auto read = [&](ReplyPart reply) {
    Answer answer{read_payment_report(reply, directory_), read_slot(reply)};
    reply.expect(answer.report.found.payment.id == id);
    return answer;
  };
  // The payee's group has a payment across groups too, but has not booked its first debit. A group
  // has only the ID if the payer has moved to it, or if the payment is unfinished.
  const auto claim_of = [this](const Answer& answer) {
    const PaymentInfo& payment = answer.report.found.payment;
    if (!payment.record_held) return Claim{{}, false, payment.time_ms, answer.slot_of_id};
    const size_t debit = book::find_first_debit(payment);
    const Account payer = payment.postings[debit].account;
    return Claim{slot_of(directory_.entry(payer).id),
                 !book::is_booked_elsewhere(payment, debit) && !directory_.is_transit(payer),
                 payment.time_ms};
  };
  if (const auto payer = is_sharded() ? find_payer(id) : std::nullopt)
    request.words.insert(request.words.end(), {"ACCOUNT", payer->value.text()});
  const auto found = ask_owning_group(request, Code::payment_missing, read, claim_of);
  return found ? Result(found->report) : found.error();
}

Result<api::FoundPayment> RemoteService::find_payment(const api::PaymentSelector& selector) {
  const auto report = report_payment(selector);
  return report ? Result(report->found) : report.error();
}

Result<void> RemoteService::search_payments(const service::PaymentQuery& query,
                                            const service::PaymentSink& sink) {
  if (auto single = refuse_if_sharded("casbook payment search"); !single) return single;
  TextRequest request{{"CASBOOK.SEARCH"}};
  if (query.id) request.words.insert(request.words.end(), {"ID", query.id->value.text()});
  if (query.account)
    request.words.insert(request.words.end(), {"ACCOUNT", query.account->value.text()});
  const auto read = [this](const ReplyPart& page) {
    std::vector<PaymentInfo> payments;
    if (page.has("refusals"))
      for (const ReplyPart& refusal : page["refusals"].items())
        payments.push_back(directory_.read_payment_details(refusal));
    for (const ReplyPart& payment : page["payments"].items()) {
      payments.push_back(directory_.read_payment_details(payment));
      payment.expect(payments.back().record_held);
    }
    return payments;
  };
  const auto take = [&](const std::vector<PaymentInfo>& payments, bool is_first) {
    if (is_first) sink.begin();
    return std::ranges::all_of(payments, [&](const PaymentInfo& payment) {
      if (!payment.executed && sink.note_refusal) sink.note_refusal(payment);
      return !payment.executed || sink.add(payment);
    });
  };
  return read_period(client_, request, query.period, read, take);
}

Result<void> RemoteService::read_statement(const AccountId& id, const service::AskedPeriod& period,
                                           const service::StatementSink& sink) {
  const auto account = read_account(id);
  if (!account) return account.error();
  struct Page {
    AccountBalance opening;
    std::vector<history::Movement> movements{};
  };
  const auto read = [&](const ReplyPart& reply) {
    const uint32_t scale = account->info.scale;
    Page page{
        {account->info.account, reply["available"].amount(scale), reply["held"].amount(scale)}};
    for (const ReplyPart& movement : reply["movements"].items())
      page.movements.push_back(read_movement(movement, *account, directory_));
    return page;
  };
  const auto take = [&](const Page& page, bool is_first) {
    if (is_first) sink.begin(page.opening);
    return std::ranges::all_of(page.movements, std::cref(sink.add));
  };
  return read_period(client_, {{"CASBOOK.MOVEMENTS", id.value.text()}, slot_of(id)}, period, read,
                     take);
}

Result<std::vector<HistoryLine>> RemoteService::read_history(Account account, Position from,
                                                             uint32_t count_max) {
  const AccountId id = directory_.entry(account).id;
  std::vector<HistoryLine> lines;
  for (bool has_more = count_max != 0; has_more;) {
    const size_t count = std::min<size_t>(count_max - lines.size(), kStatementLinesMax);
    const TextRequest request{
        .words = {"CASBOOK.HISTORY", id.value.text(), "COUNT", std::to_string(count), "DETAILS",
                  std::to_string(from.lsn())},
        .slot = slot_of(id),
        .is_search = true};
    std::string gaps;
    const auto read = read_reply(client_.call(request), [&](ReplyPart page) {
      gaps = page["gaps"].text();
      for (const ReplyPart& part : page["payments"].items())
        if (const auto line = book::line_of(directory_.read_payment_details(part), account.index);
            part.expect(line.has_value()))
          lines.push_back(*line);
      return page["payments"].items().size();
    });
    if (!read) return read.error();
    if (!gaps.empty()) return service::refuse_gap(gaps);
    has_more = *read >= count && lines.size() < count_max;
    if (has_more) from = {lines.back().payment.position.value + 1};
  }
  return lines;
}

Result<BookSnapshot> RemoteService::read_past_balances(
    std::span<const service::AccountReading> accounts, service::RequestedMoment at) {
  std::vector<std::string> ids;
  for (const auto& account : accounts) ids.push_back(account.info.id.value.text());
  BookSnapshot then;
  for (const std::string& list : join_lists(ids)) {
    const uint64_t moment = at.before_ms ? std::max<int64_t>(*at.before_ms, 1) : at.position.value;
    const TextRequest request{.words = {"CASBOOK.BALANCESAT", list,
                                        at.before_ms ? "TO" : "POSITION", std::to_string(moment)},
                              .slot = slot_of(accounts[0].info.id),
                              .is_search = true};
    const auto position = read_reply(client_.call(request), [&](ReplyPart reply) {
      for (const ReplyPart& one : reply["balances"].items()) {
        const uint32_t scale = one.at(1).scale();
        then.accounts.push_back({directory_.handle_of(one.at(0).id<AccountId>()),
                                 one.at(1).amount(scale), one.at(2).amount(scale)});
      }
      return reply["position"].position();
    });
    if (!position) return position.error();
    then.position = *position;
    if (*position != Position{}) at = {*position};
  }
  return then;
}

}  // namespace casbook::client
