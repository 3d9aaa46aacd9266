// Reading payments and holds for C.
#include "c/payment_info.h"

namespace casbook::bindings {

namespace {

int64_t remaining_ms_of(const HoldInfo& hold) {
  if (hold.state != HoldState::open) return 0;
  return hold.remaining ? std::max<int64_t>(hold.remaining->count(), 0) : int64_t{CASBOOK_FOREVER};
}

casbook_hold_info hold_for_c(HandleTable& handles, const HoldInfo& hold) {
  casbook_hold_info ours{.state = static_cast<uint32_t>(hold.state),
                         .account = handles.for_c(hold.account),
                         .amount = hold.amount,
                         .captured = hold.captured,
                         .placed = hold.placed.value,
                         .ended = hold.ended.value,
                         .held = hold.held(),
                         .remaining_ms = remaining_ms_of(hold)};
  put_text(ours.id, hold.id.value.text());
  return ours;
}

casbook_payment_info line_for_c(HandleTable& handles, const HistoryLine& line) {
  casbook_payment_info ours = info_for_c(handles, line.payment);
  ours.change = line.change;
  ours.held_change = line.held_change;
  ours.available = line.available_after;
  ours.held = line.held_after.value_or(-1);
  return ours;
}

}  // namespace

extern "C" {

CASBOOK_EXPORT int casbook_lookup(casbook_book* book, const char* id, casbook_payment_info* info) {
  return answer([&] {
    Out(info, "info").put(info_for_c(handles_of(book), *book_of(book).lookup({id_of(id, "id")})));
  });
}

CASBOOK_EXPORT int casbook_lookup_hold(casbook_book* book, const char* id,
                                       casbook_hold_info* info) {
  return answer([&] {
    Out(info, "info").put(hold_for_c(handles_of(book), *book_of(book).hold({id_of(id, "id")})));
  });
}

CASBOOK_EXPORT int casbook_list_holds(casbook_book* book, const casbook_account* account,
                                      casbook_hold_info* holds, uint32_t capacity,
                                      uint64_t* total) {
  return answer([&] {
    const OutList out(holds, capacity, total, "holds");
    const auto only = account ? std::optional(handles_of(book).from_c(*account)) : std::nullopt;
    out.put(*book_of(book).holds(only),
            [&](const HoldInfo& hold) { return hold_for_c(handles_of(book), hold); });
  });
}

CASBOOK_EXPORT int casbook_history(casbook_book* book, casbook_account account, uint64_t from,
                                   uint32_t limit, void (*each)(const casbook_payment_info*, void*),
                                   void* context) {
  return answer([&] {
    given(each, "each");
    const auto lines = book_of(book).history(handles_of(book).from_c(account), {from}, limit);
    for (const HistoryLine& line : *lines) {
      const casbook_payment_info info = line_for_c(handles_of(book), line);
      each(&info, context);
    }
  });
}

// NOLINTNEXTLINE(readability-function-size): the C interface fixes its parameters
CASBOOK_EXPORT int casbook_history_array(casbook_book* book, casbook_account account, uint64_t from,
                                         uint32_t limit, casbook_payment_info* payments,
                                         uint32_t capacity, uint64_t* total) {
  return answer([&] {
    const OutList out(payments, capacity, total, "payments");
    out.put(*book_of(book).history(handles_of(book).from_c(account), {from}, limit),
            [&](const HistoryLine& line) { return line_for_c(handles_of(book), line); });
  });
}

CASBOOK_EXPORT int casbook_find_payment(casbook_book* book, const char* id, uint64_t position,
                                        uint32_t timeout_ms, casbook_payment_info* info) {
  return answer([&] {
    const Out out(info, "info");
    const auto timeout = timeout_ms ? std::chrono::milliseconds(timeout_ms) : Until{}.timeout;
    out.put(info_for_c(handles_of(book),
                       *book_of(book).find_payment({id_of(id, "id")}, {position}, timeout)));
  });
}

// NOLINTNEXTLINE(readability-function-size): the C interface fixes its parameters
CASBOOK_EXPORT int casbook_statement(casbook_book* book, casbook_account account,
                                     const casbook_statement_query* query,
                                     casbook_payment_info* payments, uint32_t capacity,
                                     uint32_t* count, uint64_t* next) {
  return answer([&] {
    constexpr uint32_t kRestOfListMax = 31;
    const casbook_statement_query asked = take(query, "query");
    StatementOptions options{.newest_first = asked.newest_first != 0, .cursor = {asked.cursor}};
    if (asked.from_ms) options.from_ms = asked.from_ms;
    if (asked.to_ms) options.to_ms = asked.to_ms;
    if (asked.limit) options.count_max = asked.limit;
    if (asked.timeout_ms) options.timeout = std::chrono::milliseconds(asked.timeout_ms);
    expect(capacity >= uint64_t{options.count_max} + kRestOfListMax, "capacity",
           "at least the limit plus 31");
    given(count, "count");
    given(next, "next");
    const Out out(given(payments, "payments"), "payments");
    const StatementPage page = *book_of(book).statement(handles_of(book).from_c(account), options);
    *count = static_cast<uint32_t>(std::min<size_t>(page.lines.size(), capacity));
    for (uint32_t i = 0; i < *count; ++i) out.put(line_for_c(handles_of(book), page.lines[i]), i);
    *next = page.next.value;
  });
}

}  // extern "C"

}  // namespace casbook::bindings
