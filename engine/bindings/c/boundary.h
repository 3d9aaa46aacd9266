// The boundary between C and C++, which checks arguments and stores errors. Reading a failed Result
// throws BadResultAccess. Every call runs inside answer(), which catches all exceptions. Refused
// payments are common, so they are returned instead of thrown.
#pragma once

#include <algorithm>
#include <cstring>

#include <cxxabi.h>

#include <casbook/c.h>
#include <casbook/c_client.h>
#include <casbook/casbook.h>

#include "c/handle_table.h"

// NOLINTBEGIN(readability-identifier-naming): the names of C
struct casbook_book {
  std::shared_ptr<casbook::Book> book;
  casbook::bindings::HandleTable& handles;
};
struct casbook_session {
  std::shared_ptr<casbook::Book> book;
  casbook::bindings::HandleTable& handles;
  casbook::Session session;
  casbook::ChangeOptions change_options{};
};
// NOLINTEND(readability-identifier-naming)

namespace casbook::bindings {

// Both store the error as this thread's last one, and return its code.
int keep_error(const Error& error) noexcept;
int keep_current_exception() noexcept;

// Runs `work`, which returns a Result or nothing, and returns 0 or a code.
template <class Work>
int answer(Work work) {
  try {
    if constexpr (std::is_void_v<decltype(work())>)
      work();
    else if (const auto result = work(); !result)
      return keep_error(result.error());
    return CASBOOK_OK;
  } catch (const abi::__forced_unwind&) {
    throw;  // glibc aborts the process if the exception of pthread_cancel() is swallowed.
  } catch (...) {
    return keep_current_exception();
  }
}

// Throws bad_argument if `holds` is false.
void expect(bool holds, const char* argument, const char* expectation);

template <class T>
T* given(T* pointer, const char* argument) {
  expect(pointer != nullptr, argument, "a pointer that is not NULL");
  return pointer;
}

template <class T>
bool has_valid_size(const T& theirs) {
  constexpr size_t kBytesMax = 4096;
  return theirs.size >= sizeof(T) && theirs.size <= kBytesMax && theirs.size % alignof(T) == 0;
}

// Returns the size of a caller's struct, which may be that of a later release.
template <class T>
size_t size_of(const T* theirs, const char* argument) {
  expect(has_valid_size(*given(theirs, argument)), argument,
         "its member `size` to be set to the size of the struct");
  return theirs->size;
}

// Returns an element of a caller's array. A field of a later release is refused, not ignored.
template <class T>
T take(const T* theirs, const char* argument, size_t index = 0) {
  const size_t size = size_of(theirs, argument);
  const char* const bytes = reinterpret_cast<const char*>(theirs) + index * size;
  expect(std::all_of(bytes + sizeof(T), bytes + size, [](char byte) { return byte == 0; }),
         argument, "zeros in the fields that this release of the library does not know");
  T ours{};
  std::memcpy(&ours, bytes, sizeof ours);
  return ours;
}

// A caller's output struct or array. Construct it before doing any work, so that a wrong size fails
// the call before it has an effect.
template <class T>
class Out {
 public:
  Out(T* theirs, const char* argument)
      : bytes_(reinterpret_cast<char*>(theirs)), size_(theirs ? size_of(theirs, argument) : 0) {}

  void put(T ours, size_t index = 0) const {
    if (!bytes_) return;
    ours.size = static_cast<uint32_t>(size_);
    std::memcpy(std::memset(bytes_ + index * size_, 0, size_), &ours, sizeof ours);
  }

 private:
  char* const bytes_;
  const size_t size_;
};

// A caller's array for the start of a list, and its variable for the length of the whole list.
template <class T>
class OutList {
 public:
  OutList(T* theirs, uint32_t capacity, uint64_t* total, const char* argument)
      : total_(given(total, "total")),
        out_(capacity == 0 ? nullptr : given(theirs, argument), argument),
        capacity_(capacity) {}

  template <class Element, class Convert>
  void put(const std::vector<Element>& list, Convert convert) const {
    for (size_t i = 0; i < std::min(list.size(), capacity_); ++i) out_.put(convert(list[i]), i);
    *total_ = list.size();
  }

 private:
  uint64_t* const total_;
  const Out<T> out_;
  const size_t capacity_;
};

// Precondition: `field` is zeroed.
template <size_t kBytes>
void put_text(char (&field)[kBytes], std::string_view text) {
  text.copy(field, kBytes - 1);
}

inline Book& book_of(casbook_book* book) { return *given(book, "book")->book; }
inline Session& session_of(casbook_session* session) { return given(session, "session")->session; }
inline HandleTable& handles_of(casbook_book* book) { return given(book, "book")->handles; }
inline HandleTable& handles_of(casbook_session* session) {
  return given(session, "session")->handles;
}
inline ExternalId id_of(const char* text, const char* argument) {
  return *ExternalId::parse(given(text, argument));
}
inline AccountId account_id_of(const char* text) { return *AccountId::parse(given(text, "id")); }
Level level_of(const Book& book, uint32_t level);

// For calls whose C++ form cannot fail. The first throws forked, and the second also book_moved.
void throw_if_forked(const Book& book);
void throw_if_forked_or_moved(const Book& book);

}  // namespace casbook::bindings
