// The requests of one payment command, from their words to the reply.
#pragma once

#include "gateway/payments/call_view.h"

namespace casbook::gateway {

struct Submission {
  Submission(Call& of, bool as_list) : call(of), is_list(as_list) {}

  Call& call;
  const bool is_list;
  boost::container::small_vector<NamedRequest, 1> members;
  bool wants_balances = false;
  CallView view{call};

  std::span<NamedRequest> requests() { return {members.data(), members.size()}; }
  Result<void> add_member(PaymentKind kind, std::string_view id, std::string ledger);
  // Makes the member a payment of the user, who must be allowed to use its ID.
  Result<void> claim_for_user(NamedRequest& member) const;
  // Takes the options of the last member, and in a list the further members.
  Result<void> parse(Words words);
  // Precondition of the rest: the members are resolved.
  WantedDetails make_details(const NamedRequest& request) const;
  // Commits or forwards the members, and writes the reply. An error is not yet worded for the user.
  Result<void> send();
  // Withholds what the user may not read, and adds the names that the request has.
  Error reword(const Error& refusal);
};

}  // namespace casbook::gateway
