// casbook groups show, plan, apply and where.
#include <cmath>
#include <thread>

#include "groups/desk.h"
#include "protocol/admission.h"
#include "protocol/audit.h"
#include "shared/output.h"
#include "slots/balance.h"

namespace casbook::groups {

namespace {

using cli::Align;
using Owners = std::vector<uint32_t>;

constexpr const char* kPhaseNames[] = {"none",      "copying",   "fenced",  "given",
                                       "withdrawn", "receiving", "clearing"};

struct Survey {
  std::map<uint32_t, cluster::Description> books;
  std::map<uint32_t, Error> failures;
  Owners owners;
  book::SlotWeights weights{std::vector<uint64_t>(kSlotCount), std::vector<uint64_t>(kSlotCount)};
};

Survey survey(Desk& desk, bool weighs) {
  Survey found;
  for (const auto& [group, hosts] : desk.layout.groups) {
    auto book = desk.link.ask(desk.layout.cluster, group, cluster::Describe{}, kPatience);
    if (book && (book->cluster != desk.layout.cluster || book->group != group))
      book = base::bad_argument("group " + std::to_string(group) +
                                ": its book has not joined: casbook groups add");
    const auto weights =
        !book    ? book.error()
        : weighs ? desk.link.ask(desk.layout.cluster, group, cluster::Weigh{}, desk.timeout)
                 : book::SlotWeights{};
    if (!weights) {
      found.failures.emplace(group, weights.error());
      continue;
    }
    found.books.emplace(group, std::move(*book));
    for (size_t slot = 0;
         slot < std::min<size_t>({kSlotCount, weights->accounts.size(), weights->payments.size()});
         ++slot)
      found.weights.accounts[slot] += weights->accounts[slot],
          found.weights.payments[slot] += weights->payments[slot];
  }
  found.owners = cluster::find_owners(found.books);
  return found;
}

template <class Number>
Number sum_of(uint32_t group, const Owners& owners, const std::vector<Number>& of_slots) {
  Number sum = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    sum += owners[slot] == group ? of_slots[slot] : 0;
  return sum;
}

double percent_of(uint32_t group, const Owners& owners, const std::vector<double>& loads) {
  return std::round(1000 * sum_of(group, owners, loads)) / 10;
}

std::vector<std::string> ranges_of(uint32_t group, const Owners& owners) {
  std::vector<std::string> ranges;
  for (const cluster::SlotRun& run : cluster::runs_of(owners))
    if (run.group == group)
      ranges.push_back(std::to_string(run.first) + "-" + std::to_string(run.last));
  return ranges;
}

// Of `group`'s, or of all.
size_t count_leaving(const Owners& now, const Owners& wanted, uint32_t group = 0) {
  size_t count = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    count += now[slot] != wanted[slot] && (group == 0 || now[slot] == group);
  return count;
}

// Checks the terms of each two groups between which a slot would move.
Result<void> check_moves(const Survey& found, const Owners& planned) {
  std::set<std::pair<uint32_t, uint32_t>> moves;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    moves.emplace(found.owners[slot], planned[slot]);
  for (const auto& [source, target] : moves) {
    if (!found.books.contains(source)) continue;  // an older layout from etcd's backup lacks it
    auto same = cluster::check_same_terms(source, found.books.at(source).terms, target,
                                          found.books.at(target).terms);
    if (!same) return same;
  }
  return {};
}

std::string describe_trouble(uint32_t group, const Survey& found) {
  std::string text = cluster::describe_exclusion(group, found.books);
  if (text.empty()) text = found.books.at(group).trouble;
  for (const std::string& mismatch : cluster::list_mismatches_with_earlier(group, found.books))
    text += (text.empty() ? "" : "; ") + mismatch;
  return text;
}

// Prints the plan, and puts it into the layout.
Result<Survey> make_plan(Desk& desk) {
  Survey found = survey(desk, true);
  if (!found.failures.empty()) return found.failures.begin()->second;
  for (const auto& [group, book] : found.books)
    if (!cluster::describe_exclusion(group, found.books).empty())
      return base::error_of(Code::not_admitted, "group " + std::to_string(group));
  std::set<uint32_t> groups;
  for (const auto& [group, hosts] : desk.layout.groups)
    if (!desk.drained.contains(group)) groups.insert(group);
  if (groups.empty()) return base::bad_argument("--drain: expected a group to be left");
  // One that has moved between the answers of two groups is where the layout wants it.
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (found.owners[slot] == 0) found.owners[slot] = desk.layout.owners[slot];
  const std::vector<double> loads = cluster::share_load(found.weights);
  const Owners& planned = desk.layout.owners = cluster::balance_slots(found.owners, loads, groups);
  if (auto possible = check_moves(found, planned); !possible) return possible.error();
  cli::Table table({{"group", Align::right},
                    {"slots", Align::right},
                    {"load_percent", Align::right},
                    {"gives", Align::right},
                    {"gets", Align::right},
                    {"planned_accounts", Align::right},
                    {"planned_payments", Align::right},
                    {"planned_load_percent", Align::right}},
                   desk.as_json);
  for (const auto& [group, hosts] : desk.layout.groups)
    table.add({{"group", group},
               {"slots", std::ranges::count(found.owners, group)},
               {"load_percent", percent_of(group, found.owners, loads)},
               {"gives", count_leaving(found.owners, planned, group)},
               {"gets", count_leaving(planned, found.owners, group)},
               {"planned_accounts", sum_of(group, planned, found.weights.accounts)},
               {"planned_payments", sum_of(group, planned, found.weights.payments)},
               {"planned_load_percent", percent_of(group, planned, loads)},
               {"planned_ranges", ranges_of(group, planned)}});
  table.finish();
  cli::flush_output();
  return found;
}

// A group that fails over, or a move that goes back, is said and waited out.
Result<cli::ExitCode> wait_for_moves(Desk& desk) {
  const auto deadline = std::chrono::steady_clock::now() + desk.timeout;
  for (std::set<std::string> told;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const Survey now = survey(desk, false);
    const size_t left = count_leaving(now.owners, desk.layout.owners);
    bool is_still = now.failures.empty();
    const auto tell = [&](const std::string& text) {
      if (told.insert(text).second) cli::print_error("waiting: " + text);
    };
    for (const auto& [group, failure] : now.failures) tell(failure.message());
    for (const auto& [group, book] : now.books) {
      is_still &= book.move.phase == book::MovePhase::none;
      if (!book.trouble.empty()) tell("group " + std::to_string(group) + ": " + book.trouble);
    }
    if (left == 0 && is_still) return cli::ExitCode::done;
    if (const auto stored = desk.etcd.read();
        stored && stored->layout && stored->layout->owners != desk.layout.owners)
      return base::error_of(Code::settings_changed, "another map was applied meanwhile");
    if (std::chrono::steady_clock::now() < deadline) continue;
    cli::print_error(std::to_string(left) +
                     " slots have not moved yet; the groups go on: casbook groups show");
    return cli::ExitCode::outcome_unknown;
  }
}

}  // namespace

Result<cli::ExitCode> show_groups(Desk& desk) {
  const Survey found = survey(desk, true);
  const std::vector<double> loads = cluster::share_load(found.weights);
  cli::Table table({{"group", Align::right},
                    {"leader"},
                    {"slots", Align::right},
                    {"leaving", Align::right, "0"},
                    {"accounts", Align::right},
                    {"payments", Align::right},
                    {"load_percent", Align::right},
                    {"move", Align::left, "none"},
                    {"trouble", Align::left, ""}},
                   desk.as_json);
  for (const auto& [group, hosts] : desk.layout.groups) {
    cli::Json row{{"group", group},
                  {"gateways", cluster::split_hosts(hosts.hosts)},
                  {"revision", desk.layout.revision}};
    if (const auto book = found.books.find(group); book != found.books.end())
      row.update(
          {{"leader", desk.link.endpoint_of(group)->text()},
           {"slots", std::ranges::count(found.owners, group)},
           {"ranges", ranges_of(group, found.owners)},
           {"leaving", count_leaving(found.owners, desk.layout.owners, group)},
           {"accounts", sum_of(group, found.owners, found.weights.accounts)},
           {"payments", sum_of(group, found.owners, found.weights.payments)},
           {"load_percent", percent_of(group, found.owners, loads)},
           {"move",
            kPhaseNames[static_cast<size_t>(book->second.move.phase) % std::size(kPhaseNames)]},
           {"admitted", cluster::describe_exclusion(group, found.books).empty()},
           {"trouble", describe_trouble(group, found)}});
    else
      row["trouble"] = found.failures.at(group).message();
    table.add(row);
  }
  table.finish();
  return found.failures.empty() ? cli::ExitCode::done : cli::ExitCode::environment;
}

Result<cli::ExitCode> plan_slots(Desk& desk) {
  const auto planned = make_plan(desk);
  return planned ? Result(cli::ExitCode::done) : planned.error();
}

Result<cli::ExitCode> apply_plan(Desk& desk) {
  const auto found = make_plan(desk);
  if (!found) return found.error();
  cluster::Layout& layout = desk.layout;
  if (layout.owners == found->owners && layout.owners == desk.stored.layout->owners)
    return wait_for_moves(desk);
  // Past what the books know, should etcd have been restored from a backup.
  for (const auto& [group, book] : found->books) {
    layout.revision = std::max(layout.revision, book.move.epoch);
    for (const cluster::SlotRun& run : book.runs)
      layout.revision = std::max(layout.revision, run.epoch);
  }
  ++layout.revision;
  if (auto written = desk.etcd.write(layout, desk.stored); !written) return written.error();
  return wait_for_moves(desk);
}

Result<cli::ExitCode> show_routes(Desk& desk) {
  std::vector<AccountId> accounts;
  for (const std::string& word : desk.operands) {
    const auto id = AccountId::parse(word);
    if (!id) return id.error();
    accounts.push_back(*id);
  }
  const Survey found = survey(desk, false);
  if (!found.failures.empty()) return found.failures.begin()->second;
  cli::Table table({{"account"}, {"slot", Align::right}, {"group", Align::right}, {"leader"}},
                   desk.as_json);
  for (const AccountId& id : accounts) {
    const uint32_t slot = slot_of(id),
                   group = found.owners[slot] != 0 ? found.owners[slot] : desk.layout.owners[slot];
    table.add({{"account", id.value.text()},
               {"slot", slot},
               {"group", group},
               {"leader", desk.link.endpoint_of(group)->text()}});
  }
  table.finish();
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
