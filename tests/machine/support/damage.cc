#include "machine/support/damage.h"

#include <filesystem>
#include <fstream>
#include <sstream>

#include "arena/beside_book.h"
#include "base/error.h"
#include "history/archive.h"
#include "history/index/index.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "machine/support/checks.h"
#include "machine/support/simulation.h"
#include "spill/run_directory.h"

namespace casbook::machine {

namespace {

using Paths = std::vector<std::string>;

std::string read_whole_file(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path).rdbuf();
  return content.str();
}

// Files are mostly padding, so it chooses among the bits that are set.
std::optional<uint64_t> choose_set_bit(const std::string& content, uint64_t first_byte) {
  std::vector<uint64_t> used;
  for (uint64_t i = first_byte; i < content.size(); ++i)
    if (content[i] != 0) used.push_back(i);
  if (used.empty()) return std::nullopt;
  const uint64_t at = used[scheduler().random().below(used.size())];
  return 8 * at + static_cast<uint64_t>(std::countr_zero(static_cast<uint8_t>(content[at])));
}

// Other suffixes mark notes and unfinished files.
Paths list_finished(const std::string& directory, const std::string& prefix) {
  Paths paths;
  if (const auto names = journal::DirectoryStorage::at(directory).list())
    for (const std::string& name : *names)
      if (name.starts_with(prefix) &&
          (name.ends_with(".ids") || name.find('.') == std::string::npos))
        paths.push_back(std::filesystem::path(directory) / name);
  return paths;
}

bool has_whole_history(const Host& host) {
  const auto archive = history::verify_archive(host.journal(), {UINT64_MAX});
  return archive && archive->gaps.empty();
}

// Returns one list for each kind of file.
std::vector<Paths> list_repairable(Site& site, const Host& host) {
  const std::string& journal = host.journal();
  std::vector<Paths> kinds{list_finished(book::id_runs_path(journal), ""),
                           list_finished(history::index_path(journal), ""),
                           list_finished(journal, "state"), list_finished(journal, "segment")};
  if (const Paths checkpoints = list_finished(journal, "checkpoint"); checkpoints.size() > 1)
    kinds.push_back(checkpoints);
  if (site.is_cluster() && std::ranges::all_of(site.hosts(), has_whole_history))
    kinds.push_back(list_finished(history::archive_path(journal), "records"));
  std::erase(kinds, Paths{});
  return kinds;
}

}  // namespace

void damage_file(Site& site) {
  site.await_jobs();
  test::Random& random = scheduler().random();
  Host& host = site.any_host();
  host.boot();
  const std::vector<Paths> kinds = list_repairable(site, host);
  if (kinds.empty()) return;
  const Paths& paths = kinds[random.one_in(3) ? 0 : random.below(kinds.size())];
  const std::string& path = paths[random.below(paths.size())];
  const bool is_segment = name_kind(path) == "segment-N";
  // A single host has no second copy of a segment's entries.
  const size_t bytes = is_segment && !site.is_cluster() ? journal::kBlockBytes : SIZE_MAX;
  const uint64_t bit = choose_set_bit(read_whole_file(path).substr(0, bytes), 0).value();
  // Only a running daemon can write a single host's segment header again.
  const bool is_bad_block = bytes == SIZE_MAX && random.one_in(2);
  if (is_bad_block)
    host.disk().spoil_block(path, bit / 8 / journal::kBlockBytes);
  else
    host.disk().flip_bit(path, bit);
  if (is_bad_block) note("bad block");
  const Inode file = host.disk().look_up(path);
  note("damage in " + name_kind(path));
  if (is_traced()) note(path + " at byte " + std::to_string(bit / 8));
  // A damaged index must change no answer.
  if (path.starts_with(history::index_path(host.journal()))) {
    site.faults().finish();
    check_history(site);
  }
  const auto read_block = [&] {
    const std::string content = read_whole_file(path);
    const uint64_t first = bit / 8 / journal::kBlockBytes * journal::kBlockBytes;
    return content.substr(std::min(first, content.size()), journal::kBlockBytes);
  };
  const std::string damaged = read_block();
  // An entry that no other host has in its journal stays until checkpoints remove its segment.
  // A young book refuses most requests, so it may need many to fill that segment.
  uint32_t attempts = 0;
  site.await("the repair", [&]() -> Result<void> {
    site.send_requests(++attempts < 30 ? 3 : 100);
    const bool remains =
        is_bad_block ? host.disk().has_bad_block(file, bit / 8, 1) : read_block() == damaged;
    const bool is_replaced = host.disk().look_up(path) != file;
    return remains && !is_replaced ? base::error_of(Code::damaged, path) : Result<void>();
  });
}

void lose_runs(Site& site) {
  site.await_jobs();
  Host& host = site.any_host();
  host.boot();
  const std::string directory = book::id_runs_path(host.journal());
  uint64_t reach = 0;
  for (const book::SpillRange& run : must(spill::list_runs(directory), "list_runs")) {
    reach = std::max(reach, run.until);
    if (!scheduler().random().one_in(4)) host.disk().erase(directory + "/" + run.name());
  }
  note("runs lost");
  site.await("the lost runs", [&]() -> Result<void> {
    site.send_requests(3);
    const auto runs = spill::verify_runs(directory, reach);
    return runs ? Result<void>() : runs.error();
  });
}

void damage_filter(Site& site) {
  constexpr uint64_t kFilterHeadBytes = 49'152;
  Host& host = site.await_leader();
  const std::string path =
      arena::id_filter_path(*arena::book_path(host.shared_memory(), host.config().book));
  const std::string content = read_whole_file(path);
  const auto bit = choose_set_bit(content, scheduler().random().one_in(4) ? 0 : kFilterHeadBytes);
  if (!bit) return;
  // A block's parity reveals one flipped bit. A second one before the repair would cancel it.
  uint8_t folded = 0;
  for (const char byte : content.substr(*bit / 512 * 64, 64)) folded ^= static_cast<uint8_t>(byte);
  if (*bit / 8 >= kFilterHeadBytes && std::popcount(folded) % 2 != 0) return;
  std::fstream(path)
      .seekp(static_cast<std::streamoff>(*bit / 8))
      .put(static_cast<char>(content[*bit / 8] ^ 1 << *bit % 8));
  note("damage in the filter");
  check_book(site);
}

}  // namespace casbook::machine
