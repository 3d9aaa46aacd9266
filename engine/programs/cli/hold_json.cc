#include "cli/hold_json.h"

#include "support/time_text.h"

namespace casbook::cli {

Json hold_json(const HoldInfo& hold, service::Names& names, bool as_json) {
  Json object = {{"hold", hold.id.value.text()},
                 {"account", names.of(hold.account).id},
                 {"ledger", names.of(hold.account).ledger},
                 {"amount", names.amount(hold.account, hold.amount)},
                 {"state", hold_state_name(hold.state)},
                 {"code", hold.code},
                 {"placed", format_time(hold.placed_ms)},
                 {"position", std::to_string(hold.placed.value)}};
  object["held"] = names.amount(hold.account, hold.held());
  object["captured"] = names.amount(hold.account, hold.captured);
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
