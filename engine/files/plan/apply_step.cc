#include "files/plan/apply_step.h"

#include <algorithm>
#include <cstring>
#include <map>

#include "base/error.h"
#include "base/quote.h"

#include "base/assert.h"
#include "base/hash.h"
#include "service/requests/flat.h"
#include "service/requests/resolver.h"
#include "service/requests/table.h"
#include "support/amount_text.h"

namespace casbook::files {

namespace {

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
  const auto encode_head = [](const service::NamedRequest& of) {
    client::Transfer head = service::make_transfer(of);
    head.id = head.related = head.ledger = {};
    head.postings.clear();
    return service::flat::encode(head);
  };
  return order.id() == request.id() && order.terms.related == request.terms.related &&
         encode_head(order) == encode_head(request);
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
  if (uses_other_form && other_form) {
    all.reference = other_form->reference;
    all.user_data = other_form->key;
  }
  if (omits_key) all.user_data = {};
  return all;
}

std::string_view PlannedRow::own_id(const FileHeader& header) const {
  const size_t place = header.find(&OrderText::payment_id);
  return place < fields.size() ? fields[place] : std::string_view();
}

std::string_view shorten_amount(std::string_view amount) {
  if (amount.find('.') == amount.npos) return amount;
  const size_t last = amount.find_last_not_of('0');
  return amount.substr(0, amount[last] == '.' ? last : last + 1);
}

uint64_t PlannedRow::hash_payment(const FileHeader& header) const {
  const OrderText all = header.text_of(fields);
  return hash_texts(
      {all.debit_account, all.credit_account, amount.empty() ? all.amount : shortest_amount(),
       all.reference, all.code, time},
      ledger);
}

std::string key_of(std::string_view id) {
  if (id.empty()) return {};
  const auto parsed = PaymentId::parse(id);
  return parsed ? key_of(*parsed) : std::string(id);
}

size_t HashOfId::operator()(const ExternalId& id) const {
  const ExternalId form = id.canonical();
  return base::hash_bytes(form.words().data(), sizeof(form.words()),
                          static_cast<uint64_t>(form.kind()));
}

uint64_t hash_id_text(std::string_view text) {
  const auto id = ExternalId::parse(text);
  return id ? HashOfId()(*id) : 0;
}

uint64_t hash_texts(std::initializer_list<std::string_view> texts, uint64_t seed) {
  for (const std::string_view text : texts) seed = base::hash_bytes(text.data(), text.size(), seed);
  return seed;
}

void Step::reject(const Error& why) {
  for (PlannedRow& row : rows) {
    row.reject = why.code;
    row.detail = why.detail;
  }
}

// One byte tells next month's order from this month's, and is too little to recover a cell.
uint8_t Step::check_ignored_cells(const FileHeader& own, const FileHeader& reader) const {
  uint64_t sum = 0;
  for (const FileColumn& column : reader.columns) {
    if (column.part || !column.name.ends_with(kNotRead)) continue;
    for (const PlannedRow& row : rows)
      if (const auto cell = trim_blanks(own.find_cell(column.name, row.fields)); !cell.empty())
        sum += hash_texts({row.own_id(own), cell});
  }
  return sum == 0 ? 0 : static_cast<uint8_t>(1 + sum % 255);
}

uint64_t hash_order(const FileHeader& header, const Step& step, uint8_t ignored_check) {
  std::string content;
  for (const PlannedRow& row : step.rows) {
    const OrderText text = row.text(header);
    for (const std::string_view part :
         {text.debit_account, text.credit_account, text.amount, text.ledger, text.reference,
          text.code, text.time, text.user_data, text.payment_kind, text.payment_options,
          text.related_id, text.hold_ttl, text.asked_amount, text.link_id, text.postings,
          row.due_days.empty() ? std::string_view() : row.due_days[0]})
      content.append(part).push_back('\0');
    if (&row != step.rows.data()) content += text.payment_id;
  }
  return hash_texts({content}, ignored_check);
}

void Step::encode(std::string& bytes) const {
  bytes.clear();
  Packer{bytes}(*this);
}

[[gnu::flatten]] void Step::decode(std::string_view bytes) {
  const bool is_sound = try_unpack(bytes, *this);
  CASBOOK_ASSERT(is_sound);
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
