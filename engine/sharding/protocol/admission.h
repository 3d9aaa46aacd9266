// Admission: how a restored or recovered book takes the place of its group. ../PROTOCOL.md has the
// steps.
#pragma once

#include "protocol/audit.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

AdmissionState read_admission(const api::Core& core);
// Keeps the admissions that are newer than the book's. One of its own group marks it as replaced.
Result<void> learn_admissions(PinnedSession& session, const Admissions& admissions);
// Admits the book itself. Errors: bad_argument: the request is for another incarnation, or late.
Result<void> admit_self(PinnedSession& session, const Admit& request);

Admissions merge_admissions(const std::map<uint32_t, Description>& groups);
// Returns why the book that answered for `group` may not act as that group, or an empty text.
std::string describe_exclusion(uint32_t group, const std::map<uint32_t, Description>& groups);

// What does not fit if the books of some groups are admitted.
struct AdmissionProblems {
  // Money could be in two groups, an admission could pay twice, or new payments would be stuck.
  std::vector<std::string> obstacles;
  // What the restore has lost. It stays as it is if the books are admitted nevertheless.
  std::vector<std::string> differences;
  // Further obstacles and differences, which a reconciliation removes.
  std::vector<std::string> redirected_payments, lost_messages;
};
// Precondition: `audit` was taken with the candidates' books in place of their groups.
AdmissionProblems find_admission_problems(const DeploymentAudit& audit,
                                          const std::set<uint32_t>& candidates);

// Returns the groups that have left the layout, if all books were restored from before that.
std::set<uint32_t> list_forgotten_removals(const DeploymentAudit& audit);

}  // namespace casbook::sharding
