#include "cli/open_book.h"

#include "cli/gateway_urls.h"

namespace casbook::cli {

Result<std::shared_ptr<client::CommandBook>> open_book(const std::string& book,
                                                       const Common& common, client::Access access,
                                                       const service::LevelOptions& level) {
  auto client = std::make_shared<client::CommandBook>(access, level);
  const auto opened =
      is_url(book) ? client->open_by_url(book) : client->open_by_name(book, common.directory);
  return opened ? Result(std::move(client)) : opened.error();
}

}  // namespace casbook::cli
