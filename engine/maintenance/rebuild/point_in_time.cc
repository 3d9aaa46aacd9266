#include "maintenance/rebuild/point_in_time.h"

#include "base/error.h"

namespace casbook::daemon {

Result<std::vector<journal::CheckpointHeader>> list_starts(const journal::Storage& from) {
  const auto names = journal::list_checkpoints(from);
  if (!names) return names.error();
  std::vector<journal::CheckpointHeader> starts;
  for (const std::string& name : *names)
    if (auto header = journal::read_checkpoint_header(from, name)) starts.push_back(*header);
  if (const auto all = journal::list_segments(from, 0, commit::kFirstLsn); all && !all->empty())
    starts.push_back(
        {.journal_id = all->front().header.journal_id, .shape = all->front().header.shape});
  if (!starts.empty()) return starts;
  return base::error_of(Code::book_missing, from.describe() + " contains no checkpoint");
}

Result<arena::CreateRequest> plan_scratch_book(const journal::BookShape& shape,
                                               const std::string& shm_directory) {
  auto request = journal::request_of(shape, shm_directory);
  if (!request) return request;
  request->owner = geteuid();
  request->group = getegid();
  request->mode = arena::kModeDefault;
  return request;
}

Result<void> with_scratch_book(const journal::Storage& from, const std::string& shm_directory,
                               const UseScratchBook& use) {
  const auto starts = list_starts(from);
  if (!starts) return starts.error();
  const journal::CheckpointHeader& start = starts->front();
  const auto wanted = plan_scratch_book(start.shape, shm_directory);
  if (!wanted) return wanted.error();
  auto source = find_source(from, start.journal_id, *wanted);
  if (!source) return source.error();
  if (source->checkpoint.empty()) source->header.shape = start.shape;
  return arena::create_unnamed(source->request, [&](arena::Mapping& mapping) {
    const auto loaded = load_arena(from, *source, mapping);
    return loaded ? use(*source, commit::Store(mapping), *loaded) : loaded.error();
  });
}

}  // namespace casbook::daemon
