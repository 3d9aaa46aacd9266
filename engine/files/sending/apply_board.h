// What `apply` shares with its worker beside the book. It is made before the first fork, so it
// outlives a killed worker, whose successor then knows which steps are done.
//
// Every word has one writer at a time, because a successor is forked after the worker was reaped.
#pragma once

#include <algorithm>

#include <casbook/types.h>

#include "base/atomic.h"
#include "base/shared_array.h"
#include "files/formats/packing.h"
#include "files/formats/spool.h"

namespace casbook::files {

struct AnsweredStep {
  uint64_t steps = 0;  // of the plan, up to and including this one
  uint64_t end = 0;    // in the plan's spool
  uint64_t rows = 0;
  Position position{};  // {} if there is nothing to wait for
  bool is_replayed = false;
  Code code{};  // of a refusal
  std::string detail{};
  static void members(auto& io, auto& of) { io(of.steps, of.code, of.detail); }
};

struct SendingProgress {
  uint64_t steps, offset;       // up to which the steps have answers
  uint64_t executed, replayed;  // rows
  Position position;            // the latest of those answers
  uint64_t refusal_bytes;       // Anything after these in the file was never noted.
};

class ApplyBoard {
 public:
  // All are relaxed: they are hints, or are read after the worker was reaped.
  struct Flags {
    base::AtomicU64 stopping;  // The parent writes this one.
    base::AtomicU64 offset;
    base::AtomicU64 lost_leader;
    base::AtomicU64 has_sent;  // The book took a row, which may be unanswered all the same.
    base::AtomicU64 failure;   // the code of what ended the worker
  };

  Result<void> open(bool is_small) { return refusals_.open(is_small); }
  Flags& flags() const { return shared_[0].flags; }
  const ScratchFile& refusals() const { return refusals_; }
  SendingProgress progress() const { return shared_[0].slots[turn() % 2]; }

  // A kill leaves the former progress or the new one. Precondition: the earlier steps are noted.
  Result<void> note(const AnsweredStep& step) const {
    const uint64_t next = turn() + 1;
    SendingProgress& after = shared_[0].slots[next % 2] = progress();
    after.steps = step.steps;
    after.offset = step.end;
    after.position = std::max(after.position, step.position);
    if (step.code == Code{}) (step.is_replayed ? after.replayed : after.executed) += step.rows;
    if (step.code != Code{}) {
      std::string item;
      Spool::frame(pack(step), item);
      if (auto written = refusals_.write(after.refusal_bytes, std::as_bytes(std::span(item))); !written) return written;
      after.refusal_bytes += item.size();
    }
    shared_[0].turn.store_release(next);  // [row-answer] The slot is whole before it counts.
    flags().offset.store_relaxed(step.end);
    return {};
  }

 private:
  struct Shared {
    Flags flags;
    base::AtomicU64 turn;
    SendingProgress slots[2];
  };

  // [row-answer]
  uint64_t turn() const { return shared_[0].turn.load_acquire(); }

  base::SharedArray<Shared> shared_{1};
  ScratchFile refusals_;
};

}  // namespace casbook::files
