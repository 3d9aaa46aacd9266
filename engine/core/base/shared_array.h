// Memory that a process shares with its forked children. A child's writes survive its death.
#pragma once

#include <cstddef>
#include <new>

#include <sys/mman.h>

namespace casbook::base {

// The array starts zeroed, and its pages are allocated on first use. Throws bad_alloc if the
// address space is exhausted. No constructor or destructor of T is run.
template <class T>
class SharedArray {
 public:
  explicit SharedArray(size_t count) : count_(count) {
    void* memory = mmap(nullptr, bytes(), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) throw std::bad_alloc();
    items_ = static_cast<T*>(memory);
  }
  ~SharedArray() { munmap(items_, bytes()); }
  SharedArray(const SharedArray&) = delete;
  SharedArray& operator=(const SharedArray&) = delete;

  size_t size() const { return count_; }
  T& operator[](size_t index) const { return items_[index]; }

 private:
  size_t bytes() const { return count_ == 0 ? 1 : count_ * sizeof(T); }

  T* items_;
  size_t count_;
};

}  // namespace casbook::base
