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

std::string plain_text(const Json& value) {
  if (value.is_string()) return base::visible(value.get_ref<const std::string&>(), {}, true);
  if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
  if (value.is_null()) return "-";
  if (value.is_number_unsigned()) return std::to_string(value.get<uint64_t>());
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
      print(label.append(width + 2 - width_of(label), ' ') + line + "\n");
      label.clear();
    }
  }
}

Table::Table(const std::vector<Column>& columns, bool as_json, bool as_csv)
    : as_json_(as_json && !as_csv), as_csv_(as_csv) {
  for (const Column& column : columns) slots_.push_back({column.key, column, as_csv ? column.key : ""});
  if (as_csv_) end_row();
}

void Table::put_text(Slot& slot, std::string_view text) const {
  if (!as_csv_)
    slot.cell = base::visible(text, {}, true);
  else if (!text.empty())
    slot.cell = slot.column.align == Align::right ? std::string(text) : csv_cell(text);
}

void Table::put_value(Slot& slot, const Json& value) const {
  if (value.is_string()) return put_text(slot, value.get_ref<const std::string&>());
  if (!as_csv_ || !value.empty()) put_text(slot, plain_text(value));
}

bool Table::end_row() {
  for (Slot& slot : slots_) {
    if (!as_csv_ && !slot.cell.empty()) {
      slot.width = std::max(slot.width, width_of(slot.cell));
      slot.is_shown = slot.is_shown || slot.cell != slot.column.usual;
    }
    cells_.append(slot.cell) += as_csv_ ? ',' : '\0';
    slot.cell.clear();
  }
  if (!as_csv_) return true;
  cells_.back() = '\n';
  const bool is_open = print(cells_);
  cells_.clear();
  return is_open;
}

bool Table::add(const Json& object) {
  if (as_json_) return print(json_line(object));
  for (const auto& [key, value] : object.items()) set(key, value);
  return end_row();
}

void Table::finish() {
  if (cells_.empty()) return;
  std::string heading;
  for (const Slot& slot : slots_) heading += spelled(slot.key) + '\0';
  cells_.insert(0, heading);
  std::string line;
  for (const char* next = cells_.c_str(); next != std::to_address(cells_.end()); line.clear()) {
    for (const Slot& slot : slots_) {
      const std::string_view cell = next;
      next += cell.size() + 1;
      if (!slot.is_shown) continue;
      const size_t blanks = slot.width - width_of(cell);
      const size_t leading = slot.column.align == Align::right ? blanks : 0;
      line.append(leading, ' ').append(cell).append(blanks - leading + 2, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    print(line += '\n');
  }
  cells_.clear();
}

}  // namespace casbook::cli
