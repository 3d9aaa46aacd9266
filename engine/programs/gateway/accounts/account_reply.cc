#include "gateway/accounts/account_reply.h"

#include "support/amount_text.h"

namespace casbook::gateway {

void write_account(Call& call, const AccountInfo& account, const Balance& balance) {
  const auto text_of = [&](const std::optional<Amount>& limit) {
    return limit ? format_amount(*limit, account.scale) : "none";
  };
  Reply& reply = call.reply.map(13);
  reply.text("id").text(account.id.value.text());
  reply.text("ledger").text(account.ledger);
  reply.text("scale").integer(account.scale);
  reply.text("min").text(text_of(account.limits.min_available));
  reply.text("max").text(text_of(account.limits.max_available));
  reply.text("frozen").text(frozen_name(account.frozen));
  reply.text("closed").integer(account.closed);
  reply.text("code").integer(account.code);
  reply.text("opened_ms").integer(account.opened_ms);
  reply.text("available").text(format_amount(balance.available, account.scale));
  reply.text("held").text(format_amount(balance.held, account.scale));
  reply.text("position").position(balance.position);
  // The index tells how many other accounts there are.
  const bool shows_index = call.user().has_everywhere(Right::read);
  reply.text("index").integer(shows_index ? int64_t{account.account.index} : -1);
}

}  // namespace casbook::gateway
