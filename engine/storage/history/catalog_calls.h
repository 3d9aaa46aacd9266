// Lets the command, the gateway and the feed use the daemon's catalog as a Source. Each call is
// one HistoryRequest of the kind `catalog`, so the daemon keeps no state for a reader.
//
// A call and its reply consist of words. A list is its length, followed by its items.
// A call begins with its kind and the book's incarnation.
//
//   kind       arguments                                   reply
//   contents                                               the fields of Contents
//   read       a list of ranges                            a layout and records, or nothing
//   find       pick, records, count_max, a list of keys    a list of LSNs
//   chunks     records                                     a list of Dates
#pragma once

#include "history/catalog.h"

namespace casbook::history {

constexpr uint64_t kCatalogCallWordsMax = 1 << 17;
// The daemon answers each call from a few files, which may be on a slow disk.
constexpr std::chrono::seconds kCatalogCallTimeout{30};

// Errors: any error of api::ask_history() or Catalog::list().
Result<std::shared_ptr<const Source>> ask_daemon(const std::shared_ptr<api::Core>& core,
                                                 std::chrono::milliseconds timeout);

// The call may have any content. Errors: bad_argument, book_moved, any error of Catalog::list() or
// Source.
Result<std::vector<uint64_t>> answer_catalog_call(Catalog& catalog, std::span<const uint64_t> call);

}  // namespace casbook::history
