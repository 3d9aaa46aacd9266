#include "book/pay/file_block_check.h"

#include "base/error.h"
#include "book/file_series.h"
#include "book/link_block.h"
#include "book/withdrawal_block.h"

namespace casbook::book {

namespace {

Error refuse_blocks(const std::string& expected) {
  return base::bad_argument("blocks: expected " + expected);
}

Result<void> check_withdrawals(std::string_view bytes) {
  for (; !bytes.empty(); bytes.remove_prefix(kFileBlockBytes)) {
    const Withdrawal by = decode_withdrawals(bytes.substr(0, kFileBlockBytes)).by;
    if (by.version > UINT32_MAX || (by.version == 0) != (by.tag == 0))
      return refuse_blocks("withdrawals in this series");
  }
  return {};
}

Result<void> check_link(const commit::Store& store, const Tables& tables, std::string_view bytes) {
  const auto link = decode_link(bytes);
  if (!link || link->format != kLinkFormat || encode_link(*link) != bytes)
    return refuse_blocks("one link, or the blocks of a blob in its own series");
  const auto blocks =
      read_file_blocks(store, tables, {link->blob_series}, count_blocks(link->blob_bytes));
  if (!blocks) return blocks.error();
  if (join_blob(*blocks, link->blob_series, link->blob_bytes)) return {};
  return refuse_blocks("a link to a blob that the book has");
}

}  // namespace

Result<void> check_file_blocks(const commit::Store& store, const Tables& tables, FileBlockKey first,
                               std::string_view bytes) {
  CASBOOK_ASSERT(!bytes.empty() && bytes.size() % kFileBlockBytes == 0);
  if (first.series == kUnrecordedSeries)
    return bytes == std::string(kFileBlockBytes, '\0') ? Result<void>()
                                                       : refuse_blocks("one block of zeros");
  if (first.index != 0) {
    const auto previous = read_file_blocks(store, tables, {first.series, first.index - 1}, 1);
    if (!previous) return previous.error();
    // In a pipeline, the request with that block may have been refused, and be sent again.
    if (previous->empty())
      return base::error_of(Code::backpressure, "the series lacks the block before this one");
  }
  if (is_withdrawal_series(first.series)) return check_withdrawals(bytes);
  if (first.series >= kFirstHashedSeries) {
    if (first.index == 0 && bytes.starts_with(kBlobMagic)) return {};
    const auto head = read_file_blocks(store, tables, {first.series}, first.index == 0 ? 0 : 1);
    if (!head) return head.error();
    if (!head->empty() && head->front().bytes.starts_with(kBlobMagic)) return {};
  } else if (first.series != kCatalogSeries && first.series != kOlderFilesSeries) {
    return base::bad_argument("series: expected one that the record of files has");
  }
  return check_link(store, tables, bytes);
}

}  // namespace casbook::book
