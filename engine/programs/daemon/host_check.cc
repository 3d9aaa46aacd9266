#include "daemon/host_check.h"

#include <filesystem>
#include <fstream>
#include <thread>

#include <pthread.h>
#include <sys/resource.h>

#include "arena/header.h"
#include "arena/sparse_file.h"
#include "backup/book_restore.h"
#include "base/error.h"
#include "daemon/cluster/founding.h"
#include "daemon/cluster/node_ground.h"
#include "daemon/metrics/page_access.h"
#include "journal/ownership.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/bind_address.h"
#include "maintenance/host/book_rights.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/host/start_check.h"
#include "maintenance/rebuild/opening.h"
#include "support/listen_address.h"
#include "transport/key_file.h"

namespace casbook::daemon {

namespace {

Result<void> check_cold_disk(const JournalConfig& config) {
  const std::string& cold = config.cold_directory;
  if (cold.empty() || access((cold + "/.").c_str(), W_OK) == 0) return check_cold_directory(config);
  return base::bad_argument("journal.cold_directory: expected a writable directory, got " + cold);
}

Result<void> check_journal(const Config& config) {
  const std::string& directory = config.journal.directory;
  if (const std::string missing = journal::find_missing_parent(directory); !missing.empty())
    return base::bad_argument("journal.directory: " + missing +
                              " does not exist. Create or mount it");
  const bool is_there = access(directory.c_str(), F_OK) == 0;
  const auto written =
      (std::filesystem::path(directory) / (is_there ? "." : "..")).lexically_normal();
  if (access(written.c_str(), W_OK | X_OK) != 0)
    return base::bad_argument("journal.directory: expected " + written.string() +
                              " to be a directory that this user can write to");
  if (!config.journal.in_memory)
    if (auto on_disk = expect_disk(directory); !on_disk) return on_disk;
  if (!is_there) return {};
  const auto storage = journal::DirectoryStorage::observe(directory);
  if (!storage) return storage.error();
  if (auto whole = backup::expect_no_unfinished_restore(**storage); !whole) return whole;
  const auto state = journal::read_state(**storage);
  if (!state) return state.error().code == Code::book_missing ? Result<void>() : state.error();
  const auto segments = journal::list_segments(**storage, state->journal_id);
  if (!segments) return segments.error();
  if (segments->empty() && state->cluster == 0)  // a restored journal takes the configured role
    return expect_founder_on_backup(config.cluster, **storage);
  if (auto current = expect_not_superseded(**storage); !current) return current;
  return expect_journal_of(config.cluster, **storage, *state);
}

Result<void> check_memory(const Config& config) {
  const auto book = plan_book(config);
  if (!book) return book.error();
  const auto header = arena::lay_out(*book, arena::kPageBytes);
  if (!header) return header.error();
  const uint64_t bytes = arena::count_used_bytes(*header);
  if (has_room(book->directory, bytes) || Book::observe(config.book, book->directory)) return {};
  return base::error_of(Code::no_memory,
                        "arena.directory: " + book->directory +
                            " does not have enough free space for a book of " +
                            std::to_string((bytes >> 20) + 1) +
                            " MiB. Free some memory, or lower arena.accounts and arena.payments");
}

std::optional<arena::FixedHeader> find_stored_layout(const Config& config) {
  const auto storage = journal::DirectoryStorage::observe(config.journal.directory);
  if (!storage) return std::nullopt;
  if (const auto names = journal::list_checkpoints(**storage); names && !names->empty())
    if (const auto header = journal::read_checkpoint_header(**storage, names->front()))
      return header->shape.header;
  if (const auto segments = journal::list_segments(**storage, 0); segments && !segments->empty())
    return segments->back().header.shape.header;
  return std::nullopt;
}

// Returns the size of the book's file. A book that exists keeps its limits, whatever is configured.
// If its tables have no room to grow, its next file adds about the size of a new book.
uint64_t find_book_bytes(const Config& config) {
  const auto book = plan_book(config);
  const auto planned = book ? arena::lay_out(*book, arena::kPageBytes) : book.error();
  const uint64_t planned_bytes = planned ? planned->file_bytes : 0;
  if (const auto stored = find_stored_layout(config))
    return stored->file_bytes + (stored->geometry.grows_in_place ? 0 : planned_bytes);
  const auto path = arena::book_path(config.create.directory, config.book);
  if (struct stat status{}; path && stat(path->c_str(), &status) == 0)
    return std::max(static_cast<uint64_t>(status.st_size), planned_bytes);
  return planned_bytes;
}

// The served book, its next file, and one mapping each for the metrics, the history and the scrub.
constexpr uint64_t kBookMappingsMax = 5;

// A daemon's other use of address space. The heap holds the journal's and recovery's buffers, and
// on a node also the tail of the log and received data.
struct AddressUse {
  uint64_t threads, heap_bytes;
};
constexpr AddressUse kAddressUseOfStandalone{8, 96 << 20}, kAddressUseOfNode{16, 384 << 20};
constexpr unsigned kRecoveryThreadsMax = 16;
constexpr uint64_t kThreadHeapBytes = 4 << 20;  // reserved by the allocator per thread

uint64_t estimate_address_bytes(const Config& config) {
  const AddressUse& use = config.cluster.is_set() ? kAddressUseOfNode : kAddressUseOfStandalone;
  uint64_t program_pages = 0;
  std::ifstream("/proc/self/statm") >> program_pages;
  size_t stack_bytes = 0;
  if (pthread_attr_t usual; pthread_getattr_default_np(&usual) == 0) {
    pthread_attr_getstacksize(&usual, &stack_bytes);
    pthread_attr_destroy(&usual);
  }
  const uint64_t threads =
      use.threads + std::min(std::thread::hardware_concurrency(), kRecoveryThreadsMax);
  return program_pages * static_cast<uint64_t>(getpagesize()) +
         kBookMappingsMax * find_book_bytes(config) + threads * (stack_bytes + kThreadHeapBytes) +
         use.heap_bytes;
}

}  // namespace

Result<void> check_address_space(const Config& config) {
  rlimit limit{};
  if (getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return {};
  const uint64_t bytes = estimate_address_bytes(config);
  if (limit.rlim_cur >= bytes) return {};
  constexpr uint64_t kSlackMiB = 4;  // the program's own size differs from start to start
  return base::error_of(
      Code::no_memory,
      "the daemon for this book needs " + std::to_string((bytes >> 20) + kSlackMiB) +
          " MiB of address space, but the limit is " + std::to_string(limit.rlim_cur >> 20) +
          " MiB. Raise ulimit -v (LimitAS=), or limit memory instead "
          "(MemoryMax=)");
}

Result<void> check_file_size(const Config& config) {
  rlimit limit{};
  if (getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return {};
  const uint64_t bytes = std::max<uint64_t>(find_book_bytes(config), config.journal.segment_bytes);
  if (limit.rlim_cur >= bytes) return {};
  return base::error_of(Code::io_error,
                        "the daemon for this book needs files of " + std::to_string(bytes) +
                            " bytes, but the file size limit is " + std::to_string(limit.rlim_cur) +
                            ". Raise ulimit -f (LimitFSIZE=). The book's file is sparse, and uses "
                            "far less memory than its size");
}

std::vector<Error> check_host(const Config& config) {
  std::vector<Error> problems;
  const auto note = [&](const auto& result) {
    if (!result) problems.push_back(result.error());
  };
  note(try_rights(config));
  if (problems.empty()) note(check_memory(config));
  note(check_descriptor_limit());
  note(check_file_size(config));
  note(check_address_space(config));
  const bool is_served = LockFile::find_holder(config.journal.directory).has_value();
  auto journal = check_journal(config);
  if (journal) journal = expect_journal_or_format(config);
  if (journal && !is_served) journal = check_against_witness(config);
  note(journal);
  note(check_cold_disk(config.journal));
  if (config.cluster.is_set()) note(transport::read_keys(config.cluster.key_file));
  note(PageAccess::load(config.metrics));
  if (is_served) return problems;
  if (!config.metrics.address.empty()) note(listen_at(config.metrics.address));
  if (!config.cluster.is_set()) return problems;
  const auto network = open_network(config.cluster);
  note(network);
  if (network) note(listen_at(find_bind_address(config.cluster)->text()));  // for copies
  return problems;
}

}  // namespace casbook::daemon
