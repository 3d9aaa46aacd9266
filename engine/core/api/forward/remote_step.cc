#include "api/forward/remote_step.h"

#include <algorithm>

#include "base/random_word.h"
#include "lease/arguments.h"
#include "lease/step.h"

namespace casbook::api {

namespace {

StepRead* find_step_read(std::vector<StepRead>& reads, std::string_view name) {
  const auto found = std::ranges::find(reads, name, &StepRead::name);
  return found == reads.end() ? nullptr : &*found;
}

StepRead guess_free_lease(const Core& core, std::string_view name) {
  const lease::Table table(core.store);
  lease::Slot slot;
  table.find(table.key_of(name), nullptr, slot);
  return {.name = std::string(name), .view = {.version = {slot.version()}}};
}

std::chrono::nanoseconds remaining_of_ttl(std::chrono::milliseconds ttl) {
  return ttl == kNoEnd ? kNoEndRemaining : ttl;
}

}  // namespace

std::optional<Result<Position>> RemoteStep::run(const Core& core, Caller& caller,
                                                const Work& work) {
  CASBOOK_ASSERT(!call_ || call_->is_done());
  record(core, work);
  if (call_ && !has_guessed_ && request_.writes.empty())
    return failure_ ? Result(known_at_) : failure_.error();
  call_ = caller.submit(request_, options_);
  return std::nullopt;
}

std::optional<Result<Position>> RemoteStep::take_answer() {
  auto answer = call_->answer<LeaseStepCall::Answer>();
  if (!answer) return answer.error();
  if (answer->position) return failure_ ? Result(*answer->position) : failure_.error();
  known_ = std::move(answer->reads);
  known_at_ = *call_->outcome();
  return std::nullopt;
}

void RemoteStep::record(const Core& core, const Work& work) {
  core_ = &core;
  request_ = {.operation_id = base::random_word()};
  present_.clear();
  has_guessed_ = false;
  set_user_tag(0);
  failure_ = {};
  if (accept(work(*this))) return;
  // An error may tell that a lease was seen free, so an expiry that the work wanted to commit
  // stays.
  std::erase_if(request_.writes, [this](const StepWrite& write) {
    return write.kind != StepWrite::Kind::release ||
           find_step_read(request_.reads, write.name)->view.held;
  });
}

bool RemoteStep::accept(const Result<void>& result) {
  if (failure_ && !result) failure_ = result;
  return static_cast<bool>(failure_);
}

StepRead* RemoteStep::open(std::string_view name) {
  if (!accept(lease::check_name(name))) return nullptr;
  if (StepRead* const opened = find_step_read(present_, name)) return opened;
  if (!accept(lease::check_room_in_step(present_.size()))) return nullptr;
  const StepRead* const known = find_step_read(known_, name);
  has_guessed_ |= known == nullptr;
  request_.reads.push_back(known ? *known : guess_free_lease(*core_, name));
  return &present_.emplace_back(request_.reads.back());
}

StepRead* RemoteStep::open_exclusive(std::string_view name) {
  StepRead* const opened = open(name);
  if (!opened || opened->view.shares == 0) return opened;
  accept(lease::shared_in_step(name));
  return nullptr;
}

Result<LeaseView> RemoteStep::read(std::string_view name) {
  const StepRead* const opened = open(name);
  return opened ? Result(opened->view) : failure_.error();
}

void RemoteStep::grant(std::string_view name, std::string_view value,
                       std::chrono::milliseconds ttl) {
  const AcquireOptions options{.ttl = ttl, .detached = true, .value = std::string(value)};
  accept(lease::check_request(name, options));
  StepRead* const opened = open_exclusive(name);
  if (!opened) return;
  opened->view = {.held = true,
                  .awaited = opened->view.awaited,
                  .value = options.value,
                  .remaining = remaining_of_ttl(ttl),
                  .version = opened->view.version,
                  .user_tag = user_tag()};
  opened->remaining_max = kNoEndRemaining;
  request_.writes.push_back({StepWrite::Kind::grant, opened->name, options.value, ttl, user_tag()});
}

void RemoteStep::set_deadline(std::string_view name, std::chrono::milliseconds ttl) {
  accept(lease::check_ttl(ttl));
  StepRead* const opened = open_exclusive(name);
  if (opened && !opened->view.held) accept(lease::missing_in_step(name));
  if (!opened || !failure_) return;
  opened->view.remaining = std::min(remaining_of_ttl(ttl), opened->remaining_max);
  request_.writes.push_back({StepWrite::Kind::set_deadline, opened->name, {}, ttl});
}

void RemoteStep::release(std::string_view name) {
  StepRead* const opened = open_exclusive(name);
  if (!opened) return;
  opened->view = {.awaited = opened->view.awaited, .version = opened->view.version};
  request_.writes.push_back({StepWrite::Kind::release, opened->name});
}

}  // namespace casbook::api
