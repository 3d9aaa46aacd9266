#include "backup/replaced_files.h"

#include <algorithm>

#include "backup/file_copy.h"
#include "base/clock.h"

namespace casbook::backup {

namespace {

constexpr int64_t kManifestCopyRestNs = 10'000'000'000;
constexpr int64_t kReplacedFileLifeNs = 600'000'000'000;

}  // namespace

void ReplacedFiles::tidy(journal::DirectoryStorage& backup, const Manifest& manifest,
                         bool may_remove) {
  const int64_t now_ns = base::monotonic_ns();
  const std::string name = kEarlierManifestPrefix + std::to_string(manifest.head.written_ms);
  if (now_ns >= copy_due_ns_ && backup.lacks(name) && write_manifest(backup, manifest, name))
    copy_due_ns_ = now_ns + kManifestCopyRestNs;
  if (!may_remove) return;
  std::map<std::string, int64_t> kept;
  (void)!remove_unlisted(backup, manifest.files, [&](const std::string& path) {
    const int64_t since_ns = unlisted_since_ns_.try_emplace(path, now_ns).first->second;
    return now_ns - since_ns < kReplacedFileLifeNs && kept.emplace(path, since_ns).second;
  });
  unlisted_since_ns_ = std::move(kept);
}

std::optional<Manifest> find_whole_manifest(const journal::Storage& backup) {
  const auto names = backup.list();
  if (!names) return std::nullopt;
  std::optional<Manifest> newest;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (!name->starts_with(kEarlierManifestPrefix)) continue;
    auto manifest = read_manifest(backup, *name);
    if (manifest && (!newest || manifest->head.last > newest->head.last) &&
        check_sizes(backup, manifest->files))
      newest = std::move(*manifest);
  }
  return newest;
}

}  // namespace casbook::backup
