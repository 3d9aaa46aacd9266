// The book's payment IDs, for the comparison of a file with what was paid without a record.
#pragma once

#include "client/direct/command_book.h"

namespace casbook::files {

struct KnownId {
  PaymentId id;  // empty if neither the history nor the caller knows the text of its digest
  std::optional<book::ShortTag> file_tag;  // if a scan has found it
  uint64_t content = 0;
  Position position;
  int64_t time_ms = 0;
  bool is_executed = false;  // or on its way to another group; otherwise it is a recorded refusal

  bool has_text() const { return id.value.kind() != ExternalId::Kind::none; }
};

// Through a gateway, it needs a user who may read everything, and a deployment that is not sharded.
class KnownIds {
 public:
  explicit KnownIds(client::CommandBook& book) : book_(book) {}

  // Looks the IDs up, so that find_position() needs no round trip each, and scan() includes them.
  void prefetch(std::span<const PaymentId> ids);
  // Returns {} for an unused ID.
  Result<Position> find_position(const PaymentId& id);
  // Returns the hashes that the table may hold for this payment: one, or two if the book has joined
  // a sharded deployment.
  std::vector<uint64_t> hash_contents(const Payment& payment) const;
  // Returns, oldest first, the IDs that were looked up, that name a file with one of the `tags`, or
  // that have one of the `contents`, and possibly others. If the history lacks the text of one, it
  // is looked for among the IDs that were looked up or that `list_likely_ids` returns.
  Result<std::vector<KnownId>> scan(std::span<const book::ShortTag> tags,
                                    std::span<const uint64_t> contents,
                                    const std::function<std::vector<PaymentId>()>& list_likely_ids);

 private:
  // Returns these IDs and the used ones of `looked_up_`, by the first word of their digests.
  std::unordered_map<uint64_t, PaymentId> index_digests(std::vector<PaymentId> ids) const;

  client::CommandBook& book_;
  Result<void> failure_;                                               // of a prefetch
  std::unordered_map<std::string, std::optional<KnownId>> looked_up_;  // by canonical ID
};

}  // namespace casbook::files
