// The reference of a transfer of a pain.001: its text, followed by its identifiers.
//
//   Rent for May /EREF/E2E-4711 /CREF/RF18000012345 /INV/77 /INV/78
//
// A single text or identifier is stored as it is. If the reference is too long, the text is
// shortened first. An identifier is either complete or left out.
//
// Earlier releases stored only the text and the creditor reference, or else the EndToEndId. Neither
// form may ever change, because books have stored both.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace casbook::files {

struct StoredReference {
  std::string text;
  bool is_text_shortened = false;
  std::vector<std::string> left_out{};  // identifiers
};

class Remittance {
 public:
  enum class Part { text, structured_text, creditor_reference, document_number };

  // Precondition: the value is not empty.
  void add(Part part, const std::string& value);

  // `end_to_end_id` is empty if it was not provided.
  StoredReference make_reference(const std::string& end_to_end_id) const;
  // Returns what earlier releases read. It is also part of the transfer key.
  const std::string& older_text() const { return older_text_; }
  bool is_structured() const { return is_structured_; }

 private:
  std::string text_, older_text_;
  std::vector<std::string> creditor_references_, document_numbers_;
  bool is_structured_ = false;
};

// Returns the EndToEndId that make_reference() has put after the text, or "".
std::string_view find_end_to_end_id(std::string_view reference);
// Returns what a reference has with any EndToEndId: the start of its text, and its other
// identifiers.
std::string drop_end_to_end_id(std::string_view reference);

// Collects what the references of a file have lost.
class ReferenceLosses {
 public:
  void add(uint64_t line, const StoredReference& reference);
  std::vector<std::string> list_warnings() const;

 private:
  uint64_t texts_ = 0, first_text_line_ = 0;
  uint64_t identifiers_ = 0;
  std::string first_identifiers_;
};

}  // namespace casbook::files
