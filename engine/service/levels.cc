#include "service/levels.h"

#include "api/book_impl.h"
#include "api/live_resize.h"
#include "base/duration.h"
#include "base/error.h"

namespace casbook::service {

std::optional<Level> LevelOptions::named() const {
  if (is_durable) return Level::durable;
  return is_memory ? std::optional(Level::memory) : std::nullopt;
}

ChangeOptions LevelOptions::to_change_in(const Book& book) const {
  const bool is_clustered = BookAccess::core_of(book)->store.is_replicated();
  return {is_deferred && !is_clustered ? Level::memory : level_in(book), timeout};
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
Result<void> await_level(const Book& book, const std::string& name, const std::string& directory,
                         Position position, const LevelOptions& options) {
  constexpr std::chrono::milliseconds kSlice{50};
  const Level level = options.level_in(book);
  if (level == Level::memory || book.wait(position, level, {})) return {};
  // The daemon syncs sooner for an attached process than for an observer.
  const auto attached = Book::attach(name, directory);
  const Book& waiting = attached ? *attached : book;
  const auto began = std::chrono::steady_clock::now();
  for (;;) {
    const auto reached = waiting.wait(position, level, std::min(kSlice, options.timeout));
    if (reached) return {};
    if (auto available = check_level(name, directory, level); !available) return available;
    if (reached.error().code != Code::outcome_unknown)
      return base::error_of(Code::outcome_unknown, base::cause_of(reached.error()));
    const auto waited = std::chrono::steady_clock::now() - began;
    if (std::chrono::floor<std::chrono::milliseconds>(waited) >= options.timeout)
      return base::error_of(Code::outcome_unknown,
                            "no confirmation within " + base::format_duration(options.timeout));
  }
}

}  // namespace casbook::service
