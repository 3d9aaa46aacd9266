// Reads CSV as in RFC 4180. Quoted fields may contain separators, line ends and doubled quotes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::files {

// Begins the header of a rejects file.
constexpr std::string_view kRejectsHeader = "line,payment_id,reason,detail,final";

// The content under which another release may have paid a transfer of a pain.001: remittance.h.
struct OtherForm {
  std::string reference;
  std::string key;
  static void members(auto& io, auto& of) { io(of.reference, of.key); }
};

// The MsgId, PmtInfId, InstrId and EndToEndId of a transfer. They are empty in a table.
struct TransferNames {
  std::string message, batch, instruction, end_to_end;
  static void members(auto& io, auto& of) {
    io(of.message, of.batch, of.instruction, of.end_to_end);
  }
};

struct CsvRecord {
  uint64_t line = 0;  // of its first byte, from 1
  std::vector<std::string> fields;
  const char* problem = nullptr;  // why its fields are not to be trusted, if so
  bool has_line_end = false;      // the last one may lack it, and may then be cut
  bool is_in_quotes = false;      // at the end of the text
  bool is_last_field_quoted = false;
  std::vector<size_t> stray_quotes{};  // the fields that have a quote and are not quoted
  std::optional<OtherForm> other_form{};
  TransferNames names{};

  bool is_blank() const;
};

struct CsvDialect {
  char separator = ',';
  char line_end = '\n';  // with or without CR before it; or CR alone
};

// Reads the first record of `text` and returns its length in bytes. A stray quote spoils only its
// record, but an unclosed quote consumes the rest of the text.
size_t read_record(std::string_view text, CsvDialect dialect, CsvRecord& record);
CsvRecord split_line(std::string_view line, char separator);

// Leaves out the blanks, tabs and no-break spaces around a field.
std::string_view trim_blanks(std::string_view text);

inline bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; });
}

}  // namespace casbook::files
