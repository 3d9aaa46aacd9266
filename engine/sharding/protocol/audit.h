// Audits a sharded deployment while payments continue. It verifies two things:
//
// - Each slot has one owner, and each book sums to zero and has money only in its own slots. The
//   result counts only if no move was in progress at any time during the reads.
// - In each ledger, the transit accounts of all groups and the payments that are credited but not
//   yet captured sum to zero. The transit accounts are read before and after those payments. If no
//   version has changed, the values form a consistent snapshot.
//
// All accounts of all groups thus sum to zero, if a payment counts from its decision. To get stable
// reads, the audit pauses moves, and briefly pauses payments across groups.
#pragma once

#include <set>

#include "api/core.h"
#include "protocol/messages.h"

namespace casbook::sharding {

struct LedgerSum {
  uint32_t scale = 0;
  std::map<uint32_t, Amount> transit;  // by group: the negated sum of its own accounts
  book::WideAmount under_way = 0;
};

struct DeploymentAudit {
  uint64_t accounts = 0, crossings_open = 0;
  std::map<std::string, LedgerSum> ledgers;
  std::vector<std::string> problems;
  std::set<std::string> differences;  // the problems despite which the groups can run safely
  // The reports on which the audit is based, by group.
  std::map<uint32_t, Description> books;
  std::map<uint32_t, TransitReport> transits;
};

// Fails with an error of the link, or with wait_timeout if it gets no consistent snapshot in time.
Result<DeploymentAudit> audit_deployment(Link& link, const Layout& layout,
                                         std::chrono::milliseconds timeout);

// These two are about an open crossing of `source`. Its attempt is stranded if the payee's group
// has forgotten its decision, which only a restore can cause.
bool is_stranded(const DeploymentAudit& audit, uint32_t source, const CrossingLine& open);
bool is_redirected(const DeploymentAudit& audit, uint32_t source, const CrossingLine& open);

// Returns the differences between the settings of `group` and the first lower group that differs.
std::vector<std::string> list_mismatches_with_earlier(
    uint32_t group, const std::map<uint32_t, Description>& groups);

// Returns the group that claims each slot, or 0 if none or several do. Between a move's decision
// and its adoption, the target counts as the owner.
std::vector<uint32_t> find_owners(const std::map<uint32_t, Description>& groups);

template <class Question>
Result<std::map<uint32_t, typename Question::Answer>> ask_all(Link& link, const Layout& layout,
                                                              const Question& question,
                                                              std::chrono::milliseconds timeout) {
  std::map<uint32_t, typename Question::Answer> answers;
  for (const auto& [group, hosts] : layout.groups) {
    auto answer = link.ask(layout.cluster, group, question, timeout);
    if (!answer) return answer.error();
    answers.emplace(group, std::move(*answer));
  }
  return answers;
}

// One group's part in the audit of a sharded deployment. These two do not write to the book.

// Runs Book::audit(), and checks that accounts in other groups' slots have no money here. That
// check is valid only while the book takes part in no move.
Result<BookReport> audit_book(const api::Core& core);

TransitReport read_transit(const api::Core& core, bool lists_crossings);

// Compares what the two groups of each payment across groups have recorded of it.
//
// It compares the payments that had finished when the audit was taken. Where only the newer part of
// a history is read, attempts bound the comparison, so it depends on no clock: a source finishes an
// attempt after that position, and a target decides the attempts of one source in their order.
struct BookingComparison {
  uint64_t payments = 0;
  std::vector<std::string> problems{};
};

// Reads at most `records_max` of each group's newest records, and none before a gap. It leaves out
// the groups that have no journal.
Result<BookingComparison> compare_bookings(Link& link, uint64_t cluster,
                                           const DeploymentAudit& audit, uint64_t records_max,
                                           std::chrono::milliseconds timeout);

}  // namespace casbook::sharding
