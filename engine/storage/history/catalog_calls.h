// Lets the command, the gateway and the feed use the daemon's catalog as a Source. Each call is
// one HistoryRequest of the kind `catalog`, so the daemon keeps no state for a reader.
//
// A call and its reply consist of words. A list is its length, followed by its items.
//
//   call       arguments, after the call and the book's incarnation   reply
//   contents                                                          the fields of Contents
//   read       a list of ranges                                       a layout and records, or
//   nothing find       pick, records, count_max, and a list of keys           a list of LSNs chunks
//   records                                                a list of Dates
#pragma once

#include "history/catalog.h"

namespace casbook::past {

constexpr uint64_t kCatalogCallWordsMax = 1 << 17;
// The daemon answers each call from a few files, which may be on a slow disk.
constexpr std::chrono::seconds kCatalogCallTimeout{30};

// Errors: those of api::ask_history() and of Catalog::list(); bad_argument from release 0.3.
Result<std::shared_ptr<const Source>> ask_daemon(const std::shared_ptr<api::Core>& core,
                                                 std::chrono::milliseconds timeout);

// The call is input. Errors: bad_argument, book_moved, those of Catalog::list() and of Source.
Result<std::vector<uint64_t>> answer_catalog_call(Catalog& catalog, std::span<const uint64_t> call);

}  // namespace casbook::past
