// The audit over all groups, while payments flow. It proves:
//
//  1  each slot has one owner, each book sums to zero, and has money only in its own slots. This is
//     read while no move is on: none was before or after, and none has begun in between
//  2  at one moment, in each ledger, the transit accounts of all groups and the payments that are
//     credited but not captured yet sum to zero. Each transit account is read before and after
//     those payments; where no version has changed, all of it was so at once
//
// So all accounts of all groups sum to zero at that moment, a payment counting from its decision.
// For the readings to agree it asks the groups to pause moves, and for some milliseconds crossings.
#pragma once

#include <set>

#include "protocol/messages.h"

namespace casbook::sharding {

struct LedgerSum {
  uint32_t scale = 0;
  std::map<uint32_t, Amount> transit;  // by group: what its own accounts sum to, negated
  book::WideAmount under_way = 0;
};

struct ClusterAudit {
  uint64_t accounts = 0, crossings_open = 0;
  std::map<std::string, LedgerSum> ledgers;
  std::vector<std::string> problems;
  std::set<std::string> differences;  // those problems with which the groups can go on safely
  // What it was worked out from, by group.
  std::map<uint32_t, Description> books;
  std::map<uint32_t, TransitReport> transits;
};

// Errors: those of the link; wait_timeout: no such moment was found in time.
Result<ClusterAudit> audit_cluster(Link& link, const Layout& layout,
                                   std::chrono::milliseconds timeout);

// These two are about an open crossing of `source`. Its attempt is stranded if the payee's group
// has forgotten its decision, which only a restore can cause.
bool is_stranded(const ClusterAudit& audit, uint32_t source, const CrossingLine& open);
bool is_redirected(const ClusterAudit& audit, uint32_t source, const CrossingLine& open);

// Returns how the terms of `group` differ from those of the first lower group that has others.
std::vector<std::string> list_mismatches_with_earlier(
    uint32_t group, const std::map<uint32_t, Description>& groups);

// Returns who has each slot by its own book; 0: none, or several. Between a move's decision and its
// adoption that is the target.
std::vector<uint32_t> find_owners(const std::map<uint32_t, Description>& groups);

// Asks each group of the layout.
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

}  // namespace casbook::sharding
