// Takes the place of raft_shim.c in a build without libraft, which can serve only a single host.
//
// Rules::open() fails in such a build, so a call of any function but the first is a defect.
#include <stdio.h>
#include <stdlib.h>

#include "raft/raft_shim.h"

// C11 requires a name for each parameter.
#pragma GCC diagnostic ignored "-Wunused-parameter"

bool raft_shim_has_library(void) { return false; }

static _Noreturn void abort_call(const char* function) {
  (void)fprintf(stderr, "casbook: %s was called in a build without libraft\n", function);
  abort();
}

// NOLINTBEGIN(misc-unused-parameters)
int raft_shim_create(const struct RaftShimOptions* options, struct RaftShim** made) {
  abort_call(__func__);
}

void raft_shim_destroy(struct RaftShim* shim) { abort_call(__func__); }

int raft_shim_start(struct RaftShim* shim, const struct RaftShimStart* start, uint64_t now_ms,
                    struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_receive(struct RaftShim* shim, const struct RaftShimMessage* message,
                      const struct RaftShimEntry* entries, uint64_t now_ms,
                      struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_receive_as_voter(struct RaftShim* shim, const struct RaftShimMessage* message,
                               uint64_t now_ms, struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_persisted(struct RaftShim* shim, uint64_t index, uint64_t now_ms,
                        struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_timeout(struct RaftShim* shim, uint64_t now_ms, struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_submit(struct RaftShim* shim, const struct RaftShimEntry* entry, uint64_t now_ms,
                     struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_transfer(struct RaftShim* shim, uint64_t to, uint64_t now_ms,
                       struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_changed(struct RaftShim* shim, uint64_t index,
                      const struct RaftShimConfiguration* configuration, uint64_t now_ms,
                      struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_compacted(struct RaftShim* shim, uint64_t index, uint64_t term, uint64_t now_ms,
                        struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_forget_matches(struct RaftShim* shim, uint64_t now_ms,
                             struct RaftShimUpdate* update) {
  abort_call(__func__);
}

int raft_shim_stand_again(struct RaftShim* shim, uint64_t now_ms, struct RaftShimUpdate* update) {
  abort_call(__func__);
}

void raft_shim_set_election_timeout(struct RaftShim* shim, unsigned timeout_ms) {
  abort_call(__func__);
}

void raft_shim_raise_term(struct RaftShim* shim) { abort_call(__func__); }

void raft_shim_message(const struct RaftShim* shim, unsigned place, struct RaftShimMessage* out) {
  abort_call(__func__);
}

enum RaftShimState raft_shim_state(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_term(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_voted_for(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_leader(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_commit_index(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_deadline_ms(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_match_index(const struct RaftShim* shim, uint64_t node) { abort_call(__func__); }

bool raft_shim_is_standing(const struct RaftShim* shim) { abort_call(__func__); }

uint64_t raft_shim_transferee(const struct RaftShim* shim) { abort_call(__func__); }

void raft_shim_forget_leader(struct RaftShim* shim) { abort_call(__func__); }

void raft_shim_back_to_pre_vote(struct RaftShim* shim) { abort_call(__func__); }
// NOLINTEND(misc-unused-parameters)
