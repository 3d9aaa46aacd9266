#include "daemon/serving/resize_request.h"

#include <thread>

#include "api/live_resize.h"
#include "base/assert.h"
#include "base/error.h"
#include "log/durable.h"
#include "log/terms.h"

namespace casbook::daemon {

using base::error_of;

namespace {

constexpr std::chrono::milliseconds kResizeTimeout = std::chrono::minutes(10);
constexpr std::chrono::milliseconds kOutcomePoll{10};

constexpr std::pair<const char*, std::optional<uint64_t> NewLimits::*> kLimitFields[] = {
    {"accounts", &NewLimits::accounts},
    {"payments", &NewLimits::payments},
    {"payments_per_day", &NewLimits::payments_per_day},
    {"leases", &NewLimits::leases},
    {"holds", &NewLimits::holds},
    {"ledgers", &NewLimits::ledgers},
    {"sessions", &NewLimits::sessions},
    {"records", &NewLimits::records}};

bool has_daemon_failed(const commit::Store& store) {
  return store.mapping().journal().state.load_relaxed() ==  // stale: the next look sees it
         static_cast<uint64_t>(arena::JournalState::failed);
}

// Waits until this host has applied a later term than the order's, which decides it.
Result<void> await_order(const std::string& directory, const std::string& book, Position order) {
  const auto until = std::chrono::steady_clock::now() + kResizeTimeout;
  for (; std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(kOutcomePoll)) {
    const auto core = api::open_core(directory, book, arena::Access::read_only);
    if (!core || has_daemon_failed((*core)->store)) break;
    if (log::durable_position((*core)->store).term() <= order.term()) continue;
    const log::Standing standing = log::standing_of((*core)->store, order);
    if (standing == log::Standing::held) return {};
    if (standing == log::Standing::unknown) break;
    return error_of(Code::not_leader,
                    "this host lost the leadership during the resize. Nothing was changed. Run the "
                    "command again on the leader");
  }
  return error_of(Code::outcome_unknown,
                  "the resize was requested but has not finished on this host. Check the daemon's "
                  "log and `casbook status`");
}

Json make_request(const NewLimits& limits) {
  Json request{{"command", "resize"}};
  for (const auto& [name, field] : kLimitFields)
    if (limits.*field) request[name] = *(limits.*field);
  if (limits.window) request["window_ms"] = limits.window->count();
  return request;
}

Result<NewLimits> read_new_limits(const Json& request) {
  for (const auto& item : request.items())
    if (item.key() != "command" && !item.value().is_number_unsigned())
      return base::bad_argument("limits: expected whole numbers");
  NewLimits limits;
  for (const auto& [name, field] : kLimitFields)
    if (request.contains(name)) limits.*field = request.value(name, uint64_t{0});
  if (request.contains("window_ms"))
    limits.window = std::chrono::milliseconds(request.value("window_ms", int64_t{0}));
  return limits;
}

Result<Json> send_request(const std::string& directory, const std::string& book,
                          const Json& request) {
  const auto path = control_path(directory, book);
  if (!path) return path.error();
  return ask_daemon(*path, request, kResizeTimeout.count());
}

// A cluster's daemon of this release rebuilds a file of an earlier format when it starts.
bool has_earlier_cluster_daemon(const std::string& directory, const std::string& book) {
  const auto mapping = arena::attach(directory, book, arena::Access::read_only);
  if (!mapping || commit::Store::fault_of(**mapping)) return false;
  const commit::Store store(**mapping);
  return store.is_replicated() && store.format() < arena::kFormatVersion;
}

}  // namespace

Result<void> ask_cluster_to_resize(const std::string& directory, const std::string& book,
                                   const NewLimits& limits) {
  const auto answer = send_request(directory, book, make_request(limits));
  if (answer) return await_order(directory, book, {answer->value("position", uint64_t{0})});
  if (answer.error().code != Code::not_served) return answer.error();
  return error_of(
      Code::not_served,
      "this book belongs to a cluster. Start its daemons, then run this command on the leader");
}

Result<NewLimits> read_cluster_resize(const Json& request) {
  auto read = read_new_limits(request);
  if (!read) return read;
  const NewLimits& limits = *read;
  if (limits.sessions && *limits.sessions < kClusterSessionsMin)
    return base::bad_argument("sessions: expected at least " + std::to_string(kClusterSessionsMin) +
                              " in a cluster, got " + std::to_string(*limits.sessions));
  if (limits.records && *limits.records < kClusterRecordsMin)
    return base::bad_argument("records: expected at least " + std::to_string(kClusterRecordsMin) +
                              " in a cluster, got " + std::to_string(*limits.records));
  return limits;
}

Result<void> ask_host_to_resize(const std::string& directory, const std::string& book,
                                const HostResize& resize) {
  Json request = make_request(resize.limits);
  if (resize.history == History::drop) request["drop_history"] = 1u;
  const auto answer = send_request(directory, book, request);
  if (answer) {
    // The daemon answers before it opens the new file.
    const auto core = api::open_core(directory, book, arena::Access::read_only);
    while (core && api::is_being_resized(**core)) api::nap_for_resize();
    return {};
  }
  const Error& refusal = answer.error();
  if (refusal.code == Code::outcome_unknown)
    return error_of(refusal.code,
                    "the daemon ended during the resize. Start it, and check the limits with "
                    "`casbook status`");
  if (refusal.code != Code::not_served && refusal.reason != base::Reason::unknown_command)
    return refusal;
  return error_of(Code::already_served,
                  "another process holds " + book +
                      " and takes no request for a resize. If it is a daemon of an earlier "
                      "release, stop the daemon of " +
                      book + " first");
}

Result<HostResize> read_host_resize(const Json& request) {
  const auto limits = read_new_limits(request);
  if (!limits) return limits.error();
  return HostResize{*limits, request.contains("drop_history") ? History::drop : History::keep};
}

Result<Resized> resize(const std::string& directory, const std::string& book,
                       const NewLimits& limits, History history) {
  return resize_or_ask(directory, book, limits, history, [&](bool is_replicated) {
    return is_replicated ? ask_cluster_to_resize(directory, book, limits)
                         : ask_host_to_resize(directory, book, {limits, history});
  });
}

Result<Resized> upgrade(const std::string& directory, const std::string& book, History history) {
  auto format = format_of(directory, book);
  if (!format || format->old_format == format->format) return format;
  if (has_earlier_cluster_daemon(directory, book))
    return base::error_of(
        Code::format_older,
        "this host's daemon is from an earlier release. Restart the daemons of all hosts "
        "with this release first");
  return resize(directory, book, {}, history);
}

Result<Json> ResizeMailbox::handle_request(const Json& request,
                                           const ControlCommands::MustStop& must_stop) {
  constexpr std::chrono::milliseconds kStopPollPeriod{20};
  const auto wanted = read_host_resize(request);
  if (!wanted) return wanted.error();
  std::unique_lock lock(mutex_);
  if (state_ != State::empty)
    return base::error_of(Code::backpressure, "another resize is in progress");
  request_ = *wanted;
  state_ = State::waiting;
  // Progress: the main thread answers what it has taken before it ends.
  while (state_ == State::taken || (state_ == State::waiting && !must_stop()))
    answered_.wait_for(lock, kStopPollPeriod);
  if (std::exchange(state_, State::empty) == State::waiting)
    return base::error_of(Code::book_closed,
                          "the daemon is stopping, or has just resized the book by itself. This "
                          "request has changed nothing");
  return outcome_ ? Result<Json>(Json::object()) : outcome_.error();
}

std::optional<HostResize> ResizeMailbox::take() {
  const std::lock_guard lock(mutex_);
  if (state_ != State::waiting) return std::nullopt;
  state_ = State::taken;
  return request_;
}

void ResizeMailbox::answer(Result<void> outcome) {
  const std::lock_guard lock(mutex_);
  CASBOOK_ASSERT(state_ == State::taken);
  outcome_ = std::move(outcome);
  state_ = State::answered;
  answered_.notify_all();
}

}  // namespace casbook::daemon
