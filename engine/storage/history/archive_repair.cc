#include "history/archive_repair.h"

#include <cstring>

#include "arena/header.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/stored_records.h"
#include "log/record.h"

namespace casbook::history {

namespace {

constexpr size_t kRepairMessageWords = 16 << 10;

Error lacks_record(uint64_t lsn) {
  return base::error_of(Code::past_missing,
                        "this host does not have the record at lsn " + std::to_string(lsn));
}

// Sends the records from `next` to `last`, or those before the first damage, and advances `next`.
Result<void> send_extent(const StoredRecords& stored, const Extent& extent, uint64_t& next,
                         uint64_t last, const MessageSink& sink) {
  std::vector<uint64_t> message;
  Result<void> sent;
  const auto flush = [&] {
    if (!message.empty()) sent = sink(std::as_bytes(std::span(message)));
    message.clear();
    return static_cast<bool>(sent);
  };
  Selection wanted(Range{next, last});
  const auto read = stored.read(extent, wanted, [&](std::span<const uint64_t> record) {
    message.push_back(record.size());
    message.insert(message.end(), record.begin(), record.end());
    ++next;
    return message.size() < kRepairMessageWords || flush();
  });
  if (!flush()) return sent;
  if (!read) return read.error();
  return next <= last ? lacks_record(next) : Result<void>();
}

}  // namespace

Result<void> send_records(const std::string& journal_directory, Position committed, Range& wanted,
                          const MessageSink& sink) {
  const auto stored = StoredRecords::open(journal_directory, committed);
  if (!stored) return stored.error();
  std::optional<uint64_t> sent_digest;
  // Each round sends one extent.
  while (!wanted.is_empty()) {
    const Extent* const extent = (*stored)->find(wanted.first);
    if (!extent || !extent->range.has(wanted.first)) return lacks_record(wanted.first);
    if (extent->fault) return *extent->fault;
    // The segments may end with the records of a deposed leader.
    const uint64_t last =
        std::min({wanted.last, extent->range.last, extent->file ? UINT64_MAX : committed.lsn()});
    if (last < wanted.first) return lacks_record(wanted.first);
    const uint64_t digest = journal::digest_cell_layout(extent->layout);
    if (sent_digest && digest != *sent_digest)
      return base::error_of(Code::past_missing,
                            "the layout changes at lsn " + std::to_string(wanted.first));
    if (!std::exchange(sent_digest, digest))
      if (auto sent = sink(std::as_bytes(std::span(&extent->layout, 1))); !sent) return sent;
    if (auto sent = send_extent(**stored, *extent, wanted.first, last, sink); !sent) return sent;
  }
  return {};
}

RecordReceiver::RecordReceiver(journal::Storage& archive, const char* prefix,
                               const Lineage& lineage, Range wanted)
    : archive_(archive),
      prefix_(prefix),
      lineage_(lineage),
      received_(archive, prefix),
      rest_(wanted) {
  CASBOOK_ASSERT(wanted.first != 0 && !wanted.is_empty() && prefix[0] != 0);
  remove_unpublished();
}

// NOLINTNEXTLINE(bugprone-exception-escape): each Result is tested before it is read
RecordReceiver::~RecordReceiver() {
  writer_.reset();
  remove_unpublished();
}

// A file that stays might be published by mistake, so a failure ends this receiver.
void RecordReceiver::remove_unpublished() {
  const auto names = received_.list();
  if (!names) written_ = names.error();
  for (size_t i = 0; names && i < names->size(); ++i)
    if (auto removed = received_.remove((*names)[i]); !removed) written_ = removed;
}

Error RecordReceiver::describe_mismatch() const {
  return base::error_of(Code::damaged, "the other host has not sent this book's record at lsn " +
                                           std::to_string(rest_.first));
}

Result<void> RecordReceiver::take_layout(std::span<const std::byte> message) {
  arena::FixedHeader layout{};
  if (message.size() != sizeof layout) return describe_mismatch();
  std::memcpy(&layout, message.data(), sizeof layout);
  if (!arena::check_layout(layout) || layout.geometry.hash_seed != lineage_.hash_seed)
    return describe_mismatch();
  expects_layout_ = false;
  const uint64_t digest = journal::digest_cell_layout(layout);
  if (std::exchange(layout_digest_, digest) == digest && writer_) return {};
  if (auto finished = finish(); !finished) return finished;
  writer_.emplace(received_, layout,
                  [this](Position last) { return lineage_.ancestry.incarnation_of(last); });
  return {};
}

Result<void> RecordReceiver::take_record(std::span<const uint64_t> record) {
  CASBOOK_ASSERT(writer_ && written_);  // A layout came first, and no write has failed.
  if (rest_.is_empty() || !log::is_record(record)) return describe_mismatch();
  const Position position = position_in(record);
  if (position.lsn() != rest_.first || position < last_taken_ ||
      lineage_.ancestry.has_dropped(position))
    return describe_mismatch();
  last_taken_ = position;
  ++rest_.first;
  written_ = writer_->add(record);
  return written_;
}

Result<void> RecordReceiver::take(std::span<const std::byte> message) {
  if (!written_) return written_;
  if (expects_layout_) return take_layout(message);
  if (message.empty() || message.size() % sizeof(uint64_t) != 0) return describe_mismatch();
  std::vector<uint64_t> words(message.size() / sizeof(uint64_t));
  std::memcpy(words.data(), message.data(), message.size());
  for (std::span<const uint64_t> rest = words; !rest.empty(); rest = rest.subspan(1 + rest[0])) {
    if (rest[0] >= rest.size()) return describe_mismatch();
    if (auto taken = take_record(rest.subspan(1, rest[0])); !taken) return taken;
  }
  return {};
}

Result<void> RecordReceiver::finish() {
  if (written_ && writer_) written_ = writer_->finish();
  return written_;
}

Result<std::vector<std::string>> RecordReceiver::publish() {
  if (!written_) return written_.error();
  auto names = received_.list();
  if (!names) return names;
  std::erase_if(*names, [](const std::string& name) { return !parse_archive_name(name); });
  for (const std::string& name : *names)
    if (written_) written_ = archive_.rename(prefix_ + name, name);
  if (written_ && !names->empty()) written_ = archive_.sync_directory();
  if (!written_) return written_.error();
  return names;
}

}  // namespace casbook::history
