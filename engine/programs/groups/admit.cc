// casbook groups admit. It may be run again at any step.
#include "base/incarnation_text.h"
#include "groups/command_context.h"
#include "protocol/admission.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

using Candidates = std::map<uint32_t, sharding::Description>;

// Reads "GROUP GATEWAY... [GROUP GATEWAY...]...", and returns the hosts of each group.
Result<std::map<uint32_t, std::string>> parse_named_groups(std::span<const std::string> words) {
  std::map<uint32_t, std::string> named;
  while (!words.empty()) {
    uint32_t group = 0;
    if (auto parsed = gateway::parse_within("group", words[0], 1, kGroupsMax, group); !parsed)
      return parsed.error();
    size_t end = 1;
    while (end < words.size() && !gateway::parse_integer<uint32_t>(words[end])) ++end;
    const auto hosts = join_hosts(words.subspan(1, end - 1));
    if (!hosts) return hosts.error();
    if (!named.emplace(group, *hosts).second)
      return base::bad_argument("group " + std::to_string(group) + " is named twice");
    words = words.subspan(end);
  }
  return named;
}

// Puts the new gateways into the context's layout, and returns the books that are not admitted yet.
Result<Candidates> find_candidates(CommandContext& context,
                                   const std::map<uint32_t, std::string>& named) {
  sharding::Layout& layout = context.layout;
  Candidates candidates;
  for (const auto& [group, hosts] : named) {
    const std::string name = "group " + std::to_string(group);
    if (layout.cluster != 0 && !layout.groups.contains(group))
      return base::bad_argument(
          name + " is not in the layout. Run casbook groups show to list the groups");
    layout.groups[group].hosts = hosts;
    const auto book = context.link.ask(layout.cluster, group, sharding::Describe{}, kAnswerTimeout);
    if (!book) return book.error();
    if (book->membership != book::Membership::placed || book->group != group ||
        (layout.cluster != 0 && book->cluster != layout.cluster))
      return base::bad_argument("the book at " + hosts + " was not restored from " + name);
    if (layout.cluster == 0) restore_layout(layout, group, *book);
    const bool is_listed =
        context.stored.layout && context.stored.layout->groups.at(group).hosts == hosts;
    if (!book->admission.is_admitted)
      candidates.emplace(group, *book);
    else if (!is_listed)
      return base::bad_argument(
          "the book of " + name +
          " needs no admission. To change the addresses of its gateways, run casbook groups add");
  }
  return candidates;
}

// Guards against admitting the copy of a drill. The other groups would refuse the live book then.
void find_running_originals(CommandContext& context, const Candidates& candidates,
                            sharding::AdmissionProblems& problems) {
  if (!context.stored.layout) return;
  for (const auto& [group, candidate] : candidates) {
    std::string& hosts = context.layout.groups.at(group).hosts;
    const std::string wanted = std::exchange(hosts, context.stored.layout->groups.at(group).hosts);
    const auto book =
        context.link.ask(context.layout.cluster, group, sharding::Describe{}, kShortAnswerTimeout);
    if (book && book->cluster == candidate.cluster && book->group == group &&
        book->admission.is_admitted)
      problems.obstacles.push_back("group " + std::to_string(group) + " is still served at " +
                                   hosts + ". Stop those gateways and their daemons first");
    hosts = wanted;
  }
}

sharding::AdmissionProblems list_admission_problems(const sharding::ClusterAudit& audit,
                                                    const Candidates& candidates) {
  std::set<uint32_t> groups;
  for (const auto& [group, book] : candidates) groups.insert(group);
  return sharding::find_admission_problems(audit, groups);
}

bool is_admissible(const CommandContext& context, const sharding::AdmissionProblems& problems) {
  return problems.obstacles.empty() &&
         (problems.differences.empty() || context.accepts_differences);
}

// Draws the admissions' number from the layout, and has the other groups refuse all earlier ones.
Result<sharding::Admit> fence_originals(CommandContext& context,
                                        const sharding::ClusterAudit& audit,
                                        const Candidates& candidates) {
  sharding::Layout& layout = context.layout;
  sharding::Admissions admissions = sharding::merge_admissions(audit.books);
  // Past what the books know, should etcd have been restored from a backup.
  for (const auto& [group, admission] : admissions)
    layout.revision = std::max(layout.revision, admission);
  for (const auto& [group, book] : audit.books)
    for (const auto& [other, hosts] : book.groups)
      layout.revision = std::max(layout.revision, hosts.revision);
  ++layout.revision;
  for (const auto& [group, book] : candidates) {
    layout.groups.at(group).revision = layout.revision;
    admissions[group] = layout.revision;
  }
  if (auto written = context.etcd.write(layout, context.stored); !written) return written.error();
  const sharding::Admit news{layout.groups, admissions};
  for (const auto& [group, hosts] : layout.groups) {
    if (candidates.contains(group)) continue;
    if (auto told = context.link.ask(layout.cluster, group, news, kAnswerTimeout); !told)
      return told.error();
  }
  return news;
}

cli::ExitCode report_admission(const CommandContext& context, const Candidates& candidates,
                               const sharding::AdmissionProblems& problems) {
  const bool fits = is_admissible(context, problems);
  cli::Json groups = cli::Json::array(), incarnations = cli::Json::array();
  for (const auto& [group, book] : candidates) {
    groups.push_back(group);
    incarnations.push_back(base::format_incarnation(book.admission.incarnation));
  }
  cli::print_object({{"admitted", fits && !context.only_checks},
                     {"groups", groups},
                     {"incarnations", incarnations},
                     {"obstacles", problems.obstacles},
                     {"differences", problems.differences}},
                    context.as_json);
  if (fits) return cli::ExitCode::done;
  cli::flush_output();
  cli::print_error(
      problems.obstacles.empty()
          ? "not_admitted: the restored book does not agree with the other groups. Restore a later "
            "state, or pass --accept-differences and reconcile the differences yourself"
          : "not_admitted: remove the listed obstacles, then run the command again");
  return cli::ExitCode::refused;
}

}  // namespace

Result<cli::ExitCode> admit_groups(CommandContext& context) {
  const auto named = parse_named_groups(context.operands);
  if (!named) return named.error();
  const auto candidates = find_candidates(context, *named);
  if (!candidates) return candidates.error();
  if (candidates->empty()) return report_admission(context, {}, {});
  auto audit = take_audit(context);
  if (!audit) return audit.error();
  sharding::AdmissionProblems problems = list_admission_problems(*audit, *candidates);
  find_running_originals(context, *candidates, problems);
  if (context.only_checks || !is_admissible(context, problems))
    return report_admission(context, *candidates, problems);
  auto news = fence_originals(context, *audit, *candidates);
  if (!news) return news.error();
  // An original that this command cannot reach may have gone on until it was fenced.
  audit = take_audit(context);
  if (!audit) return audit.error();
  problems = list_admission_problems(*audit, *candidates);
  if (!is_admissible(context, problems)) {
    cli::print_error(
        "warning: the second audit failed after the other groups were told to refuse the original "
        "books. The named groups are out of service until an admission succeeds");
    return report_admission(context, *candidates, problems);
  }
  for (const auto& [group, book] : *candidates) {
    news->incarnation = book.admission.incarnation;
    if (auto told = context.link.ask(context.layout.cluster, group, *news, kAnswerTimeout); !told)
      return told.error();
  }
  return report_admission(context, *candidates, problems);
}

}  // namespace casbook::groups
