// Book's inside: the view of the book that it shares with its sessions and readers, and how that
// view moves to another file.
//
// A daemon that stops leading or resizes the book builds a new file, marks the old one as retired
// and gives the name to the new one. A call that finds its view retired attaches what has the name
// now.
//
// The view that a call works on stays mapped until the call is over: in a cluster each call holds
// it. In the first file of a single host no call counts anything, so that view stays mapped as long
// as the Book. Calls hold the later files as in a cluster.
#pragma once

#include <mutex>

#include <casbook/book.h>

#include "api/core.h"
#include "arena/host_holders.h"

namespace casbook {

namespace api {
class Caller;
class ForwardedCall;
struct CallOptions;

// Returns the holder of leases for a process that has no Book::Impl::host_holder().
inline arena::HolderName name_attachment(const Core& core) {
  return {core.attachment->ref().value, core.mapping->header().incarnation};
}
}  // namespace api

struct Book::Impl {
  enum class Use {
    // Calls wait for a single host's resize (live_resize.h), and are forwarded on a follower.
    program,
    // They do neither, and so never wait for the daemon unless they ask for a level.
    event_loop,
    // They are those of other hosts. They also stay in this file, and wait for no majority.
    forwarded_calls
  };
  explicit Impl(std::shared_ptr<api::Core> shared, Use use = Use::program);
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  bool follows_resizes() const { return use_ == Use::program; }
  bool forwards(const api::Core& core) const {
    return !core.is_forked() && core.store.is_replicated() && use_ == Use::program;
  }
  // Returns the level of a change that names none.
  Level default_level(const api::Core& core) const {
    return use_ == Use::program && !core.is_forked() ? api::best_level(core) : Level::memory;
  }
  bool is_pinned() const { return use_ == Use::forwarded_calls; }

  // What one call works on.
  class View {
   public:
    explicit View(api::Core* core) : core_(core) {}
    explicit View(std::shared_ptr<api::Core> held) : held_(std::move(held)), core_(held_.get()) {}
    api::Core& operator*() const { return *core_; }
    api::Core* operator->() const { return core_; }

   private:
    std::shared_ptr<api::Core> held_;
    api::Core* core_;
  };

  // For a call that reads: where the book is, or was until now.
  View view() {
    // [moved] Acquire: the view is complete.
    auto* const core = reinterpret_cast<api::Core*>(fast_.load_acquire());
    if (core && (core->is_forked() || !(core->has_retired() || core->store.is_replicated())))
      return View(core);
    return view_slow();
  }
  // The same, to be kept. Moves first if it has to and can.
  std::shared_ptr<api::Core> share();
  // Lets the first file be unmapped once the book has left it. Precondition: no call is running.
  void release_first_file() {
    fast_.store_relaxed(0);
    first_.reset();
  }
  // For a call that writes. Errors: not_leader, on a single host book_closed: the book is on its
  // way to another file; those of Book::attach().
  Result<std::shared_ptr<api::Core>> share_current();
  // Book::wait(), in whatever file the book is by now.
  Result<void> wait(Position position, Level level, std::chrono::milliseconds timeout);

  // A forwarded call can return before a host that rebuilds its book has the result. Reads of
  // payments, balances and leases wait for it, and so does the destructor, after which a script may
  // read with another process. Errors: wait_timeout.
  void note_own_write(Position position);
  Result<void> await_own_writes() {
    // Relaxed: a read that follows a call is ordered after it by the caller.
    return own_write_.load_relaxed() == 0 ? Result<void>() : await_own_writes_slow();
  }

  // Returns the name under which this Book holds leases in a cluster, if it can have
  // one.
  std::optional<arena::HolderName> host_holder();
  // For calls of the Book itself, which any thread may make.
  std::shared_ptr<api::Caller> borrow_caller();
  void return_caller(std::shared_ptr<api::Caller> caller);

 private:
  View view_slow();
  Result<void> await_own_writes_slow();
  // Under the mutex.
  Result<void> follow_the_name();

  const Use use_;
  // A pointer to the first file, unless a cluster keeps that or the book has left it; else 0.
  base::AtomicU64 fast_{};
  base::PrivateAtomic<uint64_t> own_write_{};  // a position, or 0; written under the mutex
  std::mutex mutex_;  // of what is below; held while another file is attached
  std::shared_ptr<api::Core> current_;
  std::shared_ptr<api::Core> first_;  // that was handed out as a pointer
  std::unique_ptr<arena::HostHolder> host_holder_;
  std::vector<std::shared_ptr<api::Caller>> idle_callers_;
};

// Between a book and its view, for the daemon and the command.
struct BookAccess {
  using Impl = Book::Impl;

  // On a single host the book stays in that file, and no call waits for a resize.
  static Book wrap(std::shared_ptr<api::Core> core) {
    return Book(std::make_shared<Book::Impl>(std::move(core), Impl::Use::event_loop));
  }
  static Book pin(std::shared_ptr<api::Core> core) {
    return Book(std::make_shared<Book::Impl>(std::move(core), Impl::Use::forwarded_calls));
  }
  static Book share(const Book& book) { return Book(book.impl_); }
  static Impl& impl_of(const Book& book) { return *book.impl_; }
  static std::shared_ptr<api::Core> core_of(const Book& book) { return book.impl_->share(); }
};

}  // namespace casbook
