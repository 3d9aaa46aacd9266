#include "gateway/accounts/account_reply.h"

#include "service/requests/validation.h"
#include "support/amount_text.h"

namespace casbook::gateway {

void write_account(Call& call, const client::AccountView& account) {
  const auto text_of = [&](const std::optional<Amount>& limit) {
    return limit ? format_amount(*limit, account.scale) : "none";
  };
  Reply& reply = call.reply.map(13);
  reply.text("id").text(account.id);
  reply.text("ledger").text(account.ledger);
  reply.text("scale").integer(account.scale);
  reply.text("min").text(text_of(account.limits.min_available));
  reply.text("max").text(text_of(account.limits.max_available));
  reply.text("frozen").text(frozen_name(account.frozen));
  reply.text("closed").integer(account.closed);
  reply.text("code").integer(account.code);
  reply.text("opened_ms").integer(account.opened_ms);
  reply.text("available").text(format_amount(account.available, account.scale));
  reply.text("held").text(format_amount(account.held, account.scale));
  reply.text("position").position(account.position);
  // The index tells how many other accounts there are.
  const bool shows_index = call.user().has_everywhere(Right::read);
  const auto found = call.file->core().accounts.find(client::checked_account(account.id));
  reply.text("index").integer(shows_index && found ? int64_t{found->index} : -1);
}

}  // namespace casbook::gateway
