#include "property/support/random_journal.h"

#include <algorithm>
#include <cctype>
#include <string>

#include "api/book_impl.h"
#include "book/accounts/payment_record.h"
#include "history/archive.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "maintenance/host/introduction.h"
#include "maintenance/host/own_session.h"
#include "support/dated_id.h"

namespace casbook::test_support {

namespace {

CreateOptions make_journaled_options(uint64_t requests) {
  CreateOptions options = small_options();
  options.payments = 10 * requests;
  options.holds = 2 * requests;
  options.records = 1024;
  return options;
}

PaymentId make_id_of_any_form(uint64_t form, uint64_t number) {
  const std::string digits = std::to_string(1'000'000'000 + number);
  const PaymentId uuid{ExternalId::of_uuid(0xabcdef, number)};
  std::string text;
  switch (form % 10) {
    case 0:
      return payment_id(number);
    case 1:
      return uuid;
    case 2:
      return ulid(base::wall_clock_ms(), number);
    case 3:
      for (const char c : ulid(base::wall_clock_ms(), number).value.text())
        text += static_cast<char>(std::tolower(c));
      return payment_id(text);
    case 4:
      return payment_id("{" + uuid.value.text() + "}");
    case 5:
      return payment_id(std::string(22, 'F') + digits);  // a UUID without hyphens
    case 6:
      return payment_id(" o-" + digits + " ");
    case 7:
      return payment_id(std::string(1 + number % 110, 'x') + digits);
    default:
      return payment_id("order-" + digits + (form % 2 == 0 ? "-sale" : ""));
  }
}

}  // namespace

RandomJournal::RandomJournal(uint64_t seed, uint64_t requests)
    : random_(seed),
      book_(make_journaled_options(requests)),
      core_(BookAccess::core_of(book_.book)),
      storage_(must(journal::DirectoryStorage::open(disk_.path() + "/journal"))),
      appender_(must(journal::Appender::open(*storage_, kJournalId,
                                             must(journal::shape_of(*core_->mapping)), {},
                                             {.segment_bytes = 1 << 20, .buffers = 1}))) {
  must(history::ensure_archive(storage_->describe()));
  for (int i = 0; i < 8; ++i)
    accounts_.push_back(book_.open("free " + std::to_string(i), kNoLimits));
  accounts_.push_back(book_.open("limited"));
  for (int i = 0; i < 3; ++i)
    accounts_.push_back(book_.open("quiet " + std::to_string(i), kNoLimits));
  // Each record of these two links to the previous one.
  const Account tenant = book_.open("tenant", kNoLimits);
  const Account landlord = book_.open("landlord", kNoLimits);
  for (uint64_t sent = 1; sent <= requests; ++sent) {
    send_request();
    if (sent % 200 == 0)
      must(book_.session.pay(Payment(payment_id("rent " + std::to_string(sent)))
                                 .debit(tenant, 1)
                                 .credit(landlord, 1)));
    if (random_.below(40) == 0 || sent % 200 == 0) write_entries();
  }
  accounts_.push_back(landlord);
  step_time(60'000);
  must(book_.session.expire_holds());
  write_entries();
  log::set_journal(core_->store, {kJournalId, appender_->durable().term()});
  log::publish_durable(core_->store, appender_->durable());
  daemon::publish_journal_directory(core_->mapping->journal(), storage_->describe());
}

Amount RandomJournal::draw_amount() {
  return random_.below(6) == 0 ? 0 : static_cast<Amount>(1 + random_.below(1000));
}

Payment RandomJournal::begin_payment() {
  Payment payment(ids_.emplace_back(make_id_of_any_form(random_.next(), 1 + ids_.size())));
  if (random_.below(2) == 0)
    payment.reference(std::string(1 + random_.below(kReferenceBytesMax), 'r'));
  if (random_.below(5) == 0) payment.user(std::string(1 + random_.below(kUserNameBytesMax), 'u'));
  return payment;
}

Payment RandomJournal::draw_payment(Account from, Amount amount) {
  Payment payment = begin_payment().debit(from, amount);
  for (uint64_t fees = random_.below(2) * random_.below(4); fees > 0; --fees) {
    const Amount fee = std::min(draw_amount() / 10, amount);
    payment.credit(draw_account(), fee);
    amount -= fee;
  }
  return payment.credit(draw_account(), amount);
}

PaymentRequest RandomJournal::draw_step_of(const OpenHold& hold) {
  switch (random_.below(5)) {
    case 0:
      return PaymentRequest::capture_part(hold.id, draw_payment(hold.account, hold.amount / 2));
    case 1:
      return PaymentRequest::change_hold(hold.id, begin_payment(), {.amount = hold.amount + 1});
    case 2:
      return PaymentRequest::void_hold(hold.id, begin_payment());
    case 3:
      return PaymentRequest::capture(hold.id, draw_payment(hold.account, hold.amount / 3));
    default:
      return PaymentRequest::capture(hold.id, draw_payment(hold.account, hold.amount));
  }
}

PaymentRequest RandomJournal::draw_request() {
  const uint64_t choice = random_.below(10);
  if (choice < 2 && !holds_.empty()) {
    const OpenHold hold = holds_.back();
    holds_.pop_back();
    return draw_step_of(hold);
  }
  if (choice == 2 && !paid_.empty())
    return PaymentRequest::refund({.of = paid_.back()}, begin_payment());
  const Account from = draw_account();
  const Amount amount = draw_amount();
  if (choice > 5) return draw_payment(from, amount);
  return PaymentRequest::hold(begin_payment().debit(from, amount),
                              std::chrono::seconds(random_.below(50) == 0 ? 50 : 3600));
}

void RandomJournal::note_executed(const PaymentRequest& request) {
  const Payment& payment = request.payment;
  const PaymentKind kind = request.terms.kind;
  if (kind == PaymentKind::hold)
    holds_.push_back({payment.id(), payment.postings()[0].account, payment.postings()[0].amount});
  if (kind == PaymentKind::payment || kind == PaymentKind::capture) paid_.push_back(payment.id());
}

// A payer writes the available balance of every posting, even if it stays the same. The format of
// records does not demand that, so this payment of zero leaves its credited account alone.
void RandomJournal::commit_unwritten_credit() {
  const Account from = draw_account();
  const Payment payment = begin_payment().debit(from, 0).credit(draw_account(), 0);
  book::PaymentContent content;
  content.take(payment);
  commit::WriteSet set;
  set.describe(commit::Kind::payment, base::wall_clock_ms());
  set.add(core_->tables.account(from.index), book::kAvailable, 0, INT64_MIN, INT64_MAX);
  book::note_payment(set, payment, content, 0);
  daemon::commit_in_own_session(*core_, [&](log::LogWriter& writer) { (void)writer.commit(set); });
}

// Some requests are refused, and some of the refusals are recorded.
void RandomJournal::send_request() {
  const uint64_t choice = random_.below(12);
  if (choice == 0 && !holds_.empty()) {
    must(book_.session.void_hold(holds_.back().id));
    holds_.pop_back();
  } else if (choice == 1) {
    const std::vector<PaymentRequest> list{draw_request(), draw_request(), draw_request()};
    if (!book_.session.submit_linked(list)) return;
    for (const PaymentRequest& request : list) note_executed(request);
  } else if (choice == 2) {
    commit_unwritten_credit();
  } else if (const PaymentRequest request = draw_request(); book_.session.submit(request)) {
    note_executed(request);
  }
}

void RandomJournal::write_entries() {
  const commit::Store& store = core_->store;
  log::EncodedRecord record;
  while (log::fetch_encoded(store, records_.size() + 1, record) == log::Fetch::got)
    records_.emplace_back(record.span().begin(), record.span().end());
  while (must(appender_->take(store, UINT64_MAX)) != journal::Appender::Taken::nothing)
    must(appender_->prepare_spare());
}

}  // namespace casbook::test_support
