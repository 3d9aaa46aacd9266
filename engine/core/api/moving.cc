// Following a book to the file that has its name now.
#include <cstring>

#include <time.h>

#include "api/book_impl.h"
#include "base/clock.h"

namespace casbook {

Book::Impl::Impl(std::shared_ptr<api::Core> shared) { set(std::move(shared)); }

// Handed out as a pointer only where no cluster keeps the book as of now. If a cluster takes it
// over later, view() stops using the pointer; calls that have it finish in the first file.
void Book::Impl::set(std::shared_ptr<api::Core> core) {
  const bool is_fast = !core->is_forked() && !core->store.is_replicated();
  current_ = std::move(core);
  if (is_fast) first_ = current_;
  // [moved] Release: whoever takes the pointer sees the view.
  fast_.store_release(is_fast ? reinterpret_cast<uint64_t>(current_.get()) : 0);
}

Result<void> Book::Impl::follow_the_name() {
  const arena::Mapping& mapping = *current_->mapping;
  if (current_->is_forked() || !current_->has_moved()) return {};
  if (!current_->store.is_replicated()) return Code::book_moved;
  if (mapping.name().holds())
    return Error{Code::not_leader, false, 0, 0, "the daemon is rebuilding the book's file"};
  const std::string& path = mapping.path();
  const auto* bytes = reinterpret_cast<const char*>(mapping.header().book_name);
  const std::string name(bytes, strnlen(bytes, kBookNameBytesMax));
  auto moved = api::open_core(path.substr(0, path.rfind('/')), name, mapping.access());
  if (!moved && moved.error().code == Code::book_missing)
    return Error{Code::not_leader, false, 0, 0, "the daemon is rebuilding the book's file"};
  if (!moved) return moved.error();
  // A daemon retires its file for one of its own; a file that was removed may be followed by any.
  const auto cluster_of = [](const api::Core& core) {
    return core.store.is_replicated() ? core.store.replication().cluster.load_relaxed() : 0;
  };
  if (!current_->has_retired() && cluster_of(**moved) != cluster_of(*current_))
    return Code::book_moved;
  set(std::move(*moved));
  return {};
}

Book::Impl::View Book::Impl::view_slow() { return View(share()); }

std::shared_ptr<api::Core> Book::Impl::share() {
  const std::lock_guard lock(mutex_);
  const Result<void> followed = follow_the_name();
  // While the daemon builds the next file, the old one is still read.
  if (!current_->is_forked())
    current_->is_stranded.store_relaxed(!followed && followed.error().code != Code::not_leader);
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
    auto reached = api::wait(*core, position, level, left());
    if (reached || reached.error().code != Code::book_moved || core->is_lost()) return reached;
    if (left().count() <= 0) return Code::outcome_unknown;
    const timespec nap{0, kMovePollNs};
    nanosleep(&nap, nullptr);
  }
}

Result<std::shared_ptr<api::Core>> Book::Impl::share_current() {
  const std::lock_guard lock(mutex_);
  if (auto followed = follow_the_name(); !followed) return followed.error();
  return current_;
}

}  // namespace casbook
