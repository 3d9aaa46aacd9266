// Reads pieces of a file in order, takes them in parallel, and finishes them in order: a
// checkpoint's chunks, a journal's entries.
//
// Any thread may call fail(). Of several faults the first in the order of the file is the answer,
// of those that were seen.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include <oneapi/tbb/parallel_pipeline.h>

#include <casbook/result.h>

#include "base/atomic.h"

namespace casbook::journal {

// Runs an algorithm of oneTBB on as many threads as the system gives, if need be on this one alone.
// They are not oneTBB's own: it ends the process when one of those is refused, and keeps the others
// for good, which a daemon under a limit on tasks needs for its journal.
void run_with_helpers(size_t threads_max, const std::function<void()>& work);

template <class Piece>
class Pipeline {
 public:
  // `sequence`: of the piece, in the order of the file.
  void fail(uint64_t sequence, Error error) {
    const std::lock_guard lock(mutex_);
    failed_.store_relaxed(1);
    if (sequence > failed_sequence_) return;
    failed_sequence_ = sequence;
    error_ = std::move(error);
  }

  // Blocks until all is taken, or something failed. `read` fills one piece after the other, never
  // two at once, and returns false where there is none; it gets pieces that were filled before.
  // `take` is called by all threads. `finish` gets one piece after the other, until either of the
  // two has returned false for a piece. At most `pieces_max` are under way.
  template <class Read, class Take, class Finish>
  Result<void> run(size_t pieces_max, const Read& read, const Take& take, const Finish& finish) {
    namespace tbb = oneapi::tbb;
    using Taken = std::pair<Piece*, bool>;
    const auto read_in_order = tbb::make_filter<void, Piece*>(
        tbb::filter_mode::serial_in_order, [&](tbb::flow_control& control) -> Piece* {
          Piece* const piece = has_failed() ? nullptr : find_free();
          if (piece && read(*piece)) return piece;
          control.stop();
          return nullptr;
        });
    const auto take_at_once = tbb::make_filter<Piece*, Taken>(
        tbb::filter_mode::parallel, [&](Piece* piece) { return Taken(piece, take(*piece)); });
    bool is_unbroken = true;
    const auto finish_in_order =
        tbb::make_filter<Taken, void>(tbb::filter_mode::serial_in_order, [&](Taken taken) {
          is_unbroken = is_unbroken && taken.second && finish(*taken.first);
          const std::lock_guard lock(mutex_);
          free_.push_back(taken.first);
        });
    run_with_helpers(pieces_max, [&] {
      tbb::parallel_pipeline(pieces_max, read_in_order & take_at_once & finish_in_order);
    });
    if (has_failed()) return error_;
    return {};
  }

 private:
  // Relaxed: on the way only to stop early, and at the end all threads are done.
  bool has_failed() const { return failed_.load_relaxed() != 0; }
  Piece* find_free() {
    const std::lock_guard lock(mutex_);
    if (free_.empty()) return pieces_.emplace_back(std::make_unique<Piece>()).get();
    Piece* const piece = free_.back();
    free_.pop_back();
    return piece;
  }

  base::AtomicU64 failed_{};
  std::mutex mutex_;  // what follows
  uint64_t failed_sequence_ = UINT64_MAX;
  Error error_{};
  std::vector<std::unique_ptr<Piece>> pieces_;
  std::vector<Piece*> free_;
};

}  // namespace casbook::journal
