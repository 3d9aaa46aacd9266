#include "raft_ownership.h"

#include <raft.h>
#include <string.h>

#include "raft_shim.h"

static int make_lone_voter(struct raft_configuration* configuration) {
  raft_configuration_init(configuration);
  return raft_configuration_add(configuration, 1, "-", RAFT_VOTER);
}

// Steps the node with an event that carries `given`. The library has copied that configuration if
// `kept` does not point into it afterwards.
static int step_with_configuration(struct raft* raft, struct raft_event* event,
                                   struct raft_configuration* given,
                                   const struct raft_configuration* kept, bool* is_copied) {
  int code = make_lone_voter(given);
  if (code != 0) return code;
  struct raft_update update = {0};
  code = raft_step(raft, event, &update);
  if (code != 0) return code;
  *is_copied = kept->servers != given->servers;
  if (*is_copied) raft_configuration_close(given);
  return 0;
}

// The only voter elects itself at once.
static int probe_start(struct raft* raft, struct RaftOwnership* ownership) {
  struct raft_snapshot_metadata base = {.index = 1, .term = 1, .configuration_index = 1};
  struct raft_event event = {.type = RAFT_START,
                             .start = {.term = 1, .metadata = &base, .start_index = 2}};
  return step_with_configuration(raft, &event, &base.configuration, &raft->configuration,
                                 &ownership->copies_started_configuration);
}

// Two new arrays differ. The same foreign array twice would be one that the library keeps.
static int probe_entries(struct raft* raft, struct RaftOwnership* ownership) {
  char batch = 0;
  struct raft_entry entry = {
      .term = raft_current_term(raft), .type = RAFT_COMMAND, .batch = &batch};
  struct raft_event event = {.type = RAFT_SUBMIT, .submit = {.entries = &entry, .n = 1}};
  struct raft_entry* arrays[2] = {nullptr, nullptr};
  for (int i = 0; i < 2; ++i) {
    struct raft_update update = {0};
    const int code = raft_step(raft, &event, &update);
    if (code != 0) return code;
    if (!(update.flags & (RAFT_UPDATE_ENTRIES))) return RAFT_INVALID;
    arrays[i] = update.entries.batch;
  }
  ownership->allocates_entry_arrays = arrays[0] != &entry;
  if (!ownership->allocates_entry_arrays) return arrays[1] == &entry ? 0 : RAFT_INVALID;
  if (arrays[0] == arrays[1] || arrays[1] == &entry) return RAFT_INVALID;
  raft_free(arrays[0]);
  raft_free(arrays[1]);
  return 0;
}

static int probe_change(struct raft* raft, struct RaftOwnership* ownership) {
  struct raft_event event = {.type = RAFT_CONFIGURATION, .configuration = {.index = 2}};
  raft->configuration_uncommitted_index = 2;
  return step_with_configuration(raft, &event, &event.configuration.conf,
                                 &raft->configuration_committed,
                                 &ownership->copies_changed_configuration);
}

int raft_probe_ownership(struct RaftOwnership* ownership) {
  struct raft raft;
  memset(&raft, 0, sizeof raft);
  if (raft_init(&raft, nullptr, nullptr, 1, "-") != 0) return kRaftShimNoMemory;
  raft.tracer = nullptr;
  int code = probe_start(&raft, ownership);
  if (code == 0) code = probe_entries(&raft, ownership);
  if (code == 0) code = probe_change(&raft, ownership);
  raft_close(&raft, nullptr);
  if (code == 0) return kRaftShimOk;
  return code == RAFT_NOMEM ? kRaftShimNoMemory : kRaftShimUnknownLibrary;
}
