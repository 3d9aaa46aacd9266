// Checks that the processor has the instructions that the engine was compiled for.
#pragma once

namespace casbook::base {

// Returns null, or a static message that names the requirement and a remedy. It uses none of those
// instructions itself, and may run before the program's constructors.
const char* why_processor_is_unfit();

}  // namespace casbook::base
