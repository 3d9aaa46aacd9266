// casbook groups admit, reconcile and restore. Each may be run again at any step.
#include "base/incarnation_text.h"
#include "groups/backup_cut.h"
#include "groups/command_context.h"
#include "protocol/admission.h"
#include "protocol/reconciliation.h"
#include "shared/output.h"

namespace casbook::groups {
namespace {

// Prints what a reconciliation books, and what it cannot book.
using Kind = sharding::Repair::Kind;

// The other group has a half record, with only its own posting.
const char* explain_unbooked(const sharding::Credit& credit) {
  if (credit.refunded) return "it is a refund";
  if (credit.payer_debit < credit.amount) return "it had several payers";
  if (credit.payer_debit > credit.amount) return "it had further postings";
  return "it is a capture, or had further postings";
}

cli::Json describe_repair(const sharding::Repair& repair) {
  constexpr const char* kActions[] = {"debit", "credit", "capture", "release"};
  cli::Json line{{"group", repair.group},
                 {"action", kActions[static_cast<size_t>(repair.kind)]},
                 {"other_group", repair.peer}};
  if (repair.kind == Kind::release) {
    line["payment"] = repair.open.payment.value_or(ExternalId{}).text();
    return line;
  }
  const sharding::Credit& credit = repair.booking.credit;
  line.update({{"payment", credit.id.text()},
               {"payer", credit.payer.text()},
               {"payee", credit.payee.text()},
               {"amount", format_amount(credit.amount, std::min(credit.scale, kScaleMax))},
               {"ledger", credit.ledger},
               {"remark", ""}});
  return line;
}

void print_with_repairs(cli::Json summary, const sharding::RepairPlan& plan, bool as_json) {
  cli::Json lines = cli::Json::array();
  for (const sharding::Repair& repair : plan.repairs) lines.push_back(describe_repair(repair));
  cli::Json unbooked = cli::Json::array();
  for (const sharding::Repair& repair : plan.unbooked) {
    unbooked.push_back(describe_repair(repair));
    unbooked.back()["action"] = "none";
    unbooked.back()["remark"] = explain_unbooked(repair.booking.credit);
  }
  summary["repairs"] = as_json ? lines : cli::Json(lines.size());
  summary["unbooked"] = as_json ? unbooked : cli::Json(unbooked.size());
  lines.insert(lines.end(), unbooked.begin(), unbooked.end());
  cli::print_object(summary, as_json);
  if (as_json || lines.empty()) return;
  cli::print("\n");
  cli::Table table({{"group", cli::Align::right},
                    {"action"},
                    {"payment"},
                    {"payer"},
                    {"payee"},
                    {"amount", cli::Align::right},
                    {"ledger"},
                    {"remark", cli::Align::left, ""}},
                   false);
  for (const cli::Json& line : lines) table.add(line);
  table.finish();
}

using Candidates = std::map<uint32_t, sharding::Description>;

// Reads "GROUP GATEWAY... [GROUP GATEWAY...]...", and returns the hosts of each group.
Result<std::map<uint32_t, std::string>> parse_named_groups(std::span<const std::string> words) {
  std::map<uint32_t, std::string> named;
  while (!words.empty()) {
    uint32_t group = 0;
    if (auto parsed = parse_within("group", words[0], 1, kGroupsMax, group); !parsed)
      return parsed.error();
    size_t end = 1;
    while (end < words.size() && !parse_integer<uint32_t>(words[end])) ++end;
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
      return base::bad_argument(("the book at " + hosts + " was not restored from ").append(name));
    if (layout.cluster == 0) restore_layout(layout, group, *book);
    const bool is_listed = context.stored.layout && context.stored.layout->groups.contains(group) &&
                           context.stored.layout->groups.at(group).hosts == hosts;
    if (!book->admission.is_admitted)
      candidates.emplace(group, *book);
    else if (!is_listed)
      return base::bad_argument(
          "the book of " + name +
          " needs no admission. To change the addresses of its gateways, run casbook groups add");
  }
  return candidates;
}

// The steps that put restored books into service.
class Admission {
 public:
  Admission(CommandContext& context, Candidates candidates)
      : context_(context), layout_(context.layout), candidates_(std::move(candidates)) {}

  Result<cli::ExitCode> admit() { return run(); }
  Result<cli::ExitCode> reconcile() {
    repairs_.emplace();
    return run();
  }
  Result<cli::ExitCode> restore(const BackupCut& cut) {
    cut_ = &cut;
    return run();
  }

 private:
  Result<cli::ExitCode> run() {
    if (candidates_.empty()) return repairs_ ? report_remaining_differences() : report();
    if (auto judged = judge(); !judged) return judged.error();
    find_running_originals();
    if (repairs_ && problems_.obstacles.empty() && context_.only_checks)
      if (auto planned = plan_repairs(); !planned) return planned.error();
    if (context_.only_checks || !is_admissible()) return report();
    auto news = fence_originals();
    if (!news) return news.error();
    // An original that this command cannot reach may have gone on until it was fenced.
    if (auto judged = judge(); !judged) return judged.error();
    if (repairs_ && problems_.obstacles.empty())
      if (auto repaired = repair(); !repaired) return repaired.error();
    if (!is_admissible()) {
      cli::print_error(
          "warning: the second audit failed after the other groups were told to refuse the "
          "original books. The named groups are out of service until an admission succeeds");
      return report();
    }
    for (const auto& [group, book] : candidates_) {
      news->incarnation = book.admission.incarnation;
      if (auto told = context_.link.ask(layout_.cluster, group, *news, kAnswerTimeout); !told)
        return told.error();
    }
    return report();
  }

  // Without this audit, a book that was admitted with differences would appear to be reconciled.
  Result<cli::ExitCode> report_remaining_differences() {
    const auto audit = take_audit(context_);
    if (!audit) return audit.error();
    problems_.differences.assign(audit->differences.begin(), audit->differences.end());
    return report();
  }

  std::set<uint32_t> list_groups() const {
    std::set<uint32_t> groups;
    for (const auto& [group, book] : candidates_) groups.insert(group);
    return groups;
  }

  // Audits all groups. What a reconciliation has yet to remove does not count.
  Result<void> judge() {
    auto audit = take_audit(context_);
    if (!audit) return audit.error();
    audit_ = std::move(*audit);
    problems_ = sharding::find_admission_problems(audit_, list_groups());
    if (cut_) compare_with_cut();
    const auto add = [](auto& to, const auto& more) {
      to.insert(to.end(), more.begin(), more.end());
    };
    if (repairs_ && !is_repaired_) {
      problems_.differences.clear();
      return {};
    }
    add(problems_.obstacles, problems_.redirected_payments);
    if (!repairs_ || !repairs_->incomplete.empty())
      add(problems_.differences, problems_.lost_messages);
    note_unbooked();
    return {};
  }

  void note_unbooked() {
    if (!repairs_ || repairs_->unbooked.empty()) return;
    problems_.differences.push_back(
        "the other groups know only a part of " + std::to_string(repairs_->unbooked.size()) +
        " of the lost payments, so those are not booked. Resending one credits its payee twice");
  }

  // Only a run that was interrupted admits some books of a cut without the others. It has given all
  // of them one admission.
  void compare_with_cut() {
    for (const auto& [group, book] : audit_.books) {
      const auto other = book.admission.known.find(candidates_.begin()->first);
      const bool is_of_this_run = other != book.admission.known.end() &&
                                  other->second >= book.admission.own &&
                                  book.admission.own > candidates_.begin()->second.admission.own;
      if (!candidates_.contains(group) && !is_of_this_run)
        problems_.obstacles.push_back("group " + std::to_string(group) + " was not restored");
    }
    for (const auto& [group, book] : candidates_) {
      const uint64_t restored = audit_.transits.at(group).shared_position;
      if (restored == cut_->positions.at(group)) continue;
      problems_.obstacles.push_back(
          "group " + std::to_string(group) + " was restored at position " +
          std::to_string(restored) + ", but the backup " + cut_->name + " has it at " +
          std::to_string(cut_->positions.at(group)) + ". Restore all groups from that backup");
    }
  }

  // A group that the layout no longer has is replaced too.
  bool is_replaced(uint32_t group) const {
    return candidates_.contains(group) || !layout_.groups.contains(group);
  }

  // Guards against admitting the copy of a drill. The other groups would refuse the live book then.
  void find_running_originals() {
    if (!context_.stored.layout) return;
    const sharding::Directory& former = context_.stored.layout->groups;
    gateway::PeerLink link(context_.access, [&](uint32_t group) { return former.at(group).hosts; });
    for (const auto& [group, hosts] : former) {
      if (!is_replaced(group)) continue;
      const auto book = link.ask(layout_.cluster, group, sharding::Describe{}, kShortAnswerTimeout);
      if (book && book->cluster == layout_.cluster && book->group == group &&
          book->admission.is_admitted)
        problems_.obstacles.push_back("group " + std::to_string(group) + " is still served at " +
                                      hosts.hosts +
                                      ". Stop those gateways and their daemons first");
    }
  }

  bool is_admissible() const {
    return problems_.obstacles.empty() &&
           (problems_.differences.empty() || context_.accepts_differences);
  }

  // Draws the admissions' number from the layout, and has the other groups refuse all earlier ones.
  Result<sharding::Admit> fence_originals() {
    const sharding::Directory named = layout_.groups;
    catch_up(layout_, audit_.books);
    layout_.groups = named;
    if (cut_) layout_.owners = merge_owners(audit_.books);
    ++layout_.revision;
    sharding::Admit news{{}, sharding::merge_admissions(audit_.books)};
    for (const auto& [group, book] : candidates_) {
      layout_.groups.at(group).revision = layout_.revision;
      news.admissions[group] = layout_.revision;
    }
    news.groups = layout_.groups;
    const sharding::Layout& former = context_.stored.layout ? *context_.stored.layout : layout_;
    std::set<uint32_t> removed = sharding::list_forgotten_removals(audit_);
    for (const auto& [group, hosts] : former.groups)
      if (!layout_.groups.contains(group)) removed.insert(group);
    for (const uint32_t group : removed) {
      news.groups[group] = {"", layout_.revision};
      news.admissions[group] = layout_.revision;
    }
    if (auto written = context_.etcd.write(layout_, context_.stored); !written)
      return written.error();
    for (const auto& [group, hosts] : layout_.groups) {
      if (candidates_.contains(group)) continue;
      if (auto told = context_.link.ask(layout_.cluster, group, news, kAnswerTimeout); !told)
        return told.error();
    }
    return news;
  }

  Result<void> plan_repairs() {
    auto plan = sharding::plan_repairs(context_.link, layout_.cluster, audit_, list_groups(),
                                       context_.timeout);
    if (!plan) return plan.error();
    repairs_ = std::move(*plan);
    note_unbooked();
    for (const uint32_t group : repairs_->incomplete)
      cli::print_error("warning: the history of group " + std::to_string(group) +
                       " has a gap since the backup, so the list may lack payments");
    return {};
  }

  Result<void> repair() {
    if (auto planned = plan_repairs(); !planned) return planned;
    auto made = sharding::make_repairs(context_.link, layout_.cluster, audit_, repairs_->repairs,
                                       context_.timeout);
    if (!made) {
      cli::print_error(
          "the reconciliation has stopped, and the named groups are out of service. Remove the "
          "cause, and run the command again");
      return made;
    }
    is_repaired_ = true;
    return judge();
  }

  cli::ExitCode report() const {
    const bool fits = is_admissible();
    cli::Json groups = cli::Json::array(), incarnations = cli::Json::array();
    for (const auto& [group, book] : candidates_) {
      groups.push_back(group);
      incarnations.push_back(base::format_incarnation(book.admission.incarnation));
    }
    cli::Json summary{{"admitted", (fits || candidates_.empty()) && !context_.only_checks},
                      {"groups", groups},
                      {"incarnations", incarnations},
                      {"obstacles", problems_.obstacles},
                      {"differences", problems_.differences}};
    if (repairs_)
      print_with_repairs(summary, *repairs_, context_.as_json);
    else
      cli::print_object(summary, context_.as_json);
    if (fits) return cli::ExitCode::done;
    cli::flush_output();
    cli::print_error(explain_refusal());
    return cli::ExitCode::refused;
  }

  const char* explain_refusal() const {
    if (candidates_.empty())
      return "the differences remain, because a book cannot be reconciled after its admission";
    if (!problems_.obstacles.empty())
      return "not_admitted: remove the listed obstacles, then run the command again. If slots have "
             "moved since the backup, restore a later state";
    if (repairs_)
      return "not_admitted: the records of the other groups do not explain these differences. "
             "Restore a later state, or pass --accept-differences";
    return "not_admitted: the restored book does not agree with the other groups. Run casbook "
           "groups reconcile, restore a later state, or pass --accept-differences";
  }

  CommandContext& context_;
  sharding::Layout& layout_;
  const Candidates candidates_;
  const BackupCut* cut_ = nullptr;
  std::optional<sharding::RepairPlan> repairs_;  // set if the books are to be reconciled
  bool is_repaired_ = false;
  sharding::DeploymentAudit audit_;
  sharding::AdmissionProblems problems_;
};

Result<Candidates> find_named_candidates(CommandContext& context) {
  const auto named = parse_named_groups(context.operands);
  return named ? find_candidates(context, *named) : named.error();
}

}  // namespace

Result<cli::ExitCode> admit_groups(CommandContext& context) {
  const auto candidates = find_named_candidates(context);
  return candidates ? Admission(context, *candidates).admit() : candidates.error();
}

Result<cli::ExitCode> reconcile_groups(CommandContext& context) {
  const auto candidates = find_named_candidates(context);
  return candidates ? Admission(context, *candidates).reconcile() : candidates.error();
}

// The layout gets exactly the groups of the backup, whichever were added or removed since.
Result<cli::ExitCode> restore_groups(CommandContext& context) {
  const auto cut = BackupCut::read(context.operands.at(0));
  const auto named = cut ? parse_named_groups(std::span(context.operands).subspan(1)) : cut.error();
  if (!named) return named.error();
  sharding::Layout& layout = context.layout;
  if (layout.cluster != 0 && layout.cluster != cut->cluster)
    return base::bad_argument(
        "the backup is of another sharded deployment than the layout in etcd");
  layout.cluster = cut->cluster;
  const sharding::Directory former = std::exchange(layout.groups, {});
  std::string numbers;
  for (const auto& [group, position] : cut->positions) {
    numbers += (numbers.empty() ? "" : ", ") + std::to_string(group);
    layout.groups[group] = former.contains(group) ? former.at(group) : book::GroupHosts{};
  }
  const auto is_named = [&](const auto& entry) { return named->contains(entry.first); };
  if (named->size() != cut->positions.size() || !std::ranges::all_of(cut->positions, is_named))
    return base::bad_argument("expected the gateways of exactly the groups of the backup: " +
                              numbers);
  const auto candidates = find_candidates(context, *named);
  if (!candidates) return candidates.error();
  return Admission(context, *candidates).restore(*cut);
}

}  // namespace casbook::groups
