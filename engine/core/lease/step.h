// One attempt at a transaction over several leases.
//
// Each name is read once, from its slot or from the home that proves its absence. After each read
// the earlier cells are validated, so the callback sees a consistent state. The commit expects all
// these versions and is the linearization point. A step without writes linearizes at its last read.
#pragma once

#include <functional>

#include <casbook/lease_step.h>

#include "lease/leases.h"

namespace casbook::lease {

// The refusals of a step. `names` is how many it has opened.
Result<void> check_room_in_step(size_t names);
Error shared_in_step(std::string_view name);
Error missing_in_step(std::string_view name);

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): it is final
class Step final : public LeaseStep {
 public:
  Step(Leases& leases, log::LogWriter& writer) : leases_(leases), at_{writer} {}

  Result<LeaseView> read(std::string_view name) override;
  void grant(std::string_view name, std::string_view value, std::chrono::milliseconds ttl) override;
  void set_deadline(std::string_view name, std::chrono::milliseconds ttl) override;
  void release(std::string_view name) override;

  // `admit` checks each name before it is read, and the commit requires `unit` to have `version`.
  struct Condition {
    std::function<Result<void>(std::string_view name)> admit;
    commit::Unit unit;
    uint64_t version;
  };
  void demand(Condition condition) { condition_ = std::move(condition); }

  // For a step that may be sent twice. Its grants and releases leave this ID in their cells.
  void name_operation(uint64_t operation_id) { operation_id_ = operation_id; }
  // Returns the position of such a step, if a name that has been read still shows it.
  std::optional<Position> find_operation(uint64_t operation_id);
  // Returns the most that set_deadline() can give a name that has been read.
  std::chrono::nanoseconds remaining_max(std::string_view name);

  // Commits unless the step or `work` failed. Returns {} without writes, and kConflict on a race.
  Result<Position> finish(const Result<void>& work = {});
  // Runs a whole step that grants all of the names or none. They must be valid and distinct.
  Result<std::vector<Grant>> acquire_all(std::span<const std::string_view> names,
                                         const AcquireOptions& options, Ticket ticket);

 private:
  enum class Write { none, deadline, grant, release };
  struct Name {
    char text[kLeaseNameBytesMax];
    Key key;
    Slot slot;
    bool exists, is_held;  // is_held reflects this step's writes
    Write write;
    std::optional<AcquireOptions> granted;
    int64_t deadline_ns;
    uint64_t place;  // once a grant is planned

    bool is_shared() const { return exists && slot.is_shared(); }
  };

  std::span<Name> names() { return {names_, count_}; }
  // Keeps the first error, and returns whether the step is still free of errors.
  bool accept(const Result<void>& result);
  // Both return null when the step has failed.
  Name* open(std::string_view name);
  Name* open_exclusive(std::string_view name);
  Result<void> plan(Draft& draft);
  void note_grants(commit::WriteSet& set);

  Leases& leases_;
  const Moment at_;
  Result<void> failure_;
  std::optional<Condition> condition_;
  uint64_t traits_ = kByStepBit;
  uint64_t operation_id_ = 0;
  uint32_t count_ = 0;
  Name names_[kLeaseStepNamesMax];
};

}  // namespace casbook::lease
