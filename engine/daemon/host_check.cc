#include "daemon/host_check.h"

#include <filesystem>

#include <fcntl.h>

#include "arena/header.h"
#include "base/error.h"
#include "daemon/arena_room.h"
#include "daemon/book_rights.h"
#include "daemon/founding.h"
#include "daemon/journal_place.h"
#include "daemon/listen_address.h"
#include "daemon/node_ground.h"
#include "daemon/opening.h"
#include "transport/key_file.h"

namespace casbook::daemon {

namespace {

// Only looks: a daemon that starts at this moment must get its lock.
bool has_daemon(const std::string& directory) {
  const arena::OsFile file(open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC));
  struct flock byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
  return file.is_open() && fcntl(file.fd(), F_OFD_GETLK, &byte) == 0 && byte.l_type != F_UNLCK;
}

Result<void> check_journal(const Config& config) {
  const std::string& directory = config.journal.directory;
  const bool is_there = access(directory.c_str(), F_OK) == 0;
  const auto written =
      (std::filesystem::path(directory) / (is_there ? "." : "..")).lexically_normal();
  if (access(written.c_str(), W_OK | X_OK) != 0)
    return base::bad_argument("journal.directory: expected " + written.string() +
                              " to be a directory that this user may write");
  if (!config.journal.in_memory)
    if (auto on_disk = expect_disk(directory); !on_disk) return on_disk;
  if (!is_there) return {};
  const auto storage = journal::DirectoryStorage::observe(directory);
  if (!storage) return storage.error();
  const auto state = journal::read_state(**storage);
  if (!state) return state.error().code == Code::book_missing ? Result<void>() : state.error();
  const auto segments = journal::list_segments(**storage, state->journal_id);
  if (!segments) return segments.error();
  if (segments->empty() && state->cluster == 0)
    return {};  // restored: it becomes what is configured
  if (auto current = expect_not_superseded(**storage); !current) return current;
  return expect_journal_of(config.cluster, **storage, *state);
}

Result<void> check_memory(const Config& config) {
  const auto book = plan_book(config);
  if (!book) return book.error();
  const auto header = arena::lay_out(*book, arena::kPageBytes);
  if (!header) return header.error();
  if (has_room(book->directory, header->file_bytes) || Book::observe(config.book, book->directory))
    return {};
  return base::error_of(Code::no_memory,
                        "arena.directory: " + book->directory + " has no room for a book of " +
                            std::to_string((header->file_bytes >> 20) + 1) +
                            " MiB: make room, or lower arena.accounts and arena.payments");
}

}  // namespace

std::vector<Error> check_host(const Config& config) {
  std::vector<Error> problems;
  const auto note = [&](const auto& result) {
    if (!result) problems.push_back(result.error());
  };
  note(try_rights(config));
  if (problems.empty()) note(check_memory(config));
  note(check_file_limits(config.journal));
  note(check_journal(config));
  if (config.cluster.is_set()) note(transport::read_keys(config.cluster.key_file));
  if (has_daemon(config.journal.directory)) return problems;
  if (!config.metrics.address.empty()) note(listen_at(config.metrics.address));
  if (!config.cluster.is_set()) return problems;
  const auto network = open_network(config.cluster);
  note(network);
  for (const raft::Server& server : config.cluster.nodes)
    if (network && server.id == config.cluster.node) note(listen_at(server.address));  // for copies
  return problems;
}

}  // namespace casbook::daemon
