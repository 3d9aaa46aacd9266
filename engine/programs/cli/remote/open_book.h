// Opens what the argument BOOK names.
#pragma once

#include "cli/book_client.h"

namespace casbook::cli {

// `book` is the name of a book on this host, or a gateway's URL.
Result<std::shared_ptr<BookClient>> open_book(const std::string& book, const Common& common,
                                              Access access, const LevelOptions& level = {});

}  // namespace casbook::cli
