#include "cli/remote/open_book.h"

#include "cli/gateway_urls.h"
#include "cli/local_book.h"
#include "cli/remote/remote_book.h"

namespace casbook::cli {

Result<std::shared_ptr<BookClient>> open_book(const std::string& book, const Common& common,
                                              Access access, const LevelOptions& level) {
  const auto as_client = [](const auto& opened) -> Result<std::shared_ptr<BookClient>> {
    if (!opened) return opened.error();
    return {*opened};
  };
  return is_url(book) ? as_client(RemoteBook::open(book, access, level))
                      : as_client(LocalBook::open(book, common, access, level));
}

}  // namespace casbook::cli
