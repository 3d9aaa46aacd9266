// Keeps data that grows with the input in unnamed files in TMPDIR or /var/tmp. Small amounts stay
// in memory. All errors are io_error and name the directory.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "arena/os_file.h"

namespace casbook::files {

// Gets the stage of a long run, and how much of it is done. The total is 0 if it is unknown.
inline void (*show_progress)(const char* stage, uint64_t done,
                             uint64_t total) = [](const char*, uint64_t, uint64_t) {};

// Forked processes share the file.
class ScratchFile {
 public:
  Result<void> open(bool is_small);
  bool is_open() const { return file_.is_open(); }
  Result<void> write(uint64_t offset, std::span<const std::byte> bytes) const;
  // What was never written reads as zeros.
  Result<void> read(uint64_t offset, std::span<std::byte> into) const;

 private:
  arena::OsFile file_;
};

// A sequence of byte strings, each prefixed by its length.
class Spool {
 public:
  static void frame(std::string_view item, std::string& into);

  Result<void> add(std::string_view item);
  // Makes all items readable.
  Result<void> flush();
  const ScratchFile& file() const { return file_; }
  uint64_t bytes() const { return written_; }
  bool is_small() const;

 private:
  ScratchFile file_;
  std::string pending_;
  uint64_t written_ = 0;
};

class SpoolReader {
 public:
  SpoolReader(const ScratchFile& file, uint64_t from, uint64_t to)
      : file_(file), offset_(from), end_(to) {}

  uint64_t offset() const { return offset_; }
  bool is_at_end() const { return offset_ >= end_; }
  // The result is valid until the next call. Precondition: an item remains.
  Result<std::string_view> next();

 private:
  Result<std::string_view> take(size_t bytes);

  const ScratchFile& file_;
  uint64_t offset_, end_, buffer_offset_ = 0;
  std::string buffer_;
};

// Maps strings, identified by a 128-bit hash, to three words.
class SpoolMap {
 public:
  using Value = std::array<uint64_t, 3>;

  // The first table is sized for `expected` keys.
  explicit SpoolMap(uint64_t expected = 0) : expected_(expected) {}
  Result<std::optional<Value>> find(std::string_view key);
  Result<void> put(std::string_view key, const Value& value);
  // Returns whether the key is new.
  Result<bool> insert(std::string_view key);

 private:
  struct Slot {
    uint64_t low = 0, high = 0;  // high 0: free
    Value value{};
  };
  // Uses open addressing. When a table is half full, another of 8 times its size is added.
  struct Table {
    std::vector<Slot> memory{};  // in place of the file, for a small table
    ScratchFile file;
    uint64_t slots = 0, used = 0;
  };
  struct Place {
    Table* table;
    uint64_t index;
    Slot slot;
    bool is_found;
  };
  Result<Place> locate(std::string_view key);

  const uint64_t expected_;
  std::vector<Table> tables_;
};

}  // namespace casbook::files
