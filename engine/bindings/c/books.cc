// Books, sessions, ledgers and accounts for C.
#include "base/error.h"
#include "base/quote.h"
#include "c/boundary.h"

namespace casbook::bindings {

namespace {

std::string directory_of(const char* directory) {
  return directory ? directory : CreateOptions{}.directory;
}

template <class Open>
int open_book(const char* name, const char* directory, casbook_book** book, Open open) {
  return answer([&] {
    *given(book, "book") = nullptr;
    auto opened = std::make_shared<Book>(*open());
    *book =
        new casbook_book{std::move(opened), HandleTable::of_book(directory_of(directory), name)};
  });
}

CreateOptions options_of(const casbook_limits& limits, const char* directory) {
  CreateOptions options{.directory = directory_of(directory), .holds = limits.holds};
  expect(limits.sessions <= UINT32_MAX, "limits.sessions", "1 to 1024");
  const auto set = []<class Field>(Field& field, uint64_t value) {
    if (value != 0) field = static_cast<Field>(value);
  };
  set(options.mode, limits.mode);
  set(options.accounts, limits.accounts);
  set(options.payments, limits.payments);
  set(options.leases, limits.leases);
  set(options.ledgers, limits.ledgers);
  set(options.sessions, limits.sessions);
  set(options.records, limits.records);
  return options;
}

AccountLimits limits_in(const casbook_terms& terms) {
  expect(terms.flags < 2 * CASBOOK_NO_MIN, "terms.flags",
         "only CASBOOK_HAS_*, CASBOOK_SET_* and CASBOOK_NO_MIN");
  expect(!(terms.flags & CASBOOK_HAS_MIN) || !(terms.flags & CASBOOK_NO_MIN), "terms.flags",
         "only one of CASBOOK_HAS_MIN and CASBOOK_NO_MIN");
  AccountLimits limits = terms.flags & CASBOOK_NO_MIN ? kNoLimits : AccountLimits{};
  if (terms.flags & CASBOOK_HAS_MIN) limits.min_available = terms.min_available;
  if (terms.flags & CASBOOK_HAS_MAX) limits.max_available = terms.max_available;
  expect(terms.min_available == limits.min_available.value_or(0) &&
             terms.max_available == limits.max_available.value_or(0),
         "terms.flags", "CASBOOK_HAS_MIN or CASBOOK_HAS_MAX for each limit that is not zero");
  return limits;
}

AccountOptions account_options_of(const char* ledger, const casbook_terms* terms) {
  const casbook_terms asked = terms ? take(terms, "terms") : casbook_terms{};
  expect(asked.frozen == 0, "terms.frozen", "0. Use casbook_change_account() to freeze an account");
  return {given(ledger, "ledger"), limits_in(asked), asked.code};
}

casbook_account_info account_for_c(const AccountInfo& found) {
  const auto& [min, max] = found.limits;
  casbook_account_info ours{
      .flags = static_cast<uint32_t>((min ? CASBOOK_HAS_MIN : CASBOOK_NO_MIN) |
                                     (max ? CASBOOK_HAS_MAX : 0)),
      .code = found.code,
      .frozen = static_cast<uint32_t>(found.frozen),
      .scale = found.scale,
      .closed = found.closed,
      .min_available = min.value_or(0),
      .max_available = max.value_or(0)};
  const std::string id = found.id.value.text();
  if (id.size() < sizeof ours.id) put_text(ours.id, id);
  put_text(ours.whole_id, id);
  put_text(ours.ledger, found.ledger);
  return ours;
}

// Leaves out the accounts that have moved to another group.
std::vector<AccountBalance> list_served_accounts(const Book& book) {
  constexpr int kAttemptsMax = 10;  // writers can overrun a snapshot
  auto snapshot = book.snapshot();
  for (int i = 1; i < kAttemptsMax && !snapshot && snapshot.error().code == Code::overrun; ++i)
    snapshot = book.snapshot();
  std::vector<AccountBalance> accounts = std::move(snapshot->accounts);
  std::erase_if(accounts, [&](const AccountBalance& line) {
    const auto balance = book.balance(line.account);
    return !balance && balance.error().code == Code::slot_moved;
  });
  return accounts;
}

}  // namespace

extern "C" {

CASBOOK_EXPORT int casbook_create(const char* name, const char* directory,
                                  const casbook_limits* limits, casbook_book** book) {
  return open_book(name, directory, book, [&] {
    return Book::create(given(name, "name"),
                        options_of(limits ? take(limits, "limits") : casbook_limits{}, directory));
  });
}

CASBOOK_EXPORT int casbook_attach(const char* name, const char* directory, casbook_book** book) {
  return open_book(name, directory, book,
                   [&] { return Book::attach(given(name, "name"), directory_of(directory)); });
}

CASBOOK_EXPORT int casbook_observe(const char* name, const char* directory, casbook_book** book) {
  return open_book(name, directory, book,
                   [&] { return Book::observe(given(name, "name"), directory_of(directory)); });
}

CASBOOK_EXPORT int casbook_destroy(const char* name, const char* directory) {
  return answer([&] { return Book::destroy(given(name, "name"), directory_of(directory)); });
}

CASBOOK_EXPORT void casbook_detach(casbook_book* book) { delete book; }

CASBOOK_EXPORT int casbook_session_open(casbook_book* book, casbook_session** session) {
  return answer([&] {
    *given(session, "session") = nullptr;
    Session opened = *book_of(book).open_session(Level::memory);
    *session = new casbook_session{book->book, book->handles, std::move(opened)};
  });
}

CASBOOK_EXPORT void casbook_session_close(casbook_session* session) { delete session; }

CASBOOK_EXPORT int casbook_ledger_scale(casbook_book* book, const char* ledger, uint32_t* scale) {
  return answer(
      [&] { *given(scale, "scale") = book_of(book).find_ledger(given(ledger, "ledger"))->scale; });
}

CASBOOK_EXPORT int casbook_find_account(casbook_book* book, const char* id,
                                        casbook_account* account) {
  return answer([&]() -> Result<void> {
    const auto found = book_of(book).find_account(account_id_of(id));
    if (!found) return found.error();
    if (account) *account = handles_of(book).for_c(*found);
    return {};
  });
}

CASBOOK_EXPORT int casbook_remote_account(const char* id, casbook_account* account) {
  return answer([&] {
    const Account remote = remote_account(account_id_of(id));
    *given(account, "account") = {remote.index, remote.ledger};
  });
}

CASBOOK_EXPORT int casbook_route(casbook_book* book, const char* id, uint32_t* slot,
                                 uint32_t* group, uint32_t* here) {
  return answer([&] {
    const Route route = *book_of(book).route(account_id_of(id));
    if (slot) *slot = route.slot;
    if (group) *group = route.group;
    if (here) *here = route.is_here;
  });
}

CASBOOK_EXPORT int casbook_describe_account(casbook_book* book, casbook_account account,
                                            casbook_account_info* info) {
  return answer([&] {
    Out(info, "info")
        .put(account_for_c(*book_of(book).account_info(handles_of(book).from_c(account))));
  });
}

CASBOOK_EXPORT int casbook_list_accounts(casbook_book* handle, casbook_account_info* accounts,
                                         uint32_t capacity, uint64_t* total) {
  return answer([&] {
    const OutList out(accounts, capacity, total, "accounts");
    const Book& book = book_of(handle);
    out.put(list_served_accounts(book), [&](const AccountBalance& line) {
      return account_for_c(*book.account_info(line.account));
    });
  });
}

CASBOOK_EXPORT int casbook_balances(casbook_book* book, const casbook_account* accounts,
                                    uint32_t count, casbook_funds* funds) {
  return answer([&] {
    expect(accounts && count > 0, "accounts", "at least one account");
    const Out out(funds, "funds");
    const auto put = [&](const Balance& one, size_t index) {
      out.put({.available = one.available, .held = one.held, .position = one.position.value},
              index);
    };
    if (count == 1) return put(*book_of(book).balance(handles_of(book).from_c(*accounts)), 0);
    std::vector<Account> handles(count);
    for (size_t i = 0; i < count; ++i) handles[i] = handles_of(book).from_c(accounts[i]);
    const std::vector<Balance> balances = *book_of(book).balances(handles);
    for (size_t i = 0; i < count; ++i) put(balances[i], i);
  });
}

CASBOOK_EXPORT int casbook_setting(casbook_book* book, const char* key, char* value,
                                   uint32_t bytes) {
  return answer([&]() -> Result<void> {
    const Settings settings = *book_of(book).settings();
    const auto found = settings.find(given(key, "key"));
    if (!found) return base::error_of(Code::setting_missing, base::quoted(key));
    expect(value && found->size() < bytes, "value",
           "a buffer large enough for the value and its terminating zero");
    value[found->copy(value, bytes)] = 0;
    return {};
  });
}

CASBOOK_EXPORT int casbook_audit(casbook_book* book) {
  return answer([&]() -> Result<void> {
    const AuditReport report = *book_of(book).audit();
    if (report.ok) return {};
    std::string problems;
    for (const std::string& each : report.problems)
      problems += (problems.empty() ? "" : "; ") + each;
    return base::error_of(Code::damaged, problems);
  });
}

CASBOOK_EXPORT int casbook_position(casbook_book* book, uint64_t* position) {
  return answer([&] {
    *given(position, "position") = book_of(book).position().value;
    throw_if_forked_or_moved(book_of(book));
  });
}

CASBOOK_EXPORT int casbook_wait(casbook_book* book, uint64_t position, uint32_t level,
                                uint32_t timeout_ms) {
  return answer([&] {
    return book_of(book).wait({position}, level_of(book_of(book), level),
                              std::chrono::milliseconds(timeout_ms));
  });
}

CASBOOK_EXPORT int casbook_confirm_read(casbook_book* book, uint32_t timeout_ms,
                                        uint64_t* position) {
  return answer([&] {
    const auto timeout = timeout_ms != 0 ? std::chrono::milliseconds(timeout_ms) : Until{}.timeout;
    auto confirmed = book_of(book).confirm_read(timeout);
    if (confirmed && position) *position = confirmed->value;
    return confirmed;
  });
}

CASBOOK_EXPORT int casbook_staleness(casbook_book* book, int64_t* stale_ms) {
  return answer([&] {
    throw_if_forked_or_moved(book_of(book));
    const auto staleness = book_of(book).staleness();
    *given(stale_ms, "stale_ms") = staleness ? staleness->count() : 0;
  });
}

CASBOOK_EXPORT int casbook_set_change_options(casbook_session* session,
                                              const casbook_change_options* options) {
  return answer([&] {
    const Book& book = *given(session, "session")->book;
    const auto asked = options ? take(options, "options") : casbook_change_options{};
    expect(asked.unused == 0, "options.unused", "0");
    ChangeOptions how;
    if (asked.level != CASBOOK_BEST) how.level = level_of(book, asked.level);
    if (asked.timeout_ms != 0) how.timeout = std::chrono::milliseconds(asked.timeout_ms);
    if (asked.unchanged_since != 0) how.unchanged_since = Position{asked.unchanged_since};
    session->change_options = how;
  });
}

CASBOOK_EXPORT int casbook_open_ledger(casbook_session* session, const char* name, uint32_t scale) {
  return answer([&] {
    return session_of(session).open_ledger(given(name, "name"), scale, session->change_options);
  });
}

CASBOOK_EXPORT int casbook_open_account(casbook_session* session, const char* id,
                                        const char* ledger, const casbook_terms* terms,
                                        casbook_account* account) {
  return answer([&] {
    const Account opened = *session_of(session).open_account(
        account_id_of(id), account_options_of(ledger, terms), session->change_options);
    if (account) *account = handles_of(session).for_c(opened);
  });
}

CASBOOK_EXPORT int casbook_open_accounts(casbook_session* session, const char* const* ids,
                                         uint32_t count, const char* ledger,
                                         const casbook_terms* terms) {
  return answer([&]() -> Result<void> {
    std::vector<AccountId> parsed;
    parsed.reserve(count);
    for (uint32_t i = 0; i < count; ++i) parsed.push_back(account_id_of(given(ids, "ids")[i]));
    const auto answers = session_of(session).open_accounts(
        parsed, account_options_of(ledger, terms), session->change_options);
    for (const Result<Account>& opened : answers)
      if (!opened) return opened.error();
    return {};
  });
}

CASBOOK_EXPORT int casbook_change_account(casbook_session* session, casbook_account account,
                                          const casbook_terms* terms) {
  return answer([&] {
    const casbook_terms asked = take(terms, "terms");
    const AccountLimits limits = limits_in(asked);
    expect(asked.frozen <= static_cast<uint32_t>(Frozen::both), "terms.frozen", "0 to 3");
    AccountChange change;
    if (asked.flags & CASBOOK_SET_LIMITS) change.limits = limits;
    if (asked.flags & CASBOOK_SET_FROZEN) change.frozen = static_cast<Frozen>(asked.frozen);
    expect(change.limits || change.frozen, "terms.flags",
           "CASBOOK_SET_LIMITS or CASBOOK_SET_FROZEN");
    return session_of(session).change_account(handles_of(session).from_c(account), change,
                                              session->change_options);
  });
}

CASBOOK_EXPORT int casbook_close_account(casbook_session* session, casbook_account account) {
  return answer([&] {
    return session_of(session).close_account(handles_of(session).from_c(account),
                                             session->change_options);
  });
}

CASBOOK_EXPORT int casbook_reopen_account(casbook_session* session, casbook_account account) {
  return answer([&] {
    return session_of(session).reopen_account(handles_of(session).from_c(account),
                                              session->change_options);
  });
}

}  // extern "C"

}  // namespace casbook::bindings
