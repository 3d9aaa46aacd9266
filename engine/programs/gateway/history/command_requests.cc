// The requests that only the program `casbook` makes.
#include "gateway/commands/handlers.h"

namespace casbook::gateway {

Result<void> run_request(Call&, const service::CommandRequest&) {
  return base::bad_argument("expected a text command with at least one word");
}

}  // namespace casbook::gateway
