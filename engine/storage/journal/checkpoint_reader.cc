// One thread after the other reads chunks in order and checks how they follow each other; what is
// in them is checked by all threads at once, which also store the cells. Records are then applied
// in order.
#include <algorithm>
#include <array>
#include <cstring>

#include "base/assert.h"
#include "journal/cell_item.h"
#include "journal/checkpoint_format.h"
#include "journal/pipeline.h"
#include "journal/record_replay.h"
#include "journal/resize_note.h"
#include "journal/value_sum.h"
#include "log/growth.h"

namespace casbook::journal {

namespace {

// Chunks under way at once: two for each of many threads, 16 MiB of memory.
constexpr size_t kChunksUnderWay = 16;

Error error_in(const Storage& storage, const std::string& name, Code code,
               const std::string& what) {
  return {.code = code, .detail = storage.describe() + "/" + name + ": " + what};
}

bool is_zero(std::span<const std::byte> bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](std::byte b) { return b == std::byte{}; });
}

// Its memory has header and body.
struct Chunk {
  ChunkHeader header{};
  uint64_t offset = 0;
  bool is_damaged = false;
  std::vector<uint64_t> memory = std::vector<uint64_t>(kChunkBytesMax / sizeof(uint64_t));

  std::span<const uint64_t> words() const {
    return {memory.data() + sizeof(ChunkHeader) / sizeof(uint64_t),
            (header.bytes - sizeof(ChunkHeader)) / sizeof(uint64_t)};
  }
  RecordRun records() const {
    return {.words = words(), .first_lsn = header.first, .count = header.items};
  }
};

// What there is of the zeros behind a chunk.
uint64_t padding_of(const ChunkHeader& header, uint64_t bytes_there) {
  return std::min<uint64_t>(round_up_to_block(header.bytes), bytes_there) - header.bytes;
}

// Precondition: the chunk has been checked.
void add_to_sum(const Chunk& chunk, ValueSum& sum) {
  const auto kind = static_cast<ChunkKind>(chunk.header.kind);
  std::span<const uint64_t> rest = chunk.words();
  for (CellItem item; kind == ChunkKind::cells && parse_cell(rest, item);
       rest = rest.subspan(item.words()))
    sum.add_cell(item);
  while (kind == ChunkKind::records && !rest.empty()) {
    const uint32_t length = log::encoded_words(rest[1]);
    sum.add_record(rest.first(length));
    rest = rest.subspan(length);
  }
}

class CheckpointReader {
 public:
  // `cells` null: nothing is stored.
  CheckpointReader(const Storage& storage, const std::string& name, const CheckpointHeader& header,
                   std::unique_ptr<File> file, const RebuiltCells* cells)
      : storage_(storage),
        name_(name),
        header_(header),
        position_{header.position},
        file_(std::move(file)),
        map_(header.shape.header),
        cells_(cells),
        next_lsn_(header.start_lsn) {}

  // Shows `visit` each chunk in order, after it has been checked.
  using Visit = std::function<void(const Chunk&)>;
  Result<CheckpointInfo> read(const Visit& visit = {});

 private:
  void fail(Chunk& chunk, uint64_t in_chunk, const std::string& what);
  // In order. False: there are no more, or something is wrong.
  bool read_next(Chunk& chunk);
  const char* fault_in_order(const ChunkHeader& header);
  const char* fault_of_end(const Chunk& chunk) const;
  // In parallel.
  void take(Chunk& chunk);
  void take_cells(Chunk& chunk);
  void take_records(Chunk& chunk);
  const char* take_cell(const CellItem& item) const;
  // In order again. False: the records differ from the cells.
  bool apply_records(const Chunk& chunk);

  const Storage& storage_;
  const std::string& name_;
  const CheckpointHeader& header_;
  const Position position_;
  const std::unique_ptr<File> file_;
  const CellMap map_;
  const RebuiltCells* const cells_;
  // Serial.
  uint64_t offset_ = kBlockBytes;
  uint64_t next_lsn_, next_unit_ = 0;
  uint64_t cells_seen_ = 0, records_seen_ = 0;
  std::vector<uint64_t> checksums_;
  bool is_over_ = false;

  Pipeline<Chunk> pipeline_;
};

void CheckpointReader::fail(Chunk& chunk, uint64_t in_chunk, const std::string& what) {
  chunk.is_damaged = true;
  pipeline_.fail(chunk.header.sequence,
                 error_in(storage_, name_, Code::damaged,
                          "chunk " + std::to_string(chunk.header.sequence) + " at offset " +
                              std::to_string(chunk.offset) + ", byte " + std::to_string(in_chunk) +
                              " of the chunk: " + what));
}

Result<CheckpointInfo> CheckpointReader::read(const Visit& visit) {
  const auto check = [this](Chunk& chunk) {
    take(chunk);
    return !chunk.is_damaged;
  };
  const auto finish = [this, &visit](const Chunk& chunk) {
    if (visit) visit(chunk);
    return apply_records(chunk);
  };
  const auto run = pipeline_.run(
      kChunksUnderWay, [this](Chunk& chunk) { return read_next(chunk); }, check, finish);
  if (!run) return run.error();
  return CheckpointInfo{.name = name_,
                        .position = position_,
                        .bytes = file_->bytes(),
                        .cells = cells_seen_,
                        .records = records_seen_};
}

bool CheckpointReader::read_next(Chunk& chunk) {
  if (is_over_) return false;
  const uint64_t sequence = checksums_.size();
  chunk.offset = offset_;
  chunk.header = {.sequence = sequence};
  const uint64_t bytes =
      std::min(kChunkBytesMax, file_->bytes() - std::min(offset_, file_->bytes()));
  if (bytes < sizeof(ChunkHeader)) {
    pipeline_.fail(
        sequence, error_in(storage_, name_, Code::truncated,
                           "the file ends at offset " + std::to_string(offset_) + ", where chunk " +
                               std::to_string(sequence) + " should begin"));
    return false;
  }
  const auto memory = std::as_writable_bytes(std::span(chunk.memory)).first(bytes);
  if (auto got = file_->read(offset_, memory); !got) {
    pipeline_.fail(sequence, got.error());
    return false;
  }
  std::memcpy(&chunk.header, memory.data(), sizeof chunk.header);
  const char* fault = fault_in_order(chunk.header);
  if (!fault && chunk.header.bytes > bytes) fault = "the chunk extends past the end of the file";
  if (!fault && !is_zero(memory.subspan(chunk.header.bytes, padding_of(chunk.header, bytes))))
    fault = "the padding after the chunk is not zero";
  if (!fault && is_over_) fault = fault_of_end(chunk);
  if (fault) {
    chunk.header.sequence = sequence;
    fail(chunk, 0, fault);
    return false;
  }
  checksums_.push_back(chunk.header.checksum);
  offset_ += round_up_to_block(chunk.header.bytes);
  return true;
}

// Whether this chunk is the one that follows. Sets is_over_ at the end chunk.
const char* CheckpointReader::fault_in_order(const ChunkHeader& header) {
  if (header.magic != kChunkMagic) return "no chunk begins here";
  if (header.sequence != checksums_.size()) return "the chunk has the wrong sequence number";
  if (header.bytes < sizeof(ChunkHeader) || header.bytes > kChunkBytesMax ||
      header.bytes % sizeof(uint64_t) != 0 || header.items == 0)
    return "the chunk's header is inconsistent";
  switch (static_cast<ChunkKind>(header.kind)) {
    case ChunkKind::cells:
      if (header.first < next_unit_ || records_seen_ > 0) return "the cells are out of order";
      next_unit_ = header.first + 1;
      cells_seen_ += header.items;
      return nullptr;
    case ChunkKind::records:
      if (header.first != next_lsn_) return "the records are not consecutive";
      next_lsn_ += header.items;
      records_seen_ += header.items;
      return nullptr;
    case ChunkKind::end:
      is_over_ = true;
      return nullptr;
  }
  return "the chunk is of an unknown kind";
}

const char* CheckpointReader::fault_of_end(const Chunk& chunk) const {
  CheckpointEnd end;
  if (chunk.words().size_bytes() != sizeof end) return "the end chunk has the wrong length";
  std::memcpy(&end, chunk.words().data(), sizeof end);
  if (end.position != header_.position) return "the end chunk belongs to another checkpoint";
  if (end.chunks != checksums_.size() || end.cells != cells_seen_ || end.records != records_seen_ ||
      next_lsn_ != position_.lsn() + 1)
    return "the totals in the end chunk do not match the file";
  if (end.digest != digest_of(checksums_, header_.journal_id))
    return "the chunks do not all belong to this checkpoint";
  if (file_->bytes() != chunk.offset + round_up_to_block(chunk.header.bytes))
    return "the file continues after the end chunk";
  return nullptr;
}

void CheckpointReader::take(Chunk& chunk) {
  if (checksum_of(chunk.header, std::as_bytes(chunk.words()), header_.journal_id) !=
      chunk.header.checksum)
    return fail(chunk, 0, "the checksum does not match");
  const auto kind = static_cast<ChunkKind>(chunk.header.kind);
  if (kind == ChunkKind::cells) take_cells(chunk);
  if (kind == ChunkKind::records) take_records(chunk);
}

const char* CheckpointReader::take_cell(const CellItem& item) const {
  if (item.words_needed() > map_.words_of(item.unit)) return "the book has no such cell";
  if (item.version > position_.value) return "the cell is newer than the checkpoint";
  if (!cells_) return nullptr;
  size_t value = 0, version = 0;
  for (uint32_t left = item.written; left != 0; left &= left - 1) {
    const auto word = static_cast<uint32_t>(std::countr_zero(left));
    const bool is_own = item.own >> word & 1;
    cells_->raise_word(item.unit, word, item.values[value++],
                       is_own ? item.versions[version++] : item.version);
  }
  cells_->raise_state(item.unit, item.version);
  return nullptr;
}

void CheckpointReader::take_cells(Chunk& chunk) {
  const auto words = chunk.words();
  size_t at = 0;
  uint64_t last_unit = chunk.header.first;
  for (uint32_t i = 0; i < chunk.header.items; ++i) {
    CellItem item;
    const char* fault =
        parse_cell(words.subspan(at), item) ? take_cell(item) : "the data is not a valid cell";
    const bool follows = i == 0 ? item.unit == last_unit : item.unit > last_unit;
    if (!fault && !follows) fault = "the cell is out of order";
    if (fault) return fail(chunk, sizeof(ChunkHeader) + at * sizeof(uint64_t), fault);
    last_unit = item.unit;
    at += item.words();
  }
  if (at != words.size())
    fail(chunk, sizeof(ChunkHeader) + at * sizeof(uint64_t), "the data is not a valid cell");
}

void CheckpointReader::take_records(Chunk& chunk) {
  const RunResult result = check_run(chunk.records(), map_);
  if (result.fault)
    return fail(chunk, 0, std::string(result.fault) + ", at lsn " + std::to_string(result.lsn));
  const bool is_last = result.lsn == position_.lsn() + 1;
  if (result.last_position > position_.value ||
      (is_last && result.last_position != position_.value))
    fail(chunk, 0, "the records do not end at the checkpoint's position");
}

bool CheckpointReader::apply_records(const Chunk& chunk) {
  if (!cells_ || static_cast<ChunkKind>(chunk.header.kind) != ChunkKind::records) return true;
  const auto applied = apply_run(chunk.records(), *cells_, storage_.describe() + "/" + name_);
  if (!applied) pipeline_.fail(chunk.header.sequence, applied.error());
  return static_cast<bool>(applied);
}

struct OpenCheckpoint {
  std::unique_ptr<File> file;
  CheckpointHeader header{};
};

Result<OpenCheckpoint> open_checkpoint(const Storage& storage, const std::string& name) {
  auto file = storage.open(name, Storage::Access::read);
  if (!file) return file.error();
  OpenCheckpoint opened{std::move(*file), {}};
  if (opened.file->bytes() < kBlockBytes)
    return error_in(storage, name, Code::truncated, "the file ends inside its header");
  CheckpointHeader& header = opened.header;
  std::array<std::byte, kBlockBytes> block;
  if (auto got = opened.file->read(0, block); !got) return got.error();
  std::memcpy(&header, block.data(), sizeof header);
  if (auto checked = check(header); !checked)
    return error_in(storage, name, checked.error().code, checked.error().detail);
  if (!is_zero(std::span(block).subspan(sizeof header)))
    return error_in(storage, name, Code::damaged, "the padding after the header is not zero");
  if (any_checkpoint_position(name) != Position{header.position})
    return error_in(storage, name, Code::damaged,
                    "the file name does not match the header, which has position " +
                        std::to_string(header.position));
  return opened;
}

}  // namespace

Result<CheckpointHeader> read_checkpoint_header(const Storage& storage, const std::string& name) {
  auto opened = open_checkpoint(storage, name);
  if (!opened) return opened.error();
  return opened->header;
}

Result<CheckpointInfo> verify_checkpoint(const Storage& storage, const std::string& name) {
  auto opened = open_checkpoint(storage, name);
  if (!opened) return opened.error();
  return CheckpointReader(storage, name, opened->header, std::move(opened->file), nullptr).read();
}

Result<uint64_t> sum_checkpoint(const Storage& storage, const std::string& name) {
  auto opened = open_checkpoint(storage, name);
  if (!opened) return opened.error();
  ValueSum sum(opened->header.start_lsn);
  CheckpointReader reader(storage, name, opened->header, std::move(opened->file), nullptr);
  const auto read = reader.read([&sum](const Chunk& chunk) { add_to_sum(chunk, sum); });
  if (!read) return read.error();
  return sum.value();
}

Result<uint64_t> read_checkpoint_word(const Storage& storage, const std::string& name,
                                      commit::Unit unit, uint32_t word) {
  CASBOOK_ASSERT(word < kCellWordsMax);
  auto opened = open_checkpoint(storage, name);
  if (!opened) return opened.error();
  uint64_t value = 0;
  CheckpointReader reader(storage, name, opened->header, std::move(opened->file), nullptr);
  const auto read = reader.read([&](const Chunk& chunk) {
    if (static_cast<ChunkKind>(chunk.header.kind) != ChunkKind::cells) return;
    std::span<const uint64_t> rest = chunk.words();
    for (CellItem item; parse_cell(rest, item); rest = rest.subspan(item.words()))
      if (item.unit == unit && item.written >> word & 1)
        value = item.values[static_cast<size_t>(std::popcount(item.written % (1u << word)))];
  });
  return read ? Result<uint64_t>(value) : read.error();
}

Result<CheckpointInfo> load_checkpoint(const Storage& storage, const std::string& name,
                                       const commit::Store& store) {
  auto opened = open_checkpoint(storage, name);
  if (!opened) return opened.error();
  const auto& tables = opened->header.shape.header.cell_tables;
  if (std::memcmp(tables, store.mapping().header().cell_tables, sizeof tables) != 0)
    return error_in(storage, name, Code::damaged,
                    "the checkpoint's tables do not match the book's tables");
  if (auto allocated = log::allocate_tables(store, {opened->header.doublings}); !allocated)
    return allocated.error();
  const RebuiltCells cells(store);
  return CheckpointReader(storage, name, opened->header, std::move(opened->file), &cells).read();
}

}  // namespace casbook::journal
