#include "service/levels.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "base/duration.h"
#include "base/error.h"
#include "support/notices.h"

namespace casbook::service {

Until LevelOptions::to_send_in(const Book& book) const {
  if (is_given() || !BookAccess::core_of(book)->forwards()) return required();
  return {Level::durable, timeout};
}

ChangeOptions LevelOptions::to_change_in(const Book& book) const {
  const bool is_clustered = BookAccess::core_of(book)->store.is_replicated();
  return {is_clustered && !is_given() ? Level::durable : *required().level, timeout};
}

Result<void> check_level(const std::string& book, const std::string& directory, Level level) {
  if (level == Level::memory) return {};
  // Bounded by the time for which a resize is announced.
  for (;; api::nap_for_resize()) {
    const auto core = api::open_core(directory, book, arena::Access::read_only);
    if (!core) return core.error();
    const bool was_being_resized = api::is_being_resized(**core);  // it may end during the check
    auto given = api::check_level(**core, level);
    if (given || (!was_being_resized && !api::is_being_resized(**core))) return given;
  }
}

// Book::wait() does not end when the daemon is killed, because another one may resume its work.
// So this waits in slices, and checks the daemon between them.
Result<void> LevelWait::wait_while_available(const Book& book, Position position,
                                             Level level) const {
  constexpr std::chrono::milliseconds kSlice{50};
  const auto deadline = std::chrono::steady_clock::now() + options_.timeout;
  for (;;) {
    auto reached = book.wait(position, level, std::min(kSlice, options_.timeout));
    if (reached || reached.error().code != Code::outcome_unknown) return reached;
    if (auto available = check_level(name_, directory_, level); !available) return available;
    if (std::chrono::steady_clock::now() >= deadline)
      return base::error_of(Code::outcome_unknown,
                            "no confirmation within " + base::format_duration(options_.timeout));
  }
}

Result<std::string> LevelWait::finish(const Book& book, Position position) const {
  if (options_.is_given()) return std::string(level_name(*options_.required().level));
  const Level best = book.best_level();
  if (best == Level::memory || position <= durable_before_) return std::string(level_name(best));
  const auto reached = wait_while_available(book, position, best);
  if (reached) return std::string(level_name(best));
  const Error& why = reached.error();
  if (why.code == Code::undone)
    return Error{
        .code = Code::undone,
        .position = position.value,
        .detail = "a recovery or failover dropped the result. Retry with the same payment ID"};
  const Level level = book.wait(position, Level::quorum, {}) ? Level::quorum : Level::memory;
  notify_user(
      "warning: the level reached is " + std::string(level_name(level)) + ", not " +
      level_name(best) + " (" + (why.detail.empty() ? code_text(why.code) : why.detail) +
      "). A crash can still undo this result. To confirm it, repeat the command with --durable");
  return std::string(level_name(level));
}

}  // namespace casbook::service
