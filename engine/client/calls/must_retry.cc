// The rule that tells a caller whether to send an unresolved request again.
#include <casbook/client.h>

#include "base/error.h"

namespace casbook::client {

bool must_retry(Resolution resolution, const Error& error) {
  return resolution == Resolution::unresolved && error.code != Code::bad_argument &&
         error.code != Code::forked && error.reason != base::Reason::retry_useless;
}

}  // namespace casbook::client
