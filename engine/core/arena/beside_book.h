// The files that a daemon keeps beside a book, and who is trusted with them. Any user can create a
// file or a socket in /dev/shm, so they are believed only if their user may write the book anyway.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include <sys/types.h>

namespace casbook::arena {

// The socket at which the daemon answers questions about the history.
std::string history_socket_path(const std::string& book_path);
// The socket at which the daemon takes calls for the leader.
std::string call_socket_path(const std::string& book_path);
// The file of host_holders.h.
std::string holders_file_path(const std::string& book_path);
// The filter of the payment IDs on disk, and the file in which its successor is built.
std::string id_filter_path(const std::string& book_path);
std::string new_id_filter_path(const std::string& book_path);

bool may_write_book(uid_t user, gid_t group, const std::string& book_path);
// Gives a file the book's owner and group as far as this user may, and the book's readers.
void share_like_book(const std::string& path, const std::string& book_path);
// Does the same for a socket that only the book's writers may connect to.
void share_with_writers(const std::string& socket_path, const std::string& book_path);

// Lets the threads of a process share one mapping of such a file. No call waits: a thread that
// meets another one here maps the file by itself.
class SharedMapping {
 public:
  // Returns null if there is none, or if it cannot be had at once.
  std::shared_ptr<const void> try_get() const;
  void offer(std::shared_ptr<const void> mapping);

 private:
  std::unique_lock<std::mutex> try_lock() const;

  mutable std::mutex mutex_;
  std::shared_ptr<const void> mapping_;
};

}  // namespace casbook::arena
