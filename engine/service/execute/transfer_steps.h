// One attempt of a Transfer or a Linked on a book of this host.
#pragma once

#include "service/execute/file_view.h"
#include "service/requests/commit_request.h"

namespace casbook::service {

using client::AnyAnswer;
using client::AnyRequest;

// The steps of that attempt, in their order, for members that have names and decimal amounts.
struct TransferSteps {
  std::span<NamedRequest> members;
  bool is_list = false;

  Result<void> resolve_names(BookView& view) const;
  Result<void> resolve_terms(BookView& view) const;
  // Fills a receipt for each member. With a timeout, the session also forwards and waits.
  Result<void> commit(Session& session, Until until, std::span<Receipt> receipts) const;
  // One of these two follows the commit.
  Result<void> complete(const Book& book, std::span<Receipt> receipts) const;
  const NamedRequest& find_refused(const Error& refusal) const {
    return members[std::min<size_t>(refusal.payment.value_or(0), members.size() - 1)];
  }

 private:
  Result<void> for_each(const auto& step) const;
};

class NamedTransfer {
 public:
  // Both must outlive the object.
  NamedTransfer(const Book& book, const AnyRequest& request) : book_(book), request_(request) {}

  // This comes first. Then the transfer is either committed or forwarded.
  Result<void> resolve(FileView& view);
  // Commits at the level `memory`.
  Result<AnyAnswer> commit(Session& session);
  // Words the book's refusal with the names of the request.
  Error explain(const Error& refusal) const;

  // These two serve a follower that has searched its own history. The first returns what the
  // transfer commits, which is valid while this object lives. Precondition: it has its own ID.
  const book::Compound& compound();
  Result<AnyAnswer> answer(std::span<Receipt> receipts) const;

 private:
  const Book& book_;
  const AnyRequest& request_;
  client::NamedRequests members_;
  TransferSteps steps_;
  std::optional<CommitRequest> commit_request_;
};

}  // namespace casbook::service
