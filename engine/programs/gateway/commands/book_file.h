// The gateway's attachment to one file of its book. No call waits.
//
// In a cluster, book() and session() follow the book to its next file, but core() does not. Their
// results belong to this file only if core().has_moved() is still false afterwards.
#pragma once

#include <deque>

#include <casbook/session.h>

#include "api/core.h"
#include "book/accounts/slot_table.h"
#include "gateway/commands/answer_queue.h"
#include "gateway/commands/loop.h"
#include "log/log_reader.h"
#include "service/requests/account_cache.h"
#include "slots/pinned_session.h"

namespace casbook::gateway {

using service::AccountCache;

class BookFile {
 public:
  // `wake` is signalled for await_durable(). Errors: those of Book::attach() and open_session().
  static Result<std::unique_ptr<BookFile>> open(const std::string& directory, std::string_view name,
                                                uv_async_t* wake);

  // Opens a session for each further thread, and stops at the first error. The threads can do
  // without, so they leave half of the book's sessions to the daemon and the clients, which cannot.
  Result<void> add_threads(size_t count);
  // Returns this for thread 0, and null for a thread without a session. The others have the same
  // core, and their own session and caches.
  BookFile* find_for_thread(size_t thread);

  const api::Core& core() const { return *core_; }
  const Book& book() const { return *book_; }
  std::shared_ptr<const Book> share_book() const { return book_; }
  std::shared_ptr<api::Core> share_core() const { return core_; }
  Session& session() { return session_; }
  uint32_t session_slot() const { return session_slot_; }  // in core()
  AccountCache& accounts() { return accounts_; }
  const book::SlotTable& slots() const { return slots_; }
  // Opens the session on first use, and fails like PinnedSession::open().
  Result<sharding::PinnedSession*> pinned_session();

  bool is_replicated() const { return core_->store.is_replicated(); }
  bool has_daemon() const { return static_cast<bool>(api::check_level(*core_, Level::durable)); }
  // Returns whether this host accepts commits, which a single host always does.
  bool leads() const { return !is_replicated() || (api::check_leading(*core_) && has_daemon()); }
  // As Core::has_moved(), but notices at once that a single host's book was destroyed.
  bool has_moved() const;
  // Returns whether this file will publish nothing more, and no longer has the book's name.
  bool is_abandoned() const { return api::is_over(*core_) && !core_->mapping->name().holds(); }

  // Returns for how long the book's present incarnation has at least existed.
  int64_t served_ms() const;
  Level best_level() const;
  uint64_t last_lsn() const;
  Position last_position() const { return log::last_position(core_->store); }
  Watermarks read_watermarks() const;
  // Tells the daemon that a client waits for `lsn`. The loop is woken when that may be durable, or
  // within 10 ms. Call it again before each sleep of the loop.
  void await_durable(uint64_t lsn);

  // Returns the number of a confirmation round that has not been requested yet, and that therefore
  // begins after this call. All callers get the same number until it is requested.
  // Precondition: is_replicated().
  uint64_t reserve_round();
  // Requests the reserved round unless an earlier one is still unanswered, and returns whether it
  // did. Reads that arrive during one round thus share the next.
  bool request_reserved_round();
  // Has the loop woken when `round` may be confirmed, in the same way as await_durable().
  void await_round(uint64_t round);

  // The pointer is valid as long as this object. Errors: ledger_missing.
  Result<const LedgerInfo*> find_ledger(std::string_view name);
  // Returns whether the handle will also be valid in every later file of a cluster's book.
  bool is_handle_stable(Account account) const;

 private:
  BookFile(std::shared_ptr<api::Core> core, Book book, Session session, uv_async_t* wake);
  static Result<std::unique_ptr<BookFile>> open_session(const std::shared_ptr<api::Core>& core,
                                                        uv_async_t* wake);
  template <class IsReached>
  void await(arena::OwnEvent which, std::optional<EventRelay>& relay, const IsReached& is_reached);

  const std::shared_ptr<api::Core> core_;
  const std::shared_ptr<const Book> book_;
  Session session_;
  const uint32_t session_slot_;
  AccountCache accounts_{*core_};
  const book::SlotTable slots_{core_->store};
  std::unique_ptr<sharding::PinnedSession> pinned_session_;
  uv_async_t* const wake_;
  const uint64_t first_incarnation_;
  const int64_t opened_ns_;
  std::deque<LedgerInfo> ledgers_;  // a cache, which is safe because ledgers never change
  uint64_t reserved_round_ = 0;
  std::optional<EventRelay> round_relay_, durable_relay_;
  std::vector<std::unique_ptr<BookFile>> of_threads_;
};

}  // namespace casbook::gateway
