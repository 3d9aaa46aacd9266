// The leases under which `casbook lease run` has started this process, and which guard its
// payments.
//
// The innermost one is in the variables CASBOOK_LEASE, CASBOOK_LEASE_TOKEN and CASBOOK_LEASE_BOOK.
// The last has the book's number and the token's epoch, as NUMBER:EPOCH. The variables of outer
// leases end in _1, _2 and so on.
#pragma once

#include <casbook/client_requests.h>

namespace casbook::client {

// Makes this lease the innermost one. Precondition: the process has one thread.
void export_job_lease(uint64_t book, const Fence& fence);

// Returns the job's leases in the book with this number, or none outside a job. Errors:
// bad_argument if the job has leases only in other books, or if a variable is malformed.
Result<std::vector<Fence>> read_job_fences(uint64_t book);

// Adds the fences to Fences or NamedGuards, except for a lease that the caller has named itself.
template <class Guards>
void add_job_fences(std::span<const Fence> fences, Guards& guards) {
  for (const Fence& fence : fences) {
    const auto named = std::ranges::find(guards, fence.lease, &Guards::value_type::lease);
    if (named == guards.end())
      guards.push_back({fence.lease, fence.token, fence.epoch});
    else if (named->token == fence.token)
      named->epoch = fence.epoch;
  }
}

// A void without an ID of its own cannot have a guard, so a job may not send one.
bool is_bare_void(const AnyRequest& request);
Error refuse_bare_void(std::string_view way_out);

// Returns the request with those guards. Returns nothing for a request that takes no guard.
std::optional<AnyRequest> with_job_fences(const AnyRequest& request, std::span<const Fence> fences);

}  // namespace casbook::client
