#include "shared/lease_holders.h"

#include <climits>
#include <map>

#include <unistd.h>

#include "support/stored_key.h"
#include "support/words.h"

namespace casbook {

namespace {

using CompanionValues = std::map<std::string, std::string>;

struct NamedProcess {
  std::string_view host;
  int64_t pid = 0;
};

// Parses "HOST pid N", which may continue after a space.
std::optional<NamedProcess> parse_named_process(std::string_view value) {
  constexpr std::string_view kSeparator = " pid ";
  const std::string_view host = value.substr(0, value.find(' '));
  value.remove_prefix(host.size());
  if (host.empty() || !value.starts_with(kSeparator)) return std::nullopt;
  value.remove_prefix(kSeparator.size());
  const auto pid = parse_integer<pid_t>(value.substr(0, value.find(' ')));
  if (!pid || *pid <= 0) return std::nullopt;
  return NamedProcess{host, *pid};
}

// Removes " #" and 16 hex digits from the end. A share may keep only the first of `whole_bytes`.
std::string_view remove_owner_suffix(std::string_view value, size_t whole_bytes) {
  constexpr std::string_view kMark = " #";
  constexpr size_t kSuffixBytes = kMark.size() + 16;
  if (whole_bytes < kSuffixBytes || value.size() <= whole_bytes - kSuffixBytes) return value;
  const std::string_view suffix = value.substr(whole_bytes - kSuffixBytes);
  const bool is_suffix = kMark.starts_with(suffix.substr(0, kMark.size())) &&
                         suffix.find_first_not_of("0123456789abcdef", kMark.size()) == suffix.npos;
  return is_suffix ? value.substr(0, whole_bytes - kSuffixBytes) : value;
}

// The value takes precedence, because the book knows no process of another host.
void identify_process(ListedHolder& holder, size_t whole_bytes) {
  holder.description = holder.value;
  const auto process = parse_named_process(holder.value);
  if (!process) return;
  holder.host = process->host;
  holder.pid = process->pid;
  holder.description = remove_owner_suffix(holder.value, whole_bytes);
}

void decode_holder(ListedHolder& holder, const CompanionValues& companions) {
  const LeaseInfo& lease = holder.lease;
  const auto read_value = [&](const std::string& name) {
    const auto found = companions.find(name);
    return found == companions.end() || lease.shared ? std::string() : found->second;
  };
  const KeyHead head = read_key_head(lease.name, lease.value);
  DecodedKey decoded = decode_key(lease.name, lease.value, true, read_value);
  holder.key = std::move(decoded.key);
  holder.database = head.database;
  holder.value = std::move(decoded.value);
  if (has_count(head.type)) {
    const std::string entries = read_value(name_count(lease.name));
    holder.count = parse_integer<int64_t>(entries.substr(0, entries.find(' '))).value_or(1);
  }
  identify_process(holder, head.value_bytes);
}

}  // namespace

ListedHolder describe_stored_lease(LeaseInfo lease, const std::string& own_host) {
  ListedHolder holder{
      .key = lease.name, .value = lease.value, .description = lease.value, .count = lease.count};
  if (!lease.detached && lease.pid != 0) {
    holder.host = own_host;
    holder.pid = lease.pid;
  }
  holder.lease = std::move(lease);
  return holder;
}

std::vector<ListedHolder> describe_holders(std::vector<LeaseInfo> leases,
                                           const std::string& own_host) {
  CompanionValues companions;
  for (const LeaseInfo& lease : leases)
    if (is_part_or_count(lease.name)) companions.emplace(lease.name, lease.value);
  std::vector<ListedHolder> holders;
  for (LeaseInfo& lease : leases) {
    if (is_part_or_count(lease.name)) continue;
    ListedHolder& holder = holders.emplace_back(describe_stored_lease(std::move(lease), own_host));
    if (is_encoded(holder.value))
      decode_holder(holder, companions);
    else
      identify_process(holder, holder.value.size());
  }
  return holders;
}

std::string read_host_name() {
  char name[HOST_NAME_MAX + 1] = {};
  return gethostname(name, HOST_NAME_MAX) == 0 ? name : "";
}

}  // namespace casbook
