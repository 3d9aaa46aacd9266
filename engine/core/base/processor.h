// Whether this processor has the instructions that the engine is compiled with.
#pragma once

namespace casbook::base {

// Returns null, or a static sentence with what is needed and the way out. Uses none of those
// instructions itself, and may run before the constructors of the program.
const char* why_processor_is_unfit();

}  // namespace casbook::base
