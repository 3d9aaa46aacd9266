#include "files/runs/file_run.h"

#include <ranges>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "base/random_word.h"
#include "book/ids/file_payment_ids.h"
#include "files/formats/pain.h"
#include "files/matching/equal_orders.h"
#include "files/matching/lost_ids.h"
#include "files/matching/reused_ids.h"
#include "files/plan/account_names.h"
#include "files/plan/batch_ids.h"
#include "files/plan/id_uses.h"
#include "files/plan/money_keys.h"
#include "files/reports/status_report.h"
#include "files/runs/order_states.h"
#include "files/runs/table_corrections.h"

namespace casbook::files {

namespace {

// Returns the message or batch that a row belongs to. Its tag is 0 if the row names none.
FileEntry identify_file(const FileHeader& header, const PlannedRow& row) {
  if (!row.names.message.empty())
    return {FileKind::message, book::tag_of_file(row.names.message), row.names.message};
  if (const std::string_view batch = header.find_cell(kBatchColumn, row.fields); !batch.empty())
    return {FileKind::batch, tag_of_batch(batch), std::string(batch)};
  const std::string_view key = trim_blanks(header.find_cell(kTransferKeyColumn, row.fields));
  return {FileKind::message, parse_integer<uint64_t>(key.substr(0, key.find('_'))).value_or(0)};
}

void add_sender(FileEntry& entry, const std::string& sender) {
  const auto next = std::ranges::lower_bound(entry.senders, sender);
  if (next == entry.senders.end() || *next != sender) entry.senders.insert(next, sender);
}

void add_row(FileEntry& entry, const PlannedRow& row) {
  const FileHeader& header = entry.header;
  ++entry.rows;
  uint64_t content = hash_texts({entry.kind == FileKind::table ? row.own_id(header) : ""},
                                row.hash_payment(header));
  for (const std::string& day : row.due_days) content = hash_texts({day}, content);
  entry.content += content;
  if (!entry.has_all_senders()) return;
  const std::string_view payer = header.text_of(row.fields).debit_account;
  if (std::ranges::binary_search(entry.senders, payer, std::less<std::string_view>())) return;
  const auto id = AccountId::parse(payer);
  if (id || entry.kind == FileKind::message)
    add_sender(entry, id ? strip_account_form(*id) : std::string(payer));
}

void add_step(FileEntry& entry, const Step& step) {
  for (const PlannedRow& row : step.rows) add_row(entry, row);
  entry.sequence = hash_texts({step.rows[0].own_id(entry.header)},
                              entry.sequence + hash_order(entry.header, step, step.ignored_check));
}

// Returns the message of another debtor account that `input` may be a correction of, or null. That
// is so if they have a transfer in common, and none of the other's can be paid without a new run.
Result<const FileEntry*> find_same_transfers(client::CommandBook& book, const RecordedFile& input,
                                             const std::map<uint64_t, const FileEntry*>& others) {
  constexpr uint64_t kComparedMax = 16;
  const auto identify = [](const RecordedFile& file, const Order& order) {
    const PlannedRow row = std::move(order.step().rows[0]);
    return hash_texts({row.names.end_to_end, file.entry.header.text_of(row.fields).credit_account,
                       row.shortest_amount()});
  };
  std::unordered_set<uint64_t> transfers;
  for (const Order& order : input.orders) transfers.insert(identify(input, order));
  for (const auto& [number, other] : others) {
    if (other->version == 0) return other;
    if (number + kComparedMax < others.size()) continue;
    const auto file = read_current_file(book, *other);
    if (!file) return file.error();
    bool has_same = false;
    bool is_in_force = false;
    for (const Order& order : file->orders) {
      has_same |= transfers.contains(identify(*file, order));
      is_in_force |= order.state.status == Status::paid || order.state.status == Status::waiting;
    }
    if (has_same && (!is_in_force || other->kind == FileKind::batch)) return other;
    if (has_same)
      return base::bad_argument(
          "FILE: a message with the MsgId " + base::quoted(other->name) +
          " has already ordered some of these transfers from another account. This run paid "
          "nothing. If this is the message of another debtor, pass --new-message");
  }
  return static_cast<const FileEntry*>(nullptr);
}

}  // namespace

bool has_generated_ids(const Plan& plan) {
  const FileHeader& header = plan.form.header;
  const auto is_key = [](const FileColumn& column) {
    return column.name.starts_with(kTransferKeyColumn);
  };
  return !plan.form.batches.empty() || has_batch_ids(header) ||
         (header.is_of_rejects && !header.has_steps() &&
          std::ranges::any_of(header.columns, is_key));
}

Result<void> FileRun::split() {
  const FileHeader& header = plan_.form.header;
  const auto add_part = [&](FileEntry entry) {
    entry.header = header;
    entry.message_version = plan_.form.message_version;
    parts_.push_back({{{std::move(entry)}}});
  };
  if (is_table_) add_part({FileKind::table, tag_of_table(name_), name_});
  std::unordered_map<uint64_t, size_t> parts_by_tag;
  std::string bytes;
  return read_steps(plan_, [&](Step& step) -> Result<void> {
    for (const uint64_t key : make_money_keys(header, step).all())
      if (key != 0) money_keys_.push_back(key);
    if (is_table_) {
      add_step(parts_[0].input.entry, step);
      return {};
    }
    if (step.rows.size() != 1)
      return base::bad_argument("--column: the transfers of a pain.001 cannot be linked");
    PlannedRow& row = step.rows[0];
    const FileEntry file = identify_file(header, row);
    places_.emplace_back();
    if (file.tag == 0) return {};
    const auto [part, is_new] = parts_by_tag.try_emplace(file.tag, parts_.size());
    if (is_new) add_part(file);
    RecordedFile& input = parts_[part->second].input;
    places_.back() = {part->second, input.orders.size()};
    row.omits_key = file.kind == FileKind::message &&
                    (!header.has_transfer_keys() || has_chosen_id(header, row.fields));
    add_step(input.entry, step);
    step.encode(bytes);
    input.orders.push_back({bytes});
    return {};
  });
}

Result<void> FileRun::find_version(client::CommandBook& book, Part& part, bool is_new_message) {
  FileEntry& entry = part.input.entry;
  FileRecords records(book);
  const auto count = records.count_entries(entry.tag);
  if (!count) return count.error();
  const bool is_by_sender = entry.kind == FileKind::message;
  auto entries = records.read_entries(entry.tag, is_table_ && *count > 0 ? *count - 1 : 0);
  if (entries && entries->empty() && *count > 0) entries = records.read_entries(entry.tag);
  if (!entries) return entries.error();
  // What looks like a stray block may have been an entry, so the book's payments are consulted.
  part.may_be_unrecorded |= !is_table_ && entries->size() < *count;
  if (!is_table_) part.index = *count;
  std::map<uint64_t, const FileEntry*> latest;
  for (const FileEntry& other : *entries) latest[other.number] = &other;
  std::vector<const FileEntry*> own;
  for (const auto& [number, other] : latest)
    if (!is_by_sender || entry.shares_sender(*other)) own.push_back(other);
  const bool is_partial = entry.header.is_of_rejects && !is_table_;
  if (is_partial && own.empty() && latest.size() == 1) own = {latest.begin()->second};
  if (own.size() > 1 || (is_partial && own.empty() && !latest.empty()))
    return base::bad_argument(
        "FILE: several debtors have sent the MsgId " + base::quoted(entries->back().name) +
        ". Expected the transfers of exactly one of their messages. This run paid nothing");
  if (own.empty() && !latest.empty() && !is_new_message) {
    const auto same = find_same_transfers(book, part.input, latest);
    if (!same) return same.error();
    if (*same) own = {*same};
  }
  // The IDs of a batch do not tell its payer, so all payers share the names.
  if (entry.kind == FileKind::batch && !is_partial && !own.empty() &&
      !entry.shares_sender(*own[0])) {
    const auto same = find_same_transfers(book, part.input, latest);
    if (!same) return same.error();
    if (!*same)
      return base::bad_argument("--batch: another payer has used the name " +
                                base::quoted(entry.name) +
                                " for other orders. This run paid nothing. Use a new name");
  }
  entry.number = own.empty() ? latest.size() : own[0]->number;
  const uint64_t version = own.empty() ? 0 : own[0]->version;
  if (!is_partial) entry.version = version + (version == 0 || own[0]->content != entry.content);
  if (own.empty() && !latest.empty())
    plan_.warnings.push_back("another debtor has also used the MsgId " + base::quoted(entry.name) +
                             ". This is a separate message");
  if (!own.empty()) part.previous = *own[0];
  if (own.empty() || is_table_) return {};
  for (const std::string& sender : own[0]->senders) add_sender(entry, sender);
  part.may_be_unrecorded |= version == 0;
  if (version == 0) return {};
  auto file = read_current_file(book, *own[0]);
  if (!file) return file.error();
  part.file = std::move(*file);
  return {};
}

Result<void> FileRun::match(client::CommandBook& book, const std::optional<MatchOptions>& options) {
  FileRecords records(book);
  const auto count = records.count_entries(FileRecords::kCatalog);
  const auto last =
      count ? records.read_links(FileRecords::kCatalog, std::max<uint64_t>(*count, 1) - 1, 1)
            : count.error();
  if (!last && !is_without_records(last.error())) return last.error();
  is_unchecked_ = !options;
  has_records_ = last && *count > 0;
  if (is_table_ && plan_.form.header.is_of_rejects && !last &&
      last.error().code == Code::no_permission)
    plan_.warnings.emplace_back(
        "this user cannot see whether a later table has withdrawn these rows. That needs the "
        "permission read for everything");
  is_recorded_ =
      last && options && plan_.rows > 0 && (!is_sharded(book) || (!is_table_ && *count > 0));
  if (is_table_ && !is_recorded_) return {};
  if (auto read = split(); !read) return read;
  const bool is_matched = options && !is_table_;
  for (Part& part : parts_) {
    const auto is_marked = is_recorded_ && !is_sharded(book)
                               ? records.is_marked_unrecorded(part.input.entry.tag)
                               : Result(true);
    if (!is_marked) return is_marked.error();
    part.may_be_unrecorded = *is_marked;
    if (is_recorded_ && !last->empty()) part.input.entry.seen_lsn = last->front().lsn;
  }
  auto older = is_matched
                   ? records.find_older_files(std::ranges::any_of(parts_, &Part::may_be_unrecorded))
                   : OlderFiles{};
  if (!older) return older.error();
  older_ = std::move(*older);
  for (Part& part : parts_) {
    auto done = is_recorded_ ? find_version(book, part, options->is_new_message) : Result<void>();
    if (done && is_matched) done = match_orders(plan_, book, older_, *options, part);
    if (!done) return done;
    if (is_matched) continue;
    part.file = part.input;
    for (size_t i = 0; i < part.file.orders.size(); ++i) part.places.push_back(i);
  }
  if (is_table_) return find_replays(book);
  if (!is_matched) return {};
  auto place = places_.begin();
  return rewrite_steps(plan_, [&](Step& step) {
    const auto& at = *place++;
    Part* const part = at ? &parts_[at->first] : nullptr;
    plan_.is_replay.push_back(part && !part->is_replay.empty() && part->is_replay[at->second]);
    if (part) step.decode(std::exchange(part->input.orders[at->second].packed, {}));
  });
}

// The states of a table with the same sequence are those of this one's steps. Each ID is still
// looked up, because a restore may have carried the record over without a payment.
Result<void> FileRun::find_replays(client::CommandBook& book) {
  if (parts_[0].previous.sequence != parts_[0].input.entry.sequence) return {};
  std::vector<bool>& is_replay = plan_.is_replay;
  auto done = FileRecords(book).visit_states(parts_[0].previous, [&](const OrderState& state) {
    is_replay.push_back(state.status == Status::paid && !state.is_retried &&
                        !state.is_paid_elsewhere());
  });
  std::vector<PaymentId> ids;
  std::vector<size_t> places;
  const auto look_up = [&]() -> Result<void> {
    const auto answers = book.find_answers(std::exchange(ids, {}));
    if (!answers) return answers.error();
    for (const auto& [place, answer] : std::views::zip(places, *answers)) {
      is_replay[place] = answer && answer->executed;
      if (answer) plan_.replayed_until = std::max(plan_.replayed_until, answer->position);
    }
    places.clear();
    return {};
  };
  size_t place = 0;
  if (done)
    done = read_steps(plan_, [&](const Step& step) -> Result<void> {
      if (!plan_.is_known_replay(place++)) return {};
      is_replay[place - 1] = false;
      if (step.is_rejected()) return {};
      places.push_back(place - 1);
      ids.push_back(*PaymentId::parse(step.rows[0].own_id(plan_.form.header)));
      return ids.size() < kIdsInQuery ? Result<void>() : look_up();
    });
  if (done) return look_up();
  is_replay.clear();
  return done.error().code == Code::damaged ? Result<void>() : done;
}

Result<void> FileRun::check_table(client::CommandBook& book) {
  if (!is_table_ || !has_records_) return {};
  if (is_recorded_ && plan_.may_have_lost_ids)
    if (auto checked = reject_paid_rows(book); !checked) return checked;
  if (plan_.form.header.is_of_rejects) return reject_withdrawn_rows(plan_, book);
  if (!is_recorded_) return {};
  auto keys = find_withdrawn_keys(plan_, book, parts_[0].file.entry);
  if (!keys) return keys.error();
  withdrawn_keys_ = std::move(*keys);
  // The hash of the content does not cover all cells.
  if (!withdrawn_keys_.empty()) parts_[0].file.entry.version = parts_[0].previous.version + 1;
  return {};
}

Result<void> FileRun::compare_orders(client::CommandBook& book,
                                     std::span<const std::string> repeated) {
  const auto is_unchanged = [](const Part& part) {
    return part.input.entry.sequence == part.previous.sequence;
  };
  // A file that is wholly paid, and is applied again, adds nothing to the record.
  if (!plan_.is_replay.empty() && !std::ranges::contains(plan_.is_replay, false) &&
      std::ranges::all_of(parts_, is_unchanged)) {
    is_recorded_ = false;
    return {};
  }
  std::set<uint64_t> tags;
  if (is_table_) tags.insert(tag_of_table(name_));
  for (const Part& part : parts_) tags.insert(part.input.entry.tag);
  if (auto compared = compare_paid_rows(plan_, book, tags, name_); !compared) return compared;
  // Without a record, a table relies on its own IDs, as the payments of any client do.
  if ((is_table_ && !is_recorded_) || !std::ranges::contains(plan_.is_new, true)) return {};
  if (is_unchecked_ || is_sharded(book))
    plan_.doubts.add_of_unpaid(std::string(book.is_sharded()
                                               ? "a sharded book keeps no record of files"
                                               : "this user cannot use the record of files") +
                               ", so another version or export of these orders may have been paid");
  const bool has_other_files = std::ranges::any_of(older_.tags, [&](const auto& file) {
    return !std::ranges::contains(tags, file.first, book::shorten_tag);
  });
  if (!is_recorded_ && (is_unchecked_ || is_sharded(book) || !has_other_files)) return {};
  EqualOrderSearch search{.keys = money_keys_, .repeated = repeated, .has_record = is_recorded_};
  for (const Part& part : parts_) search.files.push_back(&part.input.entry);
  return find_equal_orders(plan_, book, search);
}

// Takes the place of lost IDs, for the rows that the last table of this name has paid. A rejects
// file is also compared with the table that it is named after.
Result<void> FileRun::reject_paid_rows(client::CommandBook& book) {
  constexpr std::string_view kRejectsSuffix = ".rejects.csv";
  FileRecords records(book);
  std::vector<FileEntry> tables{parts_[0].previous};
  for (std::string name = name_; name.ends_with(kRejectsSuffix);) {
    name.resize(name.size() - kRejectsSuffix.size());
    const auto table = records.find_last_entry(tag_of_table(name));
    if (!table) return table.error();
    tables.push_back(*table);
  }
  const auto identify = [](const FileHeader& header, const PlannedRow& row) {
    return hash_texts({row.own_id(header)}, row.hash_payment(header));
  };
  std::unordered_map<uint64_t, OrderState> paid;
  for (const FileEntry& table : tables) {
    const auto file = records.read_file(table);
    if (!file) return file.error();
    for (const Order& order : file->orders)
      if (order.state.status == Status::paid)
        paid[identify(file->entry.header, order.step().rows[0])] = order.state;
  }
  return rewrite_steps(plan_, [&](Step& step) {
    const auto found = paid.find(identify(plan_.form.header, step.rows[0]));
    if (step.is_rejected() || found == paid.end()) return;
    const std::string id = find_payment_id(plan_.form.header, step.rows[0], found->second);
    const auto use = book.lookup(*PaymentId::parse(id));
    if (!use.is_found() || !use->executed) reject_as_paid(step, id);
  });
}

void FileRun::note_step(uint64_t place, const Step& step, const Error* why) {
  if (is_table_) {
    OrderState state;
    note_answer(state, step, why);
    if (is_recorded_ && noted_) noted_ = table_states_.add(pack(state));
  } else if (const auto& at = places_[place]) {
    Part& part = parts_[at->first];
    if (const size_t order = part.places[at->second]; order != OrderMatch::kNoOrder)
      note_answer(part.file.orders[order].state, step, why);
  }
}

StepSink FileRun::note_answers() {
  table_states_ = {};
  return [this](uint64_t place, const Step& step, const Error* why) {
    note_step(place, step, why);
    if (!why || !is_table_ || !is_recorded_ || plan_.form.header.is_of_rejects) return;
    for (const PlannedRow& row : step.rows)
      std::ranges::copy(RowKeys(plan_.form.header, row).all(), std::back_inserter(unpaid_keys_));
  };
}

Result<void> FileRun::append(client::CommandBook& book, bool is_end) {
  CASBOOK_ASSERT(is_recorded_);
  for (Part& part : parts_) {
    FileRecords records(book, part.previous.steps);
    FileEntry& entry = part.file.entry;
    entry.time_ms = base::wall_clock_ms();
    auto done = noted_ ? table_states_.flush() : noted_;
    if (done && is_table_ && !is_end) done = records.store_steps(plan_.steps, entry);
    // Rejects have only some orders of their message. Several messages would share all the keys.
    const bool has_all_keys = is_table_ || (parts_.size() == 1 && !plan_.form.header.is_of_rejects);
    if (done && has_all_keys && !is_end) done = records.store_money_filter(money_keys_, entry);
    if (done)
      done =
          is_table_ ? records.store(table_states_, entry.states) : records.store_orders(part.file);
    if (!done) return done;
    const auto count =
        records.append(entry, part.index, {.run = number_ + entry.tag, .is_end = is_end});
    if (!count) return count.error();
    if (part.index) part.index = *count;
  }
  return {};
}

Result<void> FileRun::begin(const Result<std::shared_ptr<client::CommandBook>>& book) {
  if (is_unchecked_) {
    auto marked = book ? Result<void>() : book.error();
    for (const Part& part : parts_)
      if (marked) marked = FileRecords(**book).mark_unrecorded(part.input.entry.tag);
    return marked;
  }
  number_ = base::random_word();
  uint64_t place = 0;
  auto done = read_steps(plan_, [&](const Step& step) {
    const Error why = why_unpaid(step.rows[0], {});
    note_step(place++, step, &why);
    return noted_;
  });
  if (!book) done = book.error();
  if (done && !is_table_) done = FileRecords(**book).store_older_files(older_);
  // This comes first, because the next run compares itself only with the latest entry.
  const FileEntry* const table = withdrawn_keys_.empty() ? nullptr : &parts_[0].file.entry;
  if (done && table)
    done = Withdrawals(**book).withdraw(withdrawn_keys_, {table->tag, table->version});
  if (done) done = append(**book, false);
  is_recorded_ = static_cast<bool>(done);
  const bool has_no_record = !done && done.error().reason == base::Reason::no_file_record;
  return has_no_record && withdrawn_keys_.empty() ? Result<void>() : done;
}

Result<void> FileRun::end(client::CommandBook& book) {
  const auto reinstated = Withdrawals(book).reinstate(unpaid_keys_);
  return reinstated ? append(book, true) : reinstated;
}

}  // namespace casbook::files
