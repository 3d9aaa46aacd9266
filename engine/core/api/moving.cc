// Following a book to the file that has its name now.
#include <cstring>

#include <time.h>

#include "api/book_impl.h"
#include "api/forward/caller.h"
#include "api/live_resize.h"
#include "base/clock.h"
#include "base/sleep.h"

namespace casbook {

namespace {

// Returns the code by which callers learn that the book's next file is not there yet.
Code code_of_move(const api::Core& core) {
  return core.store.is_replicated() ? Code::not_leader : Code::book_closed;
}

bool is_same_book(const api::Core& old, const api::Core& next) {
  if (!old.store.is_replicated()) return api::is_continuation(old, next);
  // A daemon retires its file for one of its own; a file that was removed may be followed by any.
  return old.has_retired() ||
         (next.store.is_replicated() && next.store.replication().cluster.load_relaxed() ==
                                            old.store.replication().cluster.load_relaxed());
}

}  // namespace

// The view is handed out as a pointer only where no cluster keeps the book as of now. If the book
// moves later, view() stops using the pointer; calls that have it finish in the first file.
Book::Impl::Impl(std::shared_ptr<api::Core> shared, Use use)
    : use_(use), current_(std::move(shared)) {
  if (!current_->is_forked() && !current_->store.is_replicated()) first_ = current_;
  // [moved] Release: whoever takes the pointer sees the view.
  fast_.store_release(reinterpret_cast<uint64_t>(first_.get()));
}

Book::Impl::~Impl() {
  (void)await_own_writes();
  if (host_holder_ && current_->is_forked()) host_holder_->forget();
}

std::optional<arena::HolderName> Book::Impl::host_holder() {
  const std::lock_guard lock(mutex_);
  if (!host_holder_) {
    auto holder = std::make_unique<arena::HostHolder>();
    if (!holder->open(*current_->mapping)) return std::nullopt;
    host_holder_ = std::move(holder);
  }
  return host_holder_->name();
}

Result<void> Book::Impl::follow_the_name() {
  const arena::Mapping& mapping = *current_->mapping;
  if (current_->is_forked() || !current_->has_moved()) return {};
  if (!current_->has_successor() || !(current_->store.is_replicated() || follows_resizes()))
    return Code::book_moved;
  const auto rebuilding = [this] {
    return Error{code_of_move(*current_), false, 0, 0, "the daemon is rebuilding the book's file"};
  };
  if (mapping.name().holds() || is_pinned()) return rebuilding();
  const std::string& path = mapping.path();
  const auto* bytes = reinterpret_cast<const char*>(mapping.header().book_name);
  const std::string name(bytes, strnlen(bytes, kBookNameBytesMax));
  auto moved = api::open_core(path.substr(0, path.rfind('/')), name, mapping.access());
  if (!moved && moved.error().code == Code::book_missing) return rebuilding();
  if (!moved) return moved.error();
  if (!is_same_book(*current_, **moved)) return Code::book_moved;
  current_ = std::move(*moved);
  fast_.store_relaxed(0);  // a stale pointer leads to a retired view, and so to the mutex
  return {};
}

Book::Impl::View Book::Impl::view_slow() { return View(share()); }

std::shared_ptr<api::Core> Book::Impl::share() {
  const std::lock_guard lock(mutex_);
  const Result<void> followed = follow_the_name();
  // While the daemon builds the next file, the old one is still read.
  if (!current_->is_forked())
    current_->is_stranded.store_relaxed(!followed &&
                                        followed.error().code != code_of_move(*current_));
  return current_;
}

// Progress: another round means that the file retired. The next one may not be there yet.
Result<void> Book::Impl::wait(Position position, Level level, std::chrono::milliseconds timeout) {
  constexpr int64_t kMovePollNs = 1'000'000;
  const int64_t began = base::monotonic_ns();
  const auto left = [&] {
    const auto passed = std::chrono::nanoseconds(base::monotonic_ns() - began);
    return timeout - std::chrono::duration_cast<std::chrono::milliseconds>(passed);
  };
  for (;;) {
    const auto core = share();
    if (core->is_forked()) return Code::forked;
    // Reads wait for such a position by themselves.
    if (position.value <= own_write_.load_relaxed() && api::is_committed_ahead(*core, position)) return {};
    auto reached = api::wait(*core, position, level, left());
    if (reached || reached.error().code != Code::book_moved || core->is_lost()) return reached;
    if (left().count() <= 0) return Code::outcome_unknown;
    base::sleep_ns(kMovePollNs);
  }
}

Result<std::shared_ptr<api::Core>> Book::Impl::share_current() {
  const std::lock_guard lock(mutex_);
  if (auto followed = follow_the_name(); !followed) return followed.error();
  return current_;
}

}  // namespace casbook
