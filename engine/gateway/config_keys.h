// The keys of [gateway] in a configuration file. Each is an option of `casbook gateway` too, with
// hyphens for underscores.
#pragma once

namespace casbook::gateway {

struct ConfigKey {
  const char* name;
  const char* type;
  const char* purpose;
  bool is_list = false;
};

constexpr ConfigKey kConfigKeys[] = {
    {"listen", "ADDRESS:PORT", "Where to listen, or none; default 127.0.0.1:7379", true},
    {"socket", "PATH", "The Unix socket, or none; default DIR/casbook-gateway.BOOK.sock"},
    {"peers", "NODE=HOST:PORT", "A node's gateway; default its cluster address, this port", true},
    {"users", "FILE|book", "Users and rights; without, local clients may do everything"},
    {"tls_certificate", "FILE", "Speak TLS on every address, with this chain (PEM)"},
    {"tls_key", "FILE", "Its private key (PEM)"},
    {"tls_client_ca", "FILE", "Demand client certificates signed by these authorities (PEM)"},
    {"timeout", "TIME", "How long an answer waits for its level; default 5s"},
    {"max_request", "SIZE", "Bytes of one request; default 64KiB"},
    {"max_arguments", "N", "Words of one request; default 1024"},
    {"max_clients", "N", "Connections at one time; default 10000"},
    {"max_idle", "TIME", "Close a connection after so long without a request; default 1h"},
    {"max_memory", "SIZE", "Requests and answers kept for all clients; default 256MiB"},
};

}  // namespace casbook::gateway
