#include "maintenance/upkeep/limit_warnings.h"

#include "base/duration.h"
#include "base/limits.h"
#include "book/ids/window_fill.h"
#include "book/spill/spill_state.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {
namespace {

// The alert CasbookTermsLow has the same bound.
constexpr uint64_t kTermsLeftMin = 8192;

}  // namespace

void WindowWatch::look(const commit::Store& store, int64_t now_ns) {
  if (now_ns < next_ns_) return;
  if (!store.is_leading()) return clear_troubles("payment_window_filling");
  next_ns_ = now_ns + kEveryNs;
  // A spill makes room, and one that fails has its own trouble.
  if (book::can_spill(store, book::Tables(store))) return clear_troubles("payment_window_filling");
  const auto fill = book::estimate_window_fill(store);
  if (fill.share < kCalmBelow) clear_trouble("payment_window_filling");
  if (fill.share < kWarnFrom) return;
  raise_trouble({.name = "payment_window_filling",
                 .severity = Severity::warn,
                 .text = "the payment ID window is nearly full. When it is full, new payments are "
                         "refused. Enlarge it with `casbook resize --payments`"},
                {{"percent", static_cast<uint64_t>(100 * fill.share)},
                 {"payments", store.mapping().geometry().payments},
                 {"full_in", fill.full_in ? base::format_duration(*fill.full_in) : "never"}});
}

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
