// Implements `casbook groups add`. It can be rerun after an interruption, or if etcd lost its data.
#include <thread>

#include "base/random_word.h"
#include "groups/command_context.h"
#include "protocol/audit.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

// Checks that the book may join. It runs before the write to etcd, which a failure would not undo.
Result<void> check_book(const CommandContext& context, uint32_t group,
                        const sharding::Description& book) {
  const bool is_listed = context.stored.layout && context.stored.layout->groups.contains(group);
  if (!book.admission.is_admitted)
    return base::error_of(Code::not_admitted,
                          "use casbook groups admit to put a restored book into service");
  if (book.membership != book::Membership::none) {
    if (context.stored.layout && book.cluster != context.layout.cluster)
      return base::bad_argument("the book at these gateways belongs to another sharded deployment");
    if (book.group == group) return {};
    return base::bad_argument("the book at these gateways has already joined as group " +
                              std::to_string(book.group));
  }
  if (!context.stored.layout && group != 1)
    return base::bad_argument("the first group must be group 1, not group " +
                              std::to_string(group));
  if (group != 1 && book.accounts != 0)
    return base::bad_argument(
        "the book at these gateways has accounts. Only group 1 may have accounts when it joins");
  // An empty book must not replace one that has or had money. Allow only an interrupted add: its
  // group is the last change, has the same gateways, and has no slots unless it is the first group.
  if (!is_listed) return {};
  const sharding::Layout& before = *context.stored.layout;
  const book::GroupHosts same{context.layout.groups.at(group).hosts, before.revision};
  if (before.groups.at(group) == same &&
      (before.revision == 1 || std::ranges::count(before.owners, group) == 0))
    return {};
  return base::bad_argument("group " + std::to_string(group) +
                            " already has a different book. Choose an unused group number");
}

// Compares a joining book with each group that answers. At least one group must answer.
Result<void> check_against_groups(CommandContext& context, uint32_t group,
                                  const sharding::Description& book) {
  if (book.membership != book::Membership::none || !context.stored.layout) return {};
  const sharding::Directory& listed = context.stored.layout->groups;
  std::optional<Error> failure;
  bool has_compared = false;
  for (const auto& [number, hosts] : listed) {
    if (number == group) continue;
    const auto other =
        context.link.ask(context.layout.cluster, number, sharding::Describe{}, kAnswerTimeout);
    if (!other) {
      failure = other.error();
      continue;
    }
    has_compared = true;
    if (other->groups.contains(group) && other->groups.at(group).hosts.empty())
      return base::bad_argument("group " + std::to_string(group) +
                                " was removed, and its number cannot be used again");
    if (!listed.contains(group) && other->groups.contains(group))
      return base::bad_argument(
          "group " + std::to_string(group) +
          " already has a different book, which is missing from etcd but known to group " +
          std::to_string(number) + ". Choose an unused group number");
    if (auto same = sharding::check_same_settings(number, other->terms, group, book.terms); !same)
      return same;
    if (other->terms.is_replicated != book.terms.is_replicated)
      cli::print_error("warning: only one of groups " + std::to_string(number) + " and " +
                       std::to_string(group) +
                       " is replicated. The other keeps its accounts on a single host");
  }
  if (failure && !has_compared) return *failure;
  return {};
}

// Asks the other groups, because a book that was unreachable may not know that it was replaced.
Result<void> check_not_replaced(CommandContext& context, uint32_t group,
                                const sharding::Description& book) {
  if (book.membership == book::Membership::none || !context.stored.layout) return {};
  for (const auto& [number, hosts] : context.stored.layout->groups) {
    if (number == group) continue;
    const auto other =
        context.link.ask(context.layout.cluster, number, sharding::Describe{}, kShortAnswerTimeout);
    if (!other) continue;
    const auto newest = other->admission.known.find(group);
    if (newest != other->admission.known.end() && newest->second > book.admission.own)
      return book::replaced_refusal();
  }
  return {};
}

Result<void> wait_until_placed(CommandContext& context, uint32_t group) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
    const auto book =
        context.link.ask(context.layout.cluster, group, sharding::Describe{}, kAnswerTimeout);
    if (!book) return book.error();
    if (book->membership == book::Membership::placed) return {};
    if (std::chrono::steady_clock::now() > deadline)
      return base::error_of(Code::wait_timeout,
                            "group " + std::to_string(group) + " is still joining" +
                                (book->trouble.empty() ? "" : ": ") + book->trouble);
  }
}

}  // namespace

Result<std::string> join_hosts(std::span<const std::string> words) {
  std::string hosts;
  for (const std::string& word : words) {
    if (!gateway::Endpoint::parse(word)) return bad_word("gateway", "HOST:PORT", word);
    hosts += (hosts.empty() ? "" : ",") + word;
  }
  if (!hosts.empty() && hosts.size() <= book::kHostsBytesMax) return hosts;
  return base::bad_argument(
      "expected the HOST:PORT of each of the group's gateways, at most 224 bytes in total");
}

Result<cli::ExitCode> add_group(CommandContext& context) {
  uint32_t group = 0;
  if (auto parsed = parse_within("group", context.operands.at(0), 1, kGroupsMax, group); !parsed)
    return parsed.error();
  const auto hosts = join_hosts(std::span(context.operands).subspan(1));
  if (!hosts) return hosts.error();
  sharding::Layout& layout = context.layout;
  bool is_news = std::exchange(layout.groups[group].hosts, *hosts) != *hosts;
  const auto book = context.link.ask(layout.cluster, group, sharding::Describe{}, kAnswerTimeout);
  if (!book) return book.error();
  if (auto fits = check_book(context, group, *book); !fits) return fits.error();
  if (auto current = check_not_replaced(context, group, *book); !current) return current.error();
  if (auto fits = check_against_groups(context, group, *book); !fits) return fits.error();
  if (!context.stored.layout) layout.cluster = base::random_word();
  if (!context.stored.layout && book->cluster != 0) restore_layout(layout, group, *book);
  if (context.stored.layout) {
    const uint32_t revision = layout.revision;
    catch_up(layout, {{group, *book}});
    layout.groups[group].hosts = *hosts;
    catch_up(layout, describe_reachable(context));
    layout.groups[group].hosts = *hosts;
    is_news |= layout.revision != revision;
  }
  if (is_news) {
    layout.groups[group].revision = ++layout.revision;
    if (auto written = context.etcd.write(layout, context.stored); !written) return written.error();
  }
  if (auto joined =
          context.link.ask(layout.cluster, group, sharding::Join{layout.groups}, kAnswerTimeout);
      !joined)
    return joined.error();
  if (auto placed = wait_until_placed(context, group); !placed) return placed.error();
  cli::print_object({{"group", group},
                     {"gateways", sharding::split_hosts(*hosts)},
                     {"revision", layout.revision}},
                    context.as_json);
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
