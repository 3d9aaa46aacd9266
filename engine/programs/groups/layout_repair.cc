// The books have all that a layout needs, except for a map that was not reached yet. So they fill
// in what etcd has lost.
#include "groups/command_context.h"

namespace casbook::groups {

namespace {

std::vector<book::SlotState> merge_states(const Books& books) {
  std::vector<book::SlotState> states(kSlotCount);
  for (const auto& [group, book] : books)
    for (const sharding::SlotRun& run : book.runs)
      for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot)
        if (run.epoch > states[slot].epoch) states[slot] = {run.group, run.epoch};
  return states;
}

}  // namespace

Books describe_reachable(CommandContext& context) {
  Books books;
  for (const auto& [group, hosts] : context.layout.groups) {
    auto book =
        context.link.ask(context.layout.cluster, group, sharding::Describe{}, kShortAnswerTimeout);
    if (book && book->cluster == context.layout.cluster && book->group == group)
      books.emplace(group, std::move(*book));
  }
  return books;
}

std::vector<uint32_t> merge_owners(const Books& books) {
  std::vector<uint32_t> owners;
  for (const book::SlotState& state : merge_states(books)) owners.push_back(state.group);
  return owners;
}

// A slot that has moved by a lost revision stays where it is.
void catch_up(sharding::Layout& layout, const Books& books) {
  const uint32_t stored = layout.revision;
  const std::vector<book::SlotState> states = merge_states(books);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (states[slot].epoch > stored) layout.owners[slot] = states[slot].group;
    layout.revision = std::max(layout.revision, states[slot].epoch);
  }
  sharding::Directory newest;
  for (const auto& [number, book] : books) {
    layout.revision = std::max(layout.revision, book.move.epoch);
    for (const auto& [group, admission] : book.admission.known)
      layout.revision = std::max(layout.revision, admission);
    for (const auto& [group, hosts] : book.groups)
      if (hosts.revision > std::max(stored, newest[group].revision)) newest[group] = hosts;
  }
  for (const auto& [group, hosts] : newest) {
    if (hosts.revision == 0) continue;
    layout.revision = std::max(layout.revision, hosts.revision);
    layout.groups[group] = hosts;
    if (hosts.hosts.empty()) layout.groups.erase(group);
  }
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (!layout.groups.contains(layout.owners[slot])) layout.owners[slot] = states[slot].group;
}

void restore_layout(sharding::Layout& layout, uint32_t group, const sharding::Description& book) {
  const book::GroupHosts given = layout.groups.at(group);
  layout.cluster = book.cluster;
  catch_up(layout, {{group, book}});
  layout.groups[group] = given;
}

}  // namespace casbook::groups
