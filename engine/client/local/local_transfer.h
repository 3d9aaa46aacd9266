// One attempt of a Transfer or a Linked on a book of this host.
#pragma once

#include "api/forward/caller.h"
#include "client/local/file_view.h"
#include "service/requests/commit_request.h"

namespace casbook::client {

// The steps of that attempt, in their order, for members that have names and decimal amounts.
struct TransferSteps {
  std::span<service::NamedRequest> members;
  bool is_list = false;

  Result<void> resolve_names(service::BookView& view) const;
  Result<void> resolve_terms(service::BookView& view) const;
  // Fills a receipt for each member. With a timeout, the session also forwards and waits.
  Result<void> commit(Session& session, Until until, std::span<Receipt> receipts) const;
  // One of these two follows the commit.
  Result<void> complete(const Book& book, std::span<Receipt> receipts) const;
  const service::NamedRequest& find_refused(const Error& refusal) const {
    return members[std::min<size_t>(refusal.payment.value_or(0), members.size() - 1)];
  }

 private:
  Result<void> for_each(const auto& step) const;
};

class LocalTransfer {
 public:
  // Both must outlive the object.
  LocalTransfer(const AttachedFile& file, const AnyRequest& request)
      : file_(file), request_(request) {}

  // This comes first. Then the transfer is either committed or forwarded.
  Result<void> resolve(FileView& view);
  // Commits at the level `memory`.
  Result<AnyAnswer> commit(Session& session);
  // Words the book's refusal with the names of the request.
  Error explain(const Error& refusal) const;

  // The next five serve forwarding. Only a void without an ID of its own has such a hold.
  std::optional<PaymentId> find_voided_hold() const;
  // Returns what any other transfer commits. It is valid while this object lives.
  const book::Compound& compound();
  Result<AnyAnswer> answer(std::span<Receipt> receipts) const;
  AnyAnswer answer(const HoldInfo& voided) const;
  const AnyRequest& request() const { return request_; }

 private:
  const AttachedFile& file_;
  const AnyRequest& request_;
  NamedRequests members_;
  TransferSteps steps_;
  std::optional<service::CommitRequest> commit_request_;
};

// Returns whether resolving the request reads a hold or a payment, which a follower may lack.
bool reads_related(const AnyRequest& request);

}  // namespace casbook::client
