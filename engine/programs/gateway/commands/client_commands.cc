// Commands that concern the connection, such as AUTH, HELLO, CLIENT and PING.
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/commands.h"
#include "support/event_log.h"

namespace casbook::gateway {

namespace {

constexpr size_t kClientNameBytesMax = 128;

Result<bool> check_password(Call& call, const Credentials& credentials, std::string_view password) {
  const std::string& hash = credentials.password_hash;
  if (credentials.is_open && call.client.is_local) return true;
  if (call.service.passwords.contains(hash, password)) return true;
  auto matches = call.offload(
      call.service.password_jobs, hash,
      [hash, sent = std::string(password)] { return Result<bool>(matches_hash(hash, sent)); });
  if (matches && *matches) call.service.passwords.add(hash, password);
  return matches;
}

Result<void> log_in(Call& call, std::string_view name, std::string_view password) {
  call.wait_policy.timeout = kLoginTimeMax;
  auto user = call.service.find_user(name);
  const auto matches = check_password(call, user ? user->credentials : Credentials{}, password);
  if (!matches) return matches.error();
  if (*matches && lacks_connection(call.service.clients, *user, call.client)) {
    call.client.is_closing = true;
    ++call.service.counters.connections_refused;
    return too_many_connections();
  }
  if (*matches) {
    call.client.user = std::move(user);
    return {};
  }
  ++call.service.counters.logins_refused;
  daemon::log_event(daemon::Severity::warn, "login_refused",
                    {{"user", user ? name : "(unknown)"}, {"from", call.client.there.text()}});
  return redis_error("WRONGPASS invalid username-password pair or user is disabled.");
}

Result<void> run_auth(Call& call) {
  if (call.words.size() > 3) return wrong_arity("auth");
  call.reply.ok();
  return log_in(call, call.words.size() == 3 ? call.words[1] : kDefaultUser, call.words.back());
}

Result<void> check_client_name(std::string_view name) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~'; };
  if (name.size() <= kClientNameBytesMax && std::all_of(name.begin(), name.end(), is_plain))
    return {};
  return bad_word("client name", "at most 128 ASCII characters without spaces", name);
}

Result<void> run_hello(Call& call) {
  Client& client = call.client;
  Words rest = call.words.subspan(1), login;
  Protocol protocol = client.protocol;
  std::string name = client.name;
  if (!rest.empty()) {
    if (!parse_within("protocol", rest[0], 2, 3, protocol))
      return redis_error("NOPROTO unsupported protocol version");
    rest = rest.subspan(1);
  }
  while (!rest.empty()) {
    const bool is_login = rest.size() >= 3 && is_keyword(rest[0], "auth");
    if (!is_login && (rest.size() < 2 || !is_keyword(rest[0], "setname")))
      return redis_error("ERR syntax error: expected [AUTH user password] [SETNAME name]");
    if (is_login) login = rest.subspan(1, 2);
    if (!is_login) name = rest[1];
    rest = rest.subspan(is_login ? 3 : 2);
  }
  if (auto checked = check_client_name(name); !checked) return checked;
  if (!login.empty())
    if (auto done = log_in(call, login[0], login[1]); !done) return done;
  if (!client.user)
    return call.refuse_without_login(
        "NOAUTH HELLO must be called with the AUTH option, or after the client has authenticated");
  client.name = name;
  client.protocol = protocol;
  const Topology& topology = call.service.observe_topology();
  call.reply.set_protocol(protocol);
  Reply& reply = call.reply.map(7);
  reply.text("server").text("casbook").text("version").text(kRedisVersion);
  reply.text("proto").integer(static_cast<int>(protocol));
  reply.text("id").integer(static_cast<int64_t>(client.id));
  reply.text("mode").text(topology.is_cluster() ? "cluster" : "standalone");
  reply.text("role").text(topology.leads() || serves_as_any_host(call.service) ? "master"
                                                                               : "replica");
  return answered(reply.text("modules").array(0));
}

std::string describe_client(const Client& client) {
  return "id=" + std::to_string(client.id) + " addr=" + client.there.text() +
         " name=" + client.name + " user=" + (client.user ? client.user->name : "") + "\n";
}

// CLIENT LIST and CLIENT KILL ID.
Result<void> run_on_other_clients(Call& call) {
  const auto& clients = call.service.clients;
  const bool lists = is_subcommand(call.words, "list", 2);
  if (!lists && !(is_subcommand(call.words, "kill", 4) && is_keyword(call.words[2], "id")))
    return unknown_subcommand(call.words);
  if (!call.user().has(Right::operate)) return call.user().lacks(Right::operate);
  if (lists) {
    std::string lines;
    for (const auto& [id, client] : clients) lines += describe_client(*client);
    return answered(call.reply.text(lines));
  }
  uint64_t id = 0;
  if (auto parsed = parse_within("ID", call.words[3], 1, INT64_MAX, id); !parsed) return parsed;
  const auto found = clients.find(id);
  if (found != clients.end()) found->second->is_closing = true;
  return answered(call.reply.integer(found != clients.end()));
}

Result<void> run_client(Call& call) {
  Client& client = call.client;
  Reply& reply = call.reply;
  if (is_subcommand(call.words, "setinfo", 4)) return answered(reply.ok());
  if (is_subcommand(call.words, "id", 2))
    return answered(reply.integer(static_cast<int64_t>(client.id)));
  if (is_subcommand(call.words, "getname", 2))
    return answered(client.name.empty() ? reply.nil() : reply.text(client.name));
  if (!is_subcommand(call.words, "setname", 3)) return run_on_other_clients(call);
  if (auto checked = check_client_name(call.words[2]); !checked) return checked;
  client.name = call.words[2];
  return answered(reply.ok());
}

Result<void> run_echo(Call& call) { return answered(call.reply.text(call.words[1])); }

Result<void> run_ping(Call& call) {
  if (call.words.size() > 2) return wrong_arity("ping");
  if (call.client.is_only_subscriber())
    return answered(
        call.reply.array(2).text("pong").text(call.words.size() == 2 ? call.words[1] : ""));
  return call.words.size() == 2 ? run_echo(call) : answered(call.reply.status("PONG"));
}

Result<void> run_select(Call& call) {
  if (!call.client.transaction.watches.empty())
    return redis_error("ERR SELECT after WATCH is not supported: send UNWATCH first");
  if (parse_within("database", call.words[1], 0, kDatabaseCount - 1, call.client.database))
    return answered(call.reply.ok());
  // Disconnect, because clients ignore the error and would release another database's locks.
  call.client.is_closing = true;
  return redis_error("ERR DB index is out of range: casbook has the databases 0 to 15");
}

Result<void> run_quit(Call& call) {
  call.client.is_closing = true;
  return answered(call.reply.ok());
}

template <bool Accepts>
Result<void> run_readonly(Call& call) {
  call.client.accepts_stale_reads = Accepts;
  return answered(call.reply.ok());
}

constexpr Command kClientCommands[] = {
    {"ping", -1, run_ping, kQueueable | kScriptable | kWhileSubscribed},
    {"echo", 2, run_echo, kQueueable},
    {"auth", -2, run_auth, kBeforeLogin},
    {"hello", -1, run_hello, kBeforeLogin},
    {"quit", -1, run_quit, kBeforeLogin | kImmediate | kWhileSubscribed},
    {"client", -2, run_client},
    {"select", 2, run_select},
    {"readonly", 1, run_readonly<true>},
    {"readwrite", 1, run_readonly<false>},
};

}  // namespace

Commands client_commands() { return kClientCommands; }

}  // namespace casbook::gateway
