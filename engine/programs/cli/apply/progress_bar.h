#pragma once

namespace casbook::cli {

// Has files::show_progress() draw a line on standard error, if that is a terminal.
void enable_progress_bar();

}  // namespace casbook::cli
