#include "daemon/serving/resize_request.h"

#include <thread>

#include "api/live_resize.h"
#include "base/assert.h"
#include "base/error.h"
#include "log/durable.h"
#include "log/terms.h"
#include "migration/host/conversion.h"

namespace casbook::daemon {

using base::error_of;

namespace {

constexpr std::chrono::milliseconds kResizeTimeout = std::chrono::minutes(10);
constexpr std::chrono::milliseconds kOutcomePoll{10};

constexpr std::pair<const char*, std::optional<uint64_t> NewLimits::*> kLimitFields[] = {
    {"accounts", &NewLimits::accounts}, {"payments", &NewLimits::payments},
    {"leases", &NewLimits::leases},     {"holds", &NewLimits::holds},
    {"ledgers", &NewLimits::ledgers},   {"sessions", &NewLimits::sessions},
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
  return request;
}

Result<NewLimits> read_new_limits(const Json& request) {
  for (const auto& item : request.items())
    if (item.key() != "command" && !item.value().is_number_unsigned())
      return base::bad_argument("limits: expected whole numbers");
  NewLimits limits;
  for (const auto& [name, field] : kLimitFields)
    if (request.contains(name)) limits.*field = request.value(name, uint64_t{0});
  return limits;
}

Result<Json> send_request(const std::string& directory, const std::string& book,
                          const Json& request) {
  const auto path = control_path(directory, book);
  if (!path) return path.error();
  return ask_daemon(*path, request, kResizeTimeout.count());
}

// Asks the daemon too, which renames accounts and tells why the conversion fails. A node closes its
// control socket for a moment when it converts.
Result<void> await_cluster_conversion(const std::string& directory, const std::string& book,
                                      std::vector<std::string> renames) {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds kSilenceMax{10};
  constexpr std::chrono::milliseconds kAskPeriod{500};
  const auto until = Clock::now() + kResizeTimeout;
  for (auto heard = Clock::now();; std::this_thread::sleep_for(kAskPeriod)) {
    const auto file = arena::attach(directory, book, arena::Access::read_only);
    if (file) return {};
    if (Clock::now() >= until) return file.error();
    const auto answer =
        send_request(directory, book, {{"command", "upgrade"}, {"renames", renames}});
    const Code code = answer ? Code{} : answer.error().code;
    const bool is_silent = code == Code::not_served || code == Code::outcome_unknown;
    if (!is_silent) heard = Clock::now();
    const bool may_pass = is_silent ? Clock::now() < heard + kSilenceMax
                                    : code == Code::not_leader && renames.empty();
    if (answer) renames.clear();
    if (!answer && !may_pass) return answer.error();
  }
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
                                const NewLimits& limits) {
  const auto answer = send_request(directory, book, make_request(limits));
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
  if (refusal.code != Code::not_served) return refusal;
  return error_of(Code::already_served,
                  "another process holds " + book + " and takes no request for a resize");
}

Result<void> resize(const std::string& directory, const std::string& book,
                    const NewLimits& limits) {
  return resize_or_ask(directory, book, limits, [&](bool is_replicated) {
    return is_replicated ? ask_cluster_to_resize(directory, book, limits)
                         : ask_host_to_resize(directory, book, limits);
  });
}

Result<uint32_t> upgrade(const Config& config, const std::vector<std::string>& renames) {
  const auto file = arena::attach(config.create.directory, config.book, arena::Access::read_only,
                                  arena::Layouts::any);
  if (file && (*file)->geometry().is_converted()) {
    if (renames.empty()) return arena::kFormatVersion;
    return base::bad_argument("--rename: " + config.book + " is converted already");
  }
  if (file) {
    const auto converted = await_cluster_conversion(config.create.directory, config.book, renames);
    if (!converted) return converted.error();
    return arena::kFormatVersion;
  }
  const auto converted = migration::convert_stopped_book(config, renames);
  if (!converted) return converted.error();
  if (converted->former_format == 0) return file.error();
  return converted->former_format;
}

Result<Json> ResizeMailbox::handle_request(const Json& request,
                                           const ControlCommands::MustStop& must_stop) {
  constexpr std::chrono::milliseconds kStopPollPeriod{20};
  const auto wanted = read_new_limits(request);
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

std::optional<NewLimits> ResizeMailbox::take() {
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
