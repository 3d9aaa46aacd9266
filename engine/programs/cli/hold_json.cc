#include "cli/hold_json.h"

#include "support/amount_text.h"
#include "support/time_text.h"

namespace casbook::cli {

Json hold_json(const client::HoldView& hold, bool as_json) {
  Json object = {{"hold", hold.id},
                 {"account", hold.account},
                 {"ledger", hold.ledger},
                 {"amount", format_amount(hold.amount, hold.scale)},
                 {"state", hold_state_name(hold.state)},
                 {"code", hold.code},
                 {"placed", format_time(hold.placed_ms)},
                 {"position", std::to_string(hold.placed.value)}};
  object["held"] = format_amount(held_by(hold), hold.scale);
  object["captured"] = format_amount(hold.captured, hold.scale);
  if (hold.state != HoldState::open) {
    object["ended"] = format_time(hold.ended_ms);
    object["ended_position"] = std::to_string(hold.ended.value);
  } else if (as_json) {
    object["remaining_seconds"] = hold.remaining ? Json(in_seconds(*hold.remaining)) : Json();
  } else {
    object["remaining"] = !hold.remaining                ? "forever"
                          : hold.remaining->count() <= 0 ? "due"
                                                         : in_words(*hold.remaining);
  }
  return object;
}

}  // namespace casbook::cli
