#include "files/matching/older_payments.h"

#include <ranges>

#include <casbook/remote_account.h>

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/file_payment_ids.h"
#include "book/ids/retry_id.h"
#include "files/formats/pain.h"
#include "files/formats/remittance.h"
#include "files/matching/known_ids.h"
#include "files/plan/account_names.h"
#include "files/plan/batch_ids.h"
#include "files/plan/due_rows.h"
#include "service/queries/payment_details.h"

namespace casbook::files {

namespace {

class OlderMatcher {
 public:
  OlderMatcher(const OlderSearch& search, RecordedFile& input)
      : search_(search), input_(input), header_(input.entry.header), ids_(search.book) {}

  Result<std::vector<Order>> run() {
    for (size_t i = 0; i < input_.orders.size(); ++i) add_row(i);
    if (auto collected = collect_answers(); !collected) return collected.error();
    std::vector<KnownId> left;
    for (const KnownId& answer : answers_)
      if (!try_match(answer) && answer.is_executed) left.push_back(answer);
    if (auto sound = header_.is_of_rejects ? reject_changed(left) : expect_none_left(left); !sound)
      return sound.error();
    if (history_ || paid_rows_.size() == input_.orders.size()) return std::move(found_);
    return base::error_of(
        history_.error().code,
        (history_.error().detail.empty() ? "the history has a gap" : history_.error().detail) +
            ". Only the history shows whether these transfers were paid in a changed form. This "
            "run paid nothing. Apply the file where the whole history can be read, or " +
            (header_.is_of_rejects
                 ? "apply the latest version of the pain.001 instead"
                 : "put the transfers that you know to be unpaid into a message with a new MsgId"));
  }

 private:
  // A row as the book may have stored it.
  struct Form {
    size_t row = 0;
    bool omits_key = false;
    bool uses_other_form = false;
  };

  bool is_batch() const { return input_.entry.kind == FileKind::batch; }

  // An account that the book lacks may be in another group.
  std::optional<Payment> make_payment(const PlannedRow& row) const {
    if (row.reject != Code{} && row.reject != Code::payment_from_future) return {};
    const LedgerInfo& ledger = search_.plan.ledgers[row.ledger];
    service::NamedRequest order;
    if (!parse_order(row.text(header_), ledger, order) || order.postings.size() != 2) return {};
    for (const service::NamedPosting& posting : order.postings) {
      const auto found = search_.book.find_account(posting.account);
      order.payment.add({found ? *found : remote_account(posting.account), posting.side,
                         *order.parse_units(service::decimal_of(posting.amount), ledger.scale)});
    }
    return order.payment;
  }

  void add_row(size_t index) {
    PlannedRow row = input_.orders[index].step().rows[0];
    const auto id = PaymentId::parse(row.text(header_).payment_id);
    if (!id) return;
    rows_by_id_.emplace(key_of(*id), index);
    if (is_batch()) return;
    if (const auto name = book::find_file_in_id(*id))
      tags_.insert(book::shorten_tag(book::tag_of_file(*name)));
    if (const auto payment = make_payment(row))
      credits_.emplace(payment->postings()[1].account.index, payment->postings()[1].amount);
    own_ids_.push_back(*id);
    if (const auto chosen = PaymentId::parse(row.names.end_to_end)) own_ids_.push_back(*chosen);
    for (const bool omits_key : {false, true})
      for (const bool uses_other_form : {false, true}) {
        if ((uses_other_form && !row.other_form) || (!omits_key && !header_.has_transfer_keys()))
          continue;
        row.omits_key = omits_key;
        row.uses_other_form = uses_other_form;
        if (const auto payment = make_payment(row))
          for (const uint64_t content : ids_.hash_contents(*payment))
            forms_.emplace(content, Form{index, omits_key, uses_other_form});
      }
  }

  Result<void> note_as_own(std::span<const PaymentId> ids) {
    ids_.prefetch(ids);
    for (const PaymentId& id : ids) {
      const auto position = ids_.find_position(id);
      if (!position) return position.error();
      if (*position != Position{}) own_positions_.insert(*position);
    }
    return {};
  }

  // A hashed ID does not show its message. So this tries the IDs of the file's batches.
  Result<void> probe_transfer_ids() {
    ids_.prefetch(own_ids_);  // A scan then includes them.
    std::vector<PaymentId> ids;
    if (header_.is_of_rejects)
      std::ranges::copy_if(own_ids_, std::back_inserter(ids), book::may_be_hashed_id);
    visit_transfer_ids([&](const PaymentId& id, bool is_in_file) {
      if (is_in_file || book::may_be_hashed_id(id)) ids.push_back(id);
    });
    return note_as_own(ids);
  }

  // It continues past the end of each batch, where an earlier version may have had more transfers.
  void visit_transfer_ids(const auto& visit) const {
    const std::vector<PainBatch>& batches = search_.plan.form.batches;
    for (const PainBatch& batch : batches) {
      const uint64_t last = batch.transfers + std::max<uint64_t>(8, 20'000 / batches.size());
      for (uint64_t number = 1; number <= last && batch.message_id == input_.entry.name; ++number)
        visit(*PaymentId::parse(make_transfer_id(batch, number)), number <= batch.transfers);
    }
  }

  // Returns the IDs that a version of this file can have used, as far as they can be guessed.
  std::vector<PaymentId> list_likely_ids() const {
    std::vector<PaymentId> ids;
    const auto add = [&ids](const PaymentId& id, bool = false) {
      ids.push_back(id);
      ids.push_back(book::make_retry_id(id));
    };
    visit_transfer_ids(add);
    for (const std::string& text : std::views::keys(rows_by_id_)) add(*PaymentId::parse(text));
    for (const std::string& text : search_.recorded_ids)
      if (const auto id = PaymentId::parse(text)) add(*id);
    return ids;
  }

  // A payment from a rejects file may have any ID. Only its record shows its message.
  void read_tagged_payments() {
    const uint64_t tag = input_.entry.tag;
    Position from = own_positions_.empty() ? Position{} : *own_positions_.begin();
    // The hashed IDs of a rejects file lead to no other payment of its message.
    for (const book::ShortTag wanted :
         {short_tag_, header_.is_of_rejects && tags_.empty() ? service::kAnyFile : short_tag_})
      if (const auto first = search_.older.tags.find(wanted);
          first != search_.older.tags.end() && (from == Position{} || first->second < from.lsn()))
        from = Position::of(1, first->second);
    service::ReadTagged request{tag};
    if (from != Position{}) request.cursor = from;
    const auto read = search_.book.read_pages(request, [&](const service::TaggedPage& page) {
      if (page.has_gap) history_ = Code::past_missing;
      std::vector<PaymentId> ids;
      for (const service::PaymentDetails& details : page.items) {
        const PaymentInfo payment = service::restore_payment(details);
        ids.push_back(payment.id);
        own_positions_.insert(payment.position);
        if (header_.is_of_rejects)
          traits_[payment.position] =
              list_traits(payment.postings[1].account, payment.user_data[1], payment.reference());
      }
      ids_.prefetch(ids);
      return true;
    });
    if (!read) history_ = read;
  }

  bool is_of_file(const KnownId& known) const {
    const auto name = book::find_file_in_id(known.id);
    const bool names_file =
        name ? book::tag_of_file(*name) == input_.entry.tag : known.file_tag == short_tag_;
    const auto form = forms_.find(known.content);
    return own_positions_.contains(known.position) ||
           (form != forms_.end() && !form->second.omits_key) || names_file;
  }

  // No row can be matched with an answer whose ID is not known. A rejects file lacks most orders of
  // its message anyway, but any other file must have each paid one.
  Result<void> judge_unnamed(std::span<const KnownId> scanned) {
    std::vector<uint64_t> refused;
    for (const KnownId& known : scanned) {
      if (known.has_text() || !is_of_file(known)) continue;
      if (known.is_executed && !header_.is_of_rejects) return refuse_unnamed(known);
      if (known.is_executed) history_ = Code::past_missing;
      if (is_batch()) refused.push_back(known.content);
    }
    // The retry of a refused row may have a hashed ID, which only its content then gives away.
    std::ranges::sort(refused);
    const auto equal = ids_.scan({}, refused, [] { return std::vector<PaymentId>(); });
    if (!equal) return equal.error();
    for (const KnownId& known : *equal)
      if (known.is_executed && book::may_be_hashed_id(known.id) &&
          std::ranges::binary_search(refused, known.content))
        return refuse_unnamed(known);
    return {};
  }

  Error refuse_unnamed(const KnownId& paid) const {
    return base::error_of(
        Code::past_missing,
        "an earlier version of this file has paid an order that this one changes, lacks or has "
        "under another PmtInfId. Its ID has the position " +
            std::to_string(paid.position.value) +
            ", and its record was dropped or is in another group. This run paid nothing. Restore "
            "the paid orders, or put those that you know to be unpaid into a file with a new " +
            (is_batch() ? "batch name" : "MsgId"));
  }

  Result<void> collect_answers() {
    if (auto probed = probe_transfer_ids(); !probed) return probed;
    if (!is_batch()) read_tagged_payments();
    if (!header_.is_of_rejects) tags_.insert(short_tag_);
    const auto scanned = ids_.scan(std::ranges::to<std::vector>(tags_),
                                   std::ranges::to<std::vector<uint64_t>>(std::views::keys(forms_)),
                                   [this] { return list_likely_ids(); });
    if (!scanned) return scanned.error();
    if (auto judged = judge_unnamed(*scanned); !judged) return judged;
    for (const KnownId& known : *scanned | std::views::filter(&KnownId::has_text)) {
      const bool may_be_twin =
          known.position.lsn() < search_.older.end_lsn && forms_.contains(known.content);
      if ((may_be_twin || is_of_file(known)) && !search_.recorded_ids.contains(key_of(known.id)))
        answers_.push_back(known);
    }
    // The retry of a batch row may have a hashed ID, so the refusal stands for it.
    std::unordered_set<std::string> retries;
    for (KnownId& answer : answers_) {
      if (answer.is_executed || !is_batch()) continue;
      const auto retry = search_.book.lookup(book::make_retry_id(answer.id));
      if (retry.is_unknown()) return retry.error();
      if (!retry.is_found() || !retry->executed) continue;
      answer.is_executed = true;
      retries.insert(key_of(retry->id));
    }
    std::erase_if(answers_,
                  [&](const auto& answer) { return retries.contains(key_of(answer.id)); });
    std::ranges::sort(answers_, {},
                      [](const auto& one) { return std::pair(!one.is_executed, one.position); });
    return search_.book.check_answered();
  }

  // Returns the first open row that has the answer's content, and is accepted.
  std::optional<Form> find_form(const KnownId& answer, const auto& accepts) {
    auto [at, end] = forms_.equal_range(answer.content);
    // Equal transfers would otherwise take quadratic time. is_of_file() needs one of the forms.
    while (at != end && std::next(at) != end && matched_.contains(at->second.row))
      at = forms_.erase(at);
    for (; at != end; ++at) {
      if (matched_.contains(at->second.row)) continue;
      const PlannedRow row = input_.orders[at->second.row].step().rows[0];
      // Without a key the date is not compared, but no transfer was paid before its day.
      if ((!at->second.omits_key || !is_due_after(row, answer.time_ms)) && accepts(row))
        return at->second;
    }
    return {};
  }

  bool try_match(const KnownId& answer) {
    std::string id = key_of(answer.id);
    if (is_batch() && id.ends_with(book::kRetrySuffix))
      id.resize(id.size() - book::kRetrySuffix.size());
    const auto named = rows_by_id_.find(id);
    if (is_batch() && named == rows_by_id_.end()) return false;
    const bool is_own = is_of_file(answer);
    const auto form =
        is_batch() ? Form{named->second} : find_form(answer, [&](const PlannedRow& row) {
          return is_own || key_of(row.text(header_).payment_id) == id;
        });
    if (!form) return false;
    Step step = input_.orders[form->row].step();
    step.rows[0].fields[header_.find(&OrderText::payment_id)] = id;
    step.rows[0].omits_key = form->omits_key;
    step.rows[0].uses_other_form = form->uses_other_form;
    found_.push_back({pack(step), {answer.is_executed ? Status::paid : Status::rejected}});
    if (answer.is_executed) paid_rows_.insert(form->row);
    matched_.insert(form->row);
    return true;
  }

  // With the payee and amount of a row, it may be that transfer from another account.
  bool is_of_other_sender(const KnownId& answer) const {
    const auto found = is_batch() ? Code::payment_missing
                                  : search_.book.inspect({.id = answer.id, .is_recent = true});
    if (!found || !found->payment.has_record()) return false;
    const Posting credit = service::restore_payment(found->payment).postings[1];
    if (!search_.is_new_message && credits_.contains({credit.account.index, credit.amount}))
      return false;
    const auto payer = AccountId::parse(found->payment.view.postings[0].account);
    return payer && !std::ranges::binary_search(input_.entry.senders, strip_account_form(*payer));
  }

  Result<void> expect_none_left(std::span<const KnownId> left) {
    const auto is_own = [this](const KnownId& answer) { return is_of_file(answer); };
    for (const KnownId& answer : left) {
      if (is_own(answer) && !is_of_other_sender(answer))
        return refuse_changed_file(input_.entry, answer.id.value.text(),
                                   std::ranges::count_if(left, is_own));
      if (search_.is_new_message) continue;
      // A payment without a key may be of this message or of another.
      const auto twin = find_form(answer, [&](const PlannedRow& row) {
        return book::may_be_hashed_id(answer.id) ||
               key_of(row.names.end_to_end) == key_of(answer.id);
      });
      if (twin)
        return base::bad_argument(
            "line " + std::to_string(input_.orders[twin->row].step().rows[0].line) + ": payment " +
            answer.id.value.text() +
            " has the same accounts, amount and reference, and may be this transfer. This run paid "
            "nothing. If it is, restore the earlier PmtInfId and options. If it is a different "
            "one, apply the file with --new-message");
    }
    return {};
  }

  // A correction keeps the payee, and either the transfer key or a reference with the EndToEndId.
  static std::vector<std::string> list_traits(Account payee, uint64_t key,
                                              std::string_view reference) {
    const std::string account = std::to_string(payee.index);
    std::vector<std::string> traits{account + "#" + std::to_string(key)};
    if (!find_end_to_end_id(reference).empty())
      traits.push_back(account + ":" + std::string(reference));
    return traits;
  }

  Result<void> reject_changed(std::span<const KnownId> left) {
    std::unordered_map<std::string, PaymentId> paid_as;
    for (const KnownId& answer : left)
      for (const std::string& trait : traits_[answer.position]) paid_as.emplace(trait, answer.id);
    for (size_t i = 0; i < input_.orders.size(); ++i) {
      Step step = input_.orders[i].step();
      step.rows[0].omits_key = false;
      const auto payment = make_payment(step.rows[0]);
      if (!payment) continue;
      for (const std::string& trait : list_traits(payment->postings()[1].account,
                                                  payment->user_data()[1], payment->reference())) {
        if (!paid_as.contains(trait) || paid_rows_.contains(i)) continue;
        step.reject(refuse_paid_row(paid_as.at(trait).value.text()));
        input_.orders[i].packed = pack(step);
      }
    }
    return {};
  }

  const OlderSearch& search_;
  RecordedFile& input_;
  const FileHeader& header_;
  const book::ShortTag short_tag_ = book::shorten_tag(input_.entry.tag);
  KnownIds ids_;

  // These describe the rows.
  std::multimap<uint64_t, Form> forms_;  // by content hash
  std::unordered_map<std::string, size_t> rows_by_id_;
  std::vector<PaymentId> own_ids_;
  std::set<book::ShortTag> tags_;  // of the files that their IDs name
  std::set<std::pair<uint32_t, Amount>> credits_;

  // These describe the book.
  std::set<Position> own_positions_;
  std::map<Position, std::vector<std::string>> traits_;
  std::vector<KnownId> answers_;  // the executed ones first
  Result<void> history_;

  std::vector<Order> found_;
  std::unordered_set<size_t> matched_;
  std::unordered_set<size_t> paid_rows_;
};

}  // namespace

Result<std::vector<Order>> find_older_orders(const OlderSearch& search, RecordedFile& input) {
  CASBOOK_ASSERT(input.entry.kind != FileKind::table);
  if (input.entry.kind == FileKind::batch && input.entry.header.is_of_rejects)
    return std::vector<Order>();
  return OlderMatcher(search, input).run();
}

Error refuse_changed_file(const FileEntry& file, std::string_view first_id, uint64_t count) {
  const std::string name = file.kind == FileKind::batch ? "batch name" : "MsgId";
  return base::bad_argument(
      "FILE: another file with the " + name + " " + base::quoted(file.name) +
      " was applied before. Its payment " + base::quoted(first_id) +
      " is changed or missing in this file" +
      (count > 1 ? ", along with " + std::to_string(count - 1) + " more" : "") +
      ". This run paid nothing. To correct a file, keep its paid orders unchanged. To pay other "
      "orders, use a new " +
      name + ", and leave out the orders that are already paid");
}

Error refuse_paid_row(std::string_view paid_id) {
  return base::error_of(Code::payment_conflict, "this order was already paid as " +
                                                    base::quoted(paid_id) +
                                                    ", in another form. Delete the row");
}

}  // namespace casbook::files
