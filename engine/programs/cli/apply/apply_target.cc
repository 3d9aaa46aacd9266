#include "cli/apply/apply_target.h"

#include "cli/gateway_urls.h"
#include "cli/remote/open_book.h"

namespace casbook::cli {

Result<ApplyTarget> ApplyTarget::open(const std::string& book, const Common& common, Access access,
                                      const LevelOptions& level) {
  ApplyTarget target(book, common);
  if (!is_url(book)) return target;
  auto remote = RemoteBook::open(book, access, level);
  if (!remote) return remote.error();
  (*remote)->require_all_groups();
  target.remote_ = std::move(*remote);
  return target;
}

Result<std::shared_ptr<BookClient>> ApplyTarget::observe() const {
  if (remote_) return {remote_};
  return open_book(book_, common_, Access::read);
}

}  // namespace casbook::cli
