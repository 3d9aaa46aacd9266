#include "files/formats/foreign_formats.h"

#include <algorithm>

namespace casbook::files {

namespace {

constexpr const char* kExportAgain =
    ". Export the payments as CSV or pain.001, and apply that file";
constexpr const char* kSaveAsCsv =
    ". Save the sheet as \"CSV UTF-8\" with the IDs as text, and apply that file";
constexpr const char* kPaidAlready =
    ", which lists payments that were already made. Apply the payment orders instead, as CSV or "
    "pain.001";

struct Signature {
  std::string_view begins, holds;
  const char *what, *advice;
};
constexpr Signature kSignatures[] = {
    {"PK\3\4", "xl/", "an Excel workbook (.xlsx)", kSaveAsCsv},
    {"PK\3\4", "opendocument", "an OpenDocument file (.ods)", kSaveAsCsv},
    {"PK\3\4", "", "a ZIP archive", ". Unpack it, and apply the file that it contains"},
    {"\xd0\xcf\x11\xe0", "", "an Excel workbook (.xls) or another Office file", kSaveAsCsv},
    {"%PDF-", "", "a PDF document", kExportAgain},
    {"\x28\xb5\x2f\xfd", "", "compressed with zstd", ". Use: zstdcat FILE | casbook apply BOOK -"},
    {"\3757zXZ", "", "compressed with xz", ". Use: xzcat FILE | casbook apply BOOK -"},
    {"BZh", "1AY&SY", "compressed with bzip2", ". Use: bzcat FILE | casbook apply BOOK -"},
    {"", "\n:60F:", "a bank statement (SWIFT MT940)", kPaidAlready},
    {"", "\n:60M:", "a bank statement (SWIFT MT940)", kPaidAlready},
    {"{1:", "", "a SWIFT message", kExportAgain},
    {"{", "\":", "JSON", kExportAgain},
    {"[", "\":", "JSON", kExportAgain}};

}  // namespace

std::string explain_foreign_file(std::string_view head) {
  for (const Signature& signature : kSignatures)
    if (head.starts_with(signature.begins) && head.find(signature.holds) != head.npos)
      return std::string("this is ") + signature.what + signature.advice;
  constexpr size_t kNachaSizesOffset = 34;  // records of 94 characters, ten to a block
  if (head.starts_with('1') && head.find("09410", kNachaSizesOffset) == kNachaSizesOffset)
    return std::string("this is a NACHA file (US ACH transfers)") + kExportAgain;
  if (head.find('\0') != head.npos)
    return std::string("this is binary data, not text") + kExportAgain;
  return "";
}

std::string explain_foreign_xml(std::string_view head) {
  const auto has = [&](std::string_view text) { return head.find(text) != head.npos; };
  for (const char* name : {"camt.052", "camt.054", "camt.053"})
    if (has(name))
      return std::string("this is a bank statement (ISO 20022 ") + name + ")" + kPaidAlready;
  for (const char* name : {"pain.002", "pain.008", "pacs.008"})
    if (has(name))
      return std::string("this is ISO 20022 ") + name + ", not pain.001" + kExportAgain;
  if (has("urn:schemas-microsoft-com:office"))
    return std::string("this is an Excel workbook") + kSaveAsCsv;
  return std::string("this is XML or HTML, but not a pain.001 message") + kExportAgain;
}

}  // namespace casbook::files
