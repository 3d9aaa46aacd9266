// Turns structs into bytes and back, for the spool and for the book's record of files.
//
// A number is a varint. A text or a list is its length and its items, and an optional value is a
// flag and the value. A struct lists its members in `static void members(auto& io, auto& of)`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/varint.h"

namespace casbook::files {

struct Packer {
  std::string& bytes;

  void operator()(const auto&... values) { (put(values), ...); }

  void appended(const auto& value) { put(value); }

  template <class T>
  void put(const T& value) {
    if constexpr (std::is_class_v<T>) {
      T::members(*this, value);
    } else if (const auto number = static_cast<uint64_t>(value); number < 0x80) {
      bytes += static_cast<char>(number);
    } else {
      char text[base::kVarintBytesMax];
      bytes.append(text, base::put_varint(number, text) - text);
    }
  }
  void put(const std::string& text) {
    put(text.size());
    if (!text.empty()) bytes += text;
  }
  template <class T>
  void put(const std::vector<T>& items) {
    put(items.size());
    for (const T& item : items) put(item);
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }
};

// It accepts any bytes, and reads nothing outside them.
struct Unpacker {
  std::string_view rest;
  bool is_sound = true;

  void operator()(auto&... values) { (get(values), ...); }

  // Reads one of the last members of the outermost struct, which earlier releases did not write.
  void appended(auto& value) {
    value = {};
    if (!rest.empty()) get(value);
  }

  uint64_t take_number(uint64_t max = UINT64_MAX) {
    uint64_t number = rest.empty() ? 0x80 : static_cast<unsigned char>(rest[0]);
    if (number < 0x80)
      rest.remove_prefix(1);
    else
      is_sound &= base::take_varint(rest, number);
    is_sound &= number <= max;
    return is_sound ? number : 0;
  }
  template <class T>
  void get(T& value) {
    if constexpr (std::is_class_v<T>)
      T::members(*this, value);
    else
      value = static_cast<T>(take_number());
  }
  void get(std::string& text) {
    const uint64_t size = take_number();
    is_sound &= size <= rest.size();
    text.clear();
    if (size != 0) rest.remove_prefix(text.append(rest.substr(0, size)).size());
  }
  template <class T>
  void get(std::vector<T>& items) {
    items.resize(take_number(rest.size()));
    for (T& item : items) get(item);
  }
  template <class T>
  void get(std::optional<T>& value) {
    value = take_number(1) != 0 ? std::optional(T{}) : std::nullopt;
    if (value) get(*value);
  }
};

std::string pack(const auto&... values) {
  std::string bytes;
  Packer{bytes}(values...);
  return bytes;
}

// Returns whether the bytes begin with such a value. A later release may append members.
bool try_unpack(std::string_view bytes, auto& value) {
  Unpacker read{bytes};
  read(value);
  return read.is_sound;
}

}  // namespace casbook::files
