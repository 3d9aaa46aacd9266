// The sentence with which every error about a diverged book or journal ends.
#pragma once

namespace casbook::log {

constexpr const char* kDivergenceAdvice = "follow 'A diverged book' in runbook.md";

}  // namespace casbook::log
