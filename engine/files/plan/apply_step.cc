#include "files/plan/apply_step.h"

#include <algorithm>
#include <cstring>
#include <map>

#include "base/error.h"
#include "base/quote.h"

#include "base/assert.h"
#include "base/varint.h"
#include "service/requests/resolver.h"
#include "support/amount_text.h"

namespace casbook::files {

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

class PlanView final : public service::NameView {
 public:
  PlanView(const FindAccount& find, std::span<const LedgerInfo> ledgers)
      : find_(find), ledgers_(ledgers) {}

  Result<const LedgerInfo*> find_ledger(std::string_view name) override {
    const auto ledger = std::ranges::find(ledgers_, name, &LedgerInfo::name);
    CASBOOK_ASSERT(ledger != ledgers_.end());
    return &*ledger;
  }

  Result<Account> find_account(const service::NamedPosting& posting) override {
    const auto found = find_(posting.account);
    return !found && found.error().code == Code::account_missing ? Account{} : found;
  }

 private:
  const FindAccount& find_;
  std::span<const LedgerInfo> ledgers_;
};

// It works on a copy, because these handles stand for no account.
bool is_balanced(service::NamedRequest request, std::span<const LedgerInfo> ledgers) {
  if (!resolve_with([](const AccountId&) { return Account{}; }, ledgers, {&request, 1}))
    return false;
  std::map<uint32_t, Sum> sums;
  for (const Posting& posting : book::postings_of(request.payment))
    sums[posting.account.ledger] += posting.side == Side::debit ? -posting.amount : posting.amount;
  return std::ranges::all_of(sums, [](const auto& sum) { return sum.second == 0; });
}

bool is_part_of(const service::NamedRequest& order, const service::NamedRequest& request) {
  return order.id() == request.id() && order.terms.kind == request.terms.kind &&
         order.terms.related == request.terms.related &&
         std::ranges::all_of(service::request_fields().subspan(1),
                             [&](const service::RequestField& field) {
                               return !field.write || field.write(order) == field.write(request);
                             });
}

std::string describe_refused_posting(const Error& error, const service::NamedPosting& posting) {
  const std::string account =
      side_name(posting.side) + (" account " + base::quoted(posting.spelling));
  switch (error.code) {
    case Code::account_missing:
      return account + " does not exist";
    case Code::ledger_mismatch:
      return account + " is not in ledger " + base::quoted(posting.ledger);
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
                           std::span<const LedgerInfo> ledgers,
                           std::vector<service::NamedRequest>& requests) {
  const auto not_whole = [] {
    return base::bad_argument(
        "postings: expected this number of consecutive rows with the same payment ID, code, time "
        "and reference");
  };
  requests.clear();
  uint32_t open = 0, all = 0;  // postings: that the last payment is to have, unless it has them
  for (const PlannedRow& row : step.rows) {
    service::NamedRequest& order = requests.emplace_back();
    const auto postings = parse_order(row.text(header), ledgers[row.ledger], order);
    if (!postings) return postings.error();
    if (open != 0) {
      service::NamedRequest& begun = requests[requests.size() - 2];
      if (*postings != open || !is_part_of(order, begun)) return not_whole();
      begun.postings.push_back(order.postings[0]);
      requests.pop_back();
    } else if (requests.size() > 1 &&
               std::ranges::count(requests, order.id(), &service::NamedRequest::id) > 1) {
      return base::bad_argument(
          "payment_id: expected each ID only once in a list of linked payments");
    }
    all += *postings ? 1 : 2;
    open = requests.back().postings.size() < *postings ? *postings : 0;
    if (open == 0 && *postings != 0 && !is_balanced(requests.back(), ledgers))
      return base::bad_argument("postings: expected debits and credits to balance in each ledger");
  }
  if (open != 0) return not_whole();
  if (all > kLinkedPostingsMax)
    return base::bad_argument(
        "link_id: expected at most 64 postings in one list of linked payments");
  return {};
}

Result<void> resolve_with(const FindAccount& find, std::span<const LedgerInfo> ledgers,
                          std::span<service::NamedRequest> requests) {
  PlanView view(find, ledgers);
  for (service::NamedRequest& request : requests) {
    if (auto resolved = service::resolve_postings(request, view); !resolved) return resolved;
    if (auto resolved = service::resolve_amount(request, view); !resolved) return resolved;
  }
  return {};
}

Payment in_other_form(Payment payment, const OtherForm& form) {
  payment.reference(form.reference);
  if (payment.user_data()[1] != 0) payment.user_data(payment.user_data()[0], form.key_word);
  return payment;
}

std::optional<service::NamedRequest> make_other_request(
    const Step& step, std::span<const service::NamedRequest> requests) {
  CASBOOK_ASSERT(!step.rows.empty() && !requests.empty());
  if (step.rows.size() != 1 || !step.rows[0].other_form) return {};
  service::NamedRequest other = requests[0];
  other.payment = in_other_form(other.payment, *step.rows[0].other_form);
  return other;
}

std::string describe_refusal(const Error& error, std::span<const service::NamedRequest> requests) {
  const service::NamedRequest& refused = requests[error.payment.value_or(0)];
  std::string detail = error.detail;
  if (error.posting && refused.postings.empty())
    detail = "the account of hold " + base::quoted(refused.terms.related.value.text()) + ": " +
             code_text(error.code);
  else if (error.posting && *error.posting < refused.postings.size())
    detail = describe_refused_posting(error, refused.postings[*error.posting]);
  if (requests.size() == 1) return detail;
  return "linked payment " + base::quoted(refused.id().value.text()) +
         " was refused: " + (detail.empty() ? code_text(error.code) : detail);
}

}  // namespace casbook::files
