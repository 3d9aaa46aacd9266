#include "client/calls/job_leases.h"

#include <cstdlib>

#include "base/error.h"
#include "base/quote.h"
#include "client/calls/request.h"
#include "support/words.h"

namespace casbook::client {

namespace {

constexpr const char* kJobVariables[] = {"CASBOOK_LEASE", "CASBOOK_LEASE_TOKEN",
                                         "CASBOOK_LEASE_BOOK"};

std::string name_job_variable(const char* name, size_t depth) {
  return depth == 0 ? name : name + ("_" + std::to_string(depth));
}

std::optional<std::string> read_job_variable(const char* name, size_t depth) {
  const char* const value = std::getenv(name_job_variable(name, depth).c_str());
  return value ? std::optional<std::string>(value) : std::nullopt;
}

size_t count_job_leases() {
  size_t count = 0;
  while (read_job_variable("CASBOOK_LEASE_TOKEN", count)) ++count;
  return count;
}

}  // namespace

void export_job_lease(uint64_t book, const Fence& fence) {
  const size_t count = count_job_leases();
  unsetenv(name_job_variable("CASBOOK_LEASE_TOKEN", count + 1).c_str());
  for (size_t depth = count; depth > 0; --depth)
    for (const char* const name : kJobVariables) {
      const std::string outer = name_job_variable(name, depth);
      const auto value = read_job_variable(name, depth - 1);
      value ? setenv(outer.c_str(), value->c_str(), 1) : unsetenv(outer.c_str());
    }
  setenv("CASBOOK_LEASE", fence.lease.c_str(), 1);
  setenv("CASBOOK_LEASE_TOKEN", std::to_string(fence.token.value).c_str(), 1);
  setenv("CASBOOK_LEASE_BOOK", (std::to_string(book) + ":" + std::to_string(fence.epoch)).c_str(),
         1);
}

Result<std::vector<Fence>> read_job_fences(uint64_t book) {
  std::vector<Fence> fences;
  const size_t count = count_job_leases();
  for (size_t depth = 0; depth < count; ++depth) {
    const std::string lease = read_job_variable("CASBOOK_LEASE", depth).value_or("");
    const auto token =
        parse_integer<uint64_t>(read_job_variable("CASBOOK_LEASE_TOKEN", depth).value_or(""));
    // A job that passes only the name and the token on, as through ssh, stays guarded.
    const std::string place =
        read_job_variable("CASBOOK_LEASE_BOOK", depth).value_or(std::to_string(book) + ":0");
    const size_t colon = place.find(':');
    const auto number = parse_integer<uint64_t>(place.substr(0, colon));
    const auto epoch = parse_integer<uint32_t>(place.substr(colon + 1));
    if (lease.empty() || !token || !number || !epoch)
      return base::bad_argument(name_job_variable("CASBOOK_LEASE_TOKEN", depth) +
                                ": expected the variables that casbook lease run sets");
    if (*number == book) fences.push_back({lease, Position{*token}, *epoch});
  }
  if (count == 0 || !fences.empty()) return fences;
  return base::bad_argument(
      "this job's lease " + base::quoted(read_job_variable("CASBOOK_LEASE", 0).value_or("")) +
      " is in another book, so it cannot guard payments in this one. Run the "
      "job under a lease of this book too, or remove CASBOOK_LEASE_TOKEN from its environment");
}

bool is_bare_void(const AnyRequest& request) {
  const auto transfers = transfers_of(request);
  return !transfers.empty() && transfers[0].kind == PaymentKind::hold_void &&
         transfers[0].related.empty();
}

Error refuse_bare_void(std::string_view way_out) {
  return base::bad_argument(
      "this job's lease can guard a void only if the void has its own payment ID. " +
      std::string(way_out));
}

std::optional<AnyRequest> with_job_fences(const AnyRequest& request,
                                          std::span<const Fence> fences) {
  if (transfers_of(request).empty() || is_bare_void(request)) return std::nullopt;
  AnyRequest guarded = request;
  // A list commits as a whole.
  auto* const list = std::get_if<Linked>(&guarded);
  add_job_fences(fences, (list ? list->transfers[0] : std::get<Transfer>(guarded)).guards);
  return guarded;
}

}  // namespace casbook::client
