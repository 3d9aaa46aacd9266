#include "history/archive_repair.h"

#include <cstring>

#include "arena/header.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/stored.h"
#include "journal/installation.h"
#include "log/incarnations.h"
#include "log/record.h"

namespace casbook::past {

namespace {

constexpr size_t kRepairMessageWords = 64 << 10;

Error lacks_record(uint64_t lsn) {
  return base::error_of(Code::past_missing,
                        "this host does not have the record at lsn " + std::to_string(lsn));
}

Result<void> send_stretch(const Stored& stored, const Stretch& stretch, Range range,
                          const MessageSink& sink) {
  std::vector<uint64_t> message;
  Result<void> sent;
  uint64_t next = range.first;
  Selection wanted(range);
  const auto read = stored.read(stretch, wanted, [&](std::span<const uint64_t> record) {
    message.push_back(record.size());
    message.insert(message.end(), record.begin(), record.end());
    if (++next <= range.last && message.size() < kRepairMessageWords) return true;
    sent = sink(std::as_bytes(std::span(message)));
    message.clear();
    return static_cast<bool>(sent);
  });
  if (!read) return read.error();
  if (sent && next <= range.last) return lacks_record(next);
  return sent;
}

}  // namespace

Result<void> send_archived_records(const std::string& journal_directory, ArchiveBounds bounds,
                                   const MessageSink& sink) {
  const auto stored = Stored::open(journal_directory, bounds.last);
  if (!stored) return stored.error();
  // Each round sends one stretch.
  for (uint64_t next = bounds.first.lsn(); next <= bounds.last.lsn();) {
    const Stretch* const stretch = (*stored)->find(next);
    if (!stretch || !stretch->range.has(next)) return lacks_record(next);
    if (next == bounds.first.lsn())
      if (auto sent = sink(std::as_bytes(std::span(&stretch->layout, 1))); !sent) return sent;
    const Range range{next, std::min(stretch->range.last, bounds.last.lsn())};
    if (auto sent = send_stretch(**stored, *stretch, range, sink); !sent) return sent;
    next = range.last + 1;
  }
  return {};
}

ArchiveMender::ArchiveMender(journal::Storage& archive, const commit::Store& book,
                             ArchiveBounds bounds)
    : archive_(archive),
      book_(book),
      bounds_(bounds),
      received_(archive, journal::kReceivedPrefix) {
  CASBOOK_ASSERT(bounds.first.lsn() != 0 && bounds.first.lsn() <= bounds.last.lsn());
  // An earlier attempt may have left files.
  if (const auto names = received_.list())
    for (const std::string& name : *names) (void)!received_.remove(name);
}

Error ArchiveMender::describe_mismatch() const {
  return base::error_of(Code::damaged,
                        "the other host has not sent the records of " + bounds_.name());
}

Result<void> ArchiveMender::take_layout(std::span<const std::byte> message) {
  arena::FixedHeader layout{};
  if (message.size() != sizeof layout) return describe_mismatch();
  std::memcpy(&layout, message.data(), sizeof layout);
  if (layout.checksum != arena::checksum_of(layout) ||
      layout.geometry.hash_seed != book_.mapping().geometry().hash_seed)
    return describe_mismatch();
  writer_.emplace(received_, layout, [ancestry = log::Ancestry(book_)](Position last) {
    return ancestry.incarnation_of(last);
  });
  return {};
}

Result<void> ArchiveMender::take_record(std::span<const uint64_t> record) {
  if (!log::is_record(record)) return describe_mismatch();
  const Position position{record[2]};
  const bool is_next = last_taken_ == Position{} ? position == bounds_.first
                                                 : position.lsn() == last_taken_.lsn() + 1;
  if (!is_next || position < last_taken_ || position > bounds_.last) return describe_mismatch();
  last_taken_ = position;
  return writer_->add(record);
}

Result<void> ArchiveMender::take(std::span<const std::byte> message) {
  if (!writer_) return take_layout(message);
  if (message.empty() || message.size() % sizeof(uint64_t) != 0) return describe_mismatch();
  std::vector<uint64_t> words(message.size() / sizeof(uint64_t));
  std::memcpy(words.data(), message.data(), message.size());
  for (std::span<const uint64_t> rest = words; !rest.empty(); rest = rest.subspan(1 + rest[0])) {
    if (rest[0] >= rest.size()) return describe_mismatch();
    if (auto taken = take_record(rest.subspan(1, rest[0])); !taken) return taken;
  }
  return {};
}

// Two logs that have the same position agree in all records before it.
Result<void> ArchiveMender::finish() {
  if (last_taken_ != bounds_.last) return describe_mismatch();
  if (auto finished = writer_->finish(); !finished) return finished;
  const auto names = received_.list();
  if (!names) return names.error();
  for (const std::string& name : *names)
    if (auto moved = archive_.rename(journal::kReceivedPrefix + name, name); !moved) return moved;
  if (auto synced = archive_.sync_directory(); !synced || names->size() == 1) return synced;
  // The records took several files, so none of them has replaced the damaged one.
  if (auto removed = archive_.remove(bounds_.name()); !removed) return removed;
  return archive_.sync_directory();
}

}  // namespace casbook::past
