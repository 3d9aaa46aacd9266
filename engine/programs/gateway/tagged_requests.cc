#include "gateway/tagged_requests.h"

#include "gateway/commands/dispatch.h"

namespace casbook::gateway {

namespace {

constexpr size_t kTaggedRequestBytes = 4096;  // an upper estimate, without its lists and its reply
constexpr size_t kDecodedBytesPerByte = sizeof(std::string);  // as in a list of empty texts

}  // namespace

Result<void> TaggedRequests::add(const FlatRequest& flat, size_t bytes) {
  const uint64_t tag = flat.head.tag;
  const auto [place, is_new] = requests_.try_emplace(tag);
  if (!is_new) return base::bad_argument("tag: expected a number that is not in use");
  Request& request = place->second;
  request.client = {.id = owner_.id,
                    .here = owner_.here,
                    .there = owner_.there,

                    .accepts_stale_reads = owner_.accepts_stale_reads,
                    .is_asking = owner_.is_asking,
                    .has_read_slot_map = owner_.has_read_slot_map,
                    .is_tagged = true,
                    .database = owner_.database,
                    .pinned_incarnation = owner_.pinned_incarnation,
                    .stamps = owner_.stamps,
                    .list_sought_ids = [] { return std::vector<PaymentId>(); },
                    .is_admitted = true};
  request.client.wake = [this, tag, &request] {
    if (!request.resume_ms) return;
    request.resume_ms = 0;
    active_.emplace(tag, &request);
    wake_();
  };
  request.flat = flat;
  request.memory_bytes = kTaggedRequestBytes + kDecodedBytesPerByte * bytes;
  memory_bytes_ += request.memory_bytes;
  request.client.wake();
  return {};
}

void TaggedRequests::cancel(uint64_t tag) {
  const auto found = requests_.find(tag);
  if (found == requests_.end()) return;
  found->second.is_cancelled = true;
  found->second.client.wake();
}

void TaggedRequests::run(Request& request, Reply& buffer) {
  Client& client = request.client;
  client.user = owner_.user;  // Its rights may have changed.
  if (client.wait) client.wait->is_cancelled |= request.is_cancelled;
  const std::string_view frame;  // Only the pipeline reads it.
  request.resume_ms.reset();
  if (auto condition = dispatch(service_, client, {&frame, 1}, &request.flat, buffer)) {
    condition->repeat = {};
    // The client of a tag understands outcome_unknown, so its connection can stay open.
    if (condition->effect == Effect::changes_leases) condition->effect = Effect::pays;
    request.answer.push(buffer.bytes(), *condition);
    request.memory_bytes += buffer.bytes().size();
    memory_bytes_ += buffer.bytes().size();
  } else if (request.is_cancelled && client.wait && !client.wait->is_cancelled) {
    request.resume_ms = 0;
  } else {
    request.resume_ms = client.retry_ms.value_or(
        schedule_retry(client.postponed_ms.value_or(0), service_.loop.now_ms()));
  }
}

void TaggedRequests::resume(Reply& buffer) {
  if (owner_.is_closing) return;
  for (const auto& [tag, request] : active_)
    if (request->resume_ms &&
        (*request->resume_ms <= service_.loop.now_ms() || request->client.has_news()))
      run(*request, buffer);
}

void TaggedRequests::start_sleep(Request& request) {
  if (!request.timer) request.timer.emplace(service_.loop, &request, uv_timer_init);
  const auto end_sleep = [](uv_timer_t* timer) { owner_of<Request>(timer).client.wake(); };
  uv_timer_start(request.timer->get(), end_sleep, *request.resume_ms - service_.loop.now_ms(), 0);
}

void TaggedRequests::settle(const Watermarks& watermarks, AnswerQueue& answers) {
  const uint64_t now_ms = service_.loop.now_ms();
  for (auto next = active_.begin(); next != active_.end();) {
    const auto [tag, request] = *next++;
    if (request->client.is_asleep && request->resume_ms > now_ms) {
      start_sleep(*request);
      active_.erase(tag);
    }
    if (request->resume_ms) continue;
    const bool is_kept = request->answer.settle(watermarks, now_ms, service_.wait_recorder());
    CASBOOK_ASSERT(is_kept);
    if (request->answer.awaited()) continue;
    answers.push(request->answer.sendable());
    remove(tag);
  }
}

// A request that leaves the line of a lock wakes the next one, so it is destroyed outside the map.
void TaggedRequests::remove(uint64_t tag) {
  const auto removed = requests_.extract(tag);
  removed.mapped().resume_ms.reset();
  memory_bytes_ -= removed.mapped().memory_bytes;
  active_.erase(tag);
}

void TaggedRequests::drop_postponed() {
  for (auto next = requests_.begin(); next != requests_.end();)
    if (const auto& [tag, request] = *next++; request.resume_ms) remove(tag);
}

void TaggedRequests::clear() {
  while (!requests_.empty()) remove(requests_.begin()->first);
}

std::optional<uint64_t> TaggedRequests::resume_ms() const {
  std::optional<uint64_t> first;
  for (const auto& [tag, request] : active_)
    if (request->resume_ms)
      first = std::min(first.value_or(UINT64_MAX),
                       request->client.has_news() ? 0 : *request->resume_ms);
  return first;
}

void TaggedRequests::visit_awaited(const std::function<void(const Condition&)>& visit) const {
  for (const auto& [tag, request] : active_)
    if (const Condition* const awaited = request->answer.awaited()) visit(*awaited);
}

}  // namespace casbook::gateway
