#include "daemon/serving/history_service.h"

#include <algorithm>

#include "arena/local_socket.h"
#include "base/assert.h"
#include "history/catalog_calls.h"
#include "history/requests.h"
#include "maintenance/host/troubles.h"
#include "spill/run_copy.h"

namespace casbook::daemon {

namespace {

constexpr int kHistoryConnectionsMax = 8;
constexpr int kHistoryBacklog = 128;
// For receiving a request, and for sending a reply.
constexpr int64_t kHistoryPatienceNs = 2'000'000'000;

std::string find_book_path(const Config& config) {
  const auto path = arena::book_path(config.create.directory, config.book);
  CASBOOK_ASSERT(path);  // The configuration has been checked.
  return *path;
}

}  // namespace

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
  acceptor_.reset();
}

bool HistoryService::has_name() const {
  struct stat named;
  return acceptor_ && lstat(path_.c_str(), &named) == 0 && arena::identity_of(named) == identity_;
}

Result<void> HistoryService::listen() {
  acceptor_.reset();
  // Another daemon may serve a book of this name, and this one is then about to fail.
  if (arena::connect_to(path_))
    return Error{.code = Code::already_served, .detail = "another process listens on " + path_};
  auto listener = arena::listen_at(path_, kHistoryBacklog);
  if (!listener) return listener.error();
  struct stat named;
  if (lstat(path_.c_str(), &named) != 0) return arena::os_error(errno, "stat", path_);
  identity_ = arena::identity_of(named);
  auto acceptor =
      Acceptor::begin(std::move(*listener), {.connections_max = kHistoryConnectionsMax},
                      [this](arena::OsFile socket, const Acceptor::MustStop& must_stop) {
                        serve(socket, must_stop);
                      });
  if (!acceptor) return acceptor.error();
  acceptor_ = std::move(*acceptor);
  return {};
}

Result<std::shared_ptr<past::Catalog>> HistoryService::find_catalog() {
  const std::lock_guard lock(catalog_mutex_);
  if (catalog_ && !catalog_->core()->has_moved_by_now()) return catalog_;
  catalog_.reset();
  const auto core = api::open_core(directory_, book_, arena::Access::read_only);
  if (!core) return core.error();
  catalog_ = std::make_shared<past::Catalog>(*core);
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
  const int64_t until_ns = base::monotonic_ns() + kHistoryPatienceNs;
  uint64_t first_word = 0;
  const auto receive = [&](auto& value, size_t known_bytes) {
    const auto bytes = std::as_writable_bytes(std::span(&value, 1)).subspan(known_bytes);
    return arena::receive_all(socket, bytes, until_ns);
  };
  if (!receive(first_word, 0)) return;
  if (first_word == book::kIdRunMagic) {
    book::PageRequest request;
    if (receive(request, sizeof first_word)) spill::serve_pages(socket, runs_directory_, request);
    return;
  }
  api::HistoryRequest request{.protocol = first_word};
  if (!receive(request, sizeof first_word)) return;
  const bool has_call =
      (request.kind == api::HistoryKind::catalog || request.kind == api::HistoryKind::held) &&
      request.count_max <= past::kCatalogCallWordsMax;
  std::vector<uint64_t> call(has_call ? request.count_max : 0);
  if (arena::receive_all(socket, std::as_writable_bytes(std::span(call)), until_ns))
    answer(socket, request, call, must_stop);
}

void HistoryService::answer(const arena::OsFile& socket, const api::HistoryRequest& request,
                            std::span<const uint64_t> call, const Acceptor::MustStop& must_stop) {
  const int64_t begun_ns = base::monotonic_ns();
  const auto timeout_ms = std::min<uint64_t>(request.timeout_ms, api::kHistoryTimeoutMax.count());
  const int64_t until_ns = begun_ns + static_cast<int64_t>(timeout_ms) * base::kNsPerMs;
  const auto is_over = [&] { return must_stop() || base::monotonic_ns() > until_ns; };
  const auto catalog = find_catalog();
  const auto reply =
      catalog ? past::answer_request(*catalog, request, call, is_over) : catalog.error();
  const std::span<const std::byte> body = reply ? std::as_bytes(std::span(reply->records))
                                                : std::as_bytes(std::span(reply.error().detail));
  api::HistoryReplyHead head{.body_bytes = body.size()};
  if (reply) {
    head.next = reply->next;
    head.end = reply->end;
  } else {
    // The library takes no_permission for a fault of the socket, and retries.
    const Code code = reply.error().code;
    head.code = static_cast<uint64_t>(code == Code::no_permission ? Code::io_error : code);
  }
  const int64_t sent_ns = base::monotonic_ns() + kHistoryPatienceNs;
  if (arena::send_all(socket, std::as_bytes(std::span(&head, 1)), sent_ns))
    (void)arena::send_all(socket, body, sent_ns);
}

}  // namespace casbook::daemon
