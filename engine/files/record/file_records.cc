#include "files/record/file_records.h"

#include <cstring>

#include <zstd.h>

#include "api/book_impl.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "book/accounts/slot_table.h"
#include "book/ids/file_payment_ids.h"

namespace casbook::files {

namespace {

constexpr uint64_t kBlobPieceBytes = 1 << 20;
constexpr size_t kKeysInFilterBlock = 16;

Error damaged_record() {
  return base::error_of(Code::damaged, "the book's record of payment files is malformed");
}

// The filter of money keys is a Bloom filter with all bits of a key in one block, so a key costs
// one read. About one in ten million other keys passes it.
bool visit_filter_bits(uint64_t key, const auto& visit) {
  constexpr int kBitsOfKey = 16;
  for (int i = 0; i < kBitsOfKey; ++i) {
    key = (key ^ key >> 32) * 0x9e3779b97f4a7c15;
    const uint64_t bit = base::reduce(key, 8 * book::kFileBlockBytes);
    if (!visit(bit / 8, static_cast<char>(1 << bit % 8))) return false;
  }
  return true;
}

bool belongs_to(uint64_t tag, const FileEntry& entry) {
  return tag == book::kCatalogSeries || tag == entry.tag || tag == entry.content;
}

}  // namespace

bool is_sharded(const client::CommandBook& book) {
  return book.local() &&
         book::SlotTable(BookAccess::core_of(*book.local())->store).head().is_member();
}

uint64_t tag_of_table(std::string_view name) {
  return book::tag_of_file(std::string(1, '\0').append(name));
}

Error refuse_superseded(const std::string& name, uint64_t version, const char* remedy) {
  return base::error_of(Code::payment_conflict,
                        "this order is superseded: version " + std::to_string(version) + " of " +
                            base::quoted(name) + " does not have it. " + remedy);
}

Result<Blob> FileRecords::write_blob(std::string_view bytes, std::string_view raw_blocks) {
  constexpr std::string_view kSkippableFrame{"\x50\x2a\x4d\x18\0\0\0\0", 8};
  if (bytes.size() > book::kBlobBytesMax) return base::bad_argument("FILE: expected fewer payers");
  std::string small(ZSTD_compressBound(bytes.size()), '\0');
  const size_t size = ZSTD_compress(small.data(), small.size(), bytes.data(), bytes.size(), 1);
  CASBOOK_ASSERT(!ZSTD_isError(size));
  small.resize(size);
  if (!raw_blocks.empty()) {
    CASBOOK_ASSERT(size + kSkippableFrame.size() <= book::kFileBlockBytes);
    std::string skipped(book::kFileBlockBytes - size - kSkippableFrame.size(), '\0');
    small += kSkippableFrame.substr(0, sizeof(uint32_t));
    Spool::frame(skipped.append(raw_blocks), small);
  }
  // Progress: a conflict means that the series has a stray block, and the padding gives another.
  for (;; small += kSkippableFrame) {
    const Blob blob{base::hash_bytes(small.data(), small.size()), small.size()};
    if (std::ranges::count(stored_, blob.series, &Blob::series) > 0) return blob;
    std::string blocks = small;
    blocks.resize(book::count_blocks(blob.bytes) * book::kFileBlockBytes);
    const auto written = book_.write_file_blocks({blob.series}, blocks);
    if (written) return blob;
    if (written.error().code != Code::payment_conflict) return written.error();
  }
}

Result<std::optional<std::string>> FileRecords::read_blob(const Blob& blob) {
  const auto blocks = book_.read_file_blocks({blob.series}, book::count_blocks(blob.bytes));
  if (!blocks) return blocks.error();
  auto small = book::join_blob(*blocks, blob.series, blob.bytes);
  if (!small) return small;
  const uint64_t size = ZSTD_getFrameContentSize(small->data(), small->size());
  std::optional<std::string> bytes;
  if (size > book::kBlobBytesMax) return bytes;
  bytes.emplace(size, '\0');
  if (ZSTD_decompress(bytes->data(), size, small->data(), small->size()) != size) bytes.reset();
  return bytes;
}

Result<void> FileRecords::store(const Spool& items, std::vector<Blob>& into) {
  into.clear();
  for (uint64_t offset = 0; offset < items.bytes(); offset += kBlobPieceBytes) {
    show_progress("recording", offset, items.bytes());
    std::string piece(std::min(kBlobPieceBytes, items.bytes() - offset), '\0');
    const auto read = items.file().read(offset, std::as_writable_bytes(std::span(piece)));
    const auto blob = read ? write_blob(piece) : read.error();
    if (!blob) return blob.error();
    into.push_back(*blob);
  }
  return {};
}

Result<void> FileRecords::store_money_filter(std::span<const uint64_t> keys, FileEntry& entry) {
  const size_t count = keys.size() / kKeysInFilterBlock + 1;
  std::string filter(count * book::kFileBlockBytes, '\0');
  for (const uint64_t key : keys) {
    char* const block = &filter[base::reduce(key, count) * book::kFileBlockBytes];
    visit_filter_bits(key, [&](size_t byte, char mask) { return (block[byte] |= mask) != 0; });
  }
  const auto blob = write_blob("", filter);
  if (!blob) return blob.error();
  entry.money_filter = {blob->series, filter.size()};
  return {};
}

Result<bool> FileRecords::may_have_keys(const FileEntry& entry, std::span<const uint64_t> keys) {
  const uint64_t count = entry.money_filter.bytes / book::kFileBlockBytes;
  if (count == 0) return true;
  const bool reads_all = count <= 2 * keys.size();
  Result<std::vector<book::FileBlock>> blocks = std::vector<book::FileBlock>();
  for (const uint64_t key : keys) {
    const uint64_t place = base::reduce(key, count);
    const uint64_t first = reads_all ? 0 : place;
    if (!reads_all || blocks->empty())
      blocks =
          book_.read_file_blocks({entry.money_filter.series, 1 + first}, reads_all ? count : 1);
    if (!blocks) return blocks.error();
    if (place - first >= blocks->size()) return true;
    const std::string& block = (*blocks)[place - first].bytes;
    if (visit_filter_bits(key, [&](size_t byte, char mask) { return (block[byte] & mask) != 0; }))
      return true;
  }
  return false;
}

Result<void> FileRecords::store_steps(const Spool& steps, FileEntry& entry) {
  std::vector<size_t> unread;
  for (size_t place = 0; place < entry.header.columns.size(); ++place)
    if (!entry.header.is_recorded(place)) unread.push_back(place);
  if (unread.empty()) return store(steps, entry.steps);
  const auto stripped = change_steps(steps, [&](Step& step) {
    for (PlannedRow& row : step.rows)
      for (const size_t place : unread)
        if (place < row.fields.size()) row.fields[place].clear();
  });
  return stripped ? store(*stripped, entry.steps) : stripped.error();
}

Result<void> FileRecords::store_orders(RecordedFile& file) {
  Spool steps;
  Spool states;
  Result<void> done;
  for (const Order& order : file.orders) {
    if (done && file.entry.steps.empty()) done = steps.add(order.packed);
    if (done) done = states.add(pack(order.state));
  }
  if (done) done = steps.flush();
  if (done && file.entry.steps.empty()) done = store_steps(steps, file.entry);
  if (done) done = states.flush();
  return done ? store(states, file.entry.states) : done;
}

Result<void> FileRecords::visit_items(std::span<const Blob> blobs,
                                      const std::function<bool(std::string_view)>& visit) {
  std::string bytes;
  for (const Blob& blob : blobs) {
    show_progress("reading the record", &blob - blobs.data(), blobs.size());
    const auto piece = read_blob(blob);
    if (!piece) return piece.error();
    if (!*piece) return damaged_record();
    std::string_view rest = bytes += **piece;
    for (uint32_t size = 0; rest.size() >= sizeof size; rest.remove_prefix(sizeof size + size)) {
      std::memcpy(&size, rest.data(), sizeof size);
      if (rest.size() < sizeof size + size) break;
      if (!visit(rest.substr(sizeof size, size))) return {};
    }
    bytes.erase(0, bytes.size() - rest.size());
  }
  if (!bytes.empty()) return damaged_record();
  return {};
}

Result<void> FileRecords::visit_states(const FileEntry& entry,
                                       const std::function<void(OrderState&)>& visit) {
  bool is_sound = true;
  const auto read = visit_items(entry.states, [&](std::string_view bytes) {
    OrderState state;
    is_sound = try_unpack(bytes, state) && state.status <= Status::paid;
    if (is_sound) visit(state);
    return is_sound;
  });
  return is_sound ? read : damaged_record();
}

Result<void> FileRecords::visit_steps(const FileEntry& entry, size_t count,
                                      const std::function<bool(size_t, const Step&)>& visit) {
  Step step;
  size_t place = 0;
  bool is_sound = true;
  bool wants_more = true;
  auto read = visit_items(entry.steps, [&](std::string_view bytes) {
    is_sound = place < count && try_unpack(bytes, step) && !step.rows.empty();
    wants_more = is_sound && visit(place++, step);
    return wants_more;
  });
  if (read && (!is_sound || (wants_more && place != count))) return damaged_record();
  return read;
}

Result<void> FileRecords::visit_orders(
    const FileEntry& entry, const std::function<void(const Step&, const OrderState&)>& visit) {
  std::vector<OrderState> states;
  auto read = visit_states(entry, [&](OrderState& state) { states.push_back(std::move(state)); });
  if (!read) return read;
  return visit_steps(entry, states.size(), [&](size_t place, const Step& step) {
    visit(step, states[place]);
    return true;
  });
}

Result<RecordedFile> FileRecords::read_file(const FileEntry& entry) {
  RecordedFile file{entry};
  const auto read = visit_orders(entry, [&](const Step& step, const OrderState& state) {
    file.orders.push_back({pack(step), state});
  });
  return read ? Result(std::move(file)) : read.error();
}

Result<std::vector<EntryLink>> FileRecords::read_links(uint64_t tag, uint64_t first,
                                                       uint64_t count_max) {
  const auto blocks = book_.read_file_blocks({tag, first}, count_max);
  if (!blocks) return blocks.error();
  std::vector<EntryLink> links;
  for (const book::FileBlock& block : *blocks)
    if (const auto link = book::decode_link(block.bytes))
      links.push_back({{link->blob_series, link->blob_bytes},
                       link->run,
                       link->is_end != 0,
                       block.position.lsn(),
                       link->format});
  return links;
}

// A stray block may stand behind a gap, so the link before it answers in its place.
Result<bool> FileRecords::is_written_before(uint64_t tag, uint64_t index, uint64_t lsn) {
  for (;; --index) {
    const auto blocks = book_.read_file_blocks({tag, index}, 1);
    if (!blocks) return blocks.error();
    if (blocks->empty()) return false;
    const auto link = book::decode_link(blocks->front().bytes);
    if (index == 0 || (link && book::encode_link(*link) == blocks->front().bytes))
      return blocks->front().position.lsn() < lsn;
  }
}

Result<uint64_t> FileRecords::count_entries(uint64_t tag, uint64_t before_lsn) {
  uint64_t count = 0;
  bool is_bounded = false;
  // The stride doubles until it overshoots, and halves from then on.
  for (uint64_t stride = 1; stride != 0; stride = is_bounded ? stride / 2 : stride * 2) {
    const auto is_counted = is_written_before(tag, count + stride - 1, before_lsn);
    if (!is_counted) return is_counted.error();
    if (*is_counted)
      count += stride;
    else
      is_bounded = true;
  }
  return count;
}

Result<std::optional<FileEntry>> FileRecords::read_entry(const EntryLink& link) {
  const auto bytes = read_blob(link.entry);
  if (!bytes) return bytes.error();
  if (*bytes && link.format != book::kLinkFormat)
    return base::error_of(Code::format_newer, "a later release has recorded this payment file");
  FileEntry entry;
  if (!*bytes || !try_unpack(**bytes, entry) || entry.kind > FileKind::message || entry.tag == 0)
    return std::optional<FileEntry>();
  // An entry that was carried over from another history has an LSN of that history.
  entry.seen_lsn = std::min(entry.seen_lsn, link.lsn);
  return std::optional(std::move(entry));
}

Result<std::vector<FileEntry>> FileRecords::read_entries(uint64_t tag, uint64_t first,
                                                         uint64_t count_max) {
  const auto links = read_links(tag, first, count_max);
  if (!links) return links.error();
  std::vector<FileEntry> entries;
  std::unordered_set<uint64_t> blobs;
  uint64_t latest_blob = 0;
  for (const EntryLink& link : *links) {
    // A link that is written again must not bring back an earlier version. But a short run can
    // begin and end with the same entry.
    if (!blobs.insert(link.entry.series).second && link.entry.series != latest_blob) continue;
    latest_blob = link.entry.series;
    auto entry = read_entry(link);
    // The commit does not check the blocks that follow the beginning of a blob.
    if (!entry && entry.error().code == Code::format_newer && tag != kCatalog) {
      const auto head = book_.read_file_blocks({tag}, 1);
      if (head && head->at(0).bytes.starts_with(book::kBlobMagic)) continue;
    }
    if (!entry) return entry.error();
    if (*entry && belongs_to(tag, **entry)) entries.push_back(std::move(**entry));
  }
  return entries;
}

Result<FileEntry> FileRecords::find_last_entry(
    uint64_t tag, const std::function<bool(const FileEntry&)>& is_wanted) {
  const auto count = count_entries(tag);
  if (!count) return count.error();
  for (uint64_t index = *count; index-- > 0;) {
    const auto entries = read_entries(tag, index, 1);
    if (!entries) return entries.error();
    if (!entries->empty() && is_wanted(entries->front())) return entries->front();
  }
  return FileEntry{};
}

Result<uint64_t> FileRecords::write_link(uint64_t tag, std::optional<uint64_t> index,
                                         const EntryLink& link) {
  const std::string block =
      book::encode_link({link.format, link.entry.series, link.entry.bytes, link.run, link.is_end});
  const auto count = index ? Result(*index) : count_entries(tag);
  if (!count) return count.error();
  // Progress: a conflict means that the place has another run's link, or a stray block.
  for (uint64_t next = *count;; ++next) {
    const auto written = book_.write_file_blocks({tag, next}, block);
    if (written) return next + 1;
    if (written.error().code != Code::payment_conflict) return written.error();
    if (!index) continue;
    const auto rival = read_entries(tag, next, 1);
    if (!rival || !rival->empty()) return rival ? written.error() : rival.error();
  }
}

Result<uint64_t> FileRecords::append(const FileEntry& entry, std::optional<uint64_t> count,
                                     EntryLink link) {
  const auto blob = write_blob(pack(entry));
  if (!blob) return blob.error();
  link.entry = *blob;
  auto new_count = write_link(entry.tag, count, link);
  auto written = new_count ? write_link(kCatalog, {}, link) : new_count;
  if (!written) return written;
  if (link.is_end || entry.header.is_of_rejects) return new_count;
  written = write_link(entry.content, 0, link);
  return written || written.error().code == Code::payment_conflict ? new_count : written;
}

Result<OlderFiles> FileRecords::find_older_files(bool must_scan) {
  const auto links = read_links(book::kOlderFilesSeries, 0, UINT64_MAX);
  if (!links && !is_without_records(links.error())) return links.error();
  OlderFiles older;
  for (size_t i = 0; links && i < links->size() && !older.is_stored; ++i) {
    const auto bytes = read_blob((*links)[i].entry);
    if (!bytes) return bytes.error();
    if (!*bytes) continue;
    older = {{}, (*links)[i].lsn};
    Unpacker read{**bytes};
    while (read.is_sound && !read.rest.empty()) {
      // Releases up to 0.5 stored whole tags.
      const book::ShortTag tag = book::shorten_tag(read.take_number());
      uint64_t& first_lsn = older.tags.try_emplace(tag, UINT64_MAX).first->second;
      first_lsn = std::min(first_lsn, read.take_number());
    }
    older.is_stored = read.is_sound;
  }
  if (older.is_stored && !must_scan) return older;
  const auto tags = book_.peek(service::ListFileTags{});
  return tags ? Result(OlderFiles{*tags, UINT64_MAX, older.is_stored}) : tags.error();
}

Result<void> FileRecords::store_older_files(const OlderFiles& older) {
  if (older.is_stored) return {};
  std::string bytes;
  for (const auto& [tag, lsn] : older.tags) Packer{bytes}(uint64_t{tag}, lsn);
  const auto blob = write_blob(bytes);
  const auto written = blob ? write_link(book::kOlderFilesSeries, {}, {*blob}) : blob.error();
  return written ? Result<void>() : written.error();
}

Result<bool> FileRecords::is_marked_unrecorded(uint64_t tag) {
  auto marks = book_.read_file_blocks({book::kUnrecordedSeries, service::kAnyFile}, 1);
  if (marks && marks->empty()) marks = book_.read_file_blocks({book::kUnrecordedSeries, tag}, 1);
  return marks ? Result(!marks->empty()) : marks.error();
}

Result<void> FileRecords::mark_unrecorded(uint64_t tag) {
  const auto marked = book_.write_file_blocks({book::kUnrecordedSeries, tag},
                                              std::string(book::kFileBlockBytes, '\0'));
  // Any block in that place is a mark.
  const bool is_marked = marked || marked.error().code == Code::payment_conflict;
  return is_marked || is_without_records(marked.error()) ? Result<void>() : marked;
}

}  // namespace casbook::files
