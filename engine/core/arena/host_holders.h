// Proof of life for the holders of leases on a host that forwards its calls.
//
// An attachment ends when its host rebuilds the book's file, and means nothing on another host. A
// host holder lasts as long as its Book. It locks one byte of an empty file beside the book, in the
// way of life_lock.h. A lease names the byte and the file, so only this host judges it.
#pragma once

#include "arena/life_lock.h"

namespace casbook::arena {

// What a bound lease says of its owner.
struct HolderName {
  uint64_t word = 0;         // an AttachmentRef, or the word of a host holder
  uint64_t incarnation = 0;  // of the arena, or of the file of holders
  bool operator==(const HolderName&) const = default;
};

// No attachment has this index. Below it are the pid and 26 random bits.
constexpr uint64_t kHostHolderMark = 0xfffe;
constexpr bool is_host_holder(uint64_t word) { return word >> 48 == kHostHolderMark; }
// For people only.
int64_t pid_of_host_holder(uint64_t word);

// Creates the file unless a trusted user has done so. Errors: no_permission, io_error.
Result<void> provide_holders_file(const std::string& book_path);

class HostHolder {
 public:
  // Errors: book_missing if no daemon has provided the file; no_permission, io_error.
  Result<void> open(const Mapping& mapping);
  const HolderName& name() const { return name_; }
  // In a forked child, which has no lock.
  void forget() { lock_.forget(); }

 private:
  LifeLock lock_;
  HolderName name_;
};

// One look at the file, and then any number of questions.
class HolderProbe {
 public:
  explicit HolderProbe(const Mapping& mapping);

  bool is_of_this_host(const HolderName& name) const;
  // Returns false whenever death cannot be proven.
  bool is_dead(const HolderName& name) const;

 private:
  OsFile file_;
  uint64_t incarnation_ = 0;
};

}  // namespace casbook::arena
