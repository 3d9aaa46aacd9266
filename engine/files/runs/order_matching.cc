#include "files/runs/order_matching.h"

#include <set>
#include "base/error.h"
#include "base/quote.h"
#include "book/ids/file_payment_ids.h"
#include "book/ids/retry_id.h"
#include "files/formats/pain.h"
#include "files/matching/known_ids.h"
#include "files/matching/lost_ids.h"
#include "files/matching/older_payments.h"
#include "files/runs/table_corrections.h"

namespace casbook::files {

namespace {

// What identifies an order, whichever options its file is read with.
struct OrderKeys {
  std::string id;
  uint64_t content = 0;
  uint64_t order_key = 0;  // 0 in a batch, and in the rejects of an earlier release
};

OrderKeys make_keys(const FileEntry& file, const PlannedRow& row) {
  const OrderText text = file.header.text_of(row.fields);
  const std::string_view key = file.header.find_cell(kTransferKeyColumn, row.fields);
  const std::string_view order_key = file.header.find_cell(kOrderKeyColumn, row.fields);
  return {key_of(text.payment_id),
          file.kind == FileKind::batch && !text.payment_id.empty()
              ? hash_texts({text.payment_id})
              : hash_texts({key}) ^ row.hash_payment(file.header),
          order_key.empty() ? 0 : hash_texts({order_key})};
}

// Returns the marks of a transfer, at least one of which its correction keeps.
std::vector<uint64_t> list_marks(const FileHeader& header, const PlannedRow& row) {
  if (!row.names.end_to_end.empty() && row.names.end_to_end != "NOTPROVIDED")
    return {hash_texts({row.names.end_to_end})};
  return {hash_texts({header.text_of(row.fields).credit_account}, 1),
          hash_texts({row.shortest_amount()}, 2)};
}

// Returns the row with the columns of another header.
PlannedRow move_columns(PlannedRow row, const FileHeader& from, const FileHeader& to) {
  const OrderText text = from.text_of(row.fields);
  std::vector<std::string> fields;
  fields.reserve(to.columns.size());
  for (const FileColumn& column : to.columns)
    fields.emplace_back(column.part && from.has(column.part)
                            ? text.*column.part
                            : from.find_cell(column.name, row.fields));
  row.fields = std::move(fields);
  return row;
}

class OrderMatcher {
 public:
  OrderMatcher(Plan& plan, client::CommandBook& book, const MatchOptions& options,
               OrderMatch& match)
      : plan_(plan),
        book_(book),
        options_(options),
        input_(match.input),
        file_(match.file),
        places_(match.places),
        is_replay_(match.is_replay),
        header_(input_.entry.header),
        ids_(book) {}

  Result<void> run(const OlderFiles& older, bool may_be_unrecorded) {
    for (const Order& order : file_.orders) add_keys(order);
    if (auto added = add_older_orders(older, may_be_unrecorded); !added) return added;
    const bool is_partial = header_.is_of_rejects && file_.entry.version != 0;
    places_.assign(input_.orders.size(), OrderMatch::kNoOrder);
    is_taken_.resize(keys_.size());
    if (is_partial) match_by(&OrderKeys::order_key);
    match_by(&OrderKeys::content);
    if (auto matched = is_partial ? take_rejects() : take_version(); !matched) return matched;
    if (moved_ > 0)
      plan_.warnings.push_back("an earlier file with this MsgId paid " + std::to_string(moved_) +
                               " of the transfers under other IDs. They are not paid again");
    if (reported_ > 0)
      plan_.warnings.push_back(
          "a status report has called " + std::to_string(reported_) +
          " of the transfers rejected, so the sender may have ordered them "
          "again" +
          (options_.retries_refused ? "" : ". They are paid only with --retry-refused"));
    return lookups_;
  }

 private:
  void add_keys(const Order& order) {
    keys_.push_back(make_keys(file_.entry, order.read_row(scratch_)));
    if (header_.is_of_rejects) held_ids_.insert(keys_.back().id);
  }

  // Returns 0 for an unused ID, and after a failure, which run() then returns.
  uint64_t find_lsn(std::string_view id) {
    const auto parsed = PaymentId::parse(id);
    const auto position = parsed && lookups_ ? ids_.find_position(*parsed) : Position{};
    if (!position) lookups_ = position.error();
    if (position) last_found_ = *position;
    return position ? position->lsn() : 0;
  }

  static std::string retry_of(std::string_view id) {
    const auto parsed = PaymentId::parse(id);
    return parsed ? key_of(book::make_retry_id(*parsed)) : "";
  }

  std::string find_paid_id(size_t order) const {
    return file_.orders[order].state.is_retried ? retry_of(keys_[order].id) : keys_[order].id;
  }

  // The IDs of a second sender's message must not collide with the first one's.
  std::string make_id(const PlannedRow& row, uint64_t number) const {
    const uint64_t sender = input_.entry.number;
    return make_transfer_id(
        {row.names.message + (sender == 0 ? "" : "~" + std::to_string(sender + 1)),
         row.names.batch},
        number);
  }

  bool has_counted_id(const PlannedRow& row) const {
    return !row.names.message.empty() && !has_chosen_id(header_, row.fields);
  }

  // Also reads the keys of the rows. The book is scanned only if there is a sign of such orders.
  Result<void> add_older_orders(const OlderFiles& older, bool may_be_unrecorded) {
    const bool is_new = file_.entry.version == 0;
    std::unordered_set<std::string> recorded;
    for (size_t i = 0; i < keys_.size(); ++i) {
      if (file_.orders[i].state.reason != Code::payment_conflict) recorded.insert(keys_[i].id);
      if (file_.orders[i].state.is_retried) recorded.insert(retry_of(keys_[i].id));
    }
    row_keys_.reserve(input_.orders.size());
    std::vector<std::pair<std::string, uint64_t>> signs;  // IDs that count if used before that LSN
    std::unordered_map<std::string, uint64_t> numbers;
    for (const Order& order : input_.orders) {
      const PlannedRow& row = order.read_row(scratch_);
      OrderKeys& keys = row_keys_.emplace_back(make_keys(input_.entry, row));
      const uint64_t number = ++numbers[row.names.batch];
      if (input_.entry.number != 0 && has_counted_id(row)) keys.id = make_id(row, number);
      if (!recorded.contains(keys.id))
        signs.emplace_back(keys.id,
                           has_chosen_id(header_, row.fields) ? older.end_lsn : UINT64_MAX);
      if (is_new && !row.names.end_to_end.empty())
        signs.emplace_back(row.names.end_to_end, older.end_lsn);
    }
    if (!book_.local()) prefetch(signs);
    const bool may_be_any =
        input_.entry.kind == FileKind::message && older.tags.contains(service::kAnyFile);
    const bool may_have_some =
        may_be_unrecorded ||
        (is_new && (may_be_any || older.tags.contains(book::shorten_tag(input_.entry.tag))));
    const auto is_used = [&](const auto& sign) {
      const uint64_t lsn = find_lsn(sign.first);
      if (lsn == 0 || lsn >= sign.second) return false;
      const auto use = book_.lookup(*PaymentId::parse(sign.first));
      return is_new || !use.is_found() || use->executed;
    };
    if (!may_have_some && std::ranges::none_of(signs, is_used)) return {};
    auto found = find_older_orders(
        {plan_, book_, older, recorded, options_.is_new_message || !is_new}, input_);
    if (!found) return found.error();
    for (Order& order : *found) {
      if (!is_new && order.state.is_open()) continue;  // The recorded version has superseded it.
      order.packed = pack(Step{{move_columns(order.step().rows[0], header_, file_.entry.header)}});
      add_keys(file_.orders.emplace_back(std::move(order)));
    }
    return {};
  }

  void prefetch(std::span<const std::pair<std::string, uint64_t>> signs) {
    std::vector<PaymentId> ids;
    const auto add = [&ids](const std::string& text) {
      if (const auto id = PaymentId::parse(text)) ids.push_back(*id);
    };
    for (const auto& sign : signs) add(sign.first);
    for (const OrderKeys& keys : keys_) add(keys.id);
    ids_.prefetch(ids);
  }

  // Among equal orders, the paid ones are matched first. An order whose ID belongs to another
  // payment needs a new one, and is not matched.
  void match_by(uint64_t OrderKeys::* key) {
    if (keys_.empty()) return;
    std::multimap<uint64_t, size_t> candidates;
    for (const bool is_paid : {true, false})
      for (size_t i = 0; i < keys_.size(); ++i) {
        const OrderState& state = file_.orders[i].state;
        const bool needs_id = state.reason == Code::payment_conflict && !header_.is_of_rejects;
        if (!is_taken_[i] && keys_[i].*key != 0 &&
            (is_paid ? state.status == Status::paid : state.is_open() && !needs_id))
          candidates.emplace(keys_[i].*key, i);
      }
    for (size_t row = 0; row < places_.size(); ++row) {
      const auto first = candidates.lower_bound(row_keys_[row].*key);
      if (places_[row] != OrderMatch::kNoOrder || first == candidates.end() ||
          first->first != row_keys_[row].*key)
        continue;
      places_[row] = first->second;
      is_taken_[first->second] = true;
      candidates.erase(first);
    }
  }

  void set_id(Step& step, const std::string& id) const {
    const size_t place = header_.find(&OrderText::payment_id);
    std::vector<std::string>& fields = step.rows[0].fields;
    if (place < fields.size() && fields[place] != id && key_of(fields[place]) != id)
      fields[place] = id;
  }

  // Makes the step that order's. A user may give an unpaid order a new ID in its rejects file.
  void bind(Step& step, size_t order) {
    PlannedRow& row = step.rows[0];
    const OrderState& state = file_.orders[order].state;
    const std::string id = key_of(row.own_id(header_));
    const bool has_other_id = id != keys_[order].id;
    if (has_other_id && state.is_open() && header_.is_of_rejects && find_lsn(id) == 0 &&
        held_ids_.insert(id).second)
      return;
    const PlannedRow& known = file_.orders[order].read_row(scratch_);
    set_id(step, keys_[order].id);
    row.omits_key = known.omits_key || (input_.entry.kind == FileKind::message && state.is_open() &&
                                        !header_.has_transfer_keys());
    row.uses_other_form = known.uses_other_form;
    row.other_form = known.other_form;
    moved_ += has_other_id && !state.is_open() && input_.entry.number == 0;
    // It was paid early, and must not be listed as unpaid again.
    if (!state.is_open() && row.reject == Code::payment_from_future) row.reject = {};
  }

  // Keeps the step from being sent if that could pay against the order's state.
  void guard(Step& step, const OrderState& state) {
    const std::string id(step.rows[0].own_id(header_));
    if (state.status == Status::paid && (state.is_retried || find_lsn(id) == 0) &&
        find_lsn(retry_of(id)) == 0)
      reject_as_paid(step, id);
    if (!state.is_open() || !state.is_reported) return;
    ++reported_;
    if (!options_.retries_refused && find_lsn(id) == 0)
      step.reject(
          base::error_of(state.reason == Code{} ? Code::bad_argument : state.reason,
                         "this transfer was reported as rejected, and needs --retry-refused"));
  }

  // A chosen ID may have paid another file's order. Precondition: guard() has seen the step.
  bool is_own_payment(const Step& step, const OrderState& state) const {
    return state.status == Status::paid && !state.is_retried && !state.is_paid_elsewhere() &&
           !step.is_rejected() && step.ignored_check == scratch_.ignored_check &&
           (input_.entry.kind == FileKind::batch || has_counted_id(step.rows[0]));
  }

  // Returns the first ID of the row's batch that neither the book nor another order uses.
  std::string take_unused_id(const PlannedRow& row) {
    // Ends: the book and the file have a limited number of IDs.
    for (uint64_t& number = last_numbers_[row.names.batch];;)
      if (std::string id = make_id(row, ++number); !held_ids_.contains(id) && find_lsn(id) == 0)
        return id;
  }

  Result<void> expect_paid_orders() {
    std::vector<size_t> missing;
    for (size_t i = 0; i < keys_.size(); ++i)
      if (!is_taken_[i] && file_.orders[i].state.status == Status::paid) missing.push_back(i);
    if (missing.empty()) return {};
    return refuse_changed_file(input_.entry, find_paid_id(missing[0]), missing.size());
  }

  Result<void> take_version() {
    if (auto complete = expect_paid_orders(); !complete) return complete;
    std::unordered_set<uint64_t> reported;  // the marks of the orders that are left
    for (size_t i = 0; i < keys_.size(); ++i) {
      if (is_taken_[i]) held_ids_.insert(keys_[i].id);
      if (is_taken_[i] || !file_.orders[i].state.is_reported) continue;
      for (const uint64_t mark : list_marks(file_.entry.header, file_.orders[i].step().rows[0]))
        reported.insert(mark);
    }
    std::vector<bool> has_free_id;
    has_free_id.reserve(places_.size());
    for (size_t row = 0; row < places_.size(); ++row)
      has_free_id.push_back(places_[row] == OrderMatch::kNoOrder &&
                            held_ids_.insert(row_keys_[row].id).second);
    std::vector<Order> orders;
    Step step;
    for (size_t i = 0; i < places_.size(); ++i) {
      PlannedRow& row = input_.orders[i].read_row(step);
      OrderState state;
      if (places_[i] != OrderMatch::kNoOrder) {
        state = file_.orders[places_[i]].state;
        bind(step, places_[i]);
      } else if (has_counted_id(row)) {
        set_id(step, has_free_id[i] && find_lsn(row_keys_[i].id) == 0 ? row_keys_[i].id
                                                                      : take_unused_id(row));
      } else if (!has_free_id[i] && !row.names.message.empty()) {
        return base::bad_argument(
            "line " + std::to_string(row.line) + ": another transfer also has the ID " +
            base::quoted(row_keys_[i].id) +
            ". This run paid nothing. Apply the file without --column payment_id");
      }
      const auto is_reported = [&](uint64_t mark) { return reported.contains(mark); };
      if (places_[i] == OrderMatch::kNoOrder && !reported.empty() &&
          std::ranges::any_of(list_marks(header_, row), is_reported))
        state = {Status::rejected, Code::bad_argument, "", false, true};
      if (!row.uses_other_form) row.other_form.reset();
      guard(step, state);
      is_replay_.push_back(is_own_payment(step, state));
      if (is_replay_.back()) plan_.replayed_until = std::max(plan_.replayed_until, last_found_);
      step.encode(input_.orders[i].packed);
      orders.push_back({input_.orders[i].packed, state});
      places_[i] = i;
    }
    add_superseded(orders);
    file_ = {input_.entry, std::move(orders)};
    return {};
  }

  void add_superseded(std::vector<Order>& orders) const {
    uint64_t withdrawn = 0;
    std::unordered_set<uint64_t> contents;
    if (std::ranges::count(is_taken_, false) > 0)
      for (const OrderKeys& keys : row_keys_) contents.insert(keys.content);
    for (size_t i = 0; i < keys_.size(); ++i) {
      const Order& order = file_.orders[i];
      if (is_taken_[i] || contents.contains(keys_[i].content)) continue;
      orders.push_back(
          {pack(Step{{move_columns(order.step().rows[0], file_.entry.header, header_)}}),
           order.state});
      orders.back().state.status = Status::superseded;
      withdrawn += order.state.is_open();
    }
    if (withdrawn > 0)
      plan_.warnings.push_back("this version changes or removes " + std::to_string(withdrawn) +
                               " of the unpaid orders of " + base::quoted(input_.entry.name));
  }

  Result<void> take_rejects() {
    std::set<std::pair<uint64_t, uint64_t>> earlier_forms;
    for (size_t i = 0; i < keys_.size(); ++i)
      if (file_.orders[i].state.status == Status::superseded)
        earlier_forms.emplace(keys_[i].order_key, keys_[i].content);
    for (size_t i = 0; i < places_.size(); ++i) {
      Step step = input_.orders[i].step();
      const size_t place = std::exchange(places_[i], OrderMatch::kNoOrder);
      if (step.is_rejected() && step.rows[0].reject != Code::payment_from_future) continue;
      const OrderKeys& keys = row_keys_[i];
      const bool is_edited = place != OrderMatch::kNoOrder && keys.content != keys_[place].content;
      if (is_edited && !file_.orders[place].state.is_open()) {
        step.reject(refuse_paid_row(find_paid_id(place)));
      } else if (place == OrderMatch::kNoOrder ||
                 (is_edited && earlier_forms.contains({keys.order_key, keys.content}))) {
        step.reject(refuse_superseded(file_.entry.name, file_.entry.version,
                                      "Get the current rejects from casbook file report"));
      } else {
        places_[i] = place;
        bind(step, place);
        guard(step, file_.orders[place].state);
        if (!step.is_rejected() && input_.entry.kind == FileKind::message)
          replace_row(place, step.rows[0], is_edited);
      }
      input_.orders[i].packed = pack(step);
    }
    file_.entry.steps.clear();
    file_.entry.money_filter = {};  // An edited row has other keys.
    file_.entry.sequence = 0;
    file_.entry.senders = input_.entry.senders;
    file_.entry.seen_lsn = input_.entry.seen_lsn;
    return {};
  }

  // The record must have exactly what is sent.
  void replace_row(size_t place, const PlannedRow& sent, bool is_edited) {
    Order& order = file_.orders[place];
    if (!order.state.is_open()) return;
    const PlannedRow known = std::move(order.step().rows[0]);
    PlannedRow row = move_columns(sent, header_, file_.entry.header);
    row.line = known.line;
    row.names = known.names;
    std::string earlier = std::exchange(order.packed, pack(Step{{row}}));
    // The content also changes if the row's ledger or account has been opened since.
    const FileHeader& header = file_.entry.header;
    if (is_edited && RowKeys(header, row).read_form != RowKeys(header, known).read_form)
      file_.orders.push_back({std::move(earlier), {Status::superseded}});
  }

  Plan& plan_;
  client::CommandBook& book_;
  const MatchOptions& options_;
  RecordedFile& input_;
  RecordedFile& file_;
  std::vector<size_t>& places_;
  std::vector<bool>& is_replay_;
  const FileHeader& header_;
  KnownIds ids_;
  Result<void> lookups_;
  Position last_found_;
  Step scratch_;  // After bind(), it has the recorded step.
  std::vector<OrderKeys> row_keys_;
  std::vector<OrderKeys> keys_;  // of the recorded orders, like the next one
  std::vector<bool> is_taken_;
  std::unordered_set<std::string> held_ids_;
  std::unordered_map<std::string, uint64_t> last_numbers_;  // by PmtInfId
  uint64_t moved_ = 0;
  uint64_t reported_ = 0;
};

}  // namespace

Result<void> match_orders(Plan& plan, client::CommandBook& book, const OlderFiles& older,
                          const MatchOptions& options, OrderMatch& match) {
  CASBOOK_ASSERT(match.input.entry.kind != FileKind::table);
  if (match.file.entry.version == 0)
    match.file.entry = {.kind = match.input.entry.kind, .header = match.input.entry.header};
  return OrderMatcher(plan, book, options, match).run(older, match.may_be_unrecorded);
}

}  // namespace casbook::files
