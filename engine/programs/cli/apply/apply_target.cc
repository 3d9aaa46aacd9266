#include "cli/apply/apply_target.h"

#include "cli/gateway_urls.h"
#include "cli/open_book.h"

namespace casbook::cli {

Result<ApplyTarget> ApplyTarget::open(const std::string& book, const Common& common,
                                      service::Access access, const service::LevelOptions& level) {
  ApplyTarget target(book, common);
  if (!is_url(book)) return target;
  auto remote = client::RemoteService::open(book, access, level);
  if (!remote) return remote.error();
  (*remote)->require_all_groups();
  target.remote_ = std::move(*remote);
  return target;
}

Result<std::shared_ptr<service::LedgerService>> ApplyTarget::observe(service::Access access) const {
  if (remote_) return {remote_};
  return open_book(book_, common_, access);
}

Result<std::shared_ptr<service::LedgerService>> ApplyTarget::open_again(
    const service::LevelOptions& level) const {
  if (!remote_) return open_book(book_, common_, service::Access::write, level);
  const auto own = client::RemoteService::open(book_, service::Access::write, level,
                                               remote_->client().expected_book());
  if (!own) return own.error();
  (*own)->require_all_groups();
  return {*own};
}

}  // namespace casbook::cli
