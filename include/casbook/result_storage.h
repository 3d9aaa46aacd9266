// The content of a Result. Programs use <casbook/result.h>, and no name of this file.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <new>
#include <type_traits>
#include <variant>

namespace casbook::base {

[[noreturn, gnu::noinline]] inline void throw_missing_error() {
#ifdef __cpp_exceptions
  throw std::bad_variant_access();
#else
  std::abort();
#endif
}

// Errors are large and rare, so all places that handle one share this code.
template <class E>
struct ErrorLifetime {
  using CodeType = decltype(E::code);

  [[gnu::noinline]] static void create(void* place, CodeType code) noexcept {
    ::new (place) E{.code = code, .detail = {}};
  }
  [[gnu::noinline]] static void create(void* place, const E& error) { ::new (place) E(error); }
  [[gnu::noinline]] static void create(void* place, E&& error) noexcept {
    ::new (place) E(static_cast<E&&>(error));
  }
  [[gnu::noinline]] static void destroy(E& error) noexcept { error.~E(); }
};

// Holds a T or an E, and compiles much faster than std::variant<T, E>. It has the layout of that
// type in libstdc++, which is part of the ABI. Like it, it holds neither once a constructor of T
// has thrown during an assignment.
//
// The traits of T's constructors are evaluated here, and only once. In a constraint they would
// depend on themselves if T can be constructed from its own Result.
template <class T, class E, bool Copies = std::is_copy_constructible_v<T>,
          bool Moves = std::is_move_constructible_v<T>>
class ResultStorage {
  using Errors = ErrorLifetime<E>;

 public:
  constexpr explicit ResultStorage(T&& given) : value(static_cast<T&&>(given)), index(kValue) {}
  explicit ResultStorage(const E& given) { create_error(given); }
  explicit ResultStorage(E&& given) noexcept { create_error(static_cast<E&&>(given)); }
  explicit ResultStorage(typename Errors::CodeType code) noexcept { create_error(code); }
  ~ResultStorage() noexcept { destroy(); }

  // A move throws if moving a T does.
  // NOLINTBEGIN(performance-noexcept-move-constructor,bugprone-exception-escape)
  // clang-format off
  ResultStorage(const ResultStorage& other)
    requires Copies {
    create_from(other);
  }

  ResultStorage(ResultStorage&& other) noexcept(std::is_nothrow_move_constructible_v<T>)
    requires Moves {
    create_from(static_cast<ResultStorage&&>(other));
  }

  ResultStorage& operator=(const ResultStorage& other)
    requires Copies && std::is_copy_assignable_v<T> {
    if (this == &other) return *this;
    if (has_value() && other.has_value()) {
      value = other.value;
    } else if constexpr (Moves) {
      replace_with(ResultStorage(other));
    } else {
      replace_with(other);
    }
    return *this;
  }

  ResultStorage& operator=(ResultStorage&& other)
    noexcept(std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_assignable_v<T>)
    requires Moves && std::is_move_assignable_v<T> {
    if (has_value() && other.has_value()) {
      value = static_cast<T&&>(other.value);
    } else if (this != &other) {
      replace_with(static_cast<ResultStorage&&>(other));
    }
    return *this;
  }
  // clang-format on
  // NOLINTEND(performance-noexcept-move-constructor,bugprone-exception-escape)

  bool has_value() const { return index == kValue; }
  bool has_error() const { return index == kError; }
  const E& checked_error() const {
    if (!has_error()) throw_missing_error();
    return error;
  }

  // All fields have the same access, which a standard layout needs.
  union {
    T value;
    E error;
  };
  uint8_t index;

 private:
  static constexpr uint8_t kValue = 0;
  static constexpr uint8_t kError = 1;
  static constexpr uint8_t kNeither = 255;

  void* place() { return &error; }

  // The index is stored after the call, so that the compiler still knows it in the caller.
  template <class Source>
  void create_error(Source&& source) {
    Errors::create(place(), static_cast<Source&&>(source));
    index = kError;
  }

  void destroy() {
    if (has_value()) {
      value.~T();
    } else if (has_error()) {
      Errors::destroy(error);
    }
  }

  // Copies or moves another storage. The union must have no living member.
  template <class Storage>
  void create_from(Storage&& other) {
    const uint8_t created = other.index;
    if (created == kValue) {
      ::new (place()) T(static_cast<Storage&&>(other).value);
    } else if (created == kError) {
      Errors::create(place(), static_cast<Storage&&>(other).error);
    }
    index = created;
  }

  template <class Storage>
  void replace_with(Storage&& other) {
    destroy();
    index = kNeither;
    create_from(static_cast<Storage&&>(other));
  }
};

}  // namespace casbook::base
