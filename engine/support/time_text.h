// Points in time as text: milliseconds since 1970, shown and read as ISO 8601 in UTC.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace casbook {

constexpr int64_t kDayMs = 24 * 3'600'000;

// Returns a duration for people, in its two largest units: "23 hours 59 minutes".
std::string in_words(std::chrono::milliseconds duration);
// Returns one for JSON.
inline double in_seconds(std::chrono::duration<double> duration) { return duration.count(); }

// "2026-03-01T12:30:00.250Z".
std::string format_time(int64_t time_ms);

// "2026-03-01", "2026-03-01T12:30", "2026-03-01 12:30:00", "2026-03-01T12:30:00.250Z", or with an
// offset, "+02:00", "+0200", "+02", " UTC"; without one: UTC. Nothing for any other text, days that
// are in no calendar, and years outside 1970 to 9999.
std::optional<int64_t> parse_time(std::string_view text);
// Returns whether a text that parse_time() takes has no time of day.
inline bool is_whole_day(std::string_view text) { return text.find_first_of("Tt ") == text.npos; }

}  // namespace casbook
