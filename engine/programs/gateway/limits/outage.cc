#include "gateway/limits/outage.h"

#include "api/live_resize.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"

namespace casbook::gateway {

namespace {

// After a longer outage, requests fail at once, so that their clients can try another host.
constexpr uint64_t kRoutineOutageMsMax = 30'000;

// Returns whether a running daemon would serve the request. Another group does not wait for one,
// because it has to find out that this group is down.
bool lacks_only_daemon(const Call& call) {
  const BookFile* const file = call.service.file();
  return file && file->best_level() != Level::memory && !call.is_between_groups;
}

bool is_passing(Call& call, Code code) {
  switch (code) {
    case Code::backpressure:
    case Code::book_closed:
    case Code::book_moved:
    case Code::quarantined:  // A resize quarantines the book before it moves it.
      return true;
    case Code::level_unavailable:
    case Code::not_served:
      return lacks_only_daemon(call);
    case Code::not_leader:
      return call.worker || will_forward(call);  // The loop will decide for a worker.
    default:
      return false;
  }
}

bool has_time_to_wait(const Call& call) {
  const uint64_t now_ms = call.service.loop.now_ms();
  const auto timeout_ms = static_cast<uint64_t>(call.wait_policy.timeout.count());
  const uint64_t held_up_ms = now_ms - call.client.held_up_since_ms.value_or(now_ms);
  const uint64_t down_ms = now_ms - call.service.down_since_ms.value_or(now_ms);
  return !call.client.has_left && now_ms < call.deadline_ms() && held_up_ms < timeout_ms &&
         down_ms < std::max(timeout_ms, kRoutineOutageMsMax);
}

bool is_book_down(const BookFile* file) {
  if (!file) return true;
  if (api::is_being_resized(file->core())) return false;
  if (file->best_level() != Level::memory && !file->has_daemon()) return true;
  const commit::Store& store = file->core().store;
  const bool is_open = store.control().gate.load_acquire() & 1;  // [gate]
  return !is_open && store.closed_code() != Code::not_leader;
}

}  // namespace

bool can_wait_out(Call& call, const Error& refusal) {
  return is_passing(call, refusal.code) && has_time_to_wait(call);
}

Error wait_out(Call& call, const Error& refusal) {
  CASBOOK_ASSERT(!call.is_postponed);
  const bool may_pass = is_passing(call, refusal.code);
  if (may_pass || api::is_shut(refusal)) call.file = nullptr;  // The error shows nothing of it.
  if (!may_pass) return refusal;
  Client& client = call.client;
  if (has_time_to_wait(call)) {
    if (!client.held_up_since_ms) client.held_up_since_ms = call.service.loop.now_ms();
    // The refusal may be the result of a search, which then has to run again.
    client.job.reset();
    std::erase_if(client.found_payments, [](const auto& found) { return !found.second; });
    return call.postpone(refusal);
  }
  if (refusal.code == Code::not_leader) return explain_missing_leader(call.service);
  if (refusal.code != Code::not_served) return refusal;
  return error_to_retry(refusal.code, "the daemon is not running");
}

Error interrupted_batch() {
  return base::error_of(Code::outcome_unknown,
                        "the book stopped accepting payments during the batch");
}

void observe_outage(Service& service) {
  if (!is_book_down(service.file()))
    service.down_since_ms.reset();
  else if (!service.down_since_ms)
    service.down_since_ms = service.loop.now_ms();
}

}  // namespace casbook::gateway
