// Opens what the argument BOOK names.
#pragma once

#include "cli/book_options.h"
#include "service/ledger_service.h"

namespace casbook::cli {

// `book` is the name of a book on this host, or a gateway's URL.
Result<std::shared_ptr<service::LedgerService>> open_book(const std::string& book,
                                                          const Common& common,
                                                          service::Access access,
                                                          const service::LevelOptions& level = {});

}  // namespace casbook::cli
