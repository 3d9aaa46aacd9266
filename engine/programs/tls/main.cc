// casbook-tls HOST: carries one connection of the installed library through TLS.
//
// Standard input is a socket to the client, and standard output is a connected socket to HOST.
// Standard error gets the reason of a failure.
#include <csignal>
#include <cstdio>

#include <unistd.h>

#include "tls/tunnel.h"

int main(int argc, char** argv) {
  namespace tls = casbook::tls;
  if (argc != 2 || isatty(STDIN_FILENO)) {
    std::fputs("casbook-tls: do not start this program directly: give casbook a rediss:// URL\n",
               stderr);
    return 2;
  }
  // After an interrupt, the command still waits for the replies to what it has sent.
  for (const int number : {SIGINT, SIGTERM, SIGPIPE}) std::signal(number, SIG_IGN);
  const tls::TunnelEnds ends{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
  return tls::run_tunnel(ends, argv[1], tls::read_tls_files("CASBOOK_TLS_")) ? 0 : 1;
}
