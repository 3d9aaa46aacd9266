// Joining a backup with what is left of a journal.
#include <gtest/gtest.h>

#include "backup/restore_source.h"
#include "support/small_book.h"

namespace casbook::test::backup_source_parts_test {
namespace {

using namespace test_support;

void note_resize(const ScratchDirectory& directory, Position after) {
  auto storage = journal::DirectoryStorage::at(directory.path());
  must(journal::write_resize_note(storage, {.after = after}));
}

TEST(SourceParts, KeepTheResizesInOrderWhenALaterPositionHasMoreDigits) {
  const std::vector resizes{Position::of(1, 10), Position::of(3, 20), Position::of(4, 30)};
  const ScratchDirectory first;
  const ScratchDirectory second;
  note_resize(first, resizes[0]);
  for (const Position after : resizes) note_resize(second, after);
  const auto source = must(backup::open_remains(first.path(), true, [](const std::string&) {}));
  must(backup::add_journal(*source, second.path()));
  std::vector<Position> joined;
  for (const journal::ResizeNote& note : source->notes) joined.push_back(note.after);
  EXPECT_EQ(joined, resizes);
}

}  // namespace
}  // namespace casbook::test::backup_source_parts_test
