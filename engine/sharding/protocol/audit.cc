#include "protocol/audit.h"

#include <thread>

#include "base/error.h"

namespace casbook::sharding {

namespace {

constexpr uint32_t kMovesPauseMs = 60'000, kCrossingsPauseMs = 250;

using Descriptions = std::map<uint32_t, Description>;
using Transits = std::map<uint32_t, TransitReport>;

class Auditor {
 public:
  Auditor(Link& link, const Layout& layout, std::chrono::milliseconds timeout)
      : link_(link), layout_(layout), timeout_(timeout) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): encode() gives JSON no foreign iterator
  ~Auditor() {
    for (const auto& [group, hosts] : layout_.groups)
      (void)link_.ask(layout_.cluster, group, Pause{}, std::chrono::seconds(1));
  }
  Auditor(const Auditor&) = delete;
  Auditor& operator=(const Auditor&) = delete;

  // Returns nothing if a move or a crossing interfered, so that the audit must be retried.
  Result<std::optional<DeploymentAudit>> try_audit();
  const std::string& stop_reason() const { return stop_reason_; }

 private:
  template <class Question>
  auto ask(const Question& question) {
    return ask_all(link_, layout_, question, timeout_);
  }
  Result<std::optional<Transits>> read_one_moment();
  std::optional<DeploymentAudit> give_up(std::string why) {
    stop_reason_ = std::move(why);
    return std::nullopt;
  }

  Link& link_;
  const Layout& layout_;
  const std::chrono::milliseconds timeout_;
  std::string stop_reason_;
};

void add_difference(const std::string& text, DeploymentAudit& audit) {
  audit.problems.push_back(text);
  audit.differences.insert(text);
}

void find_stranded_payments(DeploymentAudit& audit) {
  for (const auto& [group, report] : audit.transits)
    for (const CrossingLine& open : report.open) {
      if (!is_stranded(audit, group, open)) continue;
      add_difference("payment " + open.id + " stays held in group " + std::to_string(group) +
                         ": group " + std::to_string(open.peer) +
                         " has settled it, and no longer knows whether it credited the payee. Run "
                         "casbook groups end",
                     audit);
    }
}

void check_owners(const Descriptions& groups, DeploymentAudit& audit) {
  for (const SlotRun& run : runs_of(find_owners(groups)))
    if (run.group == 0)
      audit.problems.push_back("slots " + std::to_string(run.first) + " to " +
                               std::to_string(run.last) + " have no owner or more than one owner");
}

void sum_ledgers(const Transits& groups, DeploymentAudit& audit) {
  std::set<std::tuple<uint32_t, uint32_t, uint64_t>> open;  // source, target, attempt
  for (const auto& [group, report] : groups) {
    for (const CrossingLine& line : report.open) open.emplace(group, line.peer, line.attempt);
    for (const TransitLine& line : report.transit) {
      LedgerSum& sum = audit.ledgers.try_emplace(line.ledger, LedgerSum{line.scale}).first->second;
      sum.transit[group] = line.balance;
    }
  }
  audit.crossings_open = open.size();
  for (const auto& [group, report] : groups)
    for (const CrossingLine& line : report.credited)
      if (open.contains({line.peer, group, line.attempt}))
        audit.ledgers[line.ledger].under_way += line.amount;
  for (const auto& [ledger, sum] : audit.ledgers) {
    book::WideAmount rest = sum.under_way;
    for (const auto& [group, balance] : sum.transit) rest += balance;
    if (rest != 0)
      add_difference("ledger " + ledger + " does not sum to zero across the groups. Its sum is " +
                         format_amount(static_cast<Amount>(-rest), std::min(sum.scale, kScaleMax)),
                     audit);
  }
}

Result<std::optional<Transits>> Auditor::read_one_moment() {
  constexpr int kTriesMax = 5;
  for (int tries = 0; tries < kTriesMax; ++tries) {
    if (auto paused = ask(Pause{kMovesPauseMs, kCrossingsPauseMs}); !paused) return paused.error();
    const auto before = ask(ReadTransit{});
    auto lists = before ? ask(ReadTransit{true}) : before;
    const auto after = lists ? ask(ReadTransit{}) : lists;
    if (!after) return after.error();
    const auto is_same = [](const auto& one, const auto& other) {
      return one.second.transit == other.second.transit;
    };
    if (!std::ranges::equal(*before, *after, is_same)) continue;
    // Use the earlier marks, since a later one may have passed a listed payment that has now ended.
    for (auto& [group, report] : *lists) report.settled = before->at(group).settled;
    return std::optional(*lists);
  }
  return std::optional<Transits>();
}

Result<std::optional<DeploymentAudit>> Auditor::try_audit() {
  if (auto paused = ask(Pause{kMovesPauseMs}); !paused) return paused.error();
  const auto before = ask(Describe{});
  if (!before) return before.error();
  for (const auto& [group, of] : *before)
    // A withdrawn move has left its source as it was, and may wait there for a group that is away.
    if (of.move.phase != book::MovePhase::none && of.move.phase != book::MovePhase::withdrawn)
      return give_up("group " + std::to_string(group) + " is still moving slots");
  const auto books = ask(AuditBook{});
  if (!books && books.error().code == Code::overrun) return give_up(books.error().message());
  if (!books) return books.error();
  const auto transits = read_one_moment();
  if (!transits) return transits.error();
  if (auto resumed = ask(Pause{kMovesPauseMs}); !resumed) return resumed.error();
  if (!*transits) return give_up("payments across groups did not pause for the audit");
  const auto after = ask(Describe{});
  if (!after) return after.error();
  const auto is_same = [](const auto& one, const auto& other) {
    return one.second.move == other.second.move;
  };
  if (!std::ranges::equal(*before, *after, is_same))
    return give_up("slots kept moving during the audit");
  DeploymentAudit audit;
  for (const auto& [group, report] : *books) {
    audit.accounts += report.accounts;
    for (const std::string& problem : report.problems)
      audit.problems.push_back("group " + std::to_string(group) + ": " + problem);
  }
  check_owners(*before, audit);
  for (const auto& [group, of] : *before)
    for (const std::string& mismatch : list_mismatches_with_earlier(group, *before))
      add_difference(mismatch, audit);
  sum_ledgers(**transits, audit);
  audit.books = *before;
  audit.transits = **transits;
  find_stranded_payments(audit);
  return std::optional(audit);
}

}  // namespace

Result<DeploymentAudit> audit_deployment(Link& link, const Layout& layout,
                                         std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  Auditor auditor(link, layout, timeout);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
    const auto audit = auditor.try_audit();
    if (!audit) return audit.error();
    if (*audit) return **audit;
    if (std::chrono::steady_clock::now() > deadline)
      return base::error_of(Code::wait_timeout, auditor.stop_reason());
  }
}

bool is_stranded(const DeploymentAudit& audit, uint32_t source, const CrossingLine& open) {
  const auto target = audit.transits.find(open.peer);
  if (target == audit.transits.end()) return false;
  const auto settled = target->second.settled.find(source);
  return settled != target->second.settled.end() && open.attempt < settled->second;
}

bool is_redirected(const DeploymentAudit& audit, uint32_t source, const CrossingLine& open) {
  const auto target = audit.transits.find(open.peer);
  const auto is_same = [&](const CrossingLine& line) {
    return line.peer == source && line.attempt == open.attempt;
  };
  return target != audit.transits.end() && std::ranges::any_of(target->second.redirected, is_same);
}

std::vector<std::string> list_mismatches_with_earlier(uint32_t group, const Descriptions& groups) {
  for (const auto& [earlier, of] : groups) {
    if (earlier >= group) break;
    auto mismatches = list_mismatches(earlier, of.terms, group, groups.at(group).terms);
    if (!mismatches.empty()) return mismatches;
  }
  return {};
}

std::vector<uint32_t> find_owners(const Descriptions& groups) {
  std::vector<uint32_t> owners(kSlotCount), claims(kSlotCount), promised(kSlotCount);
  for (const auto& [group, of] : groups)
    for (const SlotRun& run : of.runs)
      for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot) {
        if (run.group == group) owners[slot] = group, ++claims[slot];
        if (of.move.phase == book::MovePhase::given && run.group == of.move.peer &&
            run.epoch == of.move.epoch)
          promised[slot] = run.group;
      }
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (claims[slot] != 1) owners[slot] = claims[slot] == 0 ? promised[slot] : 0;
  return owners;
}

}  // namespace casbook::sharding
