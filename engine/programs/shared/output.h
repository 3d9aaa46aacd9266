// What the command prints: for people aligned text, for programs one JSON object per line.
//
// Both come from the same objects, so neither says what the other does not. Amounts, positions and
// ids are strings in them. One thread. A reader that went away (a broken pipe) is no error: what
// was to be done is done, and the exit code says how it went.
// Control characters, and those that turn the direction of writing, are escaped everywhere.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "shared/json_text.h"
#include "support/amount_text.h"
#include "support/notices.h"

namespace casbook::cli {

// To stdout. False: nobody reads any more, or it cannot be written (see finish_output()).
bool print(std::string_view text);
bool flush_output();
// At the very end. False, with a message on stderr: output was lost, and not to a broken pipe.
bool finish_output();

// To stderr: "casbook: " and the text.
void print_error(std::string_view text);
// Shows a line on the terminal at standard error until the next output. "" clears it.
void print_progress(std::string_view text);
// The same, unless anything else was printed since the last call. Another thread may call this.
void print_idle_progress(std::string_view text);

inline std::string json_line(const Json& object) { return dump_json(object) + "\n"; }
inline std::string json_line(const JsonText& object) { return object.text() + "\n"; }
// A value for people: strings bare, true as yes, null as "-", lists with commas.
std::string plain_text(const Json& value);

// One object: a JSON line, or a line "key  value" for each key.
void print_object(const Json& object, bool as_json);

enum class Align { left, right };

struct Column {
  const char* key;
  Align align = Align::left;    // right: numbers
  const char* usual = nullptr;  // people are not shown a column that has only this, or nothing
};

// Many objects: a JSON line or a CSV row each, printed at once; or a table of some of their keys,
// printed by finish(), when all widths are known.
class Table {
 public:
  Table(const std::vector<Column>& columns, bool as_json, bool as_csv = false);
  // These return false if the output is closed.
  bool add(const Json& object);
  // Builds no tree. `describe` assigns the fields to its argument, each of them once.
  bool add_row(const auto& describe) {
    if (!as_json_) return describe(*this), end_row();
    JsonText object;
    describe(object);
    return print(json_line(object));
  }
  void finish();

  // These fill the current row of a CSV file or a table. They ignore a key that has no column.
  Field<Table> operator[](std::string_view key) { return {*this, key}; }
  template <class Value>
  void set(std::string_view key, const Value& value) {
    const auto slot = std::ranges::find(slots_, key, &Slot::key);
    if (slot == slots_.end()) return;
    if constexpr (!std::same_as<Value, Json> && std::convertible_to<Value, std::string_view>)
      put_text(*slot, value);
    else
      put_value(*slot, value);
  }

 private:
  struct Slot {
    std::string_view key;
    Column column;
    std::string cell;  // of the current row
    size_t width = key.size();
    bool is_shown = !column.usual;
  };

  void put_text(Slot& slot, std::string_view text) const;
  void put_value(Slot& slot, const Json& value) const;
  bool end_row();

  std::vector<Slot> slots_;
  std::string cells_;  // that are not printed yet. In a table, a zero byte ends each.
  bool as_json_, as_csv_;
};

}  // namespace casbook::cli
