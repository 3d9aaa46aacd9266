// A book of this host under its name, and the few sessions that the client has in it. Thread-safe.
#pragma once

#include <mutex>

#include "api/renewer.h"
#include "api/session_impl.h"
#include "client/calls/backend.h"
#include "client/wire/durable_marks.h"
#include "service/execute/transfers.h"

namespace casbook::client {

// One file of the book. An attempt resolves its names, commits and awaits its level in the same
// file, so its handles and positions cannot come to mean something else.
struct AttachedFile {
  Book named;  // follows resizes and failovers, and owns the leases
  std::shared_ptr<api::Core> core;
  Book book;  // stays in this file, and neither waits nor forwards

  bool must_forward() const { return core->store.is_replicated() && !api::check_leading(*core); }
};
using FilePtr = std::shared_ptr<AttachedFile>;

class AttachedBook {
 public:
  // No thread waits for anything while it has locked a session.
  struct alignas(64) PooledSession {
    std::mutex mutex;
    FilePtr file;
    std::optional<Session> session;                     // in `file`
    std::optional<service::TransferExecutor> executor;  // in `file`
  };
  struct LockedSession {
    std::unique_lock<std::mutex> lock;
    PooledSession* pooled = nullptr;
  };

  struct Identity {
    std::string name;
    // All files of one book have the same, also after a restore. The first attachment sets it.
    std::optional<uint64_t> hash_seed{};
    DurableMarks marks{};  // A ForkPause guards their changes.
  };

  AttachedBook(Identity identity, const ClientOptions& options);

  // Precondition: find_file() has succeeded, here or for the identity that this object began with.
  Identity identity() const;

  // Returns the file that has the name now, and attaches it if necessary. While a daemon builds the
  // next file, that is still the old one. Errors: those of Book::attach(); book_moved if another
  // book has the name, or one that lacks what was durable.
  Result<FilePtr> find_file();
  // Errors: those of Book::open_session().
  Result<LockedSession> take_session(const FilePtr& file);
  // Returns a session in the file that was found last, if one is free within a few microseconds.
  std::optional<LockedSession> try_take_session();
  // Works like try_take_session(), but waits for the one session that this thread always gets. Its
  // commits there take effect in their order.
  std::optional<LockedSession> take_own_session();
  // The session with that index may be closed, or be in any file.
  LockedSession lock_session(size_t index) {
    return {std::unique_lock(pool_[index].mutex), &pool_[index]};
  }
  size_t index_of(const LockedSession& taken) const { return taken.pooled - pool_.data(); }
  // Returns the file that was found last, or null.
  FilePtr known_file();
  // Keeps the thread and the session that renew leases for as long as this file has the name, so
  // that they are not started for each lease.
  void keep_renewer(const FilePtr& file);
  // Frees the memory of a file that has lost its name, which the host may need for the next one.
  void leave_replaced_file();
  void close();

 private:
  void note_durable(const AttachedFile& file);
  Result<void> check_marks(const api::Core& next);
  void replace_file(FilePtr next);
  Result<void> open_session(PooledSession& pooled, const FilePtr& file);

  Identity identity_;
  const std::string directory_;
  std::mutex attaching_;
  bool is_closed_ = false;
  bool was_handed_over_ = false;  // A daemon has retired the last file in favour of another.
  std::mutex mutex_;              // of the next two
  FilePtr file_;
  std::unique_ptr<api::Renewal> idle_renewal_;
  std::vector<PooledSession> pool_;
};

}  // namespace casbook::client
