#include "files/matching/equal_orders.h"

#include <format>
#include <map>
#include <ranges>

#include "base/clock.h"
#include "base/quote.h"
#include "book/ids/file_payment_ids.h"
#include "book/ids/retry_id.h"
#include "files/formats/remittance.h"
#include "files/plan/id_uses.h"
#include "files/plan/money_keys.h"
#include "files/record/file_records.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr int64_t kComparedPeriodMs = 90 * kDayMs;
constexpr uint64_t kComparedLinksMin = 1000;  // A run has two.
constexpr int64_t kNearDays = 6;              // Wages may be paid every week.
constexpr int64_t kAnyDay = -kDayMs;

// An order under one of its money keys.
struct KeyedOrder {
  uint64_t key = 0;
  uint64_t id = 0;
  int64_t day = kAnyDay;  // when it is due, if that counts with this key
  size_t place = 0;       // among the plan's steps
  uint64_t line = 0;

  std::pair<uint64_t, uint64_t> name() const { return {key, id}; }
};

struct PaidOrder {
  uint64_t lsn = 0;
  int64_t time_ms = 0;
  std::string id{};
  std::string file{};       // as --repeats names it
  bool is_its_own = false;  // That file was applied itself, and made the payment.
};

// What the book has of the orders that equal a new one.
struct Finding {
  uint64_t line = 0;
  PaidOrder latest{};
  uint64_t admitted_lsn = 0;  // up to which a run has compared this very order, and accepted it
  std::string rival{};        // another table that has it unpaid
};

// The orders of one file that have the same key.
struct EqualOrders {
  std::unordered_set<uint64_t> ids;
  std::map<int64_t, PaidOrder> paid;  // the latest for each due day
};

void keep_later(PaidOrder& kept, const PaidOrder& other) {
  if (std::pair(other.lsn, other.is_its_own) > std::pair(kept.lsn, kept.is_its_own)) kept = other;
}

void add_keyed_orders(const FileHeader& header, const Step& step, size_t place,
                      std::vector<KeyedOrder>& into) {
  const PlannedRow& row = step.rows[0];
  const MoneyKeys keys = make_money_keys(header, step);
  // Earlier releases stored both readings of an ambiguous date.
  const auto due_ms = row.due_days.size() > 1 ? std::nullopt
                      : row.due_days.empty()  ? parse_time(row.time)
                                              : parse_time(row.due_days[0]);
  const uint64_t id = hash_id_text(row.own_id(header));
  into.push_back({keys.by_text, id, due_ms ? *due_ms / kDayMs : kAnyDay, place, row.line});
  if (keys.by_end_to_end != 0) into.push_back({keys.by_end_to_end, id, kAnyDay, place, row.line});
}

// A table's name may be used every month, so it stands only for the first version.
std::string name_version(const FileEntry& file) {
  if (file.kind != FileKind::table || file.version <= 1) return file.name;
  return file.name + "@" + std::to_string(file.version);
}

class EqualOrderFinder {
 public:
  EqualOrderFinder(Plan& plan, client::CommandBook& book, const EqualOrderSearch& search)
      : plan_(plan), book_(book), search_(search) {}

  Result<void> run() {
    auto done = search_.has_record ? compare_files() : compare_payments();
    for (const Finding& found : std::views::values(findings_)) report(found);
    return done;
  }

 private:
  Result<void> list_own_orders() {
    if (!orders_.empty()) return {};
    size_t place = 0;
    auto read = read_steps(plan_, [&](const Step& step) {
      add_keyed_orders(plan_.form.header, step, place++, orders_);
      return Result<void>();
    });
    std::ranges::sort(orders_, {}, &KeyedOrder::name);
    for (const KeyedOrder& order : orders_)
      if (plan_.is_new[order.place]) new_keys_.push_back(order.key);
    return read;
  }

  // A file that has both of two equal orders has meant both.
  bool is_in_plan(const KeyedOrder& order) const {
    return std::ranges::binary_search(orders_, order.name(), {}, &KeyedOrder::name);
  }

  Result<void> compare_files() {
    constexpr uint64_t kLinksInPage = 64;
    const auto count = records_.count_entries(FileRecords::kCatalog);
    if (!count) return count.error();
    std::set<uint64_t> runs;
    bool is_old = false;
    for (uint64_t end = *count; end > 0 && !(is_old && *count - end >= kComparedLinksMin);) {
      const uint64_t size = std::min(end, kLinksInPage);
      const auto links = records_.read_links(FileRecords::kCatalog, end -= size, size);
      if (!links) return links.error();
      for (const EntryLink& link : std::views::reverse(*links)) {
        if (link.run != 0 && !runs.insert(link.run).second) continue;
        const auto file = records_.read_entry(link);
        if (!file) return file.error();
        if (!*file) continue;
        is_old = (*file)->time_ms < base::wall_clock_ms() - kComparedPeriodMs;
        if (auto compared = compare(**file); !compared) return compared;
      }
    }
    for (const FileEntry* const own : search_.files) {
      const auto same = records_.find_content(own->content);
      if (!same) return same.error();
      if (auto compared = same->empty() ? Result<void>() : compare(same->front()); !compared)
        return compared;
    }
    return {};
  }

  // A file that is applied again has the same steps, and its latest states say most.
  Result<bool> is_candidate(const FileEntry& file) {
    uint64_t steps = file.tag + file.money_filter.bytes;
    for (const Blob& blob : file.steps) steps += blob.series;
    if (!seen_.insert(steps).second) return false;
    constexpr uint64_t kProbesPerOrder = 400;  // Reading an order takes about as long.
    constexpr size_t kProbedFilesMin = 32;     // Listing the plan's orders takes about as long.
    const std::span<const uint64_t> keys = orders_.empty() ? search_.keys : new_keys_;
    const bool is_quicker_to_read =
        seen_.size() > kProbedFilesMin && keys.size() / kProbesPerOrder > file.rows;
    return is_quicker_to_read ? Result(true) : records_.may_have_keys(file, keys);
  }

  Result<void> compare(const FileEntry& file) {
    // A later version may have withdrawn what an earlier one has as rejected.
    const bool is_latest = compared_names_.insert(file.tag + file.number).second;
    auto is_equal = is_candidate(file);
    auto done = is_equal ? Result<void>() : is_equal.error();
    if (done && *is_equal) done = compare_orders(file, is_latest);
    if (done || done.error().code != Code::damaged) return done;
    plan_.warnings.push_back("the record of the file " + base::quoted(file.name) +
                             " is incomplete, so its orders cannot be compared");
    return {};
  }

  void note_own_order(const FileEntry& file, const KeyedOrder& order, bool was_sent,
                      bool is_in_force) {
    const FileEntry& own = *search_.files.front();
    const auto is_table = [](const FileEntry& entry) {
      return entry.kind == FileKind::table && !entry.header.is_of_rejects;
    };
    const auto mine = std::ranges::lower_bound(orders_, order.name(), {}, &KeyedOrder::name);
    if (!plan_.is_new[mine->place]) return;
    Finding& found = findings_[mine->place];
    found.line = mine->line;
    // Only a run that has recorded the keys has compared all of its file's orders.
    if (was_sent && file.money_filter.bytes != 0)
      found.admitted_lsn = std::max(found.admitted_lsn, file.seen_lsn);
    // Two tables cannot both own an ID.
    if (is_in_force && is_table(own) && is_table(file) && own.tag != file.tag)
      found.rival = file.name;
  }

  Result<void> compare_orders(const FileEntry& file, bool is_latest) {
    if (auto listed = list_own_orders(); !listed) return listed;
    std::unordered_map<uint64_t, EqualOrders> equal;
    std::vector<std::pair<KeyedOrder, OrderState>> others;
    std::vector<PaymentId> ids;  // of each of those, and its retry ID
    const auto look_up = [&]() -> Result<void> {
      const auto answers = book_.find_answers(ids);
      if (!answers) return answers.error();
      for (size_t i = 0; i < ids.size(); ++i) {
        const auto& [order, state] = others[i / 2];
        const auto& answer = (*answers)[i];
        const bool is_taken = answer && use_of_answer(*answer) == IdUse::taken;
        const bool is_forgotten = state.status == Status::paid && i % 2 == 0 && !answer;
        if (!is_taken && !is_forgotten) continue;
        keep_later(equal[order.key].paid[order.day],
                   {is_taken ? answer->position.lsn() : 1,
                    is_taken ? answer->time_ms : file.time_ms, ids[i].value.text(),
                    name_version(file), !state.is_paid_elsewhere() && !file.header.is_of_rejects});
      }
      ids.clear();
      others.clear();
      return {};
    };
    Result<void> done;
    std::vector<KeyedOrder> keyed;
    auto read = records_.visit_orders(file, [&](const Step& step, const OrderState& state) {
      keyed.clear();
      add_keyed_orders(file.header, step, 0, keyed);
      const bool is_in_force = is_latest || state.status != Status::rejected;
      const bool may_be_paid =
          state.status == Status::paid ||
          (state.is_open() && is_in_force && state.reason != Code::payment_conflict);
      for (const KeyedOrder& order : keyed) {
        if (!done || !std::ranges::binary_search(new_keys_, order.key)) continue;
        equal[order.key].ids.insert(order.id);
        const auto id = PaymentId::parse(step.rows[0].own_id(file.header));
        if (is_in_plan(order)) {
          note_own_order(file, order, !step.is_rejected(), is_in_force);
        } else if (id && may_be_paid) {
          others.emplace_back(order, state);
          ids.insert(ids.end(), {*id, book::make_retry_id(*id)});
        }
        if (ids.size() >= kIdsInQuery) done = look_up();
      }
    });
    if (read) read = done ? look_up() : done;
    note_paid_orders(equal);
    return read;
  }

  void note_paid_orders(const std::unordered_map<uint64_t, EqualOrders>& equal) {
    for (const auto& [key, same] : equal)
      for (const KeyedOrder& order : std::ranges::equal_range(orders_, key, {}, &KeyedOrder::key)) {
        if (!plan_.is_new[order.place] || same.ids.contains(order.id)) continue;
        for (const auto& [day, paid] : same.paid) {
          // A file that is exported again after a late run may have the date of that run.
          const int64_t days_apart =
              std::min(std::abs(day - order.day), std::abs(paid.time_ms / kDayMs - order.day));
          if (day != kAnyDay && order.day != kAnyDay && days_apart > kNearDays) continue;
          findings_[order.place].line = order.line;
          keep_later(findings_[order.place].latest, paid);
        }
      }
  }

  // Without a record, the payments of other messages and batches are known, but not their dates.
  Result<void> compare_payments() {
    if (auto listed = list_own_orders(); !listed) return listed;
    std::unordered_map<uint64_t, EqualOrders> equal;
    const auto add = [&](const service::PaymentDetails& details) {
      const client::PaymentView& payment = details.view;
      const auto id = PaymentId::parse(payment.id);
      if (!id || payment.postings.size() != 2) return true;
      std::string file = book::find_file_in_id(*id).value_or("");
      const auto is_own = [&](const FileEntry* own) {
        return own->tag == payment.user_data[0] || own->tag == book::tag_of_file(file);
      };
      if ((file.empty() && !book::may_be_hashed_id(*id)) ||
          std::ranges::any_of(search_.files, is_own))
        return true;
      const client::PostingView& credit = payment.postings[1];
      const std::string amount = format_amount(credit.amount, credit.scale);
      OrderText text{.debit_account = payment.postings[0].account,
                     .credit_account = credit.account,
                     .amount = amount};
      text.reference = payment.reference;
      if (file.ends_with('/')) file.pop_back();
      // A reference without a tag may be a text or an EndToEndId.
      for (const std::string_view own : {find_end_to_end_id(text.reference), text.reference})
        for (const uint64_t key : make_money_keys(text, own).all())
          if (std::ranges::binary_search(new_keys_, key))
            equal[key].paid[kAnyDay] = {payment.position.lsn(), payment.time_ms, payment.id, file};
      return true;
    };
    auto searched = book_.expect_one_book("a search");
    if (searched) searched = book_.read_items(service::SearchPayments{}, add);
    note_paid_orders(equal);
    if (!searched)
      plan_.doubts.add_of_unpaid(
          "this book keeps no record of files and lacks a part of its history, so new orders "
          "cannot "
          "be compared with paid ones");
    return book_.check_answered();
  }

  void report(const Finding& found) {
    const PaidOrder& paid = found.latest;
    if (!found.rival.empty())
      plan_.doubts.add_of_unpaid(
          std::format("line {}: the file {} has an unpaid order with the same ID. Only one of the "
                      "two can be paid",
                      found.line, base::quoted(found.rival)));
    const bool is_repeated =
        !paid.file.empty() && std::ranges::contains(search_.repeated, paid.file);
    if (paid.lsn <= found.admitted_lsn || is_repeated) return;
    plan_.doubts.add_of_unpaid(
        std::format("line {}: this order moves the same money as {} of {}, which was paid on {}. "
                    "It could be paid again",
                    found.line, base::quoted(paid.id),
                    paid.file.empty() ? "another file" : "the file " + base::quoted(paid.file),
                    format_time(paid.time_ms).substr(0, 10)));
    plan_.doubts.repeated_files.insert(paid.file);
    plan_.doubts.repeated_orders += !paid.file.empty();
  }

  Plan& plan_;
  client::CommandBook& book_;
  const EqualOrderSearch& search_;
  FileRecords records_{book_};
  std::vector<KeyedOrder> orders_;  // of the plan, sorted by key and ID
  std::vector<uint64_t> new_keys_;  // sorted
  std::set<uint64_t> seen_;
  std::set<uint64_t> compared_names_;
  std::map<size_t, Finding> findings_;  // by the place of the step
};

}  // namespace

Result<void> find_equal_orders(Plan& plan, client::CommandBook& book,
                               const EqualOrderSearch& search) {
  // The IDs of an export are a book's, which never exports a payment under another.
  if (plan.form.header.is_export || !std::ranges::contains(plan.is_new, true)) return {};
  return EqualOrderFinder(plan, book, search).run();
}

}  // namespace casbook::files
