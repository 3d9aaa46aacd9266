// The words of a request: the command's name, and then its arguments.
#pragma once

#include <span>

#include "support/words.h"

namespace casbook::gateway {

using Words = std::span<const std::string_view>;

}  // namespace casbook::gateway
