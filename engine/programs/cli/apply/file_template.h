// A template is a JSON object with the options that say how a sender's files are read.
#pragma once

#include "files/formats/payment_file.h"

namespace casbook::cli {

// Adds the template's options. A value that `options` already has is kept.
// Errors: io_error, bad_argument.
Result<void> load_template(const std::string& path, files::FileOptions& options);
// Returns the text of the template that has these further options, in one line.
std::string propose_template(files::FileOptions options, const files::MoreOptions& more);
Result<void> save_template(const std::string& path, const files::FileOptions& options);

}  // namespace casbook::cli
