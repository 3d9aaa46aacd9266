// A checkpoint as `backup` and `restore` print it.
#pragma once

#include "journal/checkpoint.h"
#include "shared/output.h"

namespace casbook::cli {

inline Json checkpoint_json(const journal::CheckpointInfo& checkpoint) {
  return {{"checkpoint", checkpoint.name},
          {"position", std::to_string(checkpoint.position.value)},
          {"bytes", checkpoint.bytes},
          {"cells", checkpoint.cells},
          {"records", checkpoint.records}};
}

}  // namespace casbook::cli
