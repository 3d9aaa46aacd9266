// The IDs and keys of the transfers of a pain.001 and of its rejects files, as pain.h defines them.
#include <algorithm>

#include "base/hash.h"
#include "book/ids/file_payment_ids.h"
#include "files/formats/pain.h"
#include "files/formats/remittance.h"

namespace casbook::files {

std::string make_transfer_id(const PainBatch& batch, uint64_t number) {
  std::string id = batch.message_id + "/" + batch.id + "/" + std::to_string(number);
  // Earlier releases hashed what is longer, and a transfer must keep its ID.
  constexpr uint32_t kPlainIdBytesMax = 40;
  if (std::ranges::count(id, '/') == 2 && ExternalId::parse_at_most(id, kPlainIdBytesMax))
    return id;
  id = batch.message_id + '\0' + batch.id + '\0' + std::to_string(number);
  const XXH128_hash_t hash = XXH3_128bits(id.data(), id.size());
  // Use UUID version 8, because version 7 would be read as containing a time.
  return ExternalId::of_uuid((hash.high64 & ~uint64_t{0xf000}) | 0x8000,
                             hash.low64 >> 2 | uint64_t{1} << 63)
      .text();
}

bool has_chosen_id(const FileHeader& header, std::span<const std::string> fields) {
  for (size_t i = 0; i < std::min(fields.size(), header.columns.size()); ++i)
    if (!header.columns[i].part && header.columns[i].name.starts_with("payment_id"))
      return fields[i] != header.text_of(fields).payment_id;
  return false;
}

Result<std::string> TransferKeys::take(std::string_view message_id, std::string_view end_to_end_id,
                                       const OrderText& transfer) {
  std::string own = std::string(end_to_end_id).append(1, '\0').append(transfer.execution_date);
  std::string whole = own;
  for (const std::string_view part : {message_id, transfer.debit_account, transfer.credit_account,
                                      transfer.credit_bank, transfer.amount, transfer.reference})
    whole.append(1, '\0').append(part);
  const auto before = counts_.find(whole);
  if (!before) return before.error();
  const uint64_t count = before->value_or(SpoolMap::Value{})[0];
  if (auto put = counts_.put(whole, {count + 1}); !put) return put.error();
  // The second word is never 0, or the first would be read as a time.
  return std::to_string(book::tag_of_file(message_id)) + "_" +
         std::to_string(base::hash_bytes(own.data(), own.size(), count) | 1);
}

bool try_add_key_columns(FileHeader& header) {
  if (!header.is_of_rejects || header.columns.back().name != "end_to_end_id" ||
      header.columns.back().part || header.has(&OrderText::time) ||
      header.has(&OrderText::user_data))
    return false;
  header.columns.insert(header.columns.end(),
                        {{"debit_bank", &OrderText::debit_bank},
                         {"credit_bank", &OrderText::credit_bank},
                         {std::string(kTransferKeyColumn), &OrderText::user_data}});
  return true;
}

Result<void> add_key_fields(const FileHeader& header, TransferKeys& keys, CsvRecord& row) {
  const OrderText text = header.text_of(row.fields);
  const std::string_view own = row.fields.back();
  Result<std::string> key = std::string();
  const auto id = PaymentId::parse(text.payment_id);
  if (const auto message_id = id ? book::find_file_in_id(*id) : std::nullopt)
    key = keys.take(*message_id, own == text.payment_id ? "" : own, text);
  if (!key) return key.error();
  row.fields.insert(row.fields.end(), {"", "", *key});
  row.has_line_end = true;  // nothing that is paid can be cut off
  return {};
}

void add_other_form(const FileHeader& header, CsvRecord& row) {
  row.other_form.reset();
  const auto column = std::ranges::find(header.columns, "end_to_end_id", &FileColumn::name);
  if (column == header.columns.end() || row.fields.size() != header.columns.size()) return;
  const std::string& own = row.fields[column - header.columns.begin()];
  const OrderText text = header.text_of(row.fields);
  if (own == text.payment_id || text.reference.empty() || own == text.reference ||
      !find_end_to_end_id(text.reference).empty() ||
      text.user_data.find('_') == text.user_data.npos)
    return;
  Remittance remittance;
  remittance.add(Remittance::Part::text, std::string(text.reference));
  row.other_form = {remittance.make_reference(own).text, std::string(text.user_data)};
}

}  // namespace casbook::files
