// The program that `casbook gateway` executes, passing the arguments that it has parsed:
//
//   casbook-gateway serve BOOK|CONFIG DIR [KEY VALUE]...
//   casbook-gateway check CONFIG DIR
//   casbook-gateway hash
//   casbook-gateway authority
//   casbook-gateway certify AUTHORITY_FILE AUTHORITY_KEY_FILE HOST...
//
// The key `ready_pipe` names a descriptor to which the gateway writes a byte when it is ready.
#include <csignal>
#include <cstdlib>
#include <iostream>

#include <sodium.h>

#include "arena/core_dumps.h"
#include "arena/os_file.h"
#include "daemon/metrics/gateway_status.h"
#include "gateway/access.h"
#include "gateway/peers/peer_link.h"
#include "gateway/protocol/certificate_issuer.h"
#include "gateway/protocol/channel.h"
#include "gateway/protocol/config.h"
#include "gateway/protocol/passwords.h"
#include "gateway/server.h"
#include "support/listen_address.h"
#include "support/service_manager.h"

namespace casbook::gateway {
namespace {

// The gateway's part of `casbook serve --check`.
// Returns the first problem that would keep this gateway from starting, apart from a missing book.
// It reads the users and the TLS files, and tries the addresses unless the book has a gateway.
Result<void> check_start(const GatewayConfig& config) {
  if (auto checked = check_listeners(config); !checked) return checked;
  if (const auto tls = load_tls(config.tls); !tls) return tls.error();
  if (const auto peer_access = load_peer_access(config); !peer_access) return peer_access.error();
  if (!config.has_users_in_book()) {
    const auto users = read_users(config);
    if (!users) return users.error();
    if (auto safe = check_exposure(config, *users); !safe) return safe;
  }
  if (!daemon::read_gateway_statuses(config.directory, config.book).empty()) return {};
  for (const std::string& address : config.listen)
    if (const auto socket = daemon::listen_at(address); !socket) return socket.error();
  return {};
}

Result<void> print_password_hash() {
  std::string password;
  std::getline(std::cin, password);
  if (password.ends_with('\r')) password.pop_back();
  if (password.empty()) return base::bad_argument("expected a password on standard input");
  const auto hash = hash_password(password);
  if (!hash) return hash.error();
  return std::cout << "password=" << *hash << std::endl ? Result<void>() : Code::io_error;
}

Result<void> print_issued(const Result<std::string>& pem) {
  if (!pem) return pem.error();
  return std::cout << *pem << std::flush ? Result<void>() : Code::io_error;
}

Result<void> run_program(const std::vector<std::string>& words) {
  arena::keep_memory_out_of_core_dumps();  // Requests contain passwords.
  if (sodium_init() < 0) return base::error_of(Code::io_error, "cannot initialize libsodium");
  if (words.size() == 2 && words[1] == "hash") return print_password_hash();
  if (words.size() == 2 && words[1] == "authority") return print_issued(issue_authority());
  if (words.size() > 4 && words[1] == "certify")
    return print_issued(issue_host_certificate(words[2], words[3], std::span(words).subspan(4)));
  if (words.size() < 4 || words.size() % 2 != 0 || (words[1] != "serve" && words[1] != "check"))
    return base::bad_argument("do not start this program directly. Run casbook gateway instead");
  ConfigTexts options;
  for (size_t i = 4; i < words.size(); i += 2) options[words[i]].push_back(words[i + 1]);
  if (const auto pipe = options.extract("ready_pipe"))
    daemon::report_ready_to(parse_integer<int>(pipe.mapped().front()).value_or(-1));
  auto config = read_gateway_config(words[2], words[3], std::move(options));
  if (!config) return config.error();
  return words[1] == "check" ? check_start(*config) : serve(std::move(*config));
}

}  // namespace

}  // namespace casbook::gateway

// NOLINTNEXTLINE(bugprone-exception-escape): as a kill, which loses nothing
int main(int count, char** words) {
  constexpr int kUsage = 2, kEnvironment = 3;  // as the command's exit codes
  casbook::arena::open_missing_streams();
  signal(SIGPIPE, SIG_IGN);
  // With libuv's four threads, busy queues of jobs could keep a login waiting.
  setenv("UV_THREADPOOL_SIZE", "9", 0);  // NOLINT(concurrency-mt-unsafe): there is no thread yet
  const auto ran = casbook::gateway::run_program({words, words + count});
  if (ran) return 0;
  const bool is_usage = ran.error().code == casbook::Code::bad_argument;
  std::cerr << "casbook: " << (is_usage ? ran.error().detail : ran.error().message()) << '\n';
  return is_usage ? kUsage : kEnvironment;
}
