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

namespace casbook {

struct Book::Impl {
  // What calls do when a single host's daemon resizes the book (live_resize.h): they wait and go on
  // in the next file, or they are refused at once and stay.
  enum class OnResize { follow, stay };
  explicit Impl(std::shared_ptr<api::Core> shared, OnResize on_resize = OnResize::follow);
  bool follows_resizes() const { return on_resize_ == OnResize::follow; }
  // Returns whether `core` is a later file than the one that was attached first.
  bool is_later_file(const api::Core& core) const {
    return core.mapping->header().incarnation != first_incarnation_;
  }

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
  // For a call that writes. Errors: not_leader, on a single host book_closed: the book is on its
  // way to another file; those of Book::attach().
  Result<std::shared_ptr<api::Core>> share_current();
  // Book::wait(), in whatever file the book is by now.
  Result<void> wait(Position position, Level level, std::chrono::milliseconds timeout);

 private:
  View view_slow();
  // Under the mutex.
  Result<void> follow_the_name();

  const OnResize on_resize_;
  const uint64_t first_incarnation_;
  // A pointer to the first file, unless a cluster keeps that or the book has left it; else 0.
  base::AtomicU64 fast_{};
  std::mutex mutex_;  // of what is below; held while another file is attached
  std::shared_ptr<api::Core> current_;
  std::shared_ptr<api::Core> first_;  // that was handed out as a pointer
};

// Between a book and its view, for the daemon and the command.
struct BookAccess {
  // On a single host the book stays in that file, and no call waits for a resize.
  static Book wrap(std::shared_ptr<api::Core> core) {
    return Book(std::make_shared<Book::Impl>(std::move(core), Book::Impl::OnResize::stay));
  }
  static std::shared_ptr<api::Core> core_of(const Book& book) { return book.impl_->share(); }
};

}  // namespace casbook
