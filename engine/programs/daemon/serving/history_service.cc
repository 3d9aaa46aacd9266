#include "daemon/serving/history_service.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <iterator>
#include <vector>

#include "arena/local_socket.h"
#include "arena/spare_descriptors.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/catalog_calls.h"
#include "history/request_handler.h"
#include "maintenance/host/troubles.h"
#include "spill/run_copy.h"

namespace casbook::daemon {
namespace {

constexpr size_t kIdleConnectionsMax = 64;  // Each has a thread.
constexpr int kIdleConnectionMs = 60'000;

constexpr size_t kSearchesMax = 8;
constexpr int kHistoryBacklog = 128;
// For receiving a request, and for sending a reply.
constexpr int64_t kHistoryTimeoutNs = 2'000'000'000;

std::string find_book_path(const Config& config) {
  const auto path = arena::book_path(config.create.directory, config.book);
  CASBOOK_ASSERT(path);  // The configuration has been checked.
  return *path;
}

bool send_history_reply(const arena::OsFile& socket, const Result<api::HistoryReply>& reply) {
  // A short reply is sent in one piece, so that it wakes its reader only once.
  constexpr size_t kJoinedBytesMax = 128 << 10;
  const std::span<const std::byte> body = reply ? std::as_bytes(std::span(reply->records))
                                                : std::as_bytes(std::span(reply.error().detail));
  api::HistoryReplyHead head{.body_bytes = body.size()};
  if (reply) {
    head.next = reply->next;
    head.end = reply->end;
  } else {
    // The library takes no_permission for a fault of the socket, and retries.
    const Code code = reply.error().code;
    head.code = static_cast<uint32_t>(code == Code::no_permission ? Code::io_error : code);
    head.reason = static_cast<uint32_t>(reply.error().reason);
  }
  const size_t joined_bytes = std::min(body.size(), kJoinedBytesMax);
  std::vector<std::byte> first(sizeof head + joined_bytes);
  std::memcpy(first.data(), &head, sizeof head);
  if (joined_bytes != 0) std::memcpy(&first[sizeof head], body.data(), joined_bytes);
  const int64_t until_ns = base::monotonic_ns() + kHistoryTimeoutNs;
  return arena::send_all(socket, first, until_ns) &&
         arena::send_all(socket, body.subspan(joined_bytes), until_ns);
}

}  // namespace

IdleConnections::IdleConnections()
    : dismissal_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE)),
      count_max_(dismissal_.is_open() ? arena::count_spare_descriptors(kIdleConnectionsMax) : 0) {}

bool IdleConnections::await_request(const arena::OsFile& socket) {
  std::unique_lock lock(mutex_);
  if (count_ == count_max_) return false;
  ++count_;
  lock.unlock();
  pollfd ready[] = {{socket.fd(), POLLIN, 0}, {dismissal_.fd(), POLLIN, 0}};
  const bool is_woken = poll(ready, std::size(ready), kIdleConnectionMs) > 0;
  lock.lock();
  --count_;
  return is_woken && ready[1].revents == 0;
}

void IdleConnections::dismiss() const { (void)eventfd_write(dismissal_.fd(), 1); }

void IdleConnections::resume() const {
  eventfd_t count = 0;
  (void)eventfd_read(dismissal_.fd(), &count);
}

HistoryService::HistoryService(const Config& config)
    : book_(config.book),
      directory_(config.create.directory),
      book_path_(find_book_path(config)),
      path_(arena::history_socket_path(book_path_)),
      runs_directory_(book::id_runs_path(config.journal.directory)) {
  refresh();
}

HistoryService::~HistoryService() {
  if (has_name()) unlink(path_.c_str());
  stop_serving();
}

void HistoryService::stop_serving() {
  if (!acceptor_) return;
  idle_.dismiss();
  acceptor_.reset();
  idle_.resume();
}

bool HistoryService::has_name() const {
  struct stat named;
  return acceptor_ && lstat(path_.c_str(), &named) == 0 && arena::identity_of(named) == identity_;
}

Result<void> HistoryService::listen() {
  stop_serving();
  // Another daemon may serve a book of this name, and this one is then about to fail.
  if (arena::connect_to(path_))
    return Error{.code = Code::already_served, .detail = "another process listens on " + path_};
  auto listener = arena::listen_at(path_, kHistoryBacklog);
  if (!listener) return listener.error();
  struct stat named;
  if (lstat(path_.c_str(), &named) != 0) return arena::os_error(errno, "stat", path_);
  identity_ = arena::identity_of(named);
  // An idle connection must not hold the accepting thread, or a task that the host is short of.
  const auto serve_once = [this](const std::function<void()>& serve_connection) {
    idle_.dismiss();
    serve_connection();
    idle_.resume();
  };
  auto acceptor = Acceptor::begin(
      std::move(*listener),
      {.connections_max = kSearchesMax + idle_.count_max(), .serve_without_thread = serve_once},
      [this](arena::OsFile socket, const Acceptor::MustStop& must_stop) {
        serve(socket, must_stop);
      });
  if (!acceptor) return acceptor.error();
  acceptor_ = std::move(*acceptor);
  return {};
}

Result<std::shared_ptr<history::Catalog>> HistoryService::find_catalog() {
  const std::lock_guard lock(catalog_mutex_);
  if (catalog_ && !catalog_->core()->has_moved_by_now()) return catalog_;
  catalog_.reset();
  const auto core = api::open_core(directory_, book_, arena::Access::read_only);
  if (!core) return core.error();
  catalog_ = std::make_shared<history::Catalog>(*core);
  return catalog_;
}

void HistoryService::release_stale_files() {
  const std::lock_guard lock(catalog_mutex_);
  if (catalog_ && catalog_->core()->has_moved()) catalog_.reset();
  if (catalog_) catalog_->close_if_idle();
}

std::optional<uint64_t> HistoryService::take_damaged_lsn() {
  const std::unique_lock lock(catalog_mutex_, std::try_to_lock);
  return lock && catalog_ ? catalog_->take_damaged_lsn() : std::nullopt;
}

void HistoryService::refresh() {
  release_stale_files();
  open_runs_.close_unused();
  const auto listening = has_name() ? Result<void>() : listen();
  if (!listening)
    return raise_trouble({.name = "history_unavailable",
                          .severity = Severity::warn,
                          .text = listening.error().message() +
                                  ". Programs cannot read or refund payments that have left the "
                                  "record ring. The daemon retries every second"});
  clear_trouble("history_unavailable");
  arena::share_like_book(path_, book_path_);
}

void HistoryService::serve(const arena::OsFile& socket, const Acceptor::MustStop& must_stop) {
  // Progress: each round answers a request.
  while (serve_request(socket, must_stop) && idle_.await_request(socket)) continue;
}

bool HistoryService::serve_request(const arena::OsFile& socket,
                                   const Acceptor::MustStop& must_stop) {
  const int64_t until_ns = base::monotonic_ns() + kHistoryTimeoutNs;
  uint64_t first_word = 0;
  const auto receive = [&](auto& value, size_t known_bytes) {
    const auto bytes = std::as_writable_bytes(std::span(&value, 1)).subspan(known_bytes);
    return arena::receive_all(socket, bytes, until_ns);
  };
  if (!receive(first_word, 0)) return false;
  if (first_word == book::kIdRunMagic) {
    book::RunPageRequest request;
    if (receive(request, sizeof first_word)) spill::serve_pages(socket, runs_directory_, request);
    return false;
  }
  api::HistoryRequest request{.protocol = first_word};
  if (!receive(request, sizeof first_word)) return false;
  // The words of a request that this release does not know would be taken for the next request.
  const bool is_known =
      request.protocol == api::kHistoryProtocol && request.kind >= api::HistoryKind::payment &&
      request.kind <= api::HistoryKind::spilled &&
      (!api::has_call(request.kind) || request.count_max <= history::kCatalogCallWordsMax);
  std::vector<uint64_t> call(is_known && api::has_call(request.kind) ? request.count_max : 0);
  return arena::receive_all(socket, std::as_writable_bytes(std::span(call)), until_ns) &&
         answer(socket, request, call, must_stop) && is_known;
}

bool HistoryService::answer(const arena::OsFile& socket, const api::HistoryRequest& request,
                            std::span<const uint64_t> call, const Acceptor::MustStop& must_stop) {
  // A payer waits for this, so it does not queue behind searches.
  if (request.protocol == api::kHistoryProtocol && request.kind == api::HistoryKind::spilled)
    return send_history_reply(socket, find_spilled(call));
  if (!try_begin_search()) return send_history_reply(socket, Code::backpressure);
  const bool is_sent = send_history_reply(socket, search(request, call, must_stop));
  end_search();
  return is_sent;
}

bool HistoryService::try_begin_search() {
  const std::lock_guard lock(search_mutex_);
  if (search_count_ == kSearchesMax) return false;
  ++search_count_;
  return true;
}

void HistoryService::end_search() {
  const std::lock_guard lock(search_mutex_);
  CASBOOK_ASSERT(search_count_ != 0);
  --search_count_;
}

Result<api::HistoryReply> HistoryService::search(const api::HistoryRequest& request,
                                                 std::span<const uint64_t> call,
                                                 const Acceptor::MustStop& must_stop) {
  const auto timeout_ms = std::min<uint64_t>(request.timeout_ms, api::kHistoryTimeoutMax.count());
  const int64_t until_ns = base::monotonic_ns() + static_cast<int64_t>(timeout_ms) * base::kNsPerMs;
  const auto is_over = [&] { return must_stop() || base::monotonic_ns() > until_ns; };
  const auto catalog = find_catalog();
  return catalog ? history::answer_request(*catalog, request, call, is_over) : catalog.error();
}

// After a failure, the caller asks for the run's pages, which also reports damage.
Result<api::HistoryReply> HistoryService::find_spilled(std::span<const uint64_t> call) {
  api::SpilledQueryWords words{};
  if (call.size() != words.size()) return base::bad_argument("count_max: expected 4");
  std::ranges::copy(call, words.begin());
  const auto [after, until, salt, hash] = std::bit_cast<api::SpilledQuery>(words);
  auto entries = open_runs_.find(runs_directory_, {.range = {after, until}, .salt = salt}, hash);
  if (!entries) return Code::book_missing;
  return api::HistoryReply{std::move(*entries)};
}

}  // namespace casbook::daemon
