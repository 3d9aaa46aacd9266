// What the processes of `apply` share beside the book. It is made before the first fork, so it
// outlives a killed worker, and its successor knows what was answered.
//
// Every word has one writer at a time: a worker's successor is forked after it was reaped.
#pragma once

#include <casbook/types.h>

#include "base/atomic.h"
#include "base/shared_array.h"
#include "files/formats/spool.h"

namespace casbook::files {

using base::SharedArray;

// A worker answers its steps in order.
struct ShareProgress {
  uint64_t offset;  // in the plan's spool: its steps that end up to here are answered
  uint64_t executed, replayed, refused;  // rows
  Position position;                     // the latest of those answers
  uint64_t refusal_bytes;                // of its file; what stands behind was never noted
};

// An item of a worker's file of refusals; the detail follows.
struct RefusalHead {
  uint64_t step_end, code;
};

class alignas(64) WorkerBoard {
 public:
  ShareProgress progress() const { return slots_[turn() % 2]; }
  // A kill leaves the former progress or this one.
  void note(const ShareProgress& progress) {
    const uint64_t next = turn() + 1;
    slots_[next % 2] = progress;
    turn_.store_release(next);  // [row-answer] The slot is whole before it counts.
    answered.store_relaxed(progress.executed + progress.replayed + progress.refused);
  }

  base::AtomicU64 answered;  // rows; relaxed: a count to be shown
  base::AtomicU64 failure;   // the code of what ended the worker; relaxed: read after it was reaped
  base::AtomicU64 has_sent;  // the book took a row, which may be unanswered all the same; likewise

 private:
  // [row-answer]
  uint64_t turn() const { return turn_.load_acquire(); }

  base::AtomicU64 turn_;
  ShareProgress slots_[2];
};

struct ApplyBoard {
  explicit ApplyBoard(size_t count) : workers(count), refusals(count), control(1) {}

  struct Control {
    base::AtomicU64 stopping;     // by the parent; relaxed: workers need not see it at once
    base::AtomicU64 lost_leader;  // set to 1 by any worker; relaxed: read after they were reaped
  };
  SharedArray<WorkerBoard> workers;
  std::vector<ScratchFile> refusals;
  SharedArray<Control> control;
};

}  // namespace casbook::files
