// What the threads of one process share of a book's IDs on disk. Threads that change it at the same
// time may undo each other's change, which only costs opening the files again.
#pragma once

#include <memory>

#include "arena/arena.h"
#include "book/spill/filter_file.h"

namespace casbook::book {

class OpenRuns;

struct SharedSpill {
  std::shared_ptr<const FilterFile> filter{};
  // Runs stay open only while they have an owner, which also closes them in time.
  std::weak_ptr<OpenRuns> runs{};

  // Neither of these waits. If another thread is in the way, they return or change nothing.
  static SharedSpill of(const arena::Mapping& mapping) {
    const auto shared = std::static_pointer_cast<const SharedSpill>(mapping.id_filter().try_get());
    return shared ? *shared : SharedSpill{};
  }
  void offer_to(const arena::Mapping& mapping) const {
    mapping.id_filter().offer(std::make_shared<const SharedSpill>(*this));
  }
};

}  // namespace casbook::book
