// One attempt of a Transfer or a Linked on a book of this host.
#pragma once

#include "api/forward/caller.h"
#include "client/local/file_view.h"

namespace casbook::client {

class LocalTransfer {
 public:
  // Both must outlive the object.
  LocalTransfer(const AttachedFile& file, const AnyRequest& request)
      : file_(file), request_(request), is_list_(is_one_of<Linked>(request)) {}

  // This comes first. Then the transfer is either committed or forwarded.
  Result<void> resolve(FileView& view);
  // Commits at the level `memory`.
  Result<AnyAnswer> commit(Session& session);
  Result<api::CallPtr> forward(api::Caller& caller, api::CallOptions options);
  Result<AnyAnswer> read(const api::ForwardedCall& done);
  // Words the book's refusal with the names of the request.
  Error explain(const Error& refusal) const;

 private:
  Error at_member(Error error, size_t index) const;
  Result<AnyAnswer> answer(std::span<Receipt> receipts) const;
  Result<AnyAnswer> answer_void(const Result<HoldInfo>& hold) const;

  const AttachedFile& file_;
  const AnyRequest& request_;
  const bool is_list_;
  bool is_single_payment_ = false;
  bool had_hold_ended_ = false;
  NamedRequests members_;
};

// Returns whether resolving the request reads a hold or a payment, which a follower may lack.
bool reads_related(const AnyRequest& request);

}  // namespace casbook::client
