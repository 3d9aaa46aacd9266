// What one run of `casbook apply` reads from the record of files, and adds to it.
//
// The calls are made in this order. A run that is recorded must hold the turn of
// cli/apply/file_turn.h throughout.
#pragma once

#include "files/reports/apply_summary.h"
#include "files/runs/order_matching.h"

namespace casbook::files {

// Returns whether the file is a pain.001, a batch, or a rejects file of one of these.
bool has_generated_ids(const Plan& plan);

class FileRun {
 public:
  // `name` is the name of a table with its own IDs.
  FileRun(Plan& plan, std::string name) : plan_(plan), name_(std::move(name)) {}

  // Gives each step the ID of its order. Without options, it neither compares nor records the file.
  Result<void> match(client::CommandBook& book, const std::optional<MatchOptions>& options);
  // Rejects the rows of a table that the record has as withdrawn, or as paid under a lost ID.
  Result<void> check_table(client::CommandBook& book);
  // Doubts the rows that may be skipped or paid twice. `repeated` has the values of --repeats.
  // Precondition: the steps have their retry IDs.
  Result<void> compare_orders(client::CommandBook& book, std::span<const std::string> repeated);
  // Records the orders before any of them is sent.
  Result<void> begin(const Result<std::shared_ptr<client::CommandBook>>& book);
  // Returns the sink for what became of the steps.
  StepSink note_answers();
  // Precondition: is_recorded(), and no crash can undo those answers.
  Result<void> end(client::CommandBook& book);

  // Returns whether begin() has anything to write.
  bool needs_begin() const { return is_recorded_ || is_unchecked_; }
  uint64_t count_message_entries() const { return parts_.front().index.value_or(0); }
  bool is_recorded() const { return is_recorded_; }
  // Precondition: the file has one message.
  RecordedFile& message() { return parts_.front().file; }

 private:
  // A file may have several messages, each with its own record.
  struct Part : OrderMatch {
    std::optional<uint64_t> index{};  // of its next entry
    FileEntry previous{};
  };

  Result<void> split();
  Result<void> find_version(client::CommandBook& book, Part& part, bool is_new_message);
  Result<void> find_replays(client::CommandBook& book);
  Result<void> reject_paid_rows(client::CommandBook& book);
  void note_step(uint64_t place, const Step& step, const Error* why);
  Result<void> append(client::CommandBook& book, bool is_end);

  Plan& plan_;
  const std::string name_;
  const bool is_table_ = !has_generated_ids(plan_);
  std::vector<Part> parts_;
  std::vector<std::optional<std::pair<size_t, size_t>>> places_;  // of each step: part and row
  std::vector<uint64_t> money_keys_;                              // of all steps
  OlderFiles older_;
  Spool table_states_;  // A table is never held in memory.
  std::vector<uint64_t> withdrawn_keys_;
  std::vector<uint64_t> unpaid_keys_;  // The rejects file of this run must be able to pay them.
  Result<void> noted_;
  uint64_t number_ = 0;
  bool has_records_ = false;
  bool is_recorded_ = false;
  bool is_unchecked_ = false;
};

}  // namespace casbook::files
