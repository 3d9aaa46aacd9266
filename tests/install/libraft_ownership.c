// The shim leaks nothing with either of libraft's rules for freeing memory, and refuses a third.
// The linker puts the function below in the place of raft_step(). It adds the rule to the installed
// library, where that does not have it already.
//
//   libraft_ownership installed|copying|keeping
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft/raft_ownership.h"
#include "raft/raft_shim.h"

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names
int __real_raft_step(struct raft* raft, struct raft_event* event, struct raft_update* update);
int __wrap_raft_step(struct raft* raft, struct raft_event* event, struct raft_update* update);
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

static struct RaftOwnership added;
static bool keeps_array = false;
static long live_blocks = 0;

static void require(bool holds, const char* what) {
  if (holds) return;
  fprintf(stderr, "not so: %s; %ld blocks are allocated\n", what, live_blocks);
  exit(1);
}

static void* count_block(void* block) {
  live_blocks += block != nullptr;
  return block;
}

static void* counted_malloc(void* heap, size_t bytes) {
  (void)heap;
  return count_block(malloc(bytes));
}

static void* counted_calloc(void* heap, size_t count, size_t bytes) {
  (void)heap;
  return count_block(calloc(count, bytes));
}

static void* counted_realloc(void* heap, void* block, size_t bytes) {
  (void)heap;
  return block ? realloc(block, bytes) : count_block(malloc(bytes));
}

static void counted_free(void* heap, void* block) {
  (void)heap;
  live_blocks -= block != nullptr;
  free(block);
}

static struct raft_configuration copy_of(const struct raft_configuration* given) {
  struct raft_configuration copy;
  raft_configuration_init(&copy);
  for (unsigned i = 0; i < given->n; ++i) {
    const struct raft_server* server = &given->servers[i];
    require(raft_configuration_add(&copy, server->id, server->address, server->role) == 0,
            "copied");
  }
  return copy;
}

int __wrap_raft_step(struct raft* raft, struct raft_event* event, struct raft_update* update) {
  struct raft_event own = *event;
  struct raft_snapshot_metadata base;
  if (added.copies_started_configuration && own.type == RAFT_START && own.start.metadata) {
    base = *own.start.metadata;
    base.configuration = copy_of(&base.configuration);
    own.start.metadata = &base;
  }
  if (added.copies_changed_configuration && own.type == RAFT_CONFIGURATION)
    own.configuration.conf = copy_of(&own.configuration.conf);
  const int code = __real_raft_step(raft, &own, update);
  if (code != 0 || !(update->flags & (RAFT_UPDATE_ENTRIES))) return code;
  static struct raft_entry kept[1];
  const size_t bytes = update->entries.n * sizeof *kept;
  if (keeps_array) update->entries.batch = memcpy(kept, update->entries.batch, sizeof kept);
  if (added.allocates_entry_arrays)
    update->entries.batch = memcpy(raft_malloc(bytes), update->entries.batch, bytes);
  return 0;
}

// Has a follower take entries, win an election with a barrier, and append entries of its own.
static void run_node(struct RaftShim* shim) {
  const struct RaftShimServer servers[] = {{1, "a", true}, {2, "b", true}, {3, "c", true}};
  const struct RaftShimConfiguration three = {servers, 3};
  const struct RaftShimStart start = {
      .term = 1, .base_index = 1, .base_term = 1, .base_change = &three};
  struct RaftShimUpdate update;
  require(raft_shim_start(shim, &start, 0, &update) == kRaftShimOk, "it starts");

  const struct RaftShimEntry sent[] = {{.term = 1, .type = kRaftShimChange, .change = &three},
                                       {.term = 1, .type = kRaftShimRecords}};
  const struct RaftShimMessage append = {.type = kRaftShimAppendEntries,
                                         .node = 2,
                                         .term = 1,
                                         .prev_index = 1,
                                         .prev_term = 1,
                                         .commit = 2,
                                         .count = 2};
  require(raft_shim_receive(shim, &append, sent, 1, &update) == kRaftShimOk && update.entries == 2,
          "it takes two entries");
  require(raft_shim_persisted(shim, 3, 2, &update) == kRaftShimOk, "it persists them");
  require(raft_shim_changed(shim, 2, &three, 3, &update) == kRaftShimOk, "it commits the change");

  require(raft_shim_timeout(shim, 1000, &update) == kRaftShimOk, "it asks for votes");
  struct RaftShimMessage vote = {.type = kRaftShimVoteResult,
                                 .version = 2,
                                 .node = 2,
                                 .term = 2,
                                 .is_granted = true,
                                 .is_pre_vote = true};
  require(raft_shim_receive(shim, &vote, nullptr, 1001, &update) == kRaftShimOk,
          "it gets a pre-vote");
  vote.is_pre_vote = false;
  require(
      raft_shim_receive(shim, &vote, nullptr, 1002, &update) == kRaftShimOk && update.entries == 1,
      "it leads, and appends a barrier");
  const struct RaftShimEntry own = {.term = 2, .type = kRaftShimRecords};
  for (int i = 0; i < 100; ++i)
    require(raft_shim_submit(shim, &own, 1003, &update) == kRaftShimOk && update.entries == 1,
            "it appends an entry");
}

int main(int count, char** words) {
  require(count == 2, "one argument is given");
  struct raft_heap heap = {.malloc = counted_malloc,
                           .free = counted_free,
                           .calloc = counted_calloc,
                           .realloc = counted_realloc};
  raft_heap_set(&heap);
  struct RaftOwnership installed;
  require(raft_probe_ownership(&installed) == kRaftShimOk, "the installed library is known");
  if (strcmp(words[1], "copying") == 0)
    added = (struct RaftOwnership){!installed.allocates_entry_arrays,
                                   !installed.copies_started_configuration,
                                   !installed.copies_changed_configuration};
  keeps_array = strcmp(words[1], "keeping") == 0;

  const struct RaftShimOptions options = {
      .id = 1, .election_timeout_ms = 100, .heartbeat_ms = 10, .inflight_max = 8, .seed = 1};
  struct RaftShim* shim = nullptr;
  const int status = raft_shim_create(&options, &shim);
  require(status == (keeps_array ? kRaftShimUnknownLibrary : kRaftShimOk),
          "the rule is recognised");
  if (keeps_array) return 0;
  run_node(shim);
  raft_shim_destroy(shim);
  require(live_blocks == 0, "every block is freed");
  return 0;
}
