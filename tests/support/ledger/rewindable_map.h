// A map that can go back to its content at an earlier LSN.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "base/assert.h"

namespace casbook::test {

template <class Key, class Value>
class RewindableMap {
 public:
  const std::map<Key, Value>& all() const { return values_; }
  const Value& at(const Key& key) const { return values_.at(key); }
  // Returns null if the key is absent.
  const Value* find(const Key& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? nullptr : &found->second;
  }

  // Sets the key, or erases it if there is no value. Precondition: `lsn` does not decrease.
  void put(uint64_t lsn, const Key& key, std::optional<Value> value) {
    CASBOOK_ASSERT(undo_.empty() || undo_.back().lsn <= lsn);
    undo_.push_back({lsn, key, {}});
    if (const Value* const before = find(key)) undo_.back().before = *before;
    assign(key, std::move(value));
  }

  // Takes back all changes after `lsn`.
  void rewind(uint64_t lsn) {
    for (; !undo_.empty() && undo_.back().lsn > lsn; undo_.pop_back())
      assign(undo_.back().key, std::move(undo_.back().before));
  }

 private:
  struct Undo {
    uint64_t lsn;
    Key key;
    std::optional<Value> before;
  };

  void assign(const Key& key, std::optional<Value> value) {
    if (value)
      values_.insert_or_assign(key, std::move(*value));
    else
      values_.erase(key);
  }

  std::map<Key, Value> values_;
  std::deque<Undo> undo_;
};

}  // namespace casbook::test
