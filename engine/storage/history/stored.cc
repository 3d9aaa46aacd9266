#include "history/stored.h"

#include <algorithm>

#include "api/plan.h"
#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "journal/resize_order.h"
#include "log/incarnations.h"
#include "log/terms.h"

namespace casbook::past {

namespace {

constexpr const char* kArchiveName = "archive";

// A position of this book, and the layout that the book had there.
struct Landmark {
  Position position;
  arena::FixedHeader layout;
};

// From an order to resize up to the next; the first begins with the journal.
struct Era {
  Range range;
  std::optional<journal::ResizeOrder> order{};
};

Result<std::vector<Era>> find_eras(const journal::Storage& storage,
                                   std::vector<journal::Segment> segments, uint64_t last_lsn) {
  uint64_t next = segments.front().header.next_lsn;
  std::vector<Era> eras{{{next, UINT64_MAX}}};
  journal::EntryReader reader(storage, std::move(segments));
  for (; next <= last_lsn; next = reader.end().next_lsn) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    if (const auto order = journal::decode_resize_order((*entry)->body)) {
      eras.back().range.last = next - 1;
      eras.push_back({{next, UINT64_MAX}, order});
    }
  }
  return eras;
}

// Returns nothing where another release laid the book out, and otherwise.
std::optional<arena::FixedHeader> plan_layout(const journal::ResizeOrder& order,
                                              const journal::BookShape& any) {
  const auto before = journal::request_of(any, "/");
  if (!before) return {};
  const CreateOptions options{.accounts = order.accounts,
                              .payments = order.payments,
                              .window = std::chrono::milliseconds(order.window_ms),
                              .leases = order.leases,
                              .ledgers = order.ledgers,
                              .holds = order.holds};
  auto request = api::plan_arena(before->name, options);
  if (!request) return {};
  request->geometry.hash_seed = before->geometry.hash_seed;
  const auto shape = journal::shape_of(*request);
  if (!shape || journal::digest_cell_layout(shape->header) != order.layout_digest) return {};
  return shape->header;
}

std::optional<arena::FixedHeader> find_layout(const Era& era, std::span<const Landmark> landmarks,
                                              const journal::BookShape& of_segments) {
  const Range same{era.range.first - (era.order ? 0 : 1), era.range.last};
  for (const Landmark& landmark : landmarks)
    if (same.has(landmark.position.lsn())) return landmark.layout;
  if (era.order) return plan_layout(*era.order, of_segments);
  if (era.range.first <= commit::kFirstLsn) return of_segments.header;
  return {};
}

// Terms never fall along one history.
bool is_of_same_history(Position a, Position b) {
  if (a.lsn() == b.lsn()) return a == b;
  return a.lsn() < b.lsn() ? a.term() <= b.term() : b.term() <= a.term();
}

// Returns a file that contradicts a checkpoint or the file behind it.
const ArchiveHeader* find_foreign_file(std::span<const ArchiveHeader> files,
                                       std::span<const Landmark> landmarks) {
  for (const ArchiveHeader& file : files) {
    for (const Landmark& landmark : landmarks)
      if (file.layout.geometry.hash_seed != landmark.layout.geometry.hash_seed ||
          !is_of_same_history(file.last, landmark.position))
        return &file;
  }
  for (const ArchiveHeader& file : files) {
    if (&file != &files.back() && !is_of_same_history(file.last, (&file + 1)->first)) return &file;
  }
  return nullptr;
}

}  // namespace

std::string archive_path(const std::string& journal_directory) {
  return journal_directory + "/" + kArchiveName;
}

bool has_archive(const std::string& journal_directory) {
  return !journal::DirectoryStorage::at(journal_directory).lacks(kArchiveName);
}

Result<std::unique_ptr<Stored>> Stored::open(const std::string& journal_directory, Position last) {
  constexpr uint32_t kListTriesMax = 10;  // a segment may be removed while it is listed
  for (uint32_t tries = 1;; ++tries) {
    auto stored = std::make_unique<Stored>();
    if (journal_directory.empty()) return stored;
    auto storage = journal::DirectoryStorage::observe(journal_directory);
    if (!storage) return base::error_of(Code::io_error, storage.error().detail);
    stored->journal_ = std::move(*storage);
    if (has_archive(journal_directory)) {
      auto archive = journal::DirectoryStorage::observe(archive_path(journal_directory));
      if (!archive) return base::error_of(Code::io_error, archive.error().detail);
      stored->archive_ = std::move(*archive);
    }
    const auto listed = stored->list_journal(last);
    if (listed) return stored;
    if (listed.error().code != Code::book_missing || tries == kListTriesMax) return listed.error();
  }
}

// Segments first: what leaves them meanwhile is in the archive by then.
Result<void> Stored::list_journal(Position last) {
  const auto segments = journal::list_segments(*journal_, 0);
  if (!segments) return segments.error();
  const auto checkpoints = journal::list_checkpoints(*journal_);
  if (!checkpoints) return checkpoints.error();
  auto files = archive_ ? list_archive(*archive_) : std::vector<ArchiveHeader>{};
  if (!files) return files.error();
  files_ = std::move(*files);
  std::vector<Landmark> landmarks;
  bool may_have_orders = false;
  for (const std::string& name : *checkpoints) {
    const auto header = journal::read_checkpoint_header(*journal_, name);
    may_have_orders |= !header || header->shape.is_resized();
    if (header) landmarks.push_back({{header->position}, header->shape.header});
  }
  if (const ArchiveHeader* file = find_foreign_file(files_, landmarks))
    return base::error_of(Code::foreign_journal,
                          archive_->describe() + "/" + file->name() +
                              " belongs to another book, or has records that a restore discarded. "
                              "Move it out of the archive");
  for (const ArchiveHeader& file : files_) {
    stretches_.push_back({file.records(), file.layout, &file});
    const uint64_t reach = file_reaches_.empty() ? 0 : file_reaches_.back();
    file_reaches_.push_back(std::max(reach, file.last.lsn()));
    landmarks.push_back({file.last, file.layout});
  }
  if (segments->empty()) return {};
  const journal::SegmentHeader& first = segments->front().header;
  journal_id_ = first.journal_id;
  if (!may_have_orders) {
    stretches_.push_back({{first.next_lsn, UINT64_MAX}, first.shape.header});
    return {};
  }
  // The segments of a group do not say which layout their records have.
  std::erase_if(landmarks, [&](const Landmark& mark) { return mark.position.lsn() > last.lsn(); });
  const auto eras = find_eras(*journal_, *segments, last.lsn());
  if (!eras) return eras.error();
  for (const Era& era : *eras)
    if (const auto layout = find_layout(era, landmarks, first.shape);
        layout && era.range.first <= era.range.last)
      stretches_.push_back({era.range, *layout});
  return {};
}

Result<void> Stored::expect_history_of(const commit::Store& book, Position last) const {
  const log::Ancestry ancestry(book);
  for (const ArchiveHeader& file : files_) {
    // A follower may have been given files that are ahead of its book.
    const bool is_reached = file.last.lsn() <= last.lsn();
    if (file.layout.geometry.hash_seed != book.mapping().geometry().hash_seed ||
        ancestry.excludes(is_reached || !book.is_replicated() ? file.incarnation : 0, file.last) ||
        (file.last.term() < last.term() &&
         log::standing_of(book, file.last) == log::Standing::undone))
      return base::error_of(
          Code::foreign_journal,
          archive_->describe() + "/" + file.name() +
              " has records that are not in this book's history. Move it out of the archive");
  }
  return {};
}

const Stretch* Stored::find(uint64_t lsn) const {
  // Files are in the order of their first records, and may overlap.
  const auto file =
      static_cast<size_t>(std::ranges::lower_bound(file_reaches_, lsn) - file_reaches_.begin());
  const Stretch* next = file < files_.size() ? &stretches_[file] : nullptr;
  if (next && next->range.has(lsn)) return next;
  for (const Stretch& stretch : std::span(stretches_).subspan(files_.size())) {
    if (stretch.range.has(lsn)) return &stretch;
    if (stretch.range.first > lsn && (!next || stretch.range.first < next->range.first))
      next = &stretch;
  }
  return next;
}

Result<void> Stored::read(const Stretch& stretch, Selection& wanted, const WordSink& sink) const {
  if (stretch.file) return read_archive_file(*archive_, *stretch.file, wanted, sink);
  if (wanted.is_done()) return {};
  auto segments = journal::list_segments(*journal_, journal_id_, wanted.next());
  if (!segments) return segments.error();
  journal::EntryReader reader(*journal_, std::move(*segments));
  // Never uses the entry behind the last wanted record, which may be half written.
  while (wanted.has_next_in(stretch.range)) {
    if (auto skipped = reader.skip_to(wanted.next()); !skipped) return skipped;
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    const journal::EntryHeader& header = (*entry)->header;
    if (header.count == 0) continue;
    const Range lsns{header.first_lsn, header.first_lsn + header.count - 1};
    const BodyEnd end = read_body((*entry)->body, lsns, wanted, sink);
    if (end == BodyEnd::stopped) break;
    if (end == BodyEnd::malformed)
      return base::error_of(Code::damaged, journal_->describe() + ": the records of entry " +
                                               std::to_string(header.index) + " are malformed");
  }
  return {};
}

std::vector<Range> join_ranges(std::vector<Range> ranges) {
  std::ranges::sort(ranges, {}, &Range::first);
  std::vector<Range> runs;
  for (const Range& range : ranges) {
    if (runs.empty() || range.first - 1 > runs.back().last) runs.push_back(range);
    runs.back().last = std::max(runs.back().last, range.last);
  }
  return runs;
}

}  // namespace casbook::past
