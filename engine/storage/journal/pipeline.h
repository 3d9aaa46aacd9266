// Reads the pieces of a file in order, processes them in parallel, and finishes them in order. The
// pieces are a checkpoint's chunks or a journal's entries.
//
// Any thread may call fail(). Of the reported errors, run() returns the earliest in the file.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include <oneapi/tbb/parallel_pipeline.h>

#include <casbook/result.h>

#include "base/atomic.h"

namespace casbook::journal {

// Runs a oneTBB algorithm on as many threads as can be created, or else on this one alone. It
// avoids oneTBB's own threads, because oneTBB aborts if it cannot create one and never releases
// them. A daemon with a limit on tasks needs those tasks for its journal.
void run_with_helpers(size_t threads_max, const std::function<void()>& work);

template <class Piece>
class Pipeline {
 public:
  // `sequence` is the piece's number in the file.
  void fail(uint64_t sequence, Error error) {
    const std::lock_guard lock(mutex_);
    failed_.store_relaxed(1);
    if (sequence > failed_sequence_) return;
    failed_sequence_ = sequence;
    error_ = std::move(error);
  }

  // Blocks until all pieces are done or one fails, with at most `pieces_max` in progress. `read`
  // runs serially, fills a piece that may be recycled, and returns false at the end. `take` runs in
  // parallel. `finish` runs in file order, until it or `take` has returned false for a piece.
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
  // Relaxed: it is only a hint to stop early, until all threads have been joined.
  bool has_failed() const { return failed_.load_relaxed() != 0; }
  Piece* find_free() {
    const std::lock_guard lock(mutex_);
    if (free_.empty()) return pieces_.emplace_back(std::make_unique<Piece>()).get();
    Piece* const piece = free_.back();
    free_.pop_back();
    return piece;
  }

  base::AtomicU64 failed_{};
  std::mutex mutex_;  // guards the members below
  uint64_t failed_sequence_ = UINT64_MAX;
  Error error_{};
  std::vector<std::unique_ptr<Piece>> pieces_;
  std::vector<Piece*> free_;
};

}  // namespace casbook::journal
