// Commands that describe the server: INFO, COMMAND, CONFIG GET and TIME.
#include <sstream>

#include <unistd.h>

#include "api/forward/book_reads.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/options.h"

namespace casbook::gateway {

std::string describe_server(Service& service) {
  const Topology& topology = service.observe_topology();
  const Counters& counters = service.counters;
  std::ostringstream out;
  const auto section = [&](const char* title) { out << "# " << title << "\r\n"; };
  const auto field = [&](const char* key, const auto& value) {
    out << key << ':' << value << "\r\n";
  };
  section("Server");
  field("redis_version", kRedisVersion);
  field("redis_mode", topology.is_cluster() ? "cluster" : "standalone");
  field("casbook_version", CASBOOK_VERSION);
  field("casbook_book", service.config.book);
  field("process_id", getpid());
  section("Clients");
  field("connected_clients", service.clients.size());
  field("maxclients", service.config.clients_max);
  section("Memory");
  field("mem_clients_normal", service.client_bytes);
  section("Persistence");
  field("loading", 0);
  field("casbook_best_level", service.file() ? level_name(service.file()->best_level()) : "none");
  section("Stats");
  field("total_connections_received", counters.connections);
  field("rejected_connections", counters.connections_refused);
  field("evicted_clients", counters.connections_evicted);
  field("total_commands_processed", counters.requests);
  field("total_error_replies", counters.errors);
  field("acl_access_denied_auth", counters.logins_refused);
  field("casbook_refused_handshakes", counters.handshakes_refused);
  field("casbook_delayed_requests", counters.requests_delayed);
  field("casbook_shed_requests", counters.requests_shed);
  field("casbook_parallel_requests", counters.parallel_requests);
  field("casbook_wait_attempts", counters.wait_attempts);
  section("Replication");
  field("role", topology.leads() || serves_as_any_host(service) ? "master" : "slave");
  field("casbook_leads", topology.leads() ? 1 : 0);
  const auto staleness =
      service.file() ? api::read_staleness(service.file()->core()) : std::nullopt;
  field("casbook_stale_ms", staleness ? staleness->count() : 0);
  field("casbook_confirmation_rounds", counters.confirmation_rounds);
  section("Cluster");
  field("cluster_enabled", 1);
  const SharedPeerState::Figures groups = service.peer_state.read_figures();
  field("casbook_crossings_open", groups.crossings);
  field("casbook_oldest_crossing_seconds", groups.oldest_crossing_seconds);
  field("casbook_groups_unavailable", groups.unavailable);
  field("casbook_slots_to_move", groups.slots_to_move);
  field("casbook_move_failing", groups.is_move_failing ? 1 : 0);
  return out.str();
}

namespace {

// Returns all sections, regardless of the arguments.
Result<void> run_info(Call& call) {
  return answered(call.reply.text(describe_server(call.service)));
}

void write_command(Reply& reply, const Command* command) {
  if (!command) return void(reply.nil());
  reply.array(10).text(command->name).integer(command->arity);
  reply.array(command->is(kCountsKeys) ? 2 : 1).status(command->is(kWrites) ? "write" : "readonly");
  if (command->is(kCountsKeys)) reply.status("movablekeys");
  reply.integer(command->keys.first).integer(command->keys.last).integer(command->keys.stride);
  reply.array(0).array(0).array(0).array(0);  // categories, tips, key specifications, subcommands
}

Result<void> run_command_table(Call& call) {
  Reply& reply = call.reply;
  if (call.words.size() == 1 || is_subcommand(call.words, "info", 2)) {
    reply.array(all_commands().size());
    for (const Command& command : all_commands()) write_command(reply, &command);
    return {};
  }
  if (is_subcommand(call.words, "count", 2))
    return answered(reply.integer(std::ssize(all_commands())));
  if (is_subcommand(call.words, "docs", -2)) return answered(reply.map(0));
  if (!is_subcommand(call.words, "info", -3)) return unknown_subcommand(call.words);
  reply.array(call.words.size() - 2);
  for (const std::string_view name : call.words.subspan(2))
    write_command(reply, find_command(name));
  return {};
}

Result<void> run_config(Call& call) {
  static_assert(kDatabaseCount == 16);
  if (!is_subcommand(call.words, "get", -3)) return unknown_subcommand(call.words);
  const BookFile* const file = call.service.file();
  const bool is_journaled = file && file->best_level() == Level::durable;
  std::vector<std::pair<std::string_view, std::string_view>> parameters = {
      {"save", ""}, {"appendonly", is_journaled ? "yes" : "no"}, {"databases", "16"}};
  std::erase_if(parameters, [&](const auto& parameter) {
    return std::none_of(call.words.begin() + 2, call.words.end(), [&](std::string_view asked) {
      return asked == "*" || is_keyword(asked, parameter.first);
    });
  });
  call.reply.map(parameters.size());
  for (const auto& [name, value] : parameters) call.reply.text(name).text(value);
  return {};
}

Result<void> run_time(Call& call) {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  call.reply.array(2).text(std::to_string(now.tv_sec));
  return answered(call.reply.text(std::to_string(now.tv_nsec / 1000)));
}

constexpr Command kServerCommands[] = {
    {"time", 1, run_time, kQueueable | kScriptable},
    {"info", -1, run_info},
    {"command", -1, run_command_table},
    {"config", -2, run_config},
};

}  // namespace

Commands server_commands() { return kServerCommands; }

}  // namespace casbook::gateway
