// Book::best_level(), of one file.
#pragma once

#include "api/core.h"
#include "log/durable.h"

namespace casbook::api {

inline Level best_level(const Core& core) {
  const bool is_kept = log::is_journaled(core.store) || core.store.is_replicated();
  return is_kept ? Level::durable : Level::memory;
}

}  // namespace casbook::api
