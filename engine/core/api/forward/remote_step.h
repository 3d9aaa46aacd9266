// A step on leases (Session::change_leases()) whose work runs on a follower.
//
// Only the leader has the clock by which leases expire. The work therefore first runs on the guess
// that each lease is free, and the leader gets its reads and writes. If the reads are right, the
// leader commits the writes, which is the linearization point. Otherwise it returns the present
// leases, and the work runs again on those.
#pragma once

#include <functional>

#include "api/forward/caller.h"

namespace casbook::api {

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): it is final
class RemoteStep final : public LeaseStep {
 public:
  using Work = std::function<Result<void>(LeaseStep&)>;

  // Of the options it takes the deadline, the stamp and the turn.
  explicit RemoteStep(CallOptions options) : options_(std::move(options)) {
    options_.needs_confirmation = true;
  }

  // Both return the step's result, which belongs to the last run of the work, if there is one.
  // After the first, await call(). The second then tells whether the work has to run again.
  std::optional<Result<Position>> run(const Core& core, Caller& caller, const Work& work);
  std::optional<Result<Position>> take_answer();
  const CallPtr& call() const { return call_; }
  bool may_have_written() const { return !request_.writes.empty(); }

  Result<LeaseView> read(std::string_view name) override;
  void grant(std::string_view name, std::string_view value, std::chrono::milliseconds ttl) override;
  void set_deadline(std::string_view name, std::chrono::milliseconds ttl) override;
  void release(std::string_view name) override;

 private:
  bool accept(const Result<void>& result);
  // Both return null when the step has failed.
  StepRead* open(std::string_view name);
  StepRead* open_exclusive(std::string_view name);
  void record(const Core& core, const Work& work);

  CallOptions options_;
  std::vector<StepRead> known_;  // as the leader last had them
  Position known_at_;
  CallPtr call_;

  // Of the last run.
  const Core* core_ = nullptr;
  LeaseStepCall request_;
  std::vector<StepRead> present_;  // its reads, with its writes applied
  bool has_guessed_ = false;
  Result<void> failure_;
};

}  // namespace casbook::api
