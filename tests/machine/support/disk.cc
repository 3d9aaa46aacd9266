#include "machine/support/disk.h"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "base/assert.h"
#include "machine/support/scheduler.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

using Change = test::FaultyDisk::Change;

std::vector<Disk*> all_disks;

std::string last_part(const std::string& path) { return path.substr(path.rfind('/') + 1); }
std::string parent_path(const std::string& path) { return path.substr(0, path.rfind('/')); }

// The calls that the disk makes for itself are not recorded.
class Unrecorded {
 public:
  Unrecorded() { disks_.swap(all_disks); }
  ~Unrecorded() { disks_.swap(all_disks); }

 private:
  std::vector<Disk*> disks_;
};

std::vector<std::byte> read_content(const test::UnsyncedFile& file) {
  std::vector<std::byte> content(file.bytes());
  file.read(0, content);
  return content;
}

}  // namespace

std::string name_kind(const std::string& path) {
  const std::string name = last_part(path);
  const std::string stem = name.substr(0, name.find_first_of("0123456789"));
  return stem + (stem == name ? "" : "N");
}

Disk::Disk(std::string root) : root_(std::move(root)) {
  std::filesystem::create_directories(root_);
  directories_.try_emplace(root_inode_, 0);
  all_disks.push_back(this);
}

Disk::~Disk() { std::erase(all_disks, this); }

Disk* Disk::find(const std::string& path) {
  for (Disk* disk : all_disks)
    if (path.starts_with(disk->root_)) return disk;
  return nullptr;
}

test::FaultyDisk& Disk::parent_of(const std::string& path) {
  return directories_.at(look_up(parent_path(path)));
}

Inode Disk::look_up(const std::string& path) {
  if (path == root_) return root_inode_;
  const auto& names = parent_of(path).names;
  const auto found = names.find(last_part(path));
  return found == names.end() ? nullptr : found->second;
}

void Disk::add_name(const std::string& path, const Inode& inode) {
  test::FaultyDisk& parent = parent_of(path);
  parent.names[last_part(path)] = inode;
  parent.unsynced.push_back({Change::create, last_part(path), {}, inode});
}

void Disk::add_directory(const std::string& path) {
  const auto inode = std::make_shared<test::UnsyncedFile>();
  directories_.try_emplace(inode, 0);
  add_name(path, inode);
}

void Disk::remove_name(const std::string& path) {
  test::FaultyDisk& parent = parent_of(path);
  parent.unsynced.push_back({Change::remove, last_part(path), {}, look_up(path)});
  parent.names.erase(last_part(path));
}

void Disk::rename(const std::string& from, const std::string& to) {
  const Inode inode = look_up(from);
  if (inode == look_up(to)) return;  // as rename(2) does with two links to one file
  test::FaultyDisk& parent = parent_of(from);
  if (&parent != &parent_of(to)) {
    remove_name(from);
    add_name(to, inode);
    return;
  }
  parent.names.erase(last_part(from));
  parent.names[last_part(to)] = inode;
  parent.unsynced.push_back({Change::rename, last_part(from), last_part(to), inode});
}

// Zeros over zeros are left out, because a new segment has megabytes of them.
void Disk::write(const Inode& file, uint64_t offset, std::span<const std::byte> bytes) {
  constexpr uint64_t kSector = journal::kSectorBytes;
  CASBOOK_ASSERT(offset % kSector == 0);
  bad_blocks_.erase(bad_blocks_.lower_bound({file, offset}),
                    bad_blocks_.lower_bound({file, offset + bytes.size()}));
  std::vector<std::byte> sectors((bytes.size() + kSector - 1) / kSector * kSector);
  allocate(file, offset + sectors.size());
  file->read(offset, sectors);
  const bool is_zero =
      bytes[0] == std::byte{} && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0;
  if (is_zero && std::memcmp(bytes.data(), sectors.data(), bytes.size()) == 0) return;
  std::ranges::copy(bytes, sectors.begin());
  file->write(offset, sectors, ++stamps_);
}

void Disk::sync(const Inode& inode, const std::string& path) {
  if (!is_directory(inode)) {
    if (honours_sync(name_kind(parent_path(path)) + ": write " + name_kind(path)))
      inode->sync(stamps_);
    return;
  }
  test::FaultyDisk& directory = directories_.at(inode);
  if (directory.unsynced.empty()) return;
  const auto& last = directory.unsynced.back();
  constexpr const char* kVerbs[] = {": create ", ": rename ", ": remove "};
  if (!honours_sync(name_kind(path) + kVerbs[static_cast<int>(last.change)] + name_kind(last.name)))
    return;
  directory.durable_names = directory.names;
  directory.unsynced.clear();
}

void Disk::fail_sync(const Inode& inode) {
  inode->fail_sync(scheduler().random());
  if (!is_directory(inode)) failed_files_[inode] = true;
}

void Disk::drop_cache(const Inode& file) {
  cached_files.erase(file);
  if (failed_files_.contains(file)) failed_files_[file] = false;
}

void Disk::correct_read(const Inode& file, bool is_direct, uint64_t offset,
                        std::span<std::byte> bytes) const {
  const auto failed = failed_files_.find(file);
  if (failed == failed_files_.end() || (failed->second && !is_direct)) return;
  CASBOOK_ASSERT(offset + bytes.size() <= file->bytes());
  file->read_past_cache(offset, bytes);
}

void Disk::write_out(const Inode& inode, const std::string& path) {
  if (!is_directory(inode)) {
    const std::vector<std::byte> content = read_content(*inode);
    std::ofstream file(path);
    file.write(reinterpret_cast<const char*>(content.data()), std::ssize(content)).flush();
    require(file.good(), "cannot write " + path);
    return;
  }
  std::filesystem::create_directory(path);
  test::FaultyDisk& directory = directories_.at(inode);
  directory.random = test::Random(scheduler().random().next());
  directory.survive();
  // The depth is that of the tree.
  for (const auto& [name, child] : directory.names)
    write_out(child, std::filesystem::path(path) / name);
}

void Disk::lose_power() {
  const Unrecorded unrecorded;
  failed_files_.clear();
  std::filesystem::remove_all(root_);
  write_out(root_inode_, root_);
}

void Disk::flip_bit(const std::string& path, uint64_t bit) {
  const Inode file = look_up(path);
  std::vector<std::byte> content = read_content(*file);
  std::byte& byte = content.at(bit / 8);
  byte ^= std::byte{1} << bit % 8;
  *file = test::UnsyncedFile(content);
  std::fstream(path).seekp(static_cast<std::streamoff>(bit / 8)).put(static_cast<char>(byte));
}

void Disk::spoil_block(const std::string& path, uint64_t block) {
  const Inode file = look_up(path);
  CASBOOK_ASSERT(file && block * journal::kBlockBytes < file->bytes());
  bad_blocks_.emplace(file, block * journal::kBlockBytes);
}

bool Disk::has_bad_block(const Inode& file, uint64_t offset, uint64_t bytes) const {
  return bad_blocks_.lower_bound({file, offset - offset % journal::kBlockBytes}) !=
         bad_blocks_.lower_bound({file, offset + bytes});
}

void Disk::erase(const std::string& path) {
  const Unrecorded unrecorded;
  std::filesystem::remove_all(path);
  test::FaultyDisk& parent = parent_of(path);
  const std::string name = last_part(path);
  parent.names.erase(name);
  parent.durable_names.erase(name);
  std::erase_if(parent.unsynced, [&](const auto& change) { return change.name == name; });
  const auto is_orphan = [](const auto& directory) { return directory.first.use_count() == 1; };
  while (std::erase_if(directories_, is_orphan) != 0) continue;
}

}  // namespace casbook::machine
