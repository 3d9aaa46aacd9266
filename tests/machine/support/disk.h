// A real directory tree in memory, together with a record of what a loss of power would leave of
// it.
//
// file_calls.cc reports every call below the root, so the engine's real file code runs. Each
// directory loses and reorders its unsynced changes by itself, and each file drops and tears its
// unsynced sectors, by the rules of support/faulty_storage.h.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "support/faulty_storage.h"

namespace casbook::machine {

using test::Operation;

// A file or a directory. The latter has no content.
using Inode = std::shared_ptr<test::UnsyncedFile>;

class Disk {
 public:
  // Creates the directory `root`.
  explicit Disk(std::string root);
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  const std::string& root() const { return root_; }

  // Called before each operation, with the path below the root. It may wait, and returns 0 or the
  // errno with which the operation fails.
  std::function<int(Operation, const std::string& path)> before = [](const auto&...) { return 0; };
  // Called before each sync that has something to sync, with a name for that kind of sync, such as
  // "ids: rename spill.new". If it returns false, the sync succeeds but has no effect.
  std::function<bool(const std::string& kind)> honours_sync = [](const auto&...) { return true; };

  // Replaces the real files by what has survived. Precondition: no living process has one open.
  void lose_power();
  // Both act on the medium, so no sync is needed.
  void flip_bit(const std::string& path, uint64_t bit);
  void erase(const std::string& path);
  // Makes reads of that block fail with EIO, until it is written again.
  void spoil_block(const std::string& path, uint64_t block);
  bool has_bad_block(const Inode& file, uint64_t offset, uint64_t bytes) const;
  // Until posix_fadvise() evicts one of these files, only direct reads meet its bad blocks.
  std::set<Inode> cached_files;

  // The rest is for file_calls.cc. Paths are absolute and normal.
  static Disk* find(const std::string& path);
  Inode look_up(const std::string& path);
  bool is_directory(const Inode& inode) const { return directories_.contains(inode); }
  void add_name(const std::string& path, const Inode& inode);
  void add_directory(const std::string& path);
  void remove_name(const std::string& path);
  void rename(const std::string& from, const std::string& to);
  void write(const Inode& file, uint64_t offset, std::span<const std::byte> bytes);
  void allocate(const Inode& file, uint64_t bytes) { file->allocate(bytes, ++stamps_); }
  void sync(const Inode& inode, const std::string& path);
  void fail_sync(const Inode& inode);
  void drop_cache(const Inode& file);
  // The real file stands for the page cache, which keeps what a failed sync has lost. This corrects
  // `bytes`, which were read from it, if Linux would have read them from the disk.
  void correct_read(const Inode& file, bool is_direct, uint64_t offset,
                    std::span<std::byte> bytes) const;

 private:
  test::FaultyDisk& parent_of(const std::string& path);
  void write_out(const Inode& inode, const std::string& path);

  const std::string root_;
  const Inode root_inode_ = std::make_shared<test::UnsyncedFile>();
  std::map<Inode, test::FaultyDisk> directories_;
  std::set<std::pair<Inode, uint64_t>> bad_blocks_;  // with their offsets
  // The files whose sync has failed, and whether the cache still has their pages.
  std::map<Inode, bool> failed_files_;
  test::UnsyncedFile::Stamp stamps_ = 0;
};

// Returns the last part of a path, up to its first number.
std::string name_kind(const std::string& path);

}  // namespace casbook::machine
