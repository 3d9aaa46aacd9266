// Runs a TLS tunnel on a thread, with the OpenSSL that is linked into the library.
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "base/quiet_thread.h"
#include "client/wire/tls_tunnel.h"
#include "tls/tunnel.h"

namespace casbook::client {

namespace {

// Debian and its relatives, Red Hat and Amazon Linux, SUSE, and others.
constexpr const char* kSystemAuthorityFiles[] = {"/etc/ssl/certs/ca-certificates.crt",
                                                 "/etc/pki/tls/certs/ca-bundle.crt",
                                                 "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};

// OpenSSL's own default would be the folder of the distribution that has compiled it.
Result<tls::TlsFiles> find_tls_files(const std::vector<std::string>& environment) {
  const auto find = [&](const std::string& name) -> std::string {
    for (const std::string& variable : environment)
      if (variable.starts_with(name + "=")) return variable.substr(name.size() + 1);
    return "";
  };
  auto files = tls::read_tls_files("CASBOOK_TLS_", find);
  if (!files) return files;
  tls::SystemAuthorities system{find("SSL_CERT_FILE"), find("SSL_CERT_DIR")};
  for (const char* const path : kSystemAuthorityFiles)
    if (system.file.empty() && access(path, R_OK) == 0) system.file = path;
  if (system.folders.empty()) system.folders = "/etc/ssl/certs";
  files->system = std::move(system);
  return files;
}

// Unlike a close, this also works while a forked child has copies of the descriptors.
void hang_up(const TunnelRunner::Ends& ends) {
  shutdown(ends.client.fd(), SHUT_RDWR);
  shutdown(ends.server.fd(), SHUT_RDWR);
}

// The thread is detached, because it may be reading a certificate from a file system that hangs.
struct TunnelThread final : TunnelRunner {
  ~TunnelThread() override { hang_up(*ends); }

  const std::shared_ptr<Ends> ends = std::make_shared<Ends>();
};

}  // namespace

Result<std::unique_ptr<TunnelRunner>> TunnelRunner::start(Ends ends, std::string host,
                                                          std::vector<std::string> environment) {
  auto runner = std::make_unique<TunnelThread>();
  *runner->ends = std::move(ends);
  auto run = [shared = runner->ends, host = std::move(host), settings = std::move(environment)] {
    try {
      tls::run_tunnel({shared->client.fd(), shared->server.fd(), shared->errors.fd()}, host,
                      find_tls_files(settings));
    } catch (const std::bad_alloc&) {
      // The client sees a closed connection, and opens another.
    }
    hang_up(*shared);
  };
  std::thread thread;
  if (auto started = base::start_quiet_thread(thread, "casbook-tls", std::move(run)); !started)
    return started.error();
  thread.detach();
  return std::unique_ptr<TunnelRunner>(std::move(runner));
}

}  // namespace casbook::client
