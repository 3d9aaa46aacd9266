// The keys that a stored configuration may have, and that have no effect. The reader of the
// configuration accepts them with any value, and `casbook serve --check` lists them.
#pragma once

#include <array>
#include <string_view>

namespace casbook::migration {

struct DeletedKey {
  std::string_view key;     // with its table, as in "cluster.forward"
  std::string_view reason;  // a sentence without its full stop
};

inline constexpr std::array kDeletedKeys{
    DeletedKey{"arena.payments_per_day",
               "A book remembers every ID, and its daemon moves old ones to disk"},
    DeletedKey{"arena.window", "A book remembers every payment ID"},
    DeletedKey{"cluster.forward", "A follower always forwards calls to its leader"},
    DeletedKey{"journal.archive", "Every journal has an archive"},
    DeletedKey{"journal.marker_file", "The daemon chooses the place of its witness file itself"},
};

}  // namespace casbook::migration
