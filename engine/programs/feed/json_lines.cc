// Writes one JSON object per line to standard output, and a position line after each batch.
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/error.h"
#include "feed/target.h"
#include "shared/output.h"

namespace casbook::feed {

namespace {

class JsonLines final : public Target {
 public:
  explicit JsonLines(const Cursor& after) : cursor_(after) {}

  Result<Cursor> open(const std::string& book_id) override {
    if (!book_id_.empty() && book_id != book_id_)
      return base::error_of(Code::foreign_journal,
                            "the book was replaced by another book with the same name");
    book_id_ = book_id;
    batch_.clear();
    return cursor_;
  }

  Result<void> begin(Position) override { return {}; }

  Result<void> write(RowKind, const RowList& rows) override {
    batch_ += rows.lines;
    return {};
  }

  Result<void> commit(const Cursor& cursor) override {
    if (cursor.position == cursor_.position) return {};
    batch_ += cli::json_line({{"type", "commit"},
                              {"position", std::to_string(cursor.position.value)},
                              {"incarnation", cursor.history.text()},
                              {"book_id", book_id_}});
    // An io_error would cause a retry, which could duplicate the part that was already written.
    if (std::fwrite(batch_.data(), batch_.size(), 1, stdout) != 1 || std::fflush(stdout) != 0)
      return base::error_of(
          Code::no_space, std::string("cannot write to standard output: ") + std::strerror(errno));
    batch_.clear();
    cursor_ = cursor;
    return {};
  }

 private:
  Cursor cursor_;
  std::string book_id_, batch_;
};

}  // namespace

std::unique_ptr<Target> make_json_lines(const Cursor& after) {
  return std::make_unique<JsonLines>(after);
}

}  // namespace casbook::feed
