// Opens what the argument BOOK names.
#pragma once

#include "cli/book_options.h"
#include "client/direct/command_book.h"

namespace casbook::cli {

// `book` is the name of a book on this host, or a gateway's URL.
Result<std::shared_ptr<client::CommandBook>> open_book(const std::string& book,
                                                       const Common& common, client::Access access,
                                                       const service::LevelOptions& level = {});

}  // namespace casbook::cli
