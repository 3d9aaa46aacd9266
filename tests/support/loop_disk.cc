#include "support/loop_disk.h"

#include <filesystem>
#include <vector>

#include <fcntl.h>
#include <sys/mount.h>

namespace casbook::test_support {

LoopDisk::LoopDisk(const std::string& folder, int mebibytes, Words mkfs, int sector_bytes)
    : image_(folder + "/image"), path_(folder + "/disk"), sector_bytes_(sector_bytes) {
  mkfs.push_back(image_);
  is_mounted_ = geteuid() == 0 &&
                run({"truncate", "-s", std::to_string(mebibytes) + "M", image_}) && run(mkfs) &&
                mount();
  if (why_not_.empty() && !is_mounted_) why_not_ = "only root can mount a disk";
}

LoopDisk::~LoopDisk() { unmount(); }

bool LoopDisk::mount() {
  std::filesystem::create_directories(path_);
  if (sector_bytes_ == 512) return is_mounted_ = run({"mount", "-o", "loop", image_, path_});
  // A device that is detached while it is mounted goes with the mount.
  const char* const script = R"sh(device=$(losetup --find --show --sector-size "$0" "$1") || exit
                                  trap 'losetup --detach "$device"' EXIT; mount "$device" "$2")sh";
  return is_mounted_ = run({"sh", "-c", script, std::to_string(sector_bytes_), image_, path_});
}

bool LoopDisk::unmount() {
  if (!is_mounted_) return true;
  is_mounted_ = false;
  return await([this] { return run({"umount", path_}); });
}

bool LoopDisk::run(const Words& words) {
  Started started("/usr/bin/env", words);
  const Ended ended = started.wait();
  if (ended.exit_code != 0) why_not_ = words[0] + ": " + ended.err;
  return ended.exit_code == 0;
}

Filler::Filler(std::string path) : path_(std::move(path)) {
  const int fd = open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  // Most of it at once, the rest by writing.
  off_t end = 0;
  for (off_t bytes = off_t{1} << 26; fd >= 0 && bytes >= 4096; bytes /= 2)
    while (fallocate(fd, 0, end, bytes) == 0) end += bytes;
  if (fd >= 0) lseek(fd, end, SEEK_SET);
  const std::vector<char> block(4096);
  // Ends when the disk is full.
  while (fd >= 0 && write(fd, block.data(), block.size()) > 0) {
  }
  if (fd >= 0) fsync(fd), close(fd);
}

void Filler::remove() {
  std::error_code ignored;
  std::filesystem::remove(path_, ignored);
}

SmallMemoryDisk::SmallMemoryDisk(int mebibytes) {
  const std::string size = "size=" + std::to_string(mebibytes) + "m";
  is_mounted_ = ::mount("tmpfs", scratch_.path().c_str(), "tmpfs", 0, size.c_str()) == 0;
}

SmallMemoryDisk::~SmallMemoryDisk() {
  if (is_mounted_) umount2(scratch_.path().c_str(), MNT_DETACH);
}

}  // namespace casbook::test_support
