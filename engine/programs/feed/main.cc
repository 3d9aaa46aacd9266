// The program that `casbook feed` executes. It chooses the target, and restarts the feed after each
// transient error. It needs no signal handlers, because it is safe to kill at any point.
#include <chrono>
#include <csignal>
#include <thread>

#include "api/core.h"
#include "arena/os_file.h"
#include "base/error.h"
#include "feed/feed.h"
#include "feed/metrics.h"
#include "feed/progress.h"
#include "feed/target.h"
#include "shared/exit_code.h"
#include "shared/feed_options.h"
#include "shared/output.h"

namespace casbook::feed {
namespace {

// Watches a target that another feed writes to, and decides when this feed takes over.
//
// There is no election and no lock. The target refuses every batch that does not continue from its
// position, so a feed that takes over too early only sends the other feed to stand by. This also
// works through a connection pooler.
class Standby {
 public:
  Standby(const api::Core& core, Target& target) : core_(core), target_(target) {}

  // Blocks until another feed shows progress, and returns the target's position. Returns nothing
  // if this feed should take over. Errors, beside those of the target: book_moved.
  Result<std::optional<Position>> await_other_feed();

 private:
  bool shows_progress(const Activity& activity) const;

  const api::Core& core_;
  Target& target_;
  std::optional<Activity> last_;
};

constexpr std::chrono::milliseconds kStandbyPollPause{250};
// These polls take three seconds, in which a working feed sends three heartbeats.
constexpr uint32_t kIdlePollCountMax = 12;

Result<std::optional<Position>> Standby::await_other_feed() {
  for (uint32_t count = 0; count < kIdlePollCountMax; ++count) {
    if (last_) std::this_thread::sleep_for(kStandbyPollPause);
    if (api::is_over(core_)) return Code::book_moved;
    const auto looked = target_.read_activity();
    if (!looked) return looked.error();
    const std::optional<Activity>& activity = *looked;
    if (!activity) break;
    const bool has_progressed = shows_progress(*activity);
    last_ = activity;
    if (has_progressed) return std::optional(activity->position);
  }
  return std::optional<Position>();
}

// A heartbeat alone does not count while this host has more to send, because a feed on a host that
// is cut off from its cluster still sends heartbeats.
bool Standby::shows_progress(const Activity& activity) const {
  if (!last_) return false;
  if (activity.position != last_->position) return true;
  return activity.heartbeat != last_->heartbeat &&
         activity.position.lsn() >= last_sendable_lsn(core_);
}

using cli::FeedOptions;

constexpr std::chrono::milliseconds kPollPause{10}, kRetryPauseMax{2000};
constexpr uint32_t kOnceRetriesMax = 5;

Result<std::unique_ptr<Target>> choose_target(const FeedOptions& options,
                                              const Settings& settings) {
  const std::string& to = options.to;
  const bool has_tls_files = !settings.tls.authority.empty() || !settings.tls.certificate.empty();
  if (has_tls_files && !to.starts_with("rediss://"))
    return base::bad_argument(
        "--to: expected rediss://..., because CASBOOK_FEED_TLS_CA or CASBOOK_FEED_TLS_CERT is set");
  if (to == "-") {
    std::signal(SIGPIPE, SIG_DFL);  // exit silently on a closed pipe, like other filters
    return make_json_lines({.position = {options.after}, .history = options.history});
  }
  if (options.after != 0)
    return base::bad_argument(
        "--after: allowed only with --to -, because PostgreSQL and Redis store their own position");
  if (to.starts_with("postgresql://") || to.starts_with("postgres://"))
    return make_postgres(to, options.schema, settings);
  if (to.starts_with("redis://") || to.starts_with("rediss://"))
    return make_redis(to, options.schema + ":" + options.book, settings);
  return base::bad_argument("--to: expected postgresql://..., redis://..., rediss://... or -");
}

// Precondition: choose_target() has accepted it.
daemon::FeedTarget classify_target(const std::string& to) {
  if (to == "-") return daemon::FeedTarget::standard_output;
  return to.starts_with("redis") ? daemon::FeedTarget::redis : daemon::FeedTarget::postgresql;
}

bool may_pass(Code code) {
  constexpr Code kPassing[] = {
      Code::io_error,        Code::book_moved,        Code::book_missing,
      Code::account_missing, Code::level_unavailable, Code::outcome_unknown,
      Code::wait_timeout,    Code::overrun,           Code::past_missing};
  return std::ranges::count(kPassing, code) != 0;
}

// Prefers the detail, because a code's generic text describes payments rather than the feed.
std::string explain(const Error& error) {
  if (error.code == Code::outcome_unknown) return "the book's last commits are not durable yet";
  if (error.detail.empty()) return error.message();
  return std::string(code_name(error.code)) + ": " + error.detail;
}

class Runner {
 public:
  Runner(const FeedOptions& options, Target& target, Progress& progress)
      : options_(options), target_(target), progress_(progress) {}

  Result<void> run() {
    for (;; ++failures_) {
      auto done = follow();
      if (done || !has_seen_book_ || !may_pass(done.error().code)) return done;
      if (options_.once && failures_ == kOnceRetriesMax) return done;
      progress_.count_error();
      if (const std::string why = explain(done.error()); std::exchange(told_, why) != why)
        cli::print_error(why + ". Retrying");
      std::this_thread::sleep_for(
          std::min(kPollPause * (2 << std::min(failures_, 8u)), kRetryPauseMax));
    }
  }

 private:
  Result<void> follow() {
    auto core = api::open_core(options_.directory, options_.book, arena::Access::read_only);
    progress_.watch(core ? *core : nullptr);
    if (!core) return core.error();
    has_seen_book_ = true;
    auto done = options_.once ? send_once(*core) : take_turns(*core);
    // The journal and the target may already belong to the book's next file, and only seem wrong.
    const bool is_outdated =
        !done && done.error().code != Code::no_space && (*core)->has_moved_by_now();
    return is_outdated ? Result<void>(Code::book_moved) : done;
  }

  // Returns when the target has all that is durable now, whichever feed has sent it. The loop
  // repeats only after another feed has made progress.
  Result<void> send_once(const std::shared_ptr<api::Core>& core) {
    for (std::optional<uint64_t> goal_lsn;;) {
      Feed feed(core, target_, options_.gaps == cli::Gaps::accepted, progress_);
      if (auto resumed = feed.resume(); !resumed) return resumed;
      if (goal_lsn && feed.position().lsn() >= *goal_lsn) return {};
      if (!goal_lsn) {
        feed.wait_for_commits();
        goal_lsn = last_sendable_lsn(*core);
      }
      if (auto sent = feed.advance(); sent || sent.error().code != kOvertaken) return sent;
    }
  }

  // Alternates between sending and standing by, until there is an error.
  Error take_turns(const std::shared_ptr<api::Core>& core) {
    for (;;) {
      Error stop = send(core);
      const bool is_host_behind = stop.code == Code::wait_timeout;
      if (stop.code != kOvertaken && !is_host_behind) return stop;
      const auto has_seen_other_feed = stand_by(*core);
      if (!has_seen_other_feed) return has_seen_other_feed.error();
      if (is_host_behind && !*has_seen_other_feed) return stop;
    }
  }

  Error send(const std::shared_ptr<api::Core>& core) {
    Feed feed(core, target_, options_.gaps == cli::Gaps::accepted, progress_);
    if (auto resumed = feed.resume(); !resumed) return resumed.error();
    for (;; std::this_thread::sleep_for(kPollPause)) {
      if (auto advanced = feed.advance(); !advanced) return advanced.error();
      const bool has_recovered = forget_failures();
      const bool has_taken_over = progress_.set_standby(false);
      if (!has_recovered && !has_taken_over) continue;
      cli::print_error(std::string("the feed has ") + (has_taken_over ? "taken over" : "resumed") +
                       " and is at position " + std::to_string(feed.position().value));
    }
  }

  // Waits for as long as another feed makes progress. Returns whether there was such a feed.
  Result<bool> stand_by(const api::Core& core) {
    Standby standby(core, target_);
    for (bool has_seen_other_feed = false;; has_seen_other_feed = true) {
      const auto awaited = standby.await_other_feed();
      if (!awaited) return awaited.error();
      const std::optional<Position>& position = *awaited;
      if (!position) return has_seen_other_feed;
      progress_.note_target(*position);
      const bool has_recovered = forget_failures();
      if (progress_.set_standby(true) || has_recovered)
        cli::print_error("another feed is writing to schema " + options_.schema + ". Standing by");
    }
  }

  // Resets the count of failures, and returns whether there were any.
  bool forget_failures() {
    told_.clear();
    return std::exchange(failures_, 0) != 0;
  }

  const FeedOptions& options_;
  Target& target_;
  Progress& progress_;
  bool has_seen_book_ = false;  // until then errors are fatal, as the name may be mistyped
  uint32_t failures_ = 0;       // in a row
  std::string told_;
};

Result<void> run_feed(std::span<const char* const> words) {
  const auto options = FeedOptions::of_words(words);
  if (!options) return base::bad_argument("do not start this program directly: run casbook feed");
  if (options->book.contains("://"))  // the usual message would quote a password
    return base::bad_argument("BOOK: expected the name of a book, got a URL. Pass the URL as --to");
  const auto settings = read_settings();
  if (!settings) return settings.error();
  const auto target = choose_target(*options, *settings);
  if (!target) return target.error();
  Progress progress(classify_target(options->to));
  const auto metrics = settings->metrics_address.empty()
                           ? MetricsServer{}
                           : serve_metrics(settings->metrics_address, options->book, progress);
  return metrics ? Runner(*options, **target, progress).run() : metrics.error();
}

}  // namespace

}  // namespace casbook::feed

int main(int argc, char** argv) {
  using namespace casbook;
  arena::open_missing_streams();
  try {
    const auto done = feed::run_feed({argv + 1, argv + argc});
    if (done) return 0;
    cli::print_error(feed::explain(done.error()));
    return static_cast<int>(cli::exit_code_of(done.error().code));
  } catch (const std::exception& failure) {
    cli::print_error(failure.what());
    return static_cast<int>(cli::ExitCode::environment);
  }
}
