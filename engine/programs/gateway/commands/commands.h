// The table of commands. Each file that implements commands contributes a part.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Clients decide by this version which commands to use.
constexpr std::string_view kRedisVersion = "7.0.0";

enum Trait : uint32_t {
  kInStep = 1 << 0,           // needs Call::step
  kScriptable = 1 << 1,       // allowed in redis.call
  kQueueable = 1 << 2,        // queued between MULTI and EXEC
  kImmediate = 1 << 3,        // run at once within MULTI, which refuses all other commands
  kEndsTransaction = 1 << 4,  // even if it fails
  kBeforeLogin = 1 << 5,
  kCountsKeys = 1 << 6,       // as EVAL: the third word says how many keys follow
  kWrites = 1 << 7,           // for COMMAND: clients send it to the leader
  kAsks = 1 << 8,             // the next request has followed an ASK
  kWhileSubscribed = 1 << 9,  // in RESP2, a subscriber may send only these
  kParallel = 1 << 10,        // a worker may run it (parallel_turn.h)
};

// The indexes of the keys, as COMMAND reports them. A `last` of -1 means the final word.
struct KeyRange {
  int first = 0, last = 0, stride = 0;
};
constexpr KeyRange kOneKey{1, 1, 1}, kAllKeys{1, -1, 1};

struct Command {
  std::string_view name;
  int arity;  // the number of words including the name; if negative, the minimum
  // Writes the answer, or returns the error that replaces what it has written.
  Result<void> (*run)(Call&);
  uint32_t traits = 0;
  KeyRange keys{};

  bool is(Trait trait) const { return (traits & trait) != 0; }
  std::string_view first_key(Words words) const;
};
using Commands = std::span<const Command>;

Commands lease_commands();
Commands lock_commands();
Commands lock_listing_commands();
Commands typed_commands();
Commands channel_commands();
Commands step_commands();
Commands payment_commands();
Commands flat_commands();
Commands batch_commands();
Commands account_commands();
Commands hold_reading_commands();
Commands book_reading_commands();
Commands reading_commands();
Commands follow_commands();
Commands client_commands();
Commands server_commands();
Commands cluster_commands();
Commands group_commands();

// Returns the reply to INFO.
std::string describe_server(Service& service);

Commands all_commands();
// Returns null for an unknown name.
const Command* find_command(std::string_view name);
// Finds a request's command and checks its arity. Precondition: `words` is not empty.
Result<const Command*> resolve_command(Words words);

// Does the same for a flat request, and gives the call the options of its head.
Result<const Command*> resolve_flat(Call& call);
// Returns whether the second word is `name`, and the request has that arity.
bool is_subcommand(Words words, std::string_view name, int arity);
Error unknown_subcommand(Words words);
Error wrong_arity(std::string_view command);

// Ends a command that has written its answer: `return answered(call.reply.ok())`.
inline Result<void> answered(const Reply&) { return {}; }

}  // namespace casbook::gateway
