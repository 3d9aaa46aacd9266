// The flat encoding of requests and answers. It has no names and no padding.
//
//   unsigned number, bool, enum   LEB128: seven bits in each byte, the lowest first
//   signed number, duration       the same, after the zigzag mapping 0, -1, 1, -2 ...
//   text, list, map               the count, and then the bytes, the items or the pairs
//   optional                      0, or 1 and the value
//   variant                       the index of the alternative, and its value
//   array, struct                 the members, for a struct in the order of its row in table.h
#pragma once

#include <array>
#include <boost/mp11/algorithm.hpp>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "service/requests/fields.h"

namespace casbook::service::flat {

constexpr size_t kNumberBytesMax = 10;

template <class T, template <class...> class Template>
constexpr bool kIs = false;
template <template <class...> class Template, class... Arguments>
constexpr bool kIs<Template<Arguments...>, Template> = true;

template <class T>
concept Text = std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>;

// Passes the numbers and texts of a value to the sink.
template <class Sink, class T>
void emit(Sink& sink, const T& value) {
  if constexpr (std::is_enum_v<T> || std::is_unsigned_v<T>) {
    sink.number(static_cast<uint64_t>(value));
  } else if constexpr (std::is_integral_v<T>) {
    sink.number(static_cast<uint64_t>(value) << 1 ^ (value < 0 ? UINT64_MAX : 0));
  } else if constexpr (kIs<T, std::chrono::duration>) {
    emit(sink, value.count());
  } else if constexpr (Text<T>) {
    sink.number(value.size());
    sink.bytes(value);
  } else if constexpr (kIs<T, std::optional>) {
    sink.number(value.has_value());
    if (value) emit(sink, *value);
  } else if constexpr (kIs<T, std::variant>) {
    sink.number(value.index());
    std::visit([&](const auto& chosen) { emit(sink, chosen); }, value);
  } else if constexpr (kIs<T, std::pair>) {
    emit(sink, value.first);
    emit(sink, value.second);
  } else if constexpr (requires { value.begin(); }) {
    if constexpr (!requires { std::tuple_size<T>::value; }) sink.number(value.size());
    for (const auto& item : value) emit(sink, item);
  } else if constexpr (!std::is_default_constructible_v<T>) {
    std::abort();  // It has a handle, which no bytes can stand for.
  } else if constexpr (!std::is_empty_v<T>) {
    Fields<T>::visit(value, [&](const char*, const auto& member) { emit(sink, member); });
  }
}

// Returns how many bytes the values need at most.
size_t bound(const auto&... values) {
  struct {
    size_t total = 0;
    void number(uint64_t) { total += kNumberBytesMax; }
    void bytes(std::string_view text) { total += text.size(); }
  } counter;
  (emit(counter, values), ...);
  return counter.total;
}

// Returns the end of what it has written. Precondition: `into` has room for bound() bytes.
char* write(char* into, const auto&... values) {
  struct {
    char* next;
    void number(uint64_t rest) {
      char* at = next;
      for (; rest >= 0x80; rest >>= 7) *at++ = static_cast<char>(rest | 0x80);
      *at = static_cast<char>(rest);
      next = at + 1;
    }
    void bytes(std::string_view text) { next += text.copy(next, text.size()); }
  } writer{into};
  (emit(writer, values), ...);
  return writer.next;
}

// If it throws, `into` is unchanged.
void append(std::string& into, const auto&... values) {
  const size_t start = into.size();
  into.resize_and_overwrite(start + bound(values...), [&](char* bytes, size_t) {
    return static_cast<size_t>(write(bytes + start, values...) - bytes);
  });
}

std::string encode(const auto&... values) {
  std::string bytes;
  append(bytes, values...);
  return bytes;
}

// Reads values from bytes that it does not trust. It reuses the memory that a value already has,
// and allocates only for items that it has read. A string_view refers to the bytes.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  // Returns false if these or earlier bytes were malformed. The values are then arbitrary.
  [[nodiscard]] bool read(auto&... values) {
    (take(values), ...);
    return is_sound_;
  }
  // Also fails if any bytes are left.
  [[nodiscard]] bool read_last(auto&... values) { return read(values...) && rest_.empty(); }
  std::string_view rest() const { return rest_; }

 private:
  uint64_t fail() {
    is_sound_ = false;
    rest_ = {};
    return 0;
  }

  uint64_t take_number(uint64_t max) {
    uint64_t number = 0;
    for (size_t i = 0; i < kNumberBytesMax && i < rest_.size(); ++i) {
      const auto byte = static_cast<uint8_t>(rest_[i]);
      number |= uint64_t{byte & 0x7fU} << 7 * i;
      if (byte >= 0x80) continue;
      const bool overflows = i == kNumberBytesMax - 1 && byte > 1;
      rest_.remove_prefix(i + 1);
      return overflows || number > max ? fail() : number;
    }
    return fail();
  }

  // Each item has at least one byte.
  size_t take_count() {
    const uint64_t count = take_number(UINT32_MAX);
    return count > rest_.size() ? fail() : count;
  }

  template <class... Alternatives>
  void take_variant(std::variant<Alternatives...>& value) {
    constexpr size_t kCount = sizeof...(Alternatives);
    boost::mp11::mp_with_index<kCount>(take_number(kCount - 1), [&](auto index) {
      using Chosen = std::variant_alternative_t<index, std::variant<Alternatives...>>;
      if constexpr (!std::is_default_constructible_v<Chosen>)
        fail();  // It has a handle, which no bytes can stand for.
      else
        take(value.index() == index ? std::get<index>(value) : value.template emplace<index>());
    });
  }

  template <class T>
  void take(T& value) {
    if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(take_number(static_cast<uint64_t>(LastValue<T>::kValue)));
    } else if constexpr (std::is_unsigned_v<T>) {
      value = static_cast<T>(take_number(std::numeric_limits<T>::max()));
    } else if constexpr (std::is_integral_v<T>) {
      const uint64_t zigzag = take_number(std::numeric_limits<std::make_unsigned_t<T>>::max());
      value = static_cast<T>(zigzag >> 1 ^ (0 - (zigzag & 1)));
    } else if constexpr (kIs<T, std::chrono::duration>) {
      typename T::rep count = 0;
      take(count);
      value = T(count);
    } else if constexpr (Text<T>) {
      const size_t size = take_count();
      if (size != 0 || !value.empty()) value = rest_.substr(0, size);
      rest_.remove_prefix(size);
    } else if constexpr (kIs<T, std::optional>) {
      take_number(1) == 0 ? value.reset() : take(value ? *value : value.emplace());
    } else if constexpr (kIs<T, std::variant>) {
      take_variant(value);
    } else if constexpr (kIs<T, std::pair>) {
      take(value.first);
      take(value.second);
    } else if constexpr (kIs<T, std::vector>) {
      const size_t count = take_count();
      if (count < value.size()) value.resize(count);
      for (size_t i = 0; i < count && is_sound_; ++i)
        take(i < value.size() ? value[i] : value.emplace_back());
    } else if constexpr (kIs<T, std::map>) {
      value.clear();
      std::pair<typename T::key_type, typename T::mapped_type> item;
      for (size_t left = take_count(); left != 0 && read(item); --left) value.insert(item);
    } else if constexpr (requires { value.begin(); }) {
      for (auto& item : value) take(item);
    } else if constexpr (!std::is_empty_v<T>) {
      Fields<T>::visit(value, [this](const char*, auto& member) { this->take(member); });
    }
  }

  std::string_view rest_;
  bool is_sound_ = true;
};

}  // namespace casbook::service::flat
