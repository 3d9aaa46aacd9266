// casbook groups admit. It may be run again at any step.
#include "base/incarnation_text.h"
#include "groups/desk.h"
#include "protocol/admission.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

using Candidates = std::map<uint32_t, cluster::Description>;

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
      return gateway::bad_word("group", "each number once", words[0]);
    words = words.subspan(end);
  }
  return named;
}

// Puts the new gateways into the desk's layout, and returns the books that are not admitted yet.
Result<Candidates> find_candidates(Desk& desk, const std::map<uint32_t, std::string>& named) {
  cluster::Layout& layout = desk.layout;
  Candidates candidates;
  for (const auto& [group, hosts] : named) {
    const std::string name = "group " + std::to_string(group);
    if (layout.cluster != 0 && !layout.groups.contains(group))
      return base::bad_argument("expected a group of the layout, got " + name);
    layout.groups[group].hosts = hosts;
    const auto book = desk.link.ask(layout.cluster, group, cluster::Describe{}, kPatience);
    if (!book) return book.error();
    if (book->membership != book::Membership::placed || book->group != group ||
        (layout.cluster != 0 && book->cluster != layout.cluster))
      return base::bad_argument("gateways: expected those of a book that was restored from " +
                                name);
    if (layout.cluster == 0) restore_layout(layout, group, *book);
    const bool is_listed =
        desk.stored.layout && desk.stored.layout->groups.at(group).hosts == hosts;
    if (!book->admission.is_admitted)
      candidates.emplace(group, *book);
    else if (!is_listed)
      return base::bad_argument("gateways: the book of " + name +
                                " needs no admission; casbook groups add gives it other gateways");
  }
  return candidates;
}

// Guards against admitting the copy of a drill. The other groups would refuse the live book then.
void find_running_originals(Desk& desk, const Candidates& candidates, cluster::Misfits& misfits) {
  if (!desk.stored.layout) return;
  for (const auto& [group, candidate] : candidates) {
    std::string& hosts = desk.layout.groups.at(group).hosts;
    const std::string wanted = std::exchange(hosts, desk.stored.layout->groups.at(group).hosts);
    const auto book = desk.link.ask(desk.layout.cluster, group, cluster::Describe{}, kGlance);
    if (book && book->cluster == candidate.cluster && book->group == group &&
        book->admission.is_admitted)
      misfits.obstacles.push_back("group " + std::to_string(group) + " is still served at " +
                                  hosts + ": stop those gateways and their daemons first");
    hosts = wanted;
  }
}

cluster::Misfits list_misfits(const cluster::ClusterAudit& audit, const Candidates& candidates) {
  std::set<uint32_t> groups;
  for (const auto& [group, book] : candidates) groups.insert(group);
  return cluster::find_misfits(audit, groups);
}

bool is_admissible(const Desk& desk, const cluster::Misfits& misfits) {
  return misfits.obstacles.empty() && (misfits.differences.empty() || desk.accepts_differences);
}

// Draws the admissions' number from the layout, and has the other groups refuse all earlier ones.
Result<cluster::Admit> fence_originals(Desk& desk, const cluster::ClusterAudit& audit,
                                       const Candidates& candidates) {
  cluster::Layout& layout = desk.layout;
  cluster::Admissions admissions = cluster::merge_admissions(audit.books);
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
  if (auto written = desk.etcd.write(layout, desk.stored); !written) return written.error();
  const cluster::Admit news{layout.groups, admissions};
  for (const auto& [group, hosts] : layout.groups) {
    if (candidates.contains(group)) continue;
    if (auto told = desk.link.ask(layout.cluster, group, news, kPatience); !told)
      return told.error();
  }
  return news;
}

cli::ExitCode report_admission(const Desk& desk, const Candidates& candidates,
                               const cluster::Misfits& misfits) {
  const bool fits = is_admissible(desk, misfits);
  cli::Json groups = cli::Json::array(), incarnations = cli::Json::array();
  for (const auto& [group, book] : candidates) {
    groups.push_back(group);
    incarnations.push_back(base::format_incarnation(book.admission.incarnation));
  }
  cli::print_object({{"admitted", fits && !desk.only_checks},
                     {"groups", groups},
                     {"incarnations", incarnations},
                     {"obstacles", misfits.obstacles},
                     {"differences", misfits.differences}},
                    desk.as_json);
  if (fits) return cli::ExitCode::done;
  cli::flush_output();
  cli::print_error(misfits.obstacles.empty()
                       ? "not_admitted: restore a later state, or pass --accept-differences and "
                         "reconcile them yourself"
                       : "not_admitted: the obstacles have to be removed first");
  return cli::ExitCode::refused;
}

}  // namespace

Result<cli::ExitCode> admit_groups(Desk& desk) {
  const auto named = parse_named_groups(desk.operands);
  if (!named) return named.error();
  const auto candidates = find_candidates(desk, *named);
  if (!candidates) return candidates.error();
  if (candidates->empty()) return report_admission(desk, {}, {});
  auto audit = take_audit(desk);
  if (!audit) return audit.error();
  cluster::Misfits misfits = list_misfits(*audit, *candidates);
  find_running_originals(desk, *candidates, misfits);
  if (desk.only_checks || !is_admissible(desk, misfits))
    return report_admission(desk, *candidates, misfits);
  auto news = fence_originals(desk, *audit, *candidates);
  if (!news) return news.error();
  // An original that this command cannot reach may have gone on until it was fenced.
  audit = take_audit(desk);
  if (!audit) return audit.error();
  misfits = list_misfits(*audit, *candidates);
  if (!is_admissible(desk, misfits)) {
    cli::print_error("the other groups already refuse the books that were to be replaced");
    return report_admission(desk, *candidates, misfits);
  }
  for (const auto& [group, book] : *candidates) {
    news->incarnation = book.admission.incarnation;
    if (auto told = desk.link.ask(desk.layout.cluster, group, *news, kPatience); !told)
      return told.error();
  }
  return report_admission(desk, *candidates, misfits);
}

}  // namespace casbook::groups
