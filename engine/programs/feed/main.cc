// The program that `casbook feed` becomes: it chooses the target, and begins anew after each error
// that may pass. Signals just end it, which is as safe as any crash.
#include <csignal>
#include <thread>

#include "base/error.h"
#include "feed/feed.h"
#include "shared/exit_code.h"
#include "shared/feed_options.h"
#include "shared/output.h"

namespace casbook::feed {

namespace {

using cli::FeedOptions;

constexpr std::chrono::milliseconds kPollPause{10}, kRetryPauseMax{2000};
constexpr uint32_t kOnceRetriesMax = 5;

Result<std::unique_ptr<Target>> choose_target(const FeedOptions& options) {
  const std::string& to = options.to;
  if (to == "-") {
    std::signal(SIGPIPE, SIG_DFL);  // as any filter
    return make_json_lines({.position = {options.after}, .history = options.history});
  }
  if (options.after != 0)
    return base::bad_argument(
        "--after: allowed only with --to -, because PostgreSQL and Redis store their own position");
  if (to.starts_with("postgresql://") || to.starts_with("postgres://"))
    return make_postgres(to, options.schema);
  if (to.starts_with("redis://")) return make_redis(to, options.schema + ":" + options.book);
  return base::bad_argument("--to: expected postgresql://..., redis://... or -");
}

bool may_pass(Code code) {
  constexpr Code kPassing[] = {
      Code::io_error,        Code::book_moved,        Code::book_missing,
      Code::account_missing, Code::level_unavailable, Code::outcome_unknown,
      Code::wait_timeout,    Code::overrun,           Code::past_missing};
  return std::ranges::count(kPassing, code) != 0;
}

// The sentence of a code is about books and payments; the detail is about the feed.
std::string explain(const Error& error) {
  if (error.code == Code::outcome_unknown) return "the book's last commits are not durable yet";
  if (error.detail.empty()) return error.message();
  return std::string(code_name(error.code)) + ": " + error.detail;
}

class Runner {
 public:
  Runner(const FeedOptions& options, Target& target) : options_(options), target_(target) {}

  Result<void> run() {
    for (;; ++failures_) {
      auto done = follow();
      if (done || !has_seen_book_ || !may_pass(done.error().code)) return done;
      if (options_.once && failures_ == kOnceRetriesMax) return done;
      if (const std::string why = explain(done.error()); std::exchange(told_, why) != why)
        cli::print_error(why + ". Retrying");
      std::this_thread::sleep_for(
          std::min(kPollPause * (2 << std::min(failures_, 8u)), kRetryPauseMax));
    }
  }

 private:
  Result<void> follow() {
    auto core = api::open_core(options_.directory, options_.book, arena::Access::read_only);
    if (!core) return core.error();
    has_seen_book_ = true;
    auto done = follow_file(*core);
    // Journal and target may be of the next file by now, and look wrong from this one.
    const bool is_outdated =
        !done && done.error().code != Code::no_space && (*core)->has_moved_by_now();
    return is_outdated ? Result<void>(Code::book_moved) : done;
  }

  Result<void> follow_file(const std::shared_ptr<api::Core>& core) {
    Feed feed(core, target_, options_.gaps);
    if (auto resumed = feed.resume(); !resumed) return resumed;
    if (options_.once) feed.wait_for_commits();
    for (;; std::this_thread::sleep_for(kPollPause)) {
      if (auto advanced = feed.advance(); !advanced || options_.once) return advanced;
      if (std::exchange(failures_, 0) == 0) continue;
      told_.clear();
      cli::print_error("the feed has resumed and is at position " +
                       std::to_string(feed.position().value));
    }
  }

  const FeedOptions& options_;
  Target& target_;
  bool has_seen_book_ = false;  // else its name is mistyped
  uint32_t failures_ = 0;       // in a row
  std::string told_;
};

Result<void> run_feed(std::span<const char* const> words) {
  const auto options = FeedOptions::of_words(words);
  if (!options) return base::bad_argument("do not start this program directly: run casbook feed");
  const auto target = choose_target(*options);
  return target ? Runner(*options, **target).run() : target.error();
}

}  // namespace

}  // namespace casbook::feed

int main(int argc, char** argv) {
  using namespace casbook;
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
