// Decides when a book accepts long IDs, and other features that an earlier release cannot read.
//
// That release refuses such a request as a bad argument, even if it retries a payment that was
// made. So the book needs a format that the release cannot open, and in a cluster no member may be
// running that release. Before its first such request, a book notes in a commit that this was so.
// From then on it does not matter whether the leader has met every member.
#pragma once

#include <casbook/result.h>

#include "book/layout.h"
#include "log/log_writer.h"

namespace casbook::book {

struct LaterFeature {
  const char* name;
  uint32_t format = arena::kFormatVersionExtended;  // the first that has it
};
constexpr LaterFeature kLongIds{"payment IDs of more than 40 bytes"};
constexpr LaterFeature kLongAccountIds{"account IDs of more than 40 bytes", 10};
constexpr LaterFeature kZeroAmounts{"amounts of zero", 10};
constexpr LaterFeature kSlotScopes{"payment IDs that belong to a slot", 10};

// Returns whether the book has the note for this feature, or for another of its format.
bool is_feature_enabled(const commit::Store& store, const Tables& tables, LaterFeature what);

// Writes nothing. Errors: format_older.
Result<void> check_feature(const commit::Store& store, const Tables& tables,
                           LaterFeature what = kLongIds);

// As check_feature(), and then commits the note unless the book has it. The note is one ordinary
// commit, and has no other crash windows. Further errors: those of failure_of().
Result<void> enable_feature(log::LogWriter& writer, const Tables& tables,
                            LaterFeature what = kLongIds);

// The name under which the files of release 0.1 call enable_feature().
inline Result<void> admit_long_ids(log::LogWriter& writer, const Tables& tables,
                                   LaterFeature what = kLongIds) {
  return enable_feature(writer, tables, what);
}

}  // namespace casbook::book
