#include "files/matching/pain_matching.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_set>

#include <casbook/remote_account.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/pain.h"
#include "files/plan/retry_ids.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr size_t kIdsInPrefetch = 8192;

// A content hash that the book may have for a row.
struct RowContent {
  uint64_t content = 0;
  uint32_t row = 0;
  bool is_other_form = false;
  auto operator<=>(const RowContent&) const = default;  // NOLINT(modernize-use-nullptr): none here
};

std::span<const RowContent> find_rows(std::span<const RowContent> sorted, uint64_t content) {
  return {std::ranges::lower_bound(sorted, content, {}, &RowContent::content),
          std::ranges::upper_bound(sorted, content, {}, &RowContent::content)};
}

// Returns nothing for a malformed row. An account that the book lacks may be in another group.
std::optional<Payment> payment_of_row(const Plan& plan, service::LedgerService& book,
                                      const PlannedRow& row) {
  if (row.reject != Code{} && row.reject != Code::payment_from_future) return {};
  const LedgerInfo& ledger = plan.ledgers[row.ledger];
  service::NamedRequest order;
  if (!parse_order(row.text(plan.form.header), ledger, order) || order.postings.size() != 2)
    return {};
  for (const service::NamedPosting& posting : order.postings) {
    const auto found = book.find_account(posting.account);
    order.payment.add({found ? *found : remote_account(posting.account), posting.side,
                       *order.parse_units(posting.amount, ledger.scale)});
  }
  return order.payment;
}

Error refuse_without_history(const Error& cause, const char* alternative) {
  return base::error_of(
      cause.code,
      (cause.detail.empty() ? "the history has a gap" : cause.detail) +
          ". Only the history shows whether these transfers were paid in a changed form. This run "
          "paid nothing. Apply the file where the whole history can be read, or " +
          alternative);
}

class TransferMatcher {
 public:
  TransferMatcher(Plan& plan, service::LedgerService& book, service::KnownIds& ids)
      : plan_(plan),
        header_(plan.form.header),
        batches_(plan.form.batches),
        book_(book),
        ids_(ids) {}

  Result<void> run(bool is_new_message) {
    prefetch_transfer_ids();
    if (auto read = read_transfers(); !read) return read;
    if (auto collected = collect_answers_with_tags(); !collected) return collected;
    if (auto answered = book_.check_answered(); !answered) return answered;
    if (!lookups_) return lookups_;
    for (const bool is_executed : {true, false})
      for (const bool is_keyed : {true, false}) {
        match_at_own_position(is_executed, is_keyed);
        match_elsewhere(is_executed, is_keyed);
      }
    if (auto complete = expect_no_payment_left(); !complete) return complete;
    if (!is_new_message)
      if (auto certain = expect_no_older_twin(); !certain) return certain;
    if (auto known = expect_history_if_paying(); !known) return known;
    if (auto assigned = assign_ids(); !assigned) return assigned;
    return lookups_;
  }

 private:
  static constexpr uint32_t kNoAnswer = UINT32_MAX;

  struct Transfer {
    uint64_t line = 0;
    Position own_position;  // of the answer that its own id has; {} if that id is unused
    int64_t due_ms = 0;
    uint32_t batch = 0;
    uint32_t answer = kNoAnswer;  // place in answers_
    bool has_position_id = true;  // false if --column took its id from another field
    bool is_future = false, is_matched_without_key = false, is_matched_in_other_form = false;

    bool is_open() const {
      return answer == kNoAnswer && (has_position_id || own_position == Position{});
    }
  };
  struct Answer : service::KnownId {
    bool is_of_message = false, is_matched = false;
  };

  // Returns {} for an unused ID, and after a failure, which run() then returns.
  Position find_position(const std::string& id) {
    const auto parsed = PaymentId::parse(id);
    if (!parsed || !lookups_) return {};
    const auto position = ids_.find_position(*parsed);
    if (!position) lookups_ = position.error();
    return position ? *position : Position{};
  }

  uint64_t count_probes_past_batch() const {
    return std::max<uint64_t>(8, 20'000 / batches_.size());
  }

  void prefetch_transfer_ids() const {
    if (book_.local()) return;
    std::vector<PaymentId> ids;
    for (const PainBatch& batch : batches_)
      for (uint64_t number = 1; number <= batch.transfers + count_probes_past_batch(); ++number) {
        const std::string text = make_transfer_id(batch, number);
        if (number > batch.transfers && message_of_transfer_id(text)) continue;
        if (const auto id = PaymentId::parse(text)) ids.push_back(*id);
        if (ids.size() == kIdsInPrefetch) ids_.prefetch(std::exchange(ids, {}));
      }
    ids_.prefetch(ids);
  }

  Result<void> read_transfers() {
    uint32_t batch = 0;
    uint64_t number = 0;
    SpoolMap chosen_ids;
    auto read = read_steps(plan_, [&](const Step& step) -> Result<void> {
      for (const PlannedRow& row : step.rows) {
        if (++number > batches_[batch].transfers) {
          ++batch;
          number = 1;
        }
        CASBOOK_ASSERT(batch < batches_.size());
        const std::string& id = row.fields[header_.find(&OrderText::payment_id)];
        add_transfer(row, batch, id, id == make_transfer_id(batches_[batch], number));
        if (transfers_.back().has_position_id) continue;
        const auto is_new = chosen_ids.insert(id);
        if (!is_new) return is_new.error();
        if (!*is_new)
          return base::bad_argument(
              "line " + std::to_string(row.line) + ": an earlier transfer also has the ID " +
              base::quoted(id) +
              ". This run paid nothing. Apply the file without --column payment_id");
      }
      return {};
    });
    std::ranges::sort(keyed_);
    std::ranges::sort(unkeyed_);
    return read;
  }

  void add_transfer(const PlannedRow& row, uint32_t batch, const std::string& id,
                    bool has_position_id) {
    const auto index = static_cast<uint32_t>(transfers_.size());
    transfers_.push_back(
        {.line = row.line,
         .own_position = find_position(id),
         .due_ms = parse_time(header_.text_of(row.fields).execution_date).value_or(0),
         .batch = batch,
         .has_position_id = has_position_id,
         .is_future = row.reject == Code::payment_from_future});
    auto payment = payment_of_row(plan_, book_, row);
    if (!payment) return;
    add_contents(*payment, {.row = index});
    if (row.other_form)
      add_contents(in_other_form(*payment, *row.other_form), {.row = index, .is_other_form = true});
  }

  void add_contents(Payment payment, RowContent row) {
    const auto add_to = [&](std::vector<RowContent>& contents) {
      for (const uint64_t hash : ids_.hash_contents(payment))
        contents.push_back({hash, row.row, row.is_other_form});
    };
    if (header_.has_transfer_keys()) {
      add_to(keyed_);
      payment.user_data(0, 0);
    }
    add_to(unkeyed_);
  }

  // An id that is a hash does not show its message. So this tries the ids of the file's batches,
  // and continues past the end of each, where an earlier version may have had more transfers.
  std::vector<Position> probe_hashed_ids() {
    const uint64_t unused_max = count_probes_past_batch();
    std::vector<Position> positions;
    for (const PainBatch& batch : batches_)
      for (uint64_t number = 1, last = batch.transfers; number <= last + unused_max; ++number) {
        const std::string id = make_transfer_id(batch, number);
        const Position position = message_of_transfer_id(id) ? Position{} : find_position(id);
        if (position == Position{}) continue;
        positions.push_back(position);
        last = std::max(last, number);
      }
    std::ranges::sort(positions);
    return positions;
  }

  // A payment from a rejects file may have any id. Only its record shows its message.
  Result<void> collect_answers_with_tags() {
    if (auto collected = collect_answers({}); !collected) return collected;
    std::vector<Position> known;
    for (const Answer& answer : answers_)
      if (answer.is_of_message) known.push_back(answer.position);
    std::ranges::sort(known);
    std::set<Position> tagged;
    const auto take = [&](const PaymentInfo& payment) {
      if (plan_.message_tags.contains(payment.user_data[0]) &&
          !std::ranges::binary_search(known, payment.position))
        tagged.insert(payment.position);
      return true;
    };
    history_ =
        ids_.read_payments(known.empty() ? Position{} : known.front(), plan_.message_tags, take);
    return tagged.empty() ? Result<void>() : collect_answers(tagged);
  }

  // A book that keeps no archive has only its IDs to go by.
  Result<void> expect_history_if_paying() {
    const bool may_pay = std::ranges::any_of(transfers_, [this](const Transfer& transfer) {
      return transfer.answer == kNoAnswer || !answers_[transfer.answer].is_executed;
    });
    if (!may_pay || (history_ && (history_->last_lsn == 0 || !history_->is_in_archive))) return {};
    return refuse_without_history(
        history_ ? Error{.code = Code::past_missing} : history_.error(),
        "put the transfers that you know to be unpaid into a message with a new MsgId");
  }

  // Keeps the answers that belong to the file's messages, or have the content of a transfer.
  Result<void> collect_answers(const std::set<Position>& tagged) {
    answers_.clear();
    std::unordered_set<std::string_view> messages;
    for (const PainBatch& batch : batches_) messages.insert(batch.message_id);
    const std::vector<Position> probed = probe_hashed_ids();
    const auto is_of_message = [&](const service::KnownId& known) {
      if (tagged.contains(known.position)) return true;
      if (known.id.value.kind() == ExternalId::Kind::text) {
        const std::string text = known.id.value.text();
        return messages.contains(message_of_transfer_id(strip_retry_suffix(text)).value_or(""));
      }
      return may_be_hashed_transfer_id(known.id) &&
             std::ranges::binary_search(probed, known.position);
    };
    service::WantedIds wanted{.message_ids = {messages.begin(), messages.end()}};
    for (const auto* const rows : {&keyed_, &unkeyed_})
      for (const RowContent& row : *rows) wanted.contents.push_back(row.content);
    const auto scanned = ids_.scan(wanted, [&](const service::KnownId& known) {
      const bool is_own = !find_rows(keyed_, known.content).empty() || is_of_message(known);
      if (is_own ||
          (may_be_hashed_transfer_id(known.id) && !find_rows(unkeyed_, known.content).empty()))
        answers_.push_back({known, is_own});
    });
    std::ranges::sort(answers_, {}, order_of);
    return scanned ? Result<void>() : scanned.error();
  }

  static std::pair<uint64_t, Position> order_of(const Answer& answer) {
    return {answer.content, answer.position};
  }

  // Without a key the execution date is not compared. But no transfer was paid before its day.
  static bool may_be_same(const Transfer& transfer, const Answer& answer, bool is_keyed) {
    constexpr int64_t kZoneAheadMsMax = 14 * 3'600'000;
    return is_keyed || (!transfer.is_future && transfer.due_ms <= answer.time_ms + kZoneAheadMsMax);
  }

  void match(const RowContent& row, Answer& answer, bool is_keyed) {
    Transfer& transfer = transfers_[row.row];
    transfer.is_matched_in_other_form = row.is_other_form;
    transfer.answer = static_cast<uint32_t>(&answer - answers_.data());
    transfer.is_matched_without_key = !is_keyed;
    answer.is_matched = true;
  }

  void match_at_own_position(bool is_executed, bool is_keyed) {
    for (const RowContent& row : is_keyed ? keyed_ : unkeyed_) {
      const Transfer& transfer = transfers_[row.row];
      const std::pair wanted(row.content, transfer.own_position);
      const auto answer = std::ranges::lower_bound(answers_, wanted, {}, order_of);
      if (answer == answers_.end() || order_of(*answer) != wanted) continue;
      if (transfer.is_open() && !answer->is_matched && answer->is_executed == is_executed &&
          may_be_same(transfer, *answer, is_keyed))
        match(row, *answer, is_keyed);
    }
  }

  // Answers of one content are adjacent, and share one pass over the rows of that content.
  void match_elsewhere(bool is_executed, bool is_keyed) {
    std::optional<uint64_t> content;
    std::span<const RowContent> rows;
    for (Answer& answer : answers_) {
      if (answer.is_matched || !answer.is_of_message || answer.is_executed != is_executed) continue;
      if (content != answer.content) rows = find_rows(is_keyed ? keyed_ : unkeyed_, answer.content);
      content = answer.content;
      for (; !rows.empty() && !answer.is_matched; rows = rows.subspan(1)) {
        const Transfer& transfer = transfers_[rows.front().row];
        if (transfer.is_open() && may_be_same(transfer, answer, is_keyed))
          match(rows.front(), answer, is_keyed);
      }
    }
  }

  Result<void> expect_no_payment_left() const {
    const Answer* first = nullptr;
    uint64_t count = 0;
    for (const Answer& answer : answers_) {
      if (!answer.is_of_message || !answer.is_executed || answer.is_matched) continue;
      if (!first || answer.position < first->position) first = &answer;
      ++count;
    }
    if (!first) return {};
    return base::bad_argument(
        "FILE: another file with the same MsgId was applied before. Its transfer " +
        base::quoted(first->id.value.text()) + " was paid at " + format_time(first->time_ms) +
        ", and is changed or missing in this file" +
        (count > 1 ? ", along with " + std::to_string(count - 1) + " more" : "") +
        ". This run paid nothing. To correct a file, keep its paid transfers unchanged. To pay "
        "other orders, give them a new MsgId, and leave out the transfers that were already paid");
  }

  // A payment without a key, under a hashed id, may be of this message from a batch that has since
  // been renamed, or of another message.
  Result<void> expect_no_older_twin() const {
    std::optional<uint64_t> content;
    for (const Answer& answer : answers_) {
      if (answer.is_of_message || !answer.is_executed || !answer.is_in_window) continue;
      if (std::exchange(content, answer.content) == answer.content) continue;
      for (const RowContent& row : find_rows(unkeyed_, answer.content)) {
        const Transfer& transfer = transfers_[row.row];
        if (!transfer.is_open() || !may_be_same(transfer, answer, false)) continue;
        return base::bad_argument(
            "line " + std::to_string(transfer.line) + ": payment " + answer.id.value.text() +
            " has the same accounts, amount and reference, and may be this transfer from an "
            "earlier version of the file. This run paid nothing. If it is the same transfer, "
            "restore its earlier PmtInfId. If it is a different one, apply the file with "
            "--new-message");
      }
    }
    return {};
  }

  // Returns the first id of the batch that neither the book nor another transfer uses.
  std::string take_unused_id(uint32_t batch) {
    if (batch != cursor_batch_) {
      for (; cursor_batch_ < batch; ++cursor_batch_)
        cursor_row_ += batches_[cursor_batch_].transfers;
      cursor_number_ = 0;
    }
    // Ends: the book has a limited number of ids.
    for (;;) {
      if (++cursor_number_ <= batches_[batch].transfers) {
        const Transfer& owner = transfers_[cursor_row_ + cursor_number_ - 1];
        if (owner.has_position_id && owner.answer == kNoAnswer) continue;
      }
      std::string id = make_transfer_id(batches_[batch], cursor_number_);
      if (find_position(id) == Position{}) return id;
    }
  }

  void take_other_form(PlannedRow& row) const {
    CASBOOK_ASSERT(row.other_form.has_value());
    row.fields[header_.find(&OrderText::reference)] = row.other_form->reference;
    if (header_.has_transfer_keys()) {
      std::string& key = row.fields[header_.find(&OrderText::user_data)];
      key = key.substr(0, key.find('_') + 1) + std::to_string(row.other_form->key_word);
    }
    row.other_form.reset();
  }

  void assign_id(const Transfer& transfer, Step& step, PlannedRow& row) {
    std::string& id = row.fields[header_.find(&OrderText::payment_id)];
    const bool is_matched = transfer.answer != kNoAnswer;
    const bool is_keyed = is_matched ? !transfer.is_matched_without_key : transfer.has_position_id;
    if (transfer.is_matched_in_other_form) take_other_form(row);
    if (!is_keyed && header_.has_transfer_keys())
      row.fields[header_.find(&OrderText::user_data)].clear();
    if (!is_matched) {
      if (transfer.has_position_id && transfer.own_position != Position{})
        id = take_unused_id(transfer.batch);
      return;
    }
    const Answer& answer = answers_[transfer.answer];
    id = answer.id.value.text();
    if (!answer.is_executed) return;
    moved_ += answer.position != transfer.own_position;
    unkeyed_replays_ += !is_keyed;
    // It was paid early, from an edited rejects file, and must not be listed as unpaid again.
    if (transfer.is_future && step.rows.size() == 1) {
      row.reject = {};
      step.worker = 0;
    }
  }

  Result<void> assign_ids() {
    size_t index = 0;
    auto assigned = rewrite_steps(plan_, [&](Step& step) {
      for (PlannedRow& row : step.rows) assign_id(transfers_[index++], step, row);
    });
    if (moved_ > 0)
      plan_.warnings.push_back("an earlier file with this MsgId paid " + std::to_string(moved_) +
                               " of the transfers under other IDs. They are not paid again");
    if (unkeyed_replays_ > 0)
      plan_.warnings.push_back(
          "the book has " + std::to_string(unkeyed_replays_) +
          " of the transfers without their EndToEndId, because release 0.2 paid them. They are "
          "recognised by MsgId, accounts, amount and reference, and are not paid again");
    return assigned;
  }

  Plan& plan_;
  const FileHeader& header_;
  const std::vector<PainBatch>& batches_;
  service::LedgerService& book_;
  service::KnownIds& ids_;
  Result<void> lookups_;
  Result<service::SkippedGap> history_ = service::SkippedGap{};
  std::vector<Transfer> transfers_;          // in file order
  std::vector<RowContent> keyed_, unkeyed_;  // sorted; with and without the transfer key
  std::vector<Answer> answers_;              // sorted by order_of()
  // Where take_unused_id() is: a batch, the place of its first transfer, and the last number tried.
  uint32_t cursor_batch_ = 0;
  uint64_t cursor_row_ = 0, cursor_number_ = 0;
  uint64_t moved_ = 0, unkeyed_replays_ = 0;
};

// A correction may change the amount or the text of a transfer, but it keeps key and payee.
using KeyAndPayee = std::pair<std::array<uint64_t, 2>, uint32_t>;

// Finds the LSN from which a correction may have paid a row of a rejects file. That is the first
// payment of the row's message or, if its ID does not show the message, the answer to the row
// itself.
class CorrectionStart {
 public:
  void add_row(const PaymentId& id, Position answer) {
    const std::string text = id.value.text();
    if (const auto message = message_of_transfer_id(text))
      messages_.emplace(*message);
    else
      lsn_ = std::min(lsn_, answer.lsn());
  }
  void add_payment(const service::KnownId& known) {
    if (known.position.lsn() >= lsn_ || known.id.value.kind() != ExternalId::Kind::text) return;
    const std::string text = known.id.value.text();
    if (messages_.contains(message_of_transfer_id(strip_retry_suffix(text)).value_or("")))
      lsn_ = known.position.lsn();
  }
  std::vector<std::string> list_messages() const { return {messages_.begin(), messages_.end()}; }
  bool is_hidden_by(const service::SkippedGap& gap) const {
    return gap.last_lsn != 0 && gap.last_lsn >= lsn_;
  }

 private:
  std::set<std::string, std::less<>> messages_;
  uint64_t lsn_ = UINT64_MAX;
};

// Adds to `paid_as` the steps whose transfer was paid from `from` on, perhaps in a changed form.
Result<void> find_changed_payments(const std::multimap<KeyAndPayee, uint32_t>& steps,
                                   service::KnownIds& ids, Position from,
                                   const CorrectionStart& start,
                                   std::unordered_map<uint32_t, PaymentId>& paid_as) {
  if (steps.empty()) return {};
  std::unordered_set<uint64_t> tags;
  for (const auto& [key, step] : steps) tags.insert(key.first[0]);
  const auto gap = ids.read_payments(from, tags, [&](const PaymentInfo& payment) {
    if (payment.posting_count != 2) return true;
    auto [step, end] = steps.equal_range({payment.user_data, payment.postings[1].account.index});
    for (; step != end; ++step) paid_as.try_emplace(step->second, payment.id);
    return true;
  });
  const auto is_paid = [&](const auto& step) { return paid_as.contains(step.second); };
  if ((gap && !start.is_hidden_by(*gap)) || std::ranges::all_of(steps, is_paid)) return {};
  return refuse_without_history(gap ? Error{.code = Code::past_missing} : gap.error(),
                                "apply the latest version of the pain.001 instead");
}

}  // namespace

Result<void> match_transfers(Plan& plan, service::LedgerService& book, service::KnownIds& ids,
                             bool is_new_message) {
  CASBOOK_ASSERT(!plan.form.batches.empty());
  return TransferMatcher(plan, book, ids).run(is_new_message);
}

Result<void> reject_paid_transfers(Plan& plan, service::LedgerService& book, service::KnownIds& ids,
                                   bool retries_refused) {
  std::vector<RowContent> keyed;  // of the steps that may be paid; `row` counts steps
  std::map<std::pair<uint64_t, Position>, uint32_t>
      unkeyed;  // of the others, with the id's position
  std::multimap<KeyAndPayee, uint32_t> unsent;
  CorrectionStart start;
  uint32_t index = 0;
  auto read = read_steps(plan, [&](const Step& step) -> Result<void> {
    const uint32_t row = index++;
    auto payment = payment_of_row(plan, book, step.rows[0]);
    if (!payment || payment->user_data()[1] == 0) return {};
    const auto position = ids.find_position(payment->id());
    if (!position) return position.error();
    const Position known = *position;
    if (known == Position{} || retries_refused) {
      for (const uint64_t hash : ids.hash_contents(*payment)) keyed.push_back({hash, row});
      if (const auto& other = step.rows[0].other_form)
        for (const uint64_t hash : ids.hash_contents(in_other_form(*payment, *other)))
          keyed.push_back({hash, row});
      start.add_row(payment->id(), known);
      unsent.insert({{payment->user_data(), payment->postings()[1].account.index}, row});
    }
    if (known != Position{})
      for (const uint64_t hash : ids.hash_contents(payment->user_data(0, 0)))
        unkeyed[{hash, known}] = row;
    return {};
  });
  if (!read) return read;
  std::ranges::sort(keyed);
  std::unordered_map<uint32_t, PaymentId> paid_as;
  std::unordered_set<uint32_t> answered_without_key;  // by release 0.2
  service::WantedIds wanted{.message_ids = start.list_messages()};
  for (const RowContent& row : keyed) wanted.contents.push_back(row.content);
  const auto oldest = ids.scan(wanted, [&](const service::KnownId& known) {
    if (const auto own = unkeyed.find({known.content, known.position}); own != unkeyed.end())
      answered_without_key.insert(own->second);
    if (!known.is_executed) return;
    start.add_payment(known);
    for (const RowContent& step : find_rows(keyed, known.content)) paid_as[step.row] = known.id;
  });
  if (!oldest) return oldest.error();
  if (auto found = find_changed_payments(unsent, ids, *oldest, start, paid_as); !found)
    return found;
  index = 0;
  return rewrite_steps(plan, [&](Step& step) {
    if (answered_without_key.contains(index))
      step.rows[0].fields[plan.form.header.find(&OrderText::user_data)].clear();
    const auto paid = paid_as.find(index++);
    if (paid == paid_as.end()) return;
    const PaymentId own = *PaymentId::parse(step.rows[0].text(plan.form.header).payment_id);
    if (paid->second == own || paid->second == make_retry_id(own)) return;  // it is replayed
    step.reject(base::error_of(
        Code::payment_conflict,
        "this transfer was already paid as " + base::quoted(paid->second.value.text()) +
            ": delete the row, or clear its transfer_key to pay it a second time"));
  });
}

}  // namespace casbook::files
