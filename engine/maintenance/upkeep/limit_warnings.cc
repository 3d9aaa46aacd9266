#include "maintenance/upkeep/limit_warnings.h"

#include "base/limits.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {
namespace {

// The alert CasbookTermsLow has the same bound.
constexpr uint64_t kTermsLeftMin = 8192;

}  // namespace

void TermWatch::look(uint64_t term) {
  if (has_warned_ || term + kTermsLeftMin <= kTermMax) return;
  has_warned_ = true;
  raise_trouble({.name = "terms_low",
                 .severity = Severity::warn,
                 .text = "the book has used three quarters of its 32,767 terms, and stops when "
                         "none is left. Follow 'Running out of terms' in runbook.md"},
                {{"term", term}});
}

}  // namespace casbook::daemon
