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

#include <nlohmann/json.hpp>

#include "support/amount_text.h"
#include "support/notices.h"

namespace casbook::cli {

using Json = nlohmann::ordered_json;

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

// Ids may hold bytes that are no UTF-8: they are shown as U+FFFD.
std::string json_line(const Json& object);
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
  Table(std::vector<Column> columns, bool as_json, bool as_csv = false);
  // False: nobody reads any more.
  bool add(const Json& object);
  void finish();

 private:
  bool print_csv_row(const Json& object) const;
  void drop_usual_columns();

  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
  bool as_json_, as_csv_;
};

}  // namespace casbook::cli
