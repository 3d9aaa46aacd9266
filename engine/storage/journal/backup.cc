#include "journal/backup.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "arena/header.h"
#include "base/random_word.h"
#include "journal/checkpoint_format.h"
#include "journal/entry_reader.h"
#include "journal/restore_terms.h"
#include "journal/state_file.h"
#include "journal/storage.h"

namespace casbook::journal {

namespace {

using Buffer = std::unique_ptr<std::byte, Free>;

Error error_in(const Storage& storage, Code code, const std::string& what) {
  return {.code = code, .detail = storage.describe() + ": " + what};
}

// A copy on its way into `to`: written under a temporary name, synced, renamed, checked.
class Copy {
 public:
  static Result<Copy> begin(Storage& to) {
    if (auto removed = to.remove(kCheckpointTemporaryName);
        !removed && removed.error().code != Code::book_missing)
      return removed.error();
    auto file = to.create(kCheckpointTemporaryName);
    if (!file) return file.error();
    return Copy(to, std::move(*file));
  }
  Result<void> write(uint64_t offset, std::span<const std::byte> bytes) {
    return file_->write(offset, bytes);
  }
  Result<CheckpointInfo> finish(Position position) {
    if (auto done = file_->sync(); !done) return done.error();
    const std::string name = checkpoint_name(position);
    if (auto done = to_.rename(kCheckpointTemporaryName, name); !done) return done.error();
    if (auto done = to_.sync_directory(); !done) return done.error();
    // Under its name, for that says the position too. What does not verify is not left behind.
    auto verified = verify_checkpoint(to_, name);
    if (!verified) (void)!to_.remove(name);
    return verified;
  }

 private:
  Copy(Storage& to, std::unique_ptr<File> file) : to_(to), file_(std::move(file)) {}

  Storage& to_;
  std::unique_ptr<File> file_;
};

// The checkpoint under its new identity: every checksum is seeded with that.
class Reidentified {
 public:
  Reidentified(const File& from, Copy& to, uint64_t from_id, uint64_t to_id)
      : from_(from), to_(to), from_id_(from_id), to_id_(to_id) {}

  // Chunk after chunk; each was checked, and is again, for it is about to be vouched for.
  Result<void> copy_chunks() {
    if (!buffer_) return Code::no_memory;
    for (uint64_t offset = kBlockBytes; offset < from_.bytes();) {
      ChunkHeader header{};
      if (auto read = from_.read(offset, std::as_writable_bytes(std::span(&header, 1))); !read)
        return read;
      const uint64_t padded = round_up_to_block(header.bytes);
      if (header.magic != kChunkMagic || header.bytes < sizeof header || padded > kChunkBytesMax)
        return damaged(offset);
      std::byte* const bytes = buffer_.get();
      std::memset(bytes, 0, padded);
      if (auto read = from_.read(offset, {bytes, header.bytes}); !read) return read;
      if (!reseal(header, {bytes + sizeof header, header.bytes - sizeof header}))
        return damaged(offset);
      std::memcpy(bytes, &header, sizeof header);
      if (auto written = to_.write(offset, {bytes, padded}); !written) return written;
      offset += padded;
    }
    return {};
  }
  Result<void> copy_header(CheckpointHeader header) {
    header.journal_id = to_id_;
    header.reserved_time = header.created_ms;
    seal(header);
    std::memset(buffer_.get(), 0, kBlockBytes);
    std::memcpy(buffer_.get(), &header, sizeof header);
    return to_.write(0, {buffer_.get(), kBlockBytes});
  }

 private:
  static Error damaged(uint64_t offset) {
    return {.code = Code::damaged,
            .detail = "the checkpoint has an invalid chunk at offset " + std::to_string(offset)};
  }
  bool reseal(ChunkHeader& header, std::span<std::byte> body) {
    if (header.checksum != checksum_of(header, body, from_id_)) return false;
    if (header.kind == static_cast<uint32_t>(ChunkKind::end)) {
      if (body.size() < sizeof(CheckpointEnd)) return false;
      CheckpointEnd end;
      std::memcpy(&end, body.data(), sizeof end);
      end.digest = digest_of(checksums_, to_id_);
      std::memcpy(body.data(), &end, sizeof end);
    }
    header.checksum = checksum_of(header, body, to_id_);
    checksums_.push_back(header.checksum);
    return true;
  }

  const File& from_;
  Copy& to_;
  const uint64_t from_id_, to_id_;
  Buffer buffer_{static_cast<std::byte*>(std::aligned_alloc(kBlockBytes, kChunkBytesMax))};
  std::vector<uint64_t> checksums_;
};

Result<void> rename_book(BookShape& shape, const std::string& name) {
  if (name.empty()) return {};
  if (auto path = arena::book_path("/", name); !path) return path.error();
  std::fill(std::begin(shape.header.book_name), std::end(shape.header.book_name), uint8_t{0});
  std::memcpy(shape.header.book_name, name.data(), name.size());
  shape.header.checksum = arena::checksum_of(shape.header);
  return {};
}

// A directory that a restore made is a backup for further hosts, which need the same mark.
bool is_unserved_restore(const Storage& backup, const CheckpointHeader& header) {
  if (!header.shape.is_restored() || header.shape.restored_after != header.position) return false;
  const auto segments = list_segments(backup, header.journal_id);
  return segments && segments->empty();
}

}  // namespace

Result<void> expect_empty(const Storage& storage) {
  const auto present = storage.list();
  if (!present) return present.error();
  if (present->empty()) return {};
  return error_in(storage, Code::bad_argument,
                  "expected an empty directory, but it contains " + present->front());
}

Result<CheckpointInfo> restore_checkpoint(const Storage& from, const std::string& name, Storage& to,
                                          uint64_t journal_id, const BookShape* shape) {
  if (auto verified = verify_checkpoint(from, name); !verified) return verified;
  auto header = read_checkpoint_header(from, name);
  if (!header) return header.error();
  const uint64_t from_id = header->journal_id;
  if (shape) header->shape = *shape, header->format = checkpoint_format_for(*shape);
  auto file = from.open(name, Storage::Access::read);
  if (!file) return file.error();
  auto copy = Copy::begin(to);
  if (!copy) return copy.error();
  Reidentified checkpoint(**file, *copy, from_id, journal_id);
  if (auto done = checkpoint.copy_chunks(); !done) return done.error();
  if (auto done = checkpoint.copy_header(*header); !done) return done.error();
  return copy->finish(Position{header->position});
}

Result<void> expect_no_journal(const Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  for (const std::string& name : *names)
    if (name == "state" || segment_number(name) || checkpoint_position(name))
      return error_in(
          storage, Code::book_exists,
          "the directory already contains the journal file " + name + ". Choose a new directory");
  return {};
}

Result<void> expect_no_installation(const Storage& storage) {
  const auto mark = storage.open("install", Storage::Access::read);
  if (!mark) return mark.error().code == Code::book_missing ? Result<void>() : mark.error();
  return error_in(storage, Code::book_missing,
                  "the journal's files are being replaced. Its daemon has to finish that first");
}

Result<CheckpointInfo> restore(const Storage& backup, Storage& journal,
                               const RestoreRequest& request) {
  if (auto free = expect_no_journal(journal); !free) return free.error();
  const std::string& name = request.checkpoint;
  auto header = read_checkpoint_header(backup, name);
  if (!header) return header.error();
  const uint64_t promised_term = request.promised_term;
  const uint64_t term = Position{header->position}.term();
  if (!is_unserved_restore(backup, *header))
    header->shape.mark_restored(header->position, last_term_to_skip(term, promised_term));
  JournalState state{
      .journal_id = base::random_word(),
      .reserved_term = std::max<uint64_t>(header->shape.restored_term, promised_term)};
  if (request.used_term > state.reserved_term)
    state.reserved_term = last_term_to_skip(term, request.used_term);
  if (auto renamed = rename_book(header->shape, request.book); !renamed) return renamed.error();
  auto restored = restore_checkpoint(backup, name, journal, state.journal_id, &header->shape);
  if (!restored) return restored;
  const auto reserved = reserve_terms(request.notes, term, state.reserved_term, request.needs_note);
  if (!reserved) return reserved.error();
  state.reserved_term = *reserved;
  if (auto done = write_state(journal, state); !done) return done.error();
  return restored;
}

}  // namespace casbook::journal
