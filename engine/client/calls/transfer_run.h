// Transfers as the flat bytes in which they wait for their answers, in a book of this host, at a
// gateway or at the leader. Not thread-safe.
//
// A member is either a request or kept. A kept member has only its tag and its bytes. It becomes a
// request if anything but a receipt comes back, or if it may have to end before its answer.
#pragma once

#include "client/calls/backend.h"
#include "client/wire/gateway_request.h"
#include "service/requests/batch.h"

namespace casbook::client {

class TransferRun {
 public:
  // A kept member becomes a request this long before its deadline.
  static constexpr std::chrono::milliseconds kDeadlineLead{20};

  explicit TransferRun(size_t size_max) : size_max_(size_max) {}

  // Returns whether it is a submitted transfer that is valid.
  static bool can_keep(const Backend::Submission& sent);

  size_t size() const { return members_.size(); }
  size_t answered_count() const { return answered_count_; }
  bool is_full() const;
  // Each member has its family and its variant, as in a frame.
  const std::string& bytes() const { return bytes_; }
  const std::vector<uint32_t>& ends() const { return ends_; }
  // Returns when its kept members have to become requests.
  int64_t due_ns() const { return due_ns_; }
  // Returns null for a kept member.
  const RequestPtr& request_at(size_t index) const { return members_[index].request; }
  // Precondition of these three: the member was added as a kept one.
  uint64_t tag_at(size_t index) const { return members_[index].tag; }
  int64_t began_ns(size_t index) const { return members_[index].began_ns; }
  RequestPtr make_request(size_t index) const;

  // If one of these two throws, the run is unchanged. Precondition: it is not full. The first
  // returns false if the transfer might not fit into a gateway's max_request.
  bool try_keep(const Backend::Submission& sent);
  void add(const RequestPtr& request);
  // Removes all members, and keeps the memory.
  void clear();

  // Passes the kept members to the listener. In Step::forwarded, they still belong to this run.
  void return_kept(AttemptListener& listener, std::optional<Step> step = Step::forwarded);
  // Passes one kept member to the listener, as a request from make_request().
  void return_as(size_t index, RequestPtr request, AttemptListener& listener);
  // Handles the members from answered_count() up to `end`. It completes each kept one for which
  // `find_receipt` returns one, and returns the others. Returns whether there was a receipt.
  bool complete(AttemptListener& listener, size_t end,
                const std::function<std::optional<Paid>(size_t index)>& find_receipt);

 private:
  struct Member {
    RequestPtr request{};
    uint64_t tag = 0;
    int64_t began_ns = 0;
    std::chrono::milliseconds timeout{};
  };

  void make_room();
  void return_member(size_t index, AttemptListener& listener, std::optional<Step> step);

  size_t size_max_;
  std::string bytes_;
  std::vector<uint32_t> ends_;
  std::vector<Member> members_;
  size_t answered_count_ = 0;
  int64_t due_ns_ = kNever;
};

}  // namespace casbook::client
