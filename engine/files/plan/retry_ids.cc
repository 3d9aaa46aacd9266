#include "files/plan/retry_ids.h"

#include <algorithm>
#include <array>
#include <unordered_map>

#include "base/assert.h"
#include "book/ids/retry_id.h"
#include "files/plan/id_uses.h"

namespace casbook::files {

namespace {

PaymentId id_of_row(const FileHeader& header, const PlannedRow& row) {
  const auto id = PaymentId::parse(row.fields[header.find(&OrderText::payment_id)]);
  CASBOOK_ASSERT(id);
  return *id;
}

class RetryFinder {
 public:
  RetryFinder(const Plan& plan, client::CommandBook& book, bool retries_refused)
      : plan_(plan), header_(plan.form.header), book_(book), retries_refused_(retries_refused) {}

  // Precondition: it gets all steps in order.
  Result<void> add(const Step& step) {
    const uint64_t place = steps_++;
    const auto is_of_payment = [this](const PlannedRow& row) { return is_payment(row); };
    if (step.is_rejected() || plan_.is_known_replay(place) ||
        !std::ranges::all_of(step.rows, is_of_payment))
      return {};
    for (const PlannedRow& row : step.rows) {
      ids_.push_back(id_of_row(header_, row));
      retry_ids_.push_back(book::make_retry_id(ids_.back()));
    }
    waiting_.push_back({place, step.rows.size()});
    return ids_.size() < kIdsInQuery ? Result<void>() : decide_waiting_steps();
  }

  Result<void> decide_waiting_steps() {
    const auto retries = find_id_uses(book_, retry_ids_);
    if (!retries) return retries.error();
    if (retries_refused_ || std::ranges::count(*retries, IdUse::taken) > 0) {
      const auto own = find_id_uses(book_, ids_);
      if (!own) return own.error();
      size_t first = 0;
      for (const auto& [place, rows] : waiting_) {
        decide(place, std::span(*own).subspan(first, rows),
               std::span(*retries).subspan(first, rows));
        first += rows;
      }
    }
    ids_.clear();
    retry_ids_.clear();
    waiting_.clear();
    return {};
  }

  const std::vector<uint64_t>& paid_steps() const { return paid_steps_; }
  const std::vector<uint64_t>& new_steps() const { return new_steps_; }
  uint64_t spent_rows() const { return spent_rows_; }

 private:
  bool is_payment(const PlannedRow& row) const {
    if (!header_.has(&OrderText::payment_kind)) return true;
    const std::string_view kind = header_.text_of(row.fields).payment_kind;
    return kind.empty() || kind == payment_kind_name(PaymentKind::payment);
  }

  void decide(uint64_t place, std::span<const IdUse> own, std::span<const IdUse> retries) {
    if (std::ranges::count(own, IdUse::taken) > 0) return;
    if (std::ranges::count(retries, IdUse::taken) > 0) return paid_steps_.push_back(place);
    if (!retries_refused_ || std::ranges::count(own, IdUse::refused) == 0) return;
    if (std::ranges::count(retries, IdUse::refused) > 0)
      spent_rows_ += own.size();
    else if (std::ranges::count(own, IdUse::unused) == 0)
      new_steps_.push_back(place);
  }

  const Plan& plan_;
  const FileHeader& header_;
  client::CommandBook& book_;
  const bool retries_refused_;
  uint64_t steps_ = 0, spent_rows_ = 0;
  std::vector<std::pair<uint64_t, size_t>> waiting_;  // place and rows of each undecided step
  std::vector<PaymentId> ids_, retry_ids_;            // of their rows
  std::vector<uint64_t> paid_steps_, new_steps_;
};

// Returns whether an exported retry must be sent under its own ID. That is so if this ID has paid
// the order, or if the retry ID is spent.
Result<bool> needs_own_id(client::CommandBook& book, const PaymentId& own) {
  const auto uses = find_id_uses(book, std::array{own, book::make_retry_id(own)});
  if (!uses) return uses.error();
  if (uses->back() != IdUse::unused) return uses->back() == IdUse::refused;
  return uses->front() == IdUse::taken;
}

}  // namespace

std::optional<PaymentId> find_exported_own_id(const FileHeader& header, const PlannedRow& row) {
  if (!header.is_export) return std::nullopt;
  const auto own = PaymentId::parse(header.find_cell("retry_of", row.fields));
  return own ? std::optional(*own) : std::nullopt;
}

Result<void> restore_own_ids(Plan& plan, client::CommandBook& book) {
  const FileHeader& header = plan.form.header;
  if (!header.is_export) return {};
  std::unordered_map<std::string, std::string> own_ids;  // by their retry IDs
  auto read = read_steps(plan, [&](const Step& step) -> Result<void> {
    for (const PlannedRow& row : step.rows) {
      const auto own = find_exported_own_id(header, row);
      const auto is_needed = own ? needs_own_id(book, *own) : Result<bool>(false);
      if (!is_needed) return is_needed.error();
      if (*is_needed) own_ids[book::make_retry_id(*own).value.text()] = own->value.text();
    }
    return {};
  });
  if (!read || own_ids.empty()) return read;
  const auto restore = [&](PlannedRow& row, OrderPart column) {
    if (!header.has(column) || header.find(column) >= row.fields.size()) return;
    std::string& cell = row.fields[header.find(column)];
    if (const auto own = own_ids.find(cell); own != own_ids.end()) cell = own->second;
  };
  return rewrite_steps(plan, [&](Step& step) {
    for (PlannedRow& row : step.rows) {
      restore(row, &OrderText::payment_id);
      restore(row, &OrderText::related_id);
    }
  });
}

Result<std::vector<uint64_t>> assign_retry_ids(Plan& plan, client::CommandBook& book,
                                               bool retries_refused) {
  RetryFinder finder(plan, book, retries_refused);
  auto found = read_steps(plan, [&](const Step& step) { return finder.add(step); });
  if (found) found = finder.decide_waiting_steps();
  if (!found) return found.error();
  if (finder.spent_rows() > 0)
    plan.warnings.push_back("the book has also refused the retry of " +
                            std::to_string(finder.spent_rows()) +
                            " of the rows. They can be paid only under new payment IDs");
  if (finder.paid_steps().empty() && finder.new_steps().empty()) return finder.new_steps();
  uint64_t steps = 0;
  const auto assigned = rewrite_steps(plan, [&](Step& step) {
    const uint64_t place = steps++;
    if (!std::ranges::binary_search(finder.paid_steps(), place) &&
        !std::ranges::binary_search(finder.new_steps(), place))
      return;
    for (PlannedRow& row : step.rows)
      row.retry_id = book::make_retry_id(id_of_row(plan.form.header, row)).value.text();
  });
  if (!assigned) return assigned.error();
  return finder.new_steps();
}

}  // namespace casbook::files
