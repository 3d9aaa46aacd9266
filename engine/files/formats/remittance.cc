#include "files/formats/remittance.h"

#include <casbook/payment.h>

#include "base/assert.h"
#include "base/quote.h"

namespace casbook::files {

namespace {

constexpr std::string_view kEndToEndTag = "/EREF/";

// The standard counts 140 characters, but the book counts bytes.
std::string shorten_to_bytes(std::string text, size_t bytes_max) {
  size_t bytes = std::min(text.size(), bytes_max);
  while (bytes > 0 && (text[bytes] & 0xc0) == 0x80) --bytes;
  text.resize(bytes);
  return text;
}

std::string join_with_blank(const std::string& first, const std::string& second) {
  return first.empty() || second.empty() ? first + second : first + " " + second;
}

}  // namespace

void Remittance::add(Part part, const std::string& value) {
  CASBOOK_ASSERT(!value.empty());
  is_structured_ |= part != Part::text;
  if (part == Part::text || part == Part::creditor_reference)
    older_text_ = shorten_to_bytes(join_with_blank(older_text_, value), kReferenceBytesMax);
  if (part == Part::creditor_reference)
    creditor_references_.push_back(value);
  else if (part == Part::document_number)
    document_numbers_.push_back(value);
  else if (text_.size() <= kReferenceBytesMax)
    text_ = join_with_blank(text_, value);
}

StoredReference Remittance::make_reference(const std::string& end_to_end_id) const {
  const size_t values = !text_.empty() + !end_to_end_id.empty() + creditor_references_.size() +
                        document_numbers_.size();
  StoredReference reference;
  std::string identifiers;
  const auto append = [&](std::string_view tag, const std::string& value) {
    const std::string longer =
        join_with_blank(identifiers, values == 1 ? value : std::string(tag) + value);
    if (longer.size() <= kReferenceBytesMax)
      identifiers = longer;
    else
      reference.left_out.push_back(value);
  };
  if (!end_to_end_id.empty()) append(kEndToEndTag, end_to_end_id);
  for (const std::string& value : creditor_references_) append("/CREF/", value);
  for (const std::string& value : document_numbers_) append("/INV/", value);
  const size_t used = identifiers.empty() ? 0 : identifiers.size() + 1;
  const std::string text =
      shorten_to_bytes(text_, kReferenceBytesMax - std::min<size_t>(used, kReferenceBytesMax));
  reference.is_text_shortened = text.size() < text_.size();
  reference.text = join_with_blank(text, identifiers);
  return reference;
}

std::string_view find_end_to_end_id(std::string_view reference) {
  const size_t tag = reference.find(kEndToEndTag);
  if (tag == reference.npos) return {};
  reference.remove_prefix(tag + kEndToEndTag.size());
  return reference.substr(0, reference.find(" /"));
}

std::string drop_end_to_end_id(std::string_view reference) {
  constexpr size_t kTextBytesMax = 64;  // An EndToEndId may displace the rest.
  std::string kept;
  for (size_t end = 0; !reference.empty(); reference.remove_prefix(end)) {
    end = std::min({reference.find("/EREF/", 1), reference.find("/CREF/", 1),
                    reference.find("/INV/", 1), reference.size()});
    const std::string_view part = reference.substr(0, end);
    if (part.starts_with("/CREF/") || part.starts_with("/INV/"))
      kept += part.substr(part.find('/', 1));
    else if (!part.starts_with(kEndToEndTag))
      kept += part.substr(0, kTextBytesMax);
  }
  return kept;
}

void ReferenceLosses::add(uint64_t line, const StoredReference& reference) {
  constexpr uint64_t kIdentifiersShown = 10;
  if (reference.is_text_shortened && texts_++ == 0) first_text_line_ = line;
  for (const std::string& identifier : reference.left_out)
    if (identifiers_++ < kIdentifiersShown)
      first_identifiers_ += (identifiers_ == 1 ? "" : ", ") + base::quoted(identifier) +
                            " in line " + std::to_string(line);
}

std::vector<std::string> ReferenceLosses::list_warnings() const {
  std::vector<std::string> warnings;
  if (texts_ > 0)
    warnings.push_back("a reference has at most 140 bytes, so the remittance text of " +
                       std::to_string(texts_) + " of the transfers is shortened, first in line " +
                       std::to_string(first_text_line_));
  if (identifiers_ > 0)
    warnings.push_back("a reference has at most 140 bytes, so " + std::to_string(identifiers_) +
                       " of the identifiers cannot be stored, beginning with " +
                       first_identifiers_ + ". Keep the file for reconciliation");
  return warnings;
}

}  // namespace casbook::files
