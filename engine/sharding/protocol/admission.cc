#include "protocol/admission.h"

#include "base/error.h"
#include "log/incarnations.h"

namespace casbook::sharding {

namespace {

std::string name_group(uint32_t group) { return "group " + std::to_string(group); }

// Returns whether anything was newer than what the book has.
bool plan_admissions(const book::SlotTable& table, book::SlotEdit& edit,
                     const Admissions& admissions) {
  bool has_news = false;
  book::SlotHead& head = edit.head();
  for (const auto& [group, admission] : admissions) {
    if (group == 0 || group > kGroupsMax || admission <= table.admission_of(group)) continue;
    edit.put_admission(group, admission);
    head.is_replaced |= group == head.group;
    has_news = true;
  }
  return has_news;
}

// A slot that has left and come back has one owner, but the candidate has its accounts of before.
void find_returned_slots(const DeploymentAudit& audit, uint32_t candidate,
                         AdmissionProblems& problems) {
  std::vector<uint32_t> newest(kSlotCount);
  for (const auto& [group, book] : audit.books)
    for (const SlotRun& run : book.runs)
      for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot)
        newest[slot] = std::max(newest[slot], run.epoch);
  std::vector<uint32_t> has_moved(kSlotCount);
  for (const SlotRun& run : audit.books.at(candidate).runs)
    for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot)
      has_moved[slot] = run.group == candidate && run.epoch < newest[slot];
  for (const SlotRun& run : runs_of(has_moved))
    if (run.group != 0)
      problems.obstacles.push_back("slots " + std::to_string(run.first) + " to " +
                                   std::to_string(run.last) + " have moved since the backup of " +
                                   name_group(candidate));
}

// Returns whether another group has heard of a commit that the candidate lacks.
bool find_later_attempts(const DeploymentAudit& audit, uint32_t candidate,
                         AdmissionProblems& problems) {
  const TransitReport& own = audit.transits.at(candidate);
  bool has_gone_on = false;
  for (const auto& [group, report] : audit.transits) {
    const auto heard = report.heard.find(candidate);
    if (group == candidate || heard == report.heard.end() || heard->second <= own.shared_position)
      continue;
    has_gone_on = true;
    const std::string fact = name_group(group) + " has received messages from " +
                             name_group(candidate) + " up to position " +
                             std::to_string(heard->second);
    problems.lost_messages.push_back(
        fact + ", but the backup ends at " + std::to_string(own.shared_position) +
        ". If a payment between these groups is retried, its payee may be credited twice");
    if (heard->second > own.position)
      problems.obstacles.push_back(fact +
                                   ", and would mistake the restored book's new payments for old "
                                   "ones. Restart the book's daemon until its term is above " +
                                   std::to_string(Position{heard->second}.term()));
  }
  return has_gone_on;
}

// The replaced incarnation may have sent such a payment on, under an attempt that the book lacks.
void find_redirected_payments(const DeploymentAudit& audit, uint32_t candidate,
                              AdmissionProblems& problems) {
  for (const CrossingLine& open : audit.transits.at(candidate).open) {
    if (is_redirected(audit, candidate, open))
      problems.redirected_payments.push_back(
          "payment " + open.id + " of " + name_group(candidate) +
          " would be sent to its payee's new group, which may have "
          "credited it already");
  }
}

void find_lost_inheritances(const DeploymentAudit& audit, uint32_t candidate,
                            AdmissionProblems& problems) {
  const Directory& own = audit.books.at(candidate).groups;
  std::set<uint32_t> lost = list_forgotten_removals(audit);
  for (const auto& [group, book] : audit.books)
    for (const auto& [removed, hosts] : book.groups)
      if (hosts.heir == candidate && (!own.contains(removed) || own.at(removed).heir == 0))
        lost.insert(removed);
  for (const uint32_t removed : lost)
    problems.differences.push_back("the backup of " + name_group(candidate) +
                                   " is too old to have the history of the removed " +
                                   name_group(removed));
}

}  // namespace

AdmissionState read_admission(const api::Core& core) {
  const book::SlotTable table(core.store);
  AdmissionState state{.incarnation = log::current_incarnation(core.store),
                       .is_admitted = static_cast<bool>(book::check_admitted(core.store)),
                       .own = table.head().admission};
  for (uint32_t group = 1; group <= kGroupsMax; ++group)
    if (const uint32_t admission = table.admission_of(group)) state.known[group] = admission;
  return state;
}

Result<void> learn_admissions(PinnedSession& session, const Admissions& admissions) {
  if (admissions.empty()) return {};
  return session.edit(
      [&](book::SlotEdit& edit) { return plan_admissions(session.slots(), edit, admissions); });
}

Result<void> admit_self(PinnedSession& session, const Admit& request) {
  if (request.incarnation != log::current_incarnation(session.core().store))
    return base::bad_argument(
        "the book is not the incarnation that was audited. Run casbook groups admit again");
  return session.edit([&](book::SlotEdit& edit) -> Result<bool> {
    book::SlotHead& head = edit.head();
    const auto own = request.admissions.find(head.group);
    if (own == request.admissions.end() || own->second < session.slots().admission_of(head.group))
      return base::bad_argument("a later admission of this group has superseded this one");
    plan_admissions(session.slots(), edit, request.admissions);
    edit.put_admitted_incarnation(request.incarnation);
    head.admission = own->second;
    head.is_replaced = false;
    return true;  // LINEARIZATION POINT of the admission: the commit of this edit
  });
}

Admissions merge_admissions(const std::map<uint32_t, Description>& groups) {
  Admissions newest;
  for (const auto& [identity, book] : groups)
    for (const auto& [group, admission] : book.admission.known)
      newest[group] = std::max(newest[group], admission);
  return newest;
}

std::string describe_exclusion(uint32_t group, const std::map<uint32_t, Description>& groups) {
  const AdmissionState& state = groups.at(group).admission;
  if (!state.is_admitted)
    return "not_admitted: the book of " + name_group(group) +
           " was restored or replaced. Use casbook groups admit to put a restored book into "
           "service";
  if (state.own < merge_admissions(groups)[group])
    return "not_admitted: the book of " + name_group(group) +
           " has been replaced by a restored one";
  return {};
}

std::set<uint32_t> list_forgotten_removals(const DeploymentAudit& audit) {
  std::set<uint32_t> removed;
  for (const auto& [group, book] : audit.books)
    for (const auto& [other, hosts] : book.groups)
      if (!audit.books.contains(other)) removed.insert(other);
  for (const auto& [group, book] : audit.books)
    for (const auto& [other, hosts] : book.groups)
      if (hosts.hosts.empty()) removed.erase(other);
  return removed;
}

AdmissionProblems find_admission_problems(const DeploymentAudit& audit,
                                          const std::set<uint32_t>& candidates) {
  AdmissionProblems problems;
  for (const std::string& problem : audit.problems)
    (audit.differences.contains(problem) ? problems.differences : problems.obstacles)
        .push_back(problem);
  for (const auto& [group, book] : audit.books) {
    if (candidates.contains(group)) continue;
    if (const std::string why = describe_exclusion(group, audit.books); !why.empty())
      problems.obstacles.push_back(why);
  }
  for (const uint32_t candidate : candidates) {
    find_returned_slots(audit, candidate, problems);
    find_lost_inheritances(audit, candidate, problems);
    if (find_later_attempts(audit, candidate, problems))
      find_redirected_payments(audit, candidate, problems);
  }
  return problems;
}

}  // namespace casbook::sharding
