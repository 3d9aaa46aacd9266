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
    {"listen", "ADDRESS:PORT",
     "TCP address to listen on, or none (default: 127.0.0.1:7379 with --users, and otherwise none)",
     true},
    {"socket", "PATH", "Path of the Unix socket, or none (default: DIR/casbook-gateway.BOOK.sock)"},
    {"peers", "NODE=HOST:PORT",
     "Address at which clients reach a node's gateway (default: the host in the node's address, "
     "with this gateway's port)",
     true},
    {"users", "FILE|book",
     "File of users and permissions, or book to read them from the book's settings (default: only "
     "the Unix socket is served, without a login)"},
    {"tls_certificate", "FILE",
     "PEM certificate chain to present. Turns on TLS for every TCP connection", false, true},
    {"tls_key", "FILE", "PEM private key of the TLS certificate", false, true},
    {"tls_client_ca", "FILE", "Require client certificates signed by a CA in this PEM file"},
    {"tls_client_crl", "FILE", "Refuse client certificates that a CRL in this PEM file revokes"},
    {"trust_network", "true|false",
     "Allow plain text beyond loopback, and an etcd without a login (default: false)", false, true},
    {"timeout", "TIME", "How long a request may wait for its level (default: 5s)"},
    {"max_request", "SIZE", "Maximum size of one request (default: 64KiB)"},
    {"max_arguments", "N", "Maximum number of arguments in one request (default: 1024)"},
    {"max_clients", "N", "Maximum number of open connections (default: 10000)"},
    {"max_idle", "TIME", "Close a connection that has been idle for this long (default: 1h)"},
    {"max_memory", "SIZE",
     "Memory for the buffered requests and replies of all clients (default: 256MiB)"},
    {"threads", "N", "Threads that serve the connections and run their payments (default: 1)"},
    {"etcd", "URL", "URL of an etcd member that stores the layout of the sharded deployment", true,
     true},
    {"etcd_key", "KEY", "Key under which etcd stores the layout (default: /casbook/layout)", false,
     true},
    {"etcd_user", "NAME", "User that logs in to etcd", false, true},
    {"etcd_password_file", "FILE", "File that contains the password of --etcd-user", false, true},
    {"backup_directory", "DIR",
     "Directory in which casbook groups backup stores this group's backups"},
    {"peer_user", "NAME",
     "User that logs in to the groups' gateways. It needs the cluster permission", false, true},
    {"peer_password_file", "FILE", "File that contains the password of --peer-user", false, true},
    {"peer_ca", "FILE",
     "PEM file of the CAs that sign the gateways' certificates (default: the system's CAs)", false,
     true},
    {"move_pause", "TIME",
     "Roll back a slot move if its final copy blocks writes for longer than this (default: 60ms)"},
};

}  // namespace casbook::gateway
