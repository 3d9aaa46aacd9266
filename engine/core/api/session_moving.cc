// How a session gets to the next file of its book, and outlasts a resize (live_resize.h).
#include "api/live_resize.h"
#include "api/session_impl.h"
#include "log/growth.h"

namespace casbook {

namespace {

int64_t end_of_wait_ns(std::chrono::milliseconds wait) {
  const auto bounded = std::clamp(wait, std::chrono::milliseconds(0), api::kResizeWaitMax);
  return base::monotonic_ns() + std::chrono::nanoseconds(bounded).count();
}

}  // namespace

Result<void> Session::Impl::follow_book() {
  if (!place->core->has_moved()) return {};
  auto core = book->share_current();
  if (!core) return core.error();
  auto slot = (*core)->attachment->open_session();
  if (!slot) return slot.error();
  const log::AttemptStamp stamp = place->writer.stamp();
  place.emplace(std::move(*core), *slot);
  place->writer.set_stamp(stamp);
  return {};
}

Result<void> Session::Impl::arrive() {
  if (!place->core->has_resize_announced() || !book->follows_resizes()) return follow_book();
  // Bounded by the time.
  for (const int64_t until_ns = end_of_wait_ns(resize_wait);; api::nap_for_resize()) {
    auto followed = follow_book();
    if (!followed && followed.error().code != Code::book_closed) return followed;
    if (!api::is_being_resized(*place->core)) return followed;
    if (base::monotonic_ns() >= until_ns)
      return Error{.code = Code::book_closed, .detail = "the daemon is resizing the book"};
  }
}

bool Session::Impl::outlast_resize(Code refusal) {
  if (refusal != Code::book_closed && refusal != Code::book_moved) return false;
  if (!book->follows_resizes() || place->core->store.is_replicated() || !arrive()) return false;
  const api::Core& core = *place->core;
  return (core.store.control().gate.load_acquire() & 1) && !core.has_moved_by_now();  // [gate]
}

bool Session::Impl::await_growth(const Error& refusal, int64_t& until_ns) const {
  if (!book->follows_resizes() || refusal.reason != base::Reason::awaiting_growth) return false;
  if (until_ns == 0) until_ns = end_of_wait_ns(resize_wait);
  if (base::monotonic_ns() >= until_ns) return false;
  api::nap_for_resize();
  return true;
}

// A token and a rank name one grant. A resize keeps both, and puts the lease into another cell.
Lease Session::Impl::Place::find_moved(const Lease& handle) {
  auto& [asked, found] = found_leases[(handle.token.value + handle.place) % found_leases.size()];
  if (asked == handle) return found;
  asked = found = handle;
  const lease::Table& table = leases.table();
  lease::Slot slot;
  const auto holds_grant = [&](lease::Unit unit) {
    if (commit::peek_word(core->store, unit, lease::kHolder).value == 0) return false;
    slot.read(core->store, nullptr, unit);
    return slot.has_holder() && slot.lease().token == handle.token &&
           ((slot.lease().place ^ handle.place) & lease::kRankMask) == 0;
  };
  if (const auto unit = table.unit_of(handle); unit != lease::kNoUnit && holds_grant(unit))
    return found;
  for (uint64_t i = 0; i < table.count(); ++i)
    if (holds_grant(table.at(i))) return found = slot.lease();
  return found;
}

}  // namespace casbook
