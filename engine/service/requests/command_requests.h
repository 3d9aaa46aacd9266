// The requests that only the program `casbook` makes.
#pragma once

#include "service/requests/batch.h"

namespace casbook::service {

// A command of the gateway. Its answer is the reply in RESP2, without a position.
struct TextCommand {
  std::vector<std::string> words;
};

using CommandRequest = std::variant<TextCommand>;

inline bool is_change(const CommandRequest&) { return false; }
// Returns as how many requests it counts against its user's rate.
inline uint64_t weigh(const CommandRequest&) { return 1; }

CASBOOK_FIELDS(TextCommand, words);

}  // namespace casbook::service
