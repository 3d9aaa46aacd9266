#include "backup/file_copy.h"

#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "journal/checkpoint_format.h"
#include "journal/prefixed_storage.h"
#include "journal/resize_note.h"
#include "spill/run_copy.h"

namespace casbook::backup {

namespace {

constexpr uint64_t kPieceBytes = 1 << 20;
using AlignedBytes = std::unique_ptr<std::byte, journal::Free>;

AlignedBytes allocate_blocks(uint64_t bytes) {
  return AlignedBytes(static_cast<std::byte*>(std::aligned_alloc(journal::kBlockBytes, bytes)));
}

class RunningChecksum {
 public:
  RunningChecksum() { XXH3_64bits_reset(&state_); }

  void add(std::span<const std::byte> bytes) {
    XXH3_64bits_update(&state_, bytes.data(), bytes.size());
    bytes_ += bytes.size();
  }
  uint64_t bytes() const { return bytes_; }
  ListedFile result() const { return {.bytes = bytes_, .checksum = XXH3_64bits_digest(&state_)}; }

 private:
  XXH3_state_t state_{};
  uint64_t bytes_ = 0;
};

// The file is removed unless it gets its name.
class NewFile {
 public:
  NewFile(journal::Storage& to, std::string name) : to_(to), name_(std::move(name)) {}
  ~NewFile() {
    if (file_) (void)!unfinished_.remove(name_);
  }
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  bool is_empty() const { return !file_; }
  Result<void> append(std::span<const std::byte> bytes) {
    if (!file_) {
      (void)!unfinished_.remove(name_);
      auto created = unfinished_.create(name_);
      if (!created) return created.error();
      file_ = std::move(*created);
    }
    const uint64_t offset = measure_.bytes();
    measure_.add(bytes);
    return file_->write(offset, bytes);
  }
  Result<ListedFile> finish(
      const std::function<Result<void>(const journal::Storage&)>& check = {}) {
    CASBOOK_ASSERT(file_ != nullptr);
    auto done = file_->sync();
    if (done && check) done = check(unfinished_);
    if (done) done = to_.rename(kUnfinishedPrefix + name_, name_);
    if (!done) return done.error();
    file_.reset();
    return measure_.result();
  }

 private:
  RunningChecksum measure_;
  journal::Storage& to_;
  journal::PrefixedStorage unfinished_{to_, kUnfinishedPrefix};
  const std::string name_;
  std::unique_ptr<journal::File> file_;
};

Result<void> read_pieces(const journal::File& file,
                         const std::function<Result<void>(std::span<std::byte>)>& take) {
  if (file.bytes() == 0 || file.bytes() % journal::kBlockBytes != 0)
    return base::error_of(Code::damaged, file.name() + " does not consist of whole blocks");
  const AlignedBytes buffer = allocate_blocks(std::min(kPieceBytes, file.bytes()));
  if (!buffer) return Code::no_memory;
  for (uint64_t offset = 0; offset < file.bytes(); offset += kPieceBytes) {
    const std::span piece(buffer.get(), std::min(kPieceBytes, file.bytes() - offset));
    if (auto read = file.read(offset, piece); !read) return read;
    if (auto taken = take(piece); !taken) return taken;
  }
  return {};
}

Result<void> mark_checkpoint(std::span<std::byte> first_piece) {
  journal::CheckpointHeader header;
  std::memcpy(&header, first_piece.data(), sizeof header);
  if (auto sound = journal::check(header); !sound) return sound;
  header.reserved_time = kManifestMagic;
  journal::seal(header);
  std::memcpy(first_piece.data(), &header, sizeof header);
  return {};
}

bool is_own_file(const std::string& folder, const std::string& name) {
  if (name.starts_with(kUnfinishedPrefix)) return true;
  if (folder.empty())
    return journal::checkpoint_position(name) || name.starts_with(journal::kResizeNotePrefix) ||
           name.starts_with(kEarlierManifestPrefix) ||
           (name.starts_with(kSavedConfigPrefix) && name.ends_with(".toml"));
  return records_in(folder + name) || run_in(folder + name) ||
         name.ends_with(spill::kUnfinishedSuffix);
}

}  // namespace

Result<ListedFile> write_file(journal::Storage& to, const std::string& name,
                              std::string_view bytes) {
  CASBOOK_ASSERT(!bytes.empty() && bytes.size() % journal::kBlockBytes == 0);
  const AlignedBytes buffer = allocate_blocks(bytes.size());
  if (!buffer) return Code::no_memory;
  std::memcpy(buffer.get(), bytes.data(), bytes.size());
  NewFile file(to, name);
  if (auto written = file.append({buffer.get(), bytes.size()}); !written) return written.error();
  return file.finish();
}

std::string pad_text(std::string text) {
  if (text.ends_with('\n') && text.size() % journal::kBlockBytes == 0) return text;
  text.resize(journal::round_up_to_block(text.size() + 1) - 1, ' ');
  return text + '\n';
}

Result<void> update_text_file(journal::Storage& to, const std::string& name, std::string text) {
  text = pad_text(std::move(text));
  if (const auto present = read_text_file(to, name); present && *present == text) return {};
  const auto written = write_file(to, name, text);
  return written ? to.sync_directory() : written.error();
}

Result<std::string> read_text_file(const journal::Storage& from, const std::string& name) {
  const auto file = from.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  std::string text;
  const auto read = read_pieces(**file, [&](std::span<std::byte> piece) {
    text.append(reinterpret_cast<const char*>(piece.data()), piece.size());
    return Result<void>();
  });
  return read ? Result(text) : read.error();
}

Result<ListedFile> copy_archive_file(const journal::Storage& from,
                                     const history::ArchiveHeader& header, journal::Storage& to) {
  const auto file = from.open(header.name(), journal::Storage::Access::read);
  if (!file) return file.error();
  NewFile copy(to, header.name());
  if (auto read = read_pieces(**file, std::bind_front(&NewFile::append, &copy)); !read)
    return read.error();
  return copy.finish([&](const journal::Storage& storage) {
    const auto copied = history::read_archive_header(storage, header.name());
    auto sound = copied ? history::check_archive_file(storage, *copied) : copied.error();
    // If the original is at fault, the error has to name it.
    auto original = sound ? sound : history::check_archive_file(from, header);
    return original ? sound : original;
  });
}

Result<ListedFile> copy_run(const book::RunReader& run, journal::Storage& to) {
  NewFile copy(to, run.range().name());
  const auto sent = spill::send_run(
      run, [&](std::span<const book::RunPage> pages) { return copy.append(std::as_bytes(pages)); });
  return sent ? copy.finish() : sent.error();
}

Result<ListedFile> copy_checkpoint(const journal::File& from, Position position,
                                   journal::Storage& to, journal::CheckpointInfo& info) {
  const std::string name = journal::checkpoint_name(position);
  NewFile copy(to, name);
  const auto read = read_pieces(from, [&](std::span<std::byte> piece) {
    auto marked = copy.is_empty() ? mark_checkpoint(piece) : Result<void>();
    return marked ? copy.append(piece) : marked;
  });
  if (!read) return read.error();
  return copy.finish([&](const journal::Storage& storage) -> Result<void> {
    const auto verified = journal::verify_checkpoint(storage, name);
    if (!verified) return verified.error();
    info = *verified;
    return {};
  });
}

Result<ListedFile> measure_file(const journal::Storage& storage, const std::string& path) {
  const auto file = storage.open(path, journal::Storage::Access::read);
  if (!file) return file.error();
  RunningChecksum measure;
  const auto read = read_pieces(**file, [&](std::span<std::byte> piece) {
    measure.add(piece);
    return Result<void>();
  });
  if (!read) return read.error();
  return measure.result();
}

Result<void> check_size(const journal::Storage& backup, const std::string& path,
                        const ListedFile& listed) {
  const auto file = backup.open(path, journal::Storage::Access::read);
  if (!file && file.error().code != Code::book_missing) return file.error();
  const std::string where = backup.describe() + "/" + path;
  if (!file) return base::error_of(Code::damaged, where + " is missing");
  if ((*file)->bytes() == listed.bytes) return {};
  return base::error_of(Code::damaged, where + " has " + std::to_string((*file)->bytes()) +
                                           " bytes instead of " + std::to_string(listed.bytes));
}

Result<void> check_sizes(const journal::Storage& backup, const FileList& files) {
  for (const auto& [path, file] : files)
    if (auto whole = check_size(backup, path, file); !whole) return whole;
  return {};
}

Result<void> check_content(const journal::Storage& backup, const std::string& path,
                           const ListedFile& listed) {
  if (auto whole = check_size(backup, path, listed); !whole) return whole;
  const auto measured = measure_file(backup, path);
  if (!measured) return measured.error();
  if (measured->checksum == listed.checksum) return {};
  return base::error_of(Code::damaged, backup.describe() + "/" + path +
                                           " does not match its checksum in the manifest");
}

Result<void> remove_unlisted(journal::DirectoryStorage& directory, const FileList& kept,
                             const std::function<bool(const std::string&)>& must_keep) {
  for (const std::string folder : {"", kArchiveFolder, kRunsFolder}) {
    if (directory.lacks(folder)) continue;
    std::string path = directory.describe() + "/" + folder;
    path.pop_back();
    auto storage = journal::DirectoryStorage::at(path);
    auto names = storage.list();
    if (!names) return names.error();
    std::erase_if(*names, [&](const std::string& name) {
      if (kept.contains(folder + name) || !is_own_file(folder, name)) return true;
      return must_keep && !name.starts_with(kUnfinishedPrefix) && must_keep(folder + name);
    });
    if (names->empty()) continue;
    for (const std::string& name : *names)
      if (auto removed = storage.remove(name); !removed) return removed;
    if (auto synced = storage.sync_directory(); !synced) return synced;
  }
  return {};
}

}  // namespace casbook::backup
