#include "maintenance/host/arena_room.h"

#include <cerrno>
#include <thread>

#include "api/plan.h"
#include "arena/available_memory.h"
#include "arena/header.h"
#include "arena/sparse_file.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr std::chrono::milliseconds kRoomPollPeriod{20};
constexpr uint32_t kSilentRoomPolls = 50;
constexpr std::chrono::milliseconds kDescriptorRetry{100};

std::string text_of_lack(const std::string& directory, uint64_t bytes) {
  return directory + " does not have enough free space for a second copy of the book (" +
         std::to_string((bytes >> 20) + 1) + " MiB)";
}

}  // namespace

uint64_t count_book_bytes(const arena::CreateRequest& book, arena::Doublings doublings) {
  const auto header = arena::lay_out(book, arena::kPageBytes);
  return header ? arena::count_used_bytes(*header, doublings) : 0;
}

bool has_room(const std::string& directory, uint64_t bytes) {
  return static_cast<bool>(arena::expect_memory(directory, bytes, arena::MemoryLimit::max));
}

void report_room_for_second(const arena::Mapping& mapping, const std::string& directory,
                            std::optional<arena::Doublings> foreseen) {
  const uint64_t own_bytes = arena::count_used_bytes(mapping);
  const uint64_t bytes =
      foreseen ? arena::count_used_bytes(mapping.header(), *foreseen) : own_bytes;
  if (has_room(directory, 2 * std::max(bytes, own_bytes) - own_bytes))
    return clear_troubles("room_for_one_book");
  raise_trouble(
      {.name = "room_for_one_book",
       .severity = Severity::warn,
       .text = text_of_lack(directory, bytes) +
               (bytes > own_bytes ? " once its tables have grown" : "") +
               ". Without that room this host cannot resize the book, a restore has to work on "
               "the disk, and a former leader serves no reads until it has rebuilt the book. "
               "Provide enough memory for two copies"});
}

Result<arena::CreateRequest> plan_stand_in(const arena::CreateRequest& book) {
  CreateOptions least;
  least.directory = book.directory;
  least.accounts = least.payments = least.leases = least.ledgers = 1;
  least.records = 64;
  least.sessions = static_cast<uint32_t>(book.geometry.sessions);
  auto request = api::plan_arena(book.name, least);
  if (request) request->owner = book.owner, request->group = book.group, request->mode = book.mode;
  return request;
}

bool await_room(const arena::CreateRequest& book, arena::Doublings doublings,
                const std::function<bool()>& must_stop) {
  const uint64_t bytes = count_book_bytes(book, doublings);
  for (uint32_t looks = 0; !must_stop(); ++looks) {
    std::this_thread::sleep_for(kRoomPollPeriod);
    if (has_room(book.directory, bytes)) break;
    if (looks == kSilentRoomPolls)
      raise_trouble(
          {.name = "no_room_for_book",
           .text = text_of_lack(book.directory, bytes) +
                   ", so this host votes but cannot lead. Free some memory, or restart the "
                   "processes that still map the old file (lsof +L1)"});
  }
  clear_troubles("no_room_for_book");
  return !must_stop();
}

bool lacks_descriptor(const Error& error) {
  return error.error_number == EMFILE || error.error_number == ENFILE;
}

Result<void> retry_for_descriptor(const std::function<Result<void>()>& step,
                                  const std::function<bool()>& must_stop) {
  Result<void> done = step();
  // Retries until the operator raises the limit or stops the daemon.
  while (!done && lacks_descriptor(done.error())) {
    raise_trouble({.name = "no_descriptor_for_book",
                   .text = "this host needs a file descriptor to rebuild its book, and cannot lead "
                           "until it gets one: " +
                           done.error().detail});
    std::this_thread::sleep_for(kDescriptorRetry);
    done = must_stop() || StopSignal::is_asked() ? Result<void>(Code::wait_cancelled) : step();
  }
  clear_troubles("no_descriptor_for_book");
  return done;
}

}  // namespace casbook::daemon
