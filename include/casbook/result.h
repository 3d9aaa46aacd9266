// Answers. Every call of casbook returns a Result: a value, or an Error with a code of one table.
//
//  outcome   a business answer: the book works and says no          (codes 10 to 199)
//  failure   the environment: the call could not be carried out      (codes 200 to 299)
//  defect    a broken rule of our own: asserted, never returned
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <casbook/export.h>
#include <casbook/handle.h>
#include <casbook/result_storage.h>

namespace casbook {

// Numbers are never reused. The refusals of a payment stand in their order of precedence: of
// several that apply, the first is answered.
// CASBOOK_CODE(name, number, final, text). `final`: the same request will get the same answer.
#define CASBOOK_CODES(CASBOOK_CODE)                                                                \
  CASBOOK_CODE(bad_argument, 10, true, "invalid argument")                                         \
  CASBOOK_CODE(quarantined, 20, false, "the book is quarantined")                                  \
  CASBOOK_CODE(book_closed, 21, false,                                                             \
               "the book is not accepting writes. If its daemon is stopped, start it with "        \
               "casbook serve")                                                                    \
  CASBOOK_CODE(not_leader, 22, false, "this host is not the leader of the cluster")                \
  CASBOOK_CODE(slot_moved, 23, false, "the account or key belongs to another group")               \
  CASBOOK_CODE(slot_moving, 24, false, "the account or key is moving to another group")            \
  CASBOOK_CODE(not_admitted, 25, false,                                                            \
               "the book was restored or replaced and is not admitted to its group")               \
  CASBOOK_CODE(group_unavailable, 26, false,                                                       \
               "another group that the request needs is unavailable. Nothing was paid or held")    \
  CASBOOK_CODE(payment_conflict, 31, true,                                                         \
               "the payment ID was already used for a different payment")                          \
  CASBOOK_CODE(payment_too_old, 40, true,                                                          \
               "the payment is too old for the book to know whether this request is a duplicate")  \
  CASBOOK_CODE(payment_from_future, 41, false, "the timestamp in the payment ID is in the future") \
  CASBOOK_CODE(lease_missing, 50, false, "the lease is not held")                                  \
  CASBOOK_CODE(lease_superseded, 51, false, "the fencing token is not the lease's current token")  \
  CASBOOK_CODE(account_missing, 60, false, "the account does not exist in this book")              \
  CASBOOK_CODE(ledger_mismatch, 61, false, "an account and its amount are in different ledgers")   \
  CASBOOK_CODE(account_closed, 62, true, "the account is closed")                                  \
  CASBOOK_CODE(account_frozen, 63, true, "the account is frozen")                                  \
  CASBOOK_CODE(hold_missing, 64, false, "the book has no hold with this ID")                       \
  CASBOOK_CODE(hold_ended, 65, true, "the hold was already captured or voided, or has expired")    \
  CASBOOK_CODE(hold_exceeded, 66, false, "the amount does not fit what is held")                   \
  CASBOOK_CODE(refund_exceeded, 67, true, "the refund exceeds what is left of the payment")        \
  CASBOOK_CODE(payee_missing, 68, true, "the payee's group has no such account in that ledger")    \
  CASBOOK_CODE(amount_overflow, 70, false,                                                         \
               "a balance or a sum would not fit in a signed 64-bit integer")                      \
  CASBOOK_CODE(insufficient_available, 80, true, "the account has insufficient available funds")   \
  CASBOOK_CODE(ceiling_exceeded, 81, true,                                                         \
               "the payment would take the account above its maximum balance")                     \
  CASBOOK_CODE(linked_refused, 82, true, "a payment that is linked with this one was refused")     \
  CASBOOK_CODE(payment_window_full, 100, false,                                                    \
               "the book's table of payment IDs is full. Serve the book with a daemon, which "     \
               "moves older IDs to disk, or enlarge it with casbook resize --payments")            \
  CASBOOK_CODE(backpressure, 101, false,                                                           \
               "the request cannot be accepted yet. Usually the daemon or another log "            \
               "subscriber is too far behind, which casbook status shows")                         \
  CASBOOK_CODE(book_full, 102, false, "the book has reached one of its limits")                    \
  CASBOOK_CODE(lease_held, 120, false, "the lease is held by another owner")                       \
  CASBOOK_CODE(lease_expired, 121, false, "the lease has expired")                                 \
  CASBOOK_CODE(wait_timeout, 122, false, "the wait timed out")                                     \
  CASBOOK_CODE(wait_cancelled, 123, false, "the wait was cancelled")                               \
  CASBOOK_CODE(lease_deadlock, 124, false,                                                         \
               "the owner would wait for a lease that it already holds")                           \
  CASBOOK_CODE(account_exists, 130, true, "the account already exists with different properties")  \
  CASBOOK_CODE(ledger_exists, 131, true, "the ledger already exists with a different scale")       \
  CASBOOK_CODE(ledger_missing, 132, false, "the ledger does not exist")                            \
  CASBOOK_CODE(account_not_empty, 133, false,                                                      \
               "the account cannot be closed until its available and held amounts are zero")       \
  CASBOOK_CODE(setting_missing, 137, false, "the setting does not exist")                          \
  CASBOOK_CODE(settings_changed, 138, false, "the settings have changed since they were read")     \
  CASBOOK_CODE(quota_exceeded, 139, false, "the gateway's user has reached one of its quotas")     \
  CASBOOK_CODE(payment_missing, 140, false, "the book has no payment with this ID")                \
  CASBOOK_CODE(account_changed, 141, false,                                                        \
               "another change of the account came in between, and this one is not in force")      \
  CASBOOK_CODE(overrun, 150, false, "a required record is no longer in the record ring")           \
  CASBOOK_CODE(undone, 151, true,                                                                  \
               "the commit was rolled back and is not part of this book's history")                \
  CASBOOK_CODE(outcome_unknown, 152, false,                                                        \
               "the request may or may not have taken effect. Retry it, with the same ID if it "   \
               "has one")                                                                          \
  CASBOOK_CODE(level_unavailable, 153, false,                                                      \
               "the book cannot acknowledge at the requested level")                               \
  CASBOOK_CODE(past_missing, 154, false, "this host does not have the history for that time")      \
  CASBOOK_CODE(book_missing, 200, false, "the book does not exist")                                \
  CASBOOK_CODE(book_exists, 201, false, "the book already exists")                                 \
  CASBOOK_CODE(foreign_file, 202, false, "the file is not of the expected type")                   \
  CASBOOK_CODE(format_older, 203, false, "the stored format is too old for this operation")        \
  CASBOOK_CODE(format_newer, 204, false, "the format is newer than this release supports")         \
  CASBOOK_CODE(truncated, 205, false, "the file is truncated")                                     \
  CASBOOK_CODE(damaged, 206, false, "the data is damaged or inconsistent")                         \
  CASBOOK_CODE(no_memory, 207, false, "not enough memory is available")                            \
  CASBOOK_CODE(no_permission, 208, false, "permission denied")                                     \
  CASBOOK_CODE(io_error, 209, false, "a file, network or system operation failed")                 \
  CASBOOK_CODE(attachments_full, 210, false,                                                       \
               "too many processes have the book attached. Stop one, or give the book more "       \
               "sessions with casbook resize")                                                     \
  CASBOOK_CODE(sessions_full, 211, false,                                                          \
               "all sessions of the book are in use. Close one, or give the book more with "       \
               "casbook resize")                                                                   \
  CASBOOK_CODE(forked, 212, false,                                                                 \
               "the book was attached before a fork. Attach it again in this process")             \
  CASBOOK_CODE(read_only, 213, false, "the book is attached read-only")                            \
  CASBOOK_CODE(followers_full, 214, false,                                                         \
               "the book has the maximum number of log subscribers. Remove one with casbook "      \
               "unfollow")                                                                         \
  CASBOOK_CODE(no_space, 215, false, "no space is left on the disk")                               \
  CASBOOK_CODE(already_served, 216, false, "a daemon is already serving this book")                \
  CASBOOK_CODE(foreign_journal, 217, false,                                                        \
               "the journal or other stored data does not match this book")                        \
  CASBOOK_CODE(not_served, 218, false,                                                             \
               "no daemon is serving this book. Start one with casbook serve")                     \
  CASBOOK_CODE(book_moved, 219, false,                                                             \
               "the book's file was removed or replaced. Attach the book again")                   \
  CASBOOK_CODE(file_exists, 220, false, "the file already exists")                                 \
  CASBOOK_CODE(session_busy, 221, false,                                                           \
               "another thread is using the session. Give each thread its own session")

enum class Code : uint16_t {
#define CASBOOK_CODE(name, number, final, text) name = number,
  CASBOOK_CODES(CASBOOK_CODE)
#undef CASBOOK_CODE
};

// When to send the same request again; a payment under the same id, so that it is paid once.
enum class Retry : uint8_t {
  now,           // it may pass by itself: send it again, with a growing pause and an end
  after_change,  // first something has to change that the code or the detail names: an account to
                 // be opened, a lease to be acquired, another host to be asked
  never,         // the answer stays; money that shall move needs another payment id
};

// The name as written above ("insufficient_available"), its sentence, whether sending the same
// request again is pointless, and when it is not. Static strings; "unknown", not final and
// Retry::now for a number outside the table, as a newer book may send it. What is final is
// Retry::never, but for `undone`: that position is gone for good, and its payment has to be sent
// again. Wait-free, never allocate.
CASBOOK_EXPORT const char* code_name(Code code);
CASBOOK_EXPORT const char* code_text(Code code);
CASBOOK_EXPORT bool code_is_final(Code code);
CASBOOK_EXPORT Retry code_retry(Code code);
// Returns whether a retry loop should continue. That includes all of Retry::now, and the changes
// that a restart or an election brings about. After book_moved, attach the book again first.
CASBOOK_EXPORT bool code_is_transient(Code code);
// Returns whether the code proves that no attempt of this request was executed or ever will be.
// With payment_conflict, a different request may have been executed under the same ID.
CASBOOK_EXPORT bool code_settles(Code code);

namespace base {
enum class Reason : uint8_t;
}

// A refusal or failure. A refusal can depend on payments that are not durable yet. Before you
// report it to another system, call Book::wait() with `position`. The position is 0 if the error
// does not depend on the book's content (bad_argument, book_closed, backpressure, ...).
struct CASBOOK_EXPORT Error {
  Code code;
  bool replayed = false;
  // Where it is recorded; else the last commit when it was judged, or the one that it was judged by.
  uint64_t position = 0;
  int64_t time_ms = 0;    // wall clock of the record, where there is one
  std::string detail;     // which argument, what was expected; empty on the hot path
  // Recorded under the payment id at `position`: a retry gets it again, with `replayed` true.
  bool recorded = false;
  // Of a payment that was refused for one of its accounts or postings: the index of the posting
  // (of several on that account the first), and its account. Empty where no single one was the
  // cause, and for an answer given again whose record has left the ring.
  std::optional<uint32_t> posting{};
  std::optional<Account> account{};
  std::optional<uint32_t> payment{};  // of a list: the index of the one that was refused
  int error_number = 0;  // errno, if a system call of this process failed
  base::Reason reason{};  // for casbook's own use
  // With refund_exceeded, what is left. With hold_exceeded, what is held or was captured.
  std::optional<int64_t> amount{};

  bool is_final() const { return code_is_final(code); }
  Retry retry() const { return code_retry(code); }
  bool is_recorded() const { return recorded; }
  // Returns "name: text (detail)", such as "account_frozen: the account is frozen (postings[0])",
  // or "unknown code 999" for a number outside the table. A text that only names a category is
  // left out if there is a detail. The wording can change. Allocates.
  std::string message() const;
};

// Thrown on dereferencing a Result that holds an Error. what() is the error's message().
class CASBOOK_EXPORT BadResultAccess : public std::bad_variant_access {
 public:
  explicit BadResultAccess(const Error& error);
  BadResultAccess(const BadResultAccess&) noexcept;
  BadResultAccess& operator=(const BadResultAccess&) noexcept;
  ~BadResultAccess() override;

  const char* what() const noexcept override;
  const Error& error() const noexcept;

 private:
  struct Content;
  std::shared_ptr<const Content> content_;  // a copy of an exception may not throw
};
[[noreturn]] CASBOOK_EXPORT void throw_bad_access(const Error& error);

// A value or an Error; test it before reading. Reading the one that is not there is a defect of the
// reader, which nothing in casbook catches: the value throws BadResultAccess, which says the error,
// error() throws std::bad_variant_access. A Result of a bare Code does not allocate.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : content_(std::move(value)) {}
  Result(const Error& error) : content_(error) {}
  Result(Error&& error) : content_(std::move(error)) {}
  Result(Code code) : content_(code) {}

  explicit operator bool() const { return content_.has_value(); }
  T& operator*() & { return expect_value(), content_.value; }
  const T& operator*() const& { return expect_value(), content_.value; }
  T&& operator*() && { return expect_value(), std::move(content_.value); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  const Error& error() const { return content_.checked_error(); }

 private:
  void expect_value() const {
    if (!*this) [[unlikely]]
      throw_bad_access(error());
  }

  base::ResultStorage<T, Error> content_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  constexpr Result() noexcept : content_(std::monostate{}) {}
  Result(const Error& error) : content_(error) {}
  Result(Error&& error) : content_(std::move(error)) {}
  Result(Code code) : content_(code) {}

  explicit operator bool() const { return content_.has_value(); }
  const Error& error() const { return content_.checked_error(); }

 private:
  base::ResultStorage<std::monostate, Error> content_;
};

}  // namespace casbook
