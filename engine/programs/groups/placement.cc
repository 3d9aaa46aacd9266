// Implements `casbook groups show`, `plan`, `apply`, `cancel` and `where`.
#include <cmath>
#include <thread>

#include "base/clock.h"
#include "groups/group_states.h"
#include "protocol/admission.h"
#include "protocol/audit.h"
#include "shared/output.h"
#include "slots/layout.h"

namespace casbook::groups {

namespace {

using cli::Align;

constexpr const char* kPhaseNames[] = {"none",      "copying",   "fenced",  "given",
                                       "withdrawn", "receiving", "clearing"};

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
  for (const sharding::SlotRun& run : sharding::runs_of(owners))
    if (run.group == group)
      ranges.push_back(std::to_string(run.first) + "-" + std::to_string(run.last));
  return ranges;
}

// Counts the slots that must leave `group`, or any group if it is 0.
size_t count_leaving(const Owners& now, const Owners& wanted, uint32_t group = 0) {
  size_t count = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    count += now[slot] != wanted[slot] && (group == 0 || now[slot] == group);
  return count;
}

// Checks the settings of each two groups between which a slot would move.
Result<void> check_moves(const GroupStates& found, const Owners& planned) {
  std::set<std::pair<uint32_t, uint32_t>> moves;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    moves.emplace(found.owners[slot], planned[slot]);
  for (const auto& [source, target] : moves) {
    if (!found.books.contains(source)) continue;  // an older layout from etcd's backup lacks it
    auto same = sharding::check_same_settings(source, found.books.at(source).terms, target,
                                              found.books.at(target).terms);
    if (!same) return same;
  }
  return {};
}

std::string describe_trouble(uint32_t group, const GroupStates& found) {
  std::string text = sharding::describe_exclusion(group, found.books);
  if (text.empty()) text = found.books.at(group).trouble;
  for (const std::string& mismatch : sharding::list_mismatches_with_earlier(group, found.books))
    text += (text.empty() ? "" : "; ") + mismatch;
  return text;
}

// Adds the unfinished payments to other groups to a group's row.
void describe_crossings(CommandContext& context, uint32_t group, cli::Json& row) {
  constexpr int64_t kPatienceSeconds = 10;
  const auto report =
      context.link.ask(context.layout.cluster, group, sharding::ReadTransit{true}, context.timeout);
  if (!report) return;
  row["crossings_open"] = report->open.size();
  const auto oldest = std::ranges::min_element(report->open, {}, &sharding::CrossingLine::since_ms);
  if (oldest == report->open.end()) return;
  const int64_t seconds = std::max<int64_t>(base::wall_clock_ms() - oldest->since_ms, 0) / 1000;
  row["oldest_crossing_seconds"] = seconds;
  if (seconds < kPatienceSeconds) return;
  const auto trouble = row["trouble"].get<std::string>();
  row["trouble"] = trouble + (trouble.empty() ? "" : "; ") + "payment " + oldest->id +
                   " has waited for group " + std::to_string(oldest->peer) + " for " +
                   std::to_string(seconds) + " seconds";
}

struct MovePlan {
  GroupStates found;
  bool is_possible = true;
};

// Prints the plan with its obstacles, and puts it into the layout.
Result<MovePlan> make_plan(CommandContext& context) {
  catch_up(context.layout, describe_reachable(context));
  GroupStates found = read_group_states(context, true);
  if (!found.failures.empty()) return found.failures.begin()->second;
  for (const auto& [group, book] : found.books)
    if (!sharding::describe_exclusion(group, found.books).empty())
      return base::error_of(Code::not_admitted,
                            "run casbook groups admit for group " + std::to_string(group));
  std::set<uint32_t> groups;
  for (const auto& [group, hosts] : context.layout.groups)
    if (!context.drained.contains(group)) groups.insert(group);
  if (groups.empty())
    return base::bad_argument("--drain: at least one group must remain to take the slots");
  // A slot that moved between two groups' answers seems to have no owner, so use the layout's.
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (found.owners[slot] == 0) found.owners[slot] = context.layout.owners[slot];
  const std::vector<double> loads = sharding::share_load(found.weights);
  const Owners& planned = context.layout.owners =
      sharding::balance_slots(found.owners, loads, groups);
  if (auto possible = check_moves(found, planned); !possible) return possible.error();
  cli::Table table({{"group", Align::right},
                    {"slots", Align::right},
                    {"load_percent", Align::right},
                    {"gives", Align::right},
                    {"gets", Align::right},
                    {"planned_accounts", Align::right},
                    {"planned_payments", Align::right},
                    {"planned_load_percent", Align::right}},
                   context.as_json);
  std::vector<std::string> remarks;
  bool is_possible = true;
  for (const auto& [group, hosts] : context.layout.groups) {
    const std::vector<std::string> obstacles = find_obstacles(group, found, planned);
    is_possible &= obstacles.empty();
    for (const std::string& obstacle : obstacles) remarks.push_back("obstacle: " + obstacle);
    table.add({{"group", group},
               {"slots", std::ranges::count(found.owners, group)},
               {"load_percent", percent_of(group, found.owners, loads)},
               {"gives", count_leaving(found.owners, planned, group)},
               {"gets", count_leaving(planned, found.owners, group)},
               {"planned_accounts", sum_of(group, planned, found.weights.accounts)},
               {"planned_payments", sum_of(group, planned, found.weights.payments)},
               {"planned_load_percent", percent_of(group, planned, loads)},
               {"planned_ranges", ranges_of(group, planned)},
               {"obstacles", obstacles}});
  }
  table.finish();
  cli::flush_output();
  for (const std::string& remark : remarks) cli::print_error(remark);
  return MovePlan{std::move(found), is_possible};
}

// Waits for all moves. It reports a failover or a withdrawn move, and keeps waiting.
Result<cli::ExitCode> wait_for_moves(CommandContext& context) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  for (std::set<std::string> told;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const GroupStates now = read_group_states(context, false);
    const size_t left = count_leaving(now.owners, context.layout.owners);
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
    if (const auto stored = context.etcd.read();
        stored && stored->layout && stored->layout->owners != context.layout.owners)
      return base::error_of(Code::settings_changed,
                            "another command changed the slot map while this one was waiting");
    if (std::chrono::steady_clock::now() < deadline) continue;
    cli::print_error(std::to_string(left) +
                     " slots had not moved when the timeout expired. The groups continue to move "
                     "them. Run casbook groups show to follow the progress, or casbook groups "
                     "cancel to stop them");
    return cli::ExitCode::outcome_unknown;
  }
}

}  // namespace

Result<cli::ExitCode> show_groups(CommandContext& context) {
  const GroupStates found = read_group_states(context, true);
  const std::vector<double> loads = sharding::share_load(found.weights);
  cli::Table table({{"group", Align::right},
                    {"leader"},
                    {"slots", Align::right},
                    {"leaving", Align::right, "0"},
                    {"accounts", Align::right},
                    {"payments", Align::right},
                    {"load_percent", Align::right},
                    {"move", Align::left, "none"},
                    {"crossings_open", Align::right, "0"},
                    {"trouble", Align::left, ""}},
                   context.as_json);
  for (const auto& [group, hosts] : context.layout.groups) {
    cli::Json row{{"group", group},
                  {"gateways", sharding::split_hosts(hosts.hosts)},
                  {"revision", context.layout.revision}};
    if (const auto book = found.books.find(group); book != found.books.end())
      row.update(
          {{"leader", context.link.endpoint_of(group)->text()},
           {"slots", std::ranges::count(found.owners, group)},
           {"ranges", ranges_of(group, found.owners)},
           {"leaving", count_leaving(found.owners, context.layout.owners, group)},
           {"accounts", sum_of(group, found.owners, found.weights.accounts)},
           {"payments", sum_of(group, found.owners, found.weights.payments)},
           {"load_percent", percent_of(group, found.owners, loads)},
           {"move",
            kPhaseNames[static_cast<size_t>(book->second.move.phase) % std::size(kPhaseNames)]},
           {"admitted", sharding::describe_exclusion(group, found.books).empty()},
           {"trouble", describe_trouble(group, found)}});
    else
      row["trouble"] = found.failures.at(group).message();
    if (found.books.contains(group)) describe_crossings(context, group, row);
    table.add(row);
  }
  table.finish();
  return found.failures.empty() ? cli::ExitCode::done : cli::ExitCode::environment;
}

Result<cli::ExitCode> plan_slots(CommandContext& context) {
  const auto planned = make_plan(context);
  if (!planned) return planned.error();
  return planned->is_possible ? cli::ExitCode::done : cli::ExitCode::refused;
}

Result<cli::ExitCode> apply_plan(CommandContext& context) {
  const auto plan = make_plan(context);
  if (!plan) return plan.error();
  if (!plan->is_possible) return cli::ExitCode::refused;
  sharding::Layout& layout = context.layout;
  if (layout.owners == plan->found.owners && layout.text() == context.stored.layout->text())
    return wait_for_moves(context);
  ++layout.revision;
  if (auto written = context.etcd.write(layout, context.stored); !written) return written.error();
  return wait_for_moves(context);
}

// Slots that are given away before the groups have read the new layout move back.
Result<cli::ExitCode> cancel_moves(CommandContext& context) {
  sharding::Layout& layout = context.layout;
  const Books books = describe_reachable(context);
  if (books.empty()) return base::error_of(Code::io_error, "no group answers");
  catch_up(layout, books);
  const Owners owners = merge_owners(books);
  const size_t cancelled = count_leaving(owners, std::exchange(layout.owners, owners));
  ++layout.revision;
  if (auto written = context.etcd.write(layout, context.stored); !written) return written.error();
  cli::print_object({{"cancelled_slots", cancelled}, {"revision", layout.revision}},
                    context.as_json);
  cli::flush_output();
  return books.size() == layout.groups.size() ? wait_for_moves(context) : cli::ExitCode::done;
}

Result<cli::ExitCode> show_routes(CommandContext& context) {
  std::vector<AccountId> accounts;
  for (const std::string& word : context.operands) {
    const auto id = AccountId::parse(word);
    if (!id) return id.error();
    accounts.push_back(*id);
  }
  const GroupStates found = read_group_states(context, false);
  for (const AccountId& id : accounts)
    if (found.owners[slot_of(id)] == 0 && !found.failures.empty())
      return found.failures.begin()->second;
  cli::Table table({{"account"}, {"slot", Align::right}, {"group", Align::right}, {"leader"}},
                   context.as_json);
  for (const AccountId& id : accounts) {
    const uint32_t slot = slot_of(id), group = found.owners[slot] != 0
                                                   ? found.owners[slot]
                                                   : context.layout.owners[slot];
    table.add({{"account", id.value.text()},
               {"slot", slot},
               {"group", group},
               {"leader", context.link.endpoint_of(group)->text()}});
  }
  table.finish();
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
