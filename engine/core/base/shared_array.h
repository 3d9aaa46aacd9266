// Memory that a process shares with those it forks. It outlives each of them, so what a killed one
// wrote there stays.
#pragma once

#include <cstddef>
#include <new>

#include <sys/mman.h>

namespace casbook::base {

// Zeroed. Pages are taken when they are first touched. Throws bad_alloc where the address space is
// exhausted. T has neither constructor nor destructor to be run.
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
