#include "shared/output.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <utility>

#include <pthread.h>

#include "base/visible_text.h"
#include "support/csv_cell.h"

namespace casbook::cli {

namespace {

// The first failure of a write to stdout; later ones only follow from it.
int output_failure = 0;

bool note(bool succeeded) {
  if (!succeeded && output_failure == 0) output_failure = errno;
  return output_failure == 0;
}

// The line of progress, which is cleared before any other output.
class ProgressLine {
 public:
  // A forked child must not inherit the mutex from a thread that it does not have.
  ProgressLine();

  // Shows the text, and keeps other threads from drawing until the lock is released.
  std::unique_lock<std::mutex> show(std::string_view text) {
    std::unique_lock lock(mutex_);
    is_idle_ = false;
    draw(text);
    return lock;
  }
  void show_if_idle(std::string_view text) {
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_idle_, true)) draw(text);
  }

 private:
  void draw(std::string_view text) {
    if (!is_shown_ && text.empty()) return;
    is_shown_ = !text.empty();
    std::fprintf(stderr, "\r\033[K%s", std::string(text).c_str());
  }

  std::mutex mutex_;
  bool is_shown_ = false;
  bool is_idle_ = true;
} progress_line;

ProgressLine::ProgressLine() {
  const auto unlock = [] { progress_line.mutex_.unlock(); };
  pthread_atfork([] { progress_line.mutex_.lock(); }, unlock, unlock);
}

std::string spelled(std::string_view key) {
  std::string label(key);
  std::replace(label.begin(), label.end(), '_', ' ');
  return label;
}

// Characters, not bytes: UTF-8's continuation bytes take no room.
size_t width_of(std::string_view text) {
  return static_cast<size_t>(std::count_if(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0) != 0x80;
  }));
}

std::string padded(const std::string& text, size_t width, Align align) {
  const std::string blanks(width - std::min(width, width_of(text)), ' ');
  return align == Align::right ? blanks + text : text + blanks;
}

// A list of objects takes a line for each.
std::vector<std::string> lines_of(const Json& value) {
  if (!value.is_array() || value.empty() || !value.front().is_object()) return {plain_text(value)};
  std::vector<std::string> lines;
  for (const Json& item : value) lines.push_back(plain_text(item));
  return lines;
}

}  // namespace

bool print(std::string_view text) {
  const auto lock = progress_line.show("");
  if (output_failure != 0) return false;
  return note(std::fwrite(text.data(), 1, text.size(), stdout) == text.size());
}

bool flush_output() { return output_failure == 0 && note(std::fflush(stdout) == 0); }

bool finish_output() {
  flush_output();
  if (output_failure == 0 || output_failure == EPIPE) return true;
  print_error(std::string("cannot write to standard output: ") + std::strerror(output_failure));
  return false;
}

void print_progress(std::string_view text) { progress_line.show(text); }

void print_idle_progress(std::string_view text) { progress_line.show_if_idle(text); }

void print_error(std::string_view text) {
  const auto lock = progress_line.show("");
  std::fprintf(stderr, "casbook: %s\n", base::visible(restore_letters(text)).c_str());
}

std::string json_line(const Json& object) {
  return base::visible(object.dump(-1, ' ', false, Json::error_handler_t::replace)) + "\n";
}

std::string plain_text(const Json& value) {
  if (value.is_string()) return base::visible(value.get_ref<const std::string&>(), {}, true);
  if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
  if (value.is_null()) return "-";
  if (!value.is_structured()) return value.dump();
  std::string text;
  for (const auto& [key, item] : value.items()) {
    if (!text.empty()) text += value.is_array() ? ", " : " ";
    if (value.is_object()) text += key + "=";
    text += plain_text(item);
  }
  return text.empty() ? "-" : text;
}

void print_object(const Json& object, bool as_json) {
  if (as_json) {
    print(json_line(object));
    return;
  }
  size_t width = 0;
  for (const auto& [key, value] : object.items()) width = std::max(width, key.size());
  for (const auto& [key, value] : object.items()) {
    std::string label = spelled(key);
    for (const std::string& line : lines_of(value)) {
      print(padded(label, width + 2, Align::left) + line + "\n");
      label.clear();
    }
  }
}

Table::Table(std::vector<Column> columns, bool as_json, bool as_csv)
    : columns_(std::move(columns)), as_json_(as_json), as_csv_(as_csv) {
  Json heading;
  for (const Column& column : columns_) heading[column.key] = column.key;
  if (as_csv_) print_csv_row(heading);
}

bool Table::print_csv_row(const Json& object) const {
  std::string row;
  for (const Column& column : columns_) {
    if (const auto value = object.find(column.key); value != object.end() && !value->empty()) {
      const std::string text = value->is_string() ? value->get<std::string>() : plain_text(*value);
      row += column.align == Align::right ? text : csv_cell(text);
    }
    row += &column == &columns_.back() ? '\n' : ',';
  }
  return print(row);
}

void Table::drop_usual_columns() {
  for (auto i = std::ssize(columns_); i-- > 0;) {
    const char* const usual = columns_[i].usual;
    const auto is_usual = [&](const auto& row) { return row[i].empty() || row[i] == usual; };
    if (!usual || !std::ranges::all_of(rows_, is_usual)) continue;
    columns_.erase(columns_.begin() + i);
    for (auto& row : rows_) row.erase(row.begin() + i);
  }
}

bool Table::add(const Json& object) {
  if (as_csv_) return print_csv_row(object);
  if (as_json_) return print(json_line(object));
  std::vector<std::string> row;
  for (const Column& column : columns_) {
    const auto found = object.find(column.key);
    row.push_back(found == object.end() ? "" : plain_text(*found));
  }
  rows_.push_back(std::move(row));
  return true;
}

void Table::finish() {
  if (rows_.empty()) return;
  drop_usual_columns();
  std::vector<std::string> heading;
  std::vector<size_t> widths;
  for (const Column& column : columns_) {
    heading.push_back(spelled(column.key));
    widths.push_back(heading.back().size());
  }
  for (const auto& row : rows_)
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width_of(row[i]));
  rows_.insert(rows_.begin(), std::move(heading));
  for (const auto& row : rows_) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i)
      line += (i == 0 ? "" : "  ") + padded(row[i], widths[i], columns_[i].align);
    line.erase(line.find_last_not_of(' ') + 1);
    print(line + "\n");
  }
  rows_.clear();
}

}  // namespace casbook::cli
