// The keys of [gateway] in a configuration file. Each is an option of `casbook gateway` too, with
// hyphens for underscores.
#pragma once

namespace casbook::gateway {

struct ConfigKey {
  const char* name;
  const char* type;
  const char* purpose;
  bool is_list = false;
  bool is_of_groups = false;  // an option of `casbook groups` too
};

constexpr ConfigKey kConfigKeys[] = {
    {"listen", "ADDRESS:PORT", "Where to listen, or none; default 127.0.0.1:7379", true},
    {"socket", "PATH", "The Unix socket, or none; default DIR/casbook-gateway.BOOK.sock"},
    {"peers", "NODE=HOST:PORT", "A node's gateway; default its cluster address, this port", true},
    {"users", "FILE|book", "Users and rights; without, local clients may do everything"},
    {"tls_certificate", "FILE", "Speak TLS on every address, with this chain (PEM)", false, true},
    {"tls_key", "FILE", "Its private key (PEM)", false, true},
    {"tls_client_ca", "FILE", "Demand client certificates signed by these authorities (PEM)"},
    {"timeout", "TIME", "How long an answer waits for its level; default 5s"},
    {"max_request", "SIZE", "Bytes of one request; default 64KiB"},
    {"max_arguments", "N", "Words of one request; default 1024"},
    {"max_clients", "N", "Connections at one time; default 10000"},
    {"max_idle", "TIME", "Close a connection after so long without a request; default 1h"},
    {"max_memory", "SIZE", "Requests and answers kept for all clients; default 256MiB"},
    {"etcd", "URL", "A member of the etcd that has the cluster's layout", true, true},
    {"etcd_key", "KEY", "Where it has it; default /casbook/layout", false, true},
    {"peer_user", "NAME", "Who logs in at the gateways of groups; needs the right cluster", false,
     true},
    {"peer_password_file", "FILE", "Has that user's password", false, true},
    {"peer_ca", "FILE", "Authorities of their certificates (PEM); default the system's", false,
     true},
    {"move_pause", "TIME", "A move of slots goes back if its last copy takes longer; default 60ms"},
};

}  // namespace casbook::gateway
