#include "files/matching/reused_ids.h"

#include <ranges>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/plan/due_rows.h"
#include "files/plan/id_uses.h"
#include "files/plan/repeated_ids.h"
#include "files/record/file_records.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr OrderPart kComparedParts[] = {&OrderText::debit_account, &OrderText::credit_account,
                                        &OrderText::reference};

// Earlier releases recorded the cells themselves.
uint8_t find_ignored_check(const FileHeader& own, const Step& step, const FileHeader& reader) {
  return step.ignored_check != 0 ? step.ignored_check : step.check_ignored_cells(own, reader);
}

// Returns a text such as `amount is "5" instead of "6"`, or "" if the two may be one order.
std::string describe_difference(const FileHeader& header, const Step& step,
                                const FileHeader& paid_header, const Step& paid) {
  const auto contrast = [](const std::string& name, std::string_view was, std::string_view is) {
    return name + " is " + base::quoted(was) + " instead of " + base::quoted(is);
  };
  for (const auto& [row, other] : std::views::zip(step.rows, paid.rows)) {
    const OrderText own = header.text_of(row.fields);
    const OrderText theirs = paid_header.text_of(other.fields);
    if (row.shortest_amount() != other.shortest_amount())
      return contrast("amount", other.amount, row.amount);
    for (const OrderPart part : kComparedParts)
      if (key_of(own.*part) != key_of(theirs.*part))
        return contrast(name_of_part(part), theirs.*part, own.*part);
  }
  const uint8_t check = find_ignored_check(paid_header, paid, header);
  const bool differs = check != 0 && step.ignored_check != 0 && check != step.ignored_check;
  return differs ? "an ignored column differs" : "";
}

// The answer under the ID of a row, and the recorded order for which it was given.
struct UsedId {
  uint64_t lsn = 0;
  int64_t time_ms = 0;
  uint64_t cells = 0;  // of the row
  std::shared_ptr<const FileEntry> file{};
  std::string order{};      // It is packed, and is kept only if its cells differ.
  uint64_t origin = 0;      // the tag of `file`, or of the table whose rejects it has
  bool is_certain = false;  // The run of `file` has recorded that it made the payment.
  bool has_rivals = false;  // Runs of unrelated files may have made it.

  bool is_attributed() const { return file && (is_certain || !has_rivals); }
};

class PaidRows {
 public:
  PaidRows(Plan& plan, client::CommandBook& book, const std::set<uint64_t>& own_tags,
           const std::string& name)
      : plan_(plan), header_(plan.form.header), book_(book), own_tags_(own_tags), name_(name) {}

  Result<void> compare() {
    plan_.is_new.clear();
    auto done = find_used_ids();
    if (done && !used_.empty()) done = add_recorded_orders();
    if (!done) return done.error();
    size_t place = 0;
    if (!used_.empty() || !earlier_lines_.empty())
      done = rewrite_steps(plan_, [&](Step& step) {
        if (!plan_.is_known_replay(place++) && failure_ && has_own_answer(step))
          failure_ = judge(step);
      });
    return done ? failure_ : done;
  }

 private:
  static uint64_t hash_id(const FileHeader& header, const PlannedRow& row) {
    return hash_id_text(row.own_id(header));
  }

  // A void may be sent under the ID of its hold.
  static bool is_void(const FileHeader& header, const PlannedRow& row) {
    return header.has(&OrderText::payment_kind) &&
           header.text_of(row.fields).payment_kind == payment_kind_name(PaymentKind::hold_void);
  }

  bool has_own_answer(const Step& step) const {
    return !step.is_rejected() && !is_void(header_, step.rows[0]);
  }

  Result<void> find_used_ids() {
    struct Asked {
      size_t place = 0;
      uint64_t id = 0;
      uint64_t cells = 0;
    };
    std::vector<PaymentId> ids;
    std::vector<Asked> asked;
    const auto look_up = [&]() -> Result<void> {
      const auto answers = book_.find_answers(ids);
      if (!answers) return answers.error();
      for (size_t i = 0; i < answers->size(); ++i) {
        const auto& answer = (*answers)[i];
        const bool is_refused = answer && use_of_answer(*answer) == IdUse::refused;
        plan_.is_new[asked[i].place] = !answer || is_refused;
        if (answer && !is_refused)
          used_.try_emplace(asked[i].id,
                            UsedId{answer->position.lsn(), answer->time_ms, asked[i].cells});
      }
      ids.clear();
      asked.clear();
      return {};
    };
    RepeatedIds repeated;
    auto read = read_steps(plan_, [&](const Step& step) -> Result<void> {
      plan_.is_new.push_back(false);
      if (!has_own_answer(step)) return {};
      const PlannedRow& row = step.rows[0];
      const PaymentId id = *PaymentId::parse(row.own_id(header_));
      const Asked own{plan_.is_new.size() - 1, HashOfId()(id.value),
                      hash_order(header_, step, step.ignored_check)};
      repeated.add(header_, step, own.id, own.cells);
      if (plan_.is_known_replay(own.place)) return {};
      ids.push_back(row.retry_id.empty() ? id : *PaymentId::parse(row.retry_id));
      asked.push_back(own);
      return ids.size() < kIdsInQuery ? Result<void>() : look_up();
    });
    for (const auto& [earlier, later, is_same] : repeated.list()) {
      if (is_same) earlier_lines_[later] = earlier;
      if (is_same && header_.is_export) continue;  // Two exports may overlap.
      plan_.doubts.add(later, "line " + std::to_string(earlier) +
                                  " has the same payment ID, so at most one of them is paid");
    }
    return read ? look_up() : read;
  }

  // Takes the orders that a run may have paid between two LSNs.
  Result<void> add_run(const EntryLink& last, uint64_t begun, uint64_t ended) {
    auto entry = records_.read_entry(last);
    if (!entry || !*entry) return entry ? Result<void>() : entry.error();
    const auto file = std::make_shared<const FileEntry>(std::move(**entry));
    const auto origin = find_origin(*file);
    if (!origin) return origin.error();
    const auto read = records_.visit_orders(*file, [&](const Step& step, const OrderState& state) {
      // An order that was reported as rejected keeps that reason while it is sent again.
      const bool is_resent = state.is_reported && state.status == Status::waiting;
      const bool has_no_answer = !is_resent && state.reason != Code{} &&
                                 state.reason != Code::outcome_unknown &&
                                 std::ranges::count(kRecordedRefusals, state.reason) == 0;
      const PlannedRow& row = step.rows[0];
      const bool has_replayed =
          state.is_paid_elsewhere() || (!step.is_rejected() && !row.detail.empty());
      if (state.status == Status::superseded || has_no_answer || has_replayed ||
          is_void(file->header, row))
        return;
      const auto found = used_.find(hash_id(file->header, row));
      if (found == used_.end() || found->second.lsn < begun || found->second.lsn > ended) return;
      UsedId& use = found->second;
      if (use.is_certain) return;
      use.is_certain = last.is_end && state.status == Status::paid && !state.is_contested();
      use.has_rivals |= use.origin != 0 && *origin != 0 && use.origin != *origin;
      if (*origin != 0) use.origin = *origin;
      use.file = file;
      const bool has_same_cells =
          hash_order(file->header, step, find_ignored_check(file->header, step, header_)) ==
          use.cells;
      use.order = has_same_cells ? "" : pack(step);
    });
    // The rows then count as paid without a record.
    return read || read.error().code == Code::damaged ? Result<void>() : read;
  }

  // A run is in the catalog before its first payment, and again after its last.
  Result<void> add_recorded_orders() {
    constexpr uint64_t kOverlappingEntries = 256;
    constexpr uint64_t kCatalog = FileRecords::kCatalog;
    std::vector<uint64_t> lsns;
    lsns.reserve(used_.size());
    for (const auto& [id, use] : used_) lsns.push_back(use.lsn);
    std::ranges::sort(lsns);
    const auto before = records_.count_entries(kCatalog, lsns.front());
    const auto until = before ? records_.count_entries(kCatalog, lsns.back()) : before;
    has_record_ = until && !is_sharded(book_);
    if (!until) return is_without_records(until.error()) ? Result<void>() : until.error();
    const uint64_t first = *before - std::min(*before, kOverlappingEntries);
    const auto links = records_.read_links(kCatalog, first, *until - first + kOverlappingEntries);
    if (!links) return links.error();
    std::unordered_map<uint64_t, const EntryLink*> ends;
    for (const EntryLink& link : *links)
      if (link.is_end) ends[link.run] = &link;
    for (const EntryLink& link : *links) {
      const EntryLink* const end = ends[link.run];
      const uint64_t ended = end ? end->lsn : UINT64_MAX;
      const auto next = std::ranges::upper_bound(lsns, link.lsn);
      if (link.is_end || next == lsns.end() || *next > ended) continue;
      if (auto added = add_run(end ? *end : link, link.lsn, ended); !added) return added;
    }
    return {};
  }

  // Returns the tag of the recorded table after which a rejects file is named, or 0.
  Result<uint64_t> find_origin(std::string_view name) {
    constexpr std::string_view kSuffix = ".rejects.csv";
    if (!name.ends_with(kSuffix)) return uint64_t{0};
    while (name.ends_with(kSuffix)) name.remove_suffix(kSuffix.size());
    const uint64_t tag = tag_of_table(name);
    if (!are_recorded_.contains(tag)) {
      const auto last = records_.find_last_entry(tag);
      if (!last) return last.error();
      are_recorded_[tag] = last->tag != 0 && !last->header.is_of_rejects;
    }
    return are_recorded_[tag] ? tag : 0;
  }

  Result<uint64_t> find_origin(const FileEntry& file) {
    const bool has_own_tag = file.kind != FileKind::table || !file.header.is_of_rejects;
    return has_own_tag ? file.tag : find_origin(file.name);
  }

  // Rejects under another name may belong to any table that was applied before them.
  Result<bool> is_own_file(const UsedId& use) {
    const FileEntry& file = *use.file;
    if (own_tags_.contains(file.tag)) return true;
    if (file.kind != FileKind::table) return false;
    const auto own = header_.is_of_rejects ? find_origin(name_) : tag_of_table(name_);
    const auto other = find_origin(file);
    if (!own || !other) return (own ? other : own).error();
    if (*own != 0 && *other != 0) return *own == *other;
    if (header_.is_of_rejects) return true;
    if (!first_lsn_) {
      const auto first = records_.read_links(*own, 0, 1);
      if (!first) return first.error();
      first_lsn_ = first->empty() ? UINT64_MAX : first->front().lsn;
    }
    return *first_lsn_ < use.lsn;
  }

  void reject_as_other_day(Step& step, const std::string& use) const {
    plan_.doubts.add(step.rows[0].line, use + ", which was due on another day");
    step.reject(base::error_of(
        Code::payment_conflict,
        use + ", which was due on another day. If this is a new order, " +
            (header_.has_transfer_keys() ? "apply the message without --column payment_id"
                                         : "give it a new ID")));
  }

  void judge_unrecorded(Step& step, const UsedId& use) {
    PlannedRow& row = step.rows[0];
    if (header_.has_transfer_keys() && !row.omits_key) return;
    const std::string paid = "the ID " + base::quoted(row.own_id(header_)) + " has paid an order" +
                             (use.time_ms == 0 ? "" : " at " + format_time(use.time_ms));
    // One that is still not due may have been paid early. It must not be listed as unpaid.
    if (use.time_ms != 0 && is_due_after(row, use.time_ms) &&
        !is_due_after(row, base::wall_clock_ms()))
      return reject_as_other_day(step, paid);
    row.detail = "a payment without a recorded file";
    // Without a record, only its age tells the next file from a run that is repeated.
    constexpr int64_t kRepetitionMsMax = kDayMs / 2;
    const bool is_recent =
        use.time_ms == 0 || use.time_ms > base::wall_clock_ms() - kRepetitionMsMax;
    if (header_.is_export || (!has_record_ && is_recent)) return;
    plan_.doubts.add(row.line,
                     paid + ", and no recorded file shows which. This row moves no money");
  }

  Result<void> judge(Step& step) {
    PlannedRow& row = step.rows[0];
    if (const auto earlier = earlier_lines_.find(row.line); earlier != earlier_lines_.end()) {
      row.detail = "line " + std::to_string(earlier->second);
      return {};
    }
    const auto found = used_.find(hash_id(header_, row));
    if (found == used_.end()) return {};
    const UsedId& use = found->second;
    if (!use.is_attributed()) {
      judge_unrecorded(step, use);
      return {};
    }
    const auto is_own = is_own_file(use);
    if (!is_own) return is_own.error();
    // The versions of a message have been matched by the whole content of their transfers.
    if (*is_own && use.file->kind == FileKind::message) return {};
    Step paid;
    const bool is_same = use.order.empty() || !try_unpack(use.order, paid);
    const std::string differences =
        is_same ? "" : describe_difference(header_, step, use.file->header, paid);
    // Other options may read more or fewer of the same dates.
    const bool is_other_day = !is_same &&
                              !std::ranges::includes(row.due_days, paid.rows[0].due_days) &&
                              !std::ranges::includes(paid.rows[0].due_days, row.due_days);
    if ((*is_own || header_.is_export) && differences.empty() && !is_other_day) return {};
    const std::string file =
        "the file " + base::quoted(use.file->name) + " at " + format_time(use.time_ms);
    const std::string used =
        "the ID " + base::quoted(row.own_id(header_)) + " has paid an order of " + file;
    const std::string where = differences.empty() ? "" : ", where " + differences;
    if (is_other_day) {
      reject_as_other_day(step, used);
    } else {
      row.detail = file + where;
      plan_.doubts.add(row.line, used + where + ". This row moves no money");
    }
    return {};
  }

  Plan& plan_;
  const FileHeader& header_;
  client::CommandBook& book_;
  const std::set<uint64_t>& own_tags_;
  const std::string& name_;
  FileRecords records_{book_};
  std::unordered_map<uint64_t, UsedId> used_;             // by the hash of the row's own ID
  std::unordered_map<uint64_t, uint64_t> earlier_lines_;  // of the rows that repeat an ID
  std::unordered_map<uint64_t, bool> are_recorded_;       // by a table's tag
  std::optional<uint64_t> first_lsn_;                     // of the plan's table in the record
  bool has_record_ = false;
  Result<void> failure_;
};

}  // namespace

Result<void> compare_paid_rows(Plan& plan, client::CommandBook& book,
                               const std::set<uint64_t>& own_tags, const std::string& name) {
  return PaidRows(plan, book, own_tags, name).compare();
}

}  // namespace casbook::files
