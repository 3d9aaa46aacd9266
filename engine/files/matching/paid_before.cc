#include "files/matching/paid_before.h"

#include <algorithm>
#include <unordered_map>

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "files/plan/account_names.h"
#include "files/plan/retry_ids.h"
#include "support/notices.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

// Returns what a row and an earlier payment have in common if they move the same money. The book
// completes the postings of refunds and of the steps of a hold, so those are compared by what they
// refer to.
std::string describe_movement(const PaymentId& id, PaymentKind kind, const PaymentId& related,
                              std::span<const Posting> postings) {
  std::vector<std::string> parts;
  for (const Posting& posting : postings)
    parts.push_back(std::to_string(posting.account.index) +
                    (posting.side == Side::debit ? "-" : "+") + std::to_string(posting.amount));
  std::ranges::sort(parts);
  if (book::is_given(related)) parts = {related.value.canonical().text()};
  std::string text = id.value.canonical().text() + "\n" + payment_kind_name(kind);
  for (const std::string& part : parts) text += "\n" + part;
  return text;
}

// An unchanged row can mean another account than before, once that form of its number is opened.
// So a hash of what the forms have in common stands for the handle.
Account hash_account(const AccountId& id) {
  return {static_cast<uint32_t>(std::hash<std::string>()(strip_account_form(id))), 0};
}

// A row has the maximum of a balancing payment, and not what it moved.
std::string describe_movement(PaymentInfo paid, service::Names& names) {
  for (uint32_t i = 0; i < paid.posting_count; ++i) {
    Posting& posting = paid.postings[i];
    const auto parsed = AccountId::parse(names.party(paid, i));
    posting.account = hash_account(parsed ? *parsed : AccountId{});
    if (paid.balanced != BalancedSide::none) posting.amount = paid.asked;
  }
  return describe_movement(paid.id, paid.kind, paid.related, book::postings_of(paid));
}

class PaidBeforeCheck {
 public:
  PaidBeforeCheck(Plan& plan, service::PaidHistory& history, service::Names names)
      : plan_(plan), history_(history), names_(std::move(names)) {}

  Result<void> run(uint64_t from_lsn) {
    from_lsn_ = from_lsn;
    if (auto read = read_steps(plan_, [this](const Step& step) { return collect(step); }); !read)
      return read;
    if (auto searched = search(); !searched || !has_found_) return searched;
    if (auto marked = rewrite_steps(plan_, [this](Step& step) { reject_if_paid(step); }); !marked)
      return marked;
    return failure_;
  }

 private:
  // Returns the requests of a step that the book might execute although it has done so before.
  std::span<service::NamedRequest> list_forgotten(const Step& step) {
    if (step.is_rejected() || !make_requests(step, plan_.form.header, plan_.ledgers, requests_))
      return {};
    std::erase_if(requests_, [this](const service::NamedRequest& request) {
      return !request.has_own_id() || !history_.may_be_forgotten(request.payment.id());
    });
    return requests_;
  }

  // Returns the retry ID of an order, or the own ID of an exported retry.
  PaymentId find_other_id(const PaymentId& id) const {
    const auto own = exported_own_ids_.find(id.value.canonical().text());
    return own == exported_own_ids_.end() ? book::make_retry_id(id) : own->second;
  }

  // Returns the IDs under which the book may have paid the request.
  std::span<const PaymentId> list_ids(const service::NamedRequest& request) {
    ids_ = {request.payment.id(), find_other_id(request.payment.id())};
    return std::span(ids_).first(request.terms.kind == PaymentKind::payment ? 2 : 1);
  }

  Result<void> collect(const Step& step) {
    if (plan_.is_known_replay(steps_++)) return {};
    bool has_space = true;
    for (const PlannedRow& row : step.rows) {
      const auto id = PaymentId::parse(row.own_id(plan_.form.header));
      if (step.is_rejected() || !history_.may_be_forgotten(*id)) continue;
      if (const auto own = find_exported_own_id(plan_.form.header, row))
        exported_own_ids_[book::make_retry_id(*own).value.canonical().text()] = *own;
      has_space &= history_.add(*id);
      has_space &= history_.add(find_other_id(*id));
    }
    return has_space ? Result<void>() : search();
  }

  Result<void> search() {
    auto read = history_.search([this](const PaymentInfo& paid) {
      if (paid.position.lsn() < from_lsn_) return true;
      has_found_ = true;
      failure_ = paid_.put(describe_movement(paid, names_),
                           {paid.position.value, static_cast<uint64_t>(paid.time_ms)});
      if (failure_ && is_message()) failure_ = paid_.put(paid.id.value.canonical().text(), {});
      return static_cast<bool>(failure_);
    });
    if (read && *read == service::PaidHistory::Coverage::gap)
      read =
          base::error_of(Code::past_missing,
                         "the archive on this host has a gap, which casbook journal verify shows");
    // To refuse a book without an archive would refuse every new file.
    if (read && *read == service::PaidHistory::Coverage::partial &&
        !std::exchange(plan_.lacks_history, true))
      plan_.doubts.add(
          "the book has no archive and has forgotten old payments, so a row that was paid "
          "before the window would be paid again");
    if (read) return failure_;
    return base::error_of(
        read.error().code,
        read.error().detail +
            ". The history could not be searched for rows that were paid before. "
            "--paid-before pay skips that check, and may pay such rows a second time");
  }

  void reject_if_paid(Step& step) {
    for (service::NamedRequest& request : list_forgotten(step)) {
      if (auto resolved = resolve_with(hash_account, plan_.ledgers, {&request, 1}); !resolved)
        failure_ = resolved;
      const Payment& payment = request.payment;
      const auto postings = std::span(payment.postings()).first(payment.posting_count());
      for (const PaymentId& id : list_ids(request)) {
        if (id != payment.id() && !history_.may_be_forgotten(id)) continue;  // it is replayed
        const auto paid =
            paid_.find(describe_movement(id, request.terms.kind, request.terms.related, postings));
        if (!paid) failure_ = paid.error();
        if (paid && !*paid && is_message()) expect_unused(id, step);
        if (!paid || !*paid) continue;
        const auto [position, time_ms, unused] = **paid;
        if (id != payment.id()) step.rows[0].retry_id = id.value.text();
        return note_paid_before(plan_, step,
                                "payment " + base::quoted(id.value.text()) + " was paid at " +
                                    format_time(static_cast<int64_t>(time_ms)) + " (position " +
                                    std::to_string(position) + ")");
      }
    }
  }

  // The IDs of a pain.001 count its transfers. Once the book has forgotten them, it cannot tell
  // which transfers of a changed file it has paid under other numbers.
  bool is_message() const { return !plan_.form.batches.empty(); }
  void expect_unused(const PaymentId& id, const Step& step) {
    const auto used = paid_.find(id.value.canonical().text());
    if (!used) failure_ = used.error();
    if (!used || !*used || !failure_) return;
    failure_ = base::bad_argument(
        "line " + std::to_string(step.rows[0].line) +
        ": an earlier file with this MsgId paid another transfer as " +
        base::quoted(id.value.text()) +
        ", and its IDs have left the window. This run paid nothing. Put only the unpaid transfers "
        "into a message with a new MsgId, or pass --paid-before pay to pay all of them");
  }

  Plan& plan_;
  service::PaidHistory& history_;
  service::Names names_;
  uint64_t from_lsn_ = 0;
  uint64_t steps_ = 0;
  std::vector<service::NamedRequest> requests_;
  std::array<PaymentId, 2> ids_;
  std::unordered_map<std::string, PaymentId> exported_own_ids_;  // by their retry IDs
  SpoolMap paid_;  // from describe_movement() to position and time
  bool has_found_ = false;
  Result<void> failure_;
};

}  // namespace

bool is_paid_before(const Step& step) { return step.rows[0].reject == Code::payment_too_old; }

void note_paid_before(Plan& plan, Step& step, const std::string& payment) {
  const std::string why = payment + ", and its ID has left the window";
  if (plan.rows_paid_before == 0)
    plan.first_paid_before = "line " + std::to_string(step.rows[0].line) + ": " + why;
  plan.rows_paid_before += step.rows.size();
  step.reject(base::error_of(Code::payment_too_old, why));
}

Result<void> expect_none_paid_before(const Plan& plan) {
  if (plan.rows_paid_before == 0) return {};
  return base::bad_argument(
      plan.first_paid_before + ". The history shows " + std::to_string(plan.rows_paid_before) +
      " of the " + std::to_string(plan.rows) +
      " rows as paid, and the book would pay them a second time. This run paid nothing. Pass "
      "--paid-before skip to pay only the other rows, or --paid-before pay to pay all of them");
}

Result<void> reject_paid_before(Plan& plan, service::LedgerService& book, uint64_t from_lsn) {
  const auto history = book.open_paid_history();
  return history ? PaidBeforeCheck(plan, *history, book.names()).run(from_lsn) : Result<void>();
}

}  // namespace casbook::files
