// Unix stream sockets beside a book's file. They never block, and every wait has a deadline on the
// monotonic clock.
#pragma once

#include <span>
#include <vector>

#include "arena/beside_book.h"
#include "arena/os_file.h"

namespace casbook::arena {

// Errors: bad_argument if the path does not fit into a socket's address.
Result<void> check_socket_path(const std::string& path);
// Replaces a socket that a dead daemon has left. Only this user may connect to the new one.
// Errors: bad_argument, no_permission, io_error.
Result<OsFile> listen_at(const std::string& path, int backlog);
// Errors: not_served if no process listens; backpressure if its backlog is full; those above.
Result<OsFile> connect_to(const std::string& path);

// Returns the number of bytes received, or 0 at the deadline and at the end of the stream.
size_t receive_some(const OsFile& socket, std::span<std::byte> into, int64_t until_ns);
// These return false if the peer has closed the connection, or the deadline has passed.
bool receive_all(const OsFile& socket, std::span<std::byte> into, int64_t until_ns);
bool send_all(const OsFile& socket, std::span<const std::byte> bytes, int64_t until_ns);

// These do what they can at once, and return false if the peer has closed the connection. The first
// removes what it has sent, and the second appends a bounded part of what has arrived.
bool send_available(const OsFile& socket, std::vector<std::byte>& bytes);
bool receive_available(const OsFile& socket, std::vector<std::byte>& bytes);

// Connects to a socket beside the book. Errors also: foreign_file if its user is not trusted.
Result<OsFile> connect_to_daemon(const std::string& path, const std::string& book_path);

}  // namespace casbook::arena
