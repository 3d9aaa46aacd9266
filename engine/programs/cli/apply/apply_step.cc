#include "cli/apply/apply_step.h"

#include <algorithm>
#include <cstring>
#include <map>

#include "base/error.h"
#include "base/quote.h"
#include "shared/output.h"

#include "base/assert.h"
#include "base/varint.h"

namespace casbook::cli {

namespace {

void put_count(std::string& bytes, uint64_t count) {
  char text[base::kVarintBytesMax];
  bytes.append(text, base::put_varint(count, text));
}

uint64_t take_count(std::string_view& bytes) {
  uint64_t count = 0;
  const bool is_whole = base::take_varint(bytes, count);
  CASBOOK_ASSERT(is_whole);
  return count;
}

void put_text(std::string& bytes, std::string_view text) {
  put_count(bytes, text.size());
  bytes += text;
}

void take_text(std::string_view& bytes, std::string& text) {
  const uint64_t size = take_count(bytes);
  text = bytes.substr(0, size);
  bytes.remove_prefix(size);
}

bool is_balanced(const Payment& payment) {
  std::map<uint32_t, Sum> sums;
  for (const Posting& posting : std::span(payment.postings()).first(payment.posting_count()))
    sums[posting.account.ledger] += posting.side == Side::debit ? -posting.amount : posting.amount;
  return std::ranges::all_of(sums, [](const auto& sum) { return sum.second == 0; });
}

bool is_part_of(const Order& order, const Request& request) {
  const Payment& payment = request.payment;
  return order.id == payment.id() && order.kind == request.kind &&
         order.keeps_hold == request.keeps_hold && order.balanced == request.balanced &&
         order.closes_account == request.closes_account && order.related == request.related &&
         order.code == payment.code() && order.user_data == payment.user_data() &&
         order.reference == payment.reference();
}

// Words the refusal of a posting. `posting` counts through all rows of the step.
std::string describe_refused_posting(const Error& error, const Step& step, const FileHeader& header,
                                     size_t posting) {
  for (const PlannedRow& row : step.rows) {
    const OrderText text = row.text(header);
    if (const auto order = parse_order_head(text); order && !order->has_postings()) continue;
    for (const Side side : {Side::debit, Side::credit}) {
      const std::string_view id = side == Side::debit ? text.debit_account : text.credit_account;
      if (id.empty() || posting-- != 0) continue;
      const std::string account =
          (side == Side::debit ? "debit account " : "credit account ") + base::quoted(id);
      switch (error.code) {
        case Code::account_missing:
          return account + " does not exist";
        case Code::ledger_mismatch:
          return account + " is not in ledger " + base::quoted(text.ledger);
        case Code::account_closed:
          return account + " is closed";
        case Code::account_frozen:
          return account + " is frozen";
        case Code::insufficient_available:
          return account + " has insufficient funds";
        case Code::ceiling_exceeded:
          return account + " would exceed its maximum balance";
        default:
          return account + ": " + (error.detail.empty() ? code_text(error.code) : error.detail);
      }
    }
  }
  return error.detail;
}

}  // namespace

OrderText PlannedRow::text(const FileHeader& header) const {
  OrderText all = header.text_of(fields);
  all.amount = amount, all.time = time;
  if (!retry_id.empty()) all.payment_id = retry_id;
  return all;
}

void Step::reject(const Error& why) {
  worker = kRejected;
  for (PlannedRow& row : rows) {
    row.reject = why.code;
    row.detail = why.detail;
  }
}

void Step::encode(std::string& bytes) const {
  bytes.clear();
  put_count(bytes, worker), put_count(bytes, rows.size());
  for (const PlannedRow& row : rows) {
    put_count(bytes, row.line), put_count(bytes, row.ledger);
    put_count(bytes, static_cast<uint64_t>(row.reject)), put_count(bytes, row.fields.size());
    for (const std::string& field : row.fields) put_text(bytes, field);
    for (const std::string* text : {&row.amount, &row.time, &row.detail, &row.retry_id})
      put_text(bytes, *text);
    put_count(bytes, row.other_form.has_value());
    if (!row.other_form) continue;
    put_text(bytes, row.other_form->reference);
    put_count(bytes, row.other_form->key_word);
  }
}

void Step::decode(std::string_view bytes) {
  worker = static_cast<uint32_t>(take_count(bytes));
  rows.resize(take_count(bytes));
  for (PlannedRow& row : rows) {
    row.line = take_count(bytes), row.ledger = static_cast<uint32_t>(take_count(bytes));
    row.reject = static_cast<Code>(take_count(bytes)), row.fields.resize(take_count(bytes));
    for (std::string& field : row.fields) take_text(bytes, field);
    for (std::string* text : {&row.amount, &row.time, &row.detail, &row.retry_id})
      take_text(bytes, *text);
    row.other_form.reset();
    if (take_count(bytes) == 0) continue;
    row.other_form = OtherForm{};
    take_text(bytes, row.other_form->reference);
    row.other_form->key_word = take_count(bytes);
  }
}

uint32_t Step::worker_of(std::string_view bytes) {
  return static_cast<uint32_t>(take_count(bytes));
}

Result<void> make_requests(const Step& step, const FileHeader& header,
                           std::span<const LedgerInfo> ledgers, const FindAccount& find,
                           std::vector<Request>& requests) {
  const auto not_whole = [] {
    return base::bad_argument(
        "postings: expected this number of consecutive rows with the same payment ID, code, time "
        "and reference");
  };
  requests.clear();
  uint32_t open = 0, all = 0;  // postings: that the last payment is to have, unless it has them
  for (const PlannedRow& row : step.rows) {
    const auto order = parse_order(row.text(header), ledgers[row.ledger]);
    if (!order) return order.error();
    if (open != 0 && (order->postings != open || !is_part_of(*order, requests.back())))
      return not_whole();
    if (open == 0 && std::ranges::any_of(requests, [&](const Request& one) {
          return one.payment.id() == order->id;
        }))
      return base::bad_argument(
          "payment_id: expected each ID only once in a list of linked payments");
    if (open == 0) requests.push_back(request_of(*order));
    Payment& payment = requests.back().payment;
    if (auto added = add_postings(*order, ledgers[row.ledger], find, requests.back()); !added)
      return added;
    all += order->postings ? 1 : 2;
    open = payment.posting_count() < order->postings ? order->postings : 0;
    if (open == 0 && order->postings != 0 && !is_balanced(payment))
      return base::bad_argument("postings: expected debits and credits to balance in each ledger");
  }
  if (open != 0) return not_whole();
  if (all > kLinkedPostingsMax)
    return base::bad_argument(
        "link_id: expected at most 64 postings in one list of linked payments");
  return {};
}

Payment in_other_form(Payment payment, const OtherForm& form) {
  payment.reference(form.reference);
  if (payment.user_data()[1] != 0) payment.user_data(payment.user_data()[0], form.key_word);
  return payment;
}

std::optional<Request> make_other_request(const Step& step, std::span<const Request> requests) {
  CASBOOK_ASSERT(!step.rows.empty() && !requests.empty());
  if (step.rows.size() != 1 || !step.rows[0].other_form) return {};
  Request other = requests[0];
  other.payment = in_other_form(other.payment, *step.rows[0].other_form);
  return other;
}

std::string describe_refusal(const Error& error, const Step& step, const FileHeader& header,
                             std::span<const Request> requests) {
  const size_t refused = error.payment.value_or(0);
  const Payment& payment = requests[refused].payment;
  std::string detail = error.detail;
  if (error.posting && payment.posting_count() == 0) {
    detail = "the account of hold " + base::quoted(requests[refused].related.value.text()) + ": " +
             code_text(error.code);
  } else if (error.posting) {
    size_t posting = *error.posting;
    for (const Request& earlier : requests.first(refused))
      posting += earlier.payment.posting_count();
    detail = describe_refused_posting(error, step, header, posting);
  }
  if (requests.size() == 1) return detail;
  return "linked payment " + base::quoted(payment.id().value.text()) +
         " was refused: " + (detail.empty() ? code_text(error.code) : detail);
}

}  // namespace casbook::cli
