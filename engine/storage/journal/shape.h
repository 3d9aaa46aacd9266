// What a book looks like: enough to build an empty one whose cells stand where records say.
#pragma once

#include <type_traits>

#include "arena/arena.h"

namespace casbook::journal {

// Kept in every segment and checkpoint. 512 bytes.
struct BookShape {
  arena::FixedHeader header;  // of the arena that the journal was begun with, or rebuilt last
  uint32_t owner, group, mode;
  // The mark of a restore or of a recovery: the last term that it skipped, or 0 if there was none,
  // and the last position that it kept. See maintenance/rebuild/new_incarnation.h.
  uint32_t restored_term;
  uint64_t restored_after;
  // What the nodes of a group know each other by, where that is not digest_cell_layout() of this:
  // after a resize, or a founding on a book that was there. Else 0.
  uint64_t founding_digest;

  bool is_resized() const { return founding_digest != 0; }
  bool is_restored() const { return restored_term != 0; }
  void mark_restored(uint64_t after, uint64_t last_skipped_term) {
    restored_after = after;
    restored_term = static_cast<uint32_t>(last_skipped_term);
  }
};
static_assert(sizeof(BookShape) == 512 && offsetof(BookShape, owner) == 480);
static_assert(offsetof(BookShape, restored_term) == 492 &&
              offsetof(BookShape, founding_digest) == 504);
static_assert(std::is_standard_layout_v<BookShape> && std::is_trivially_copyable_v<BookShape> &&
              std::has_unique_object_representations_v<BookShape>);

// Of a book that is there. io_error when its file cannot be looked at.
Result<BookShape> shape_of(const arena::Mapping& mapping);
// Returns the shape that this process would create the book with. Errors: bad_argument.
Result<BookShape> shape_of(const arena::CreateRequest& request);
// Returns a digest of what has to be equal in two arenas for the records of one to fit the other.
uint64_t digest_cell_layout(const arena::FixedHeader& header);
// To build such a book anew. Errors: format_newer, damaged: this program cannot.
Result<arena::CreateRequest> request_of(const BookShape& shape, const std::string& directory);

}  // namespace casbook::journal
