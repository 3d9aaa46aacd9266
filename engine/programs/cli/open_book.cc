#include "cli/open_book.h"

#include "cli/gateway_urls.h"
#include "client/service/local_service.h"
#include "client/service/remote_service.h"

namespace casbook::cli {

Result<std::shared_ptr<service::LedgerService>> open_book(const std::string& book,
                                                          const Common& common,
                                                          service::Access access,
                                                          const service::LevelOptions& level) {
  const auto as_client = [](const auto& opened) -> Result<std::shared_ptr<service::LedgerService>> {
    if (!opened) return opened.error();
    return {*opened};
  };
  return is_url(book)
             ? as_client(client::RemoteService::open(book, access, level))
             : as_client(client::LocalService::open(book, common.directory, access, level));
}

}  // namespace casbook::cli
