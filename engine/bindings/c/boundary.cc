#include "c/boundary.h"

#include <cstdio>

#include "base/error.h"

namespace casbook::bindings {

static_assert(CASBOOK_RETRY_NEVER == static_cast<int>(Retry::never));
static_assert(CASBOOK_DURABLE - CASBOOK_MEMORY == static_cast<int>(Level::durable));

namespace {

// It has no destructor, so the destructors of other thread-local objects can still make calls.
thread_local struct {
  casbook_error error;
  char message[1024];
} last_failure{};

Code code_from(int number) { return static_cast<Code>(std::clamp(number, 0, UINT16_MAX)); }

// Reads the balance of an invalid account, because errors of the whole book are reported first.
void throw_if_book_has(const Book& book, std::initializer_list<Code> codes) {
  const auto read = book.balance(Account{});
  if (!read && std::ranges::count(codes, read.error().code) != 0) throw_bad_access(read.error());
}

}  // namespace

int keep_error(const Error& error) noexcept {
  last_failure = {{.code = static_cast<uint32_t>(error.code),
                   .recorded = error.recorded,
                   .replayed = error.replayed,
                   .position = error.position,
                   .posting = error.posting ? static_cast<int32_t>(*error.posting) : -1,
                   .payment = error.payment ? static_cast<int32_t>(*error.payment) : -1}};
  try {
    put_text(last_failure.message, error.message());
  } catch (const std::bad_alloc&) {
    put_text(last_failure.message, code_name(error.code));
  }
  return static_cast<int>(error.code);
}

int keep_current_exception() noexcept {
  try {
    throw;
  } catch (const BadResultAccess& refused) {
    return keep_error(refused.error());
  } catch (const std::bad_alloc&) {
    return keep_error({.code = Code::no_memory});
  } catch (const std::exception& failure) {
    keep_error({.code = Code::io_error});
    // Appends the cause without allocating, because this function must not throw.
    const size_t used = std::strlen(last_failure.message);
    std::snprintf(last_failure.message + used, sizeof last_failure.message - used, " (%s)",
                  failure.what());
    return CASBOOK_IO_ERROR;
  } catch (...) {
    return keep_error({.code = Code::io_error});
  }
}

void expect(bool holds, const char* argument, const char* expectation) {
  if (!holds)
    throw_bad_access(base::bad_argument(std::string(argument) + ": expected " + expectation));
}

Level level_of(const Book& book, uint32_t level) {
  expect(level == CASBOOK_BEST || level == CASBOOK_MEMORY || level == CASBOOK_DURABLE, "level",
         "CASBOOK_BEST, CASBOOK_MEMORY or CASBOOK_DURABLE");
  return level == CASBOOK_BEST ? book.best_level() : static_cast<Level>(level - CASBOOK_MEMORY);
}

void throw_if_forked(const Book& book) { throw_if_book_has(book, {Code::forked}); }

void throw_if_forked_or_moved(const Book& book) {
  throw_if_book_has(book, {Code::forked, Code::book_moved});
}

extern "C" {

CASBOOK_EXPORT const char* casbook_code_name(int code) {
  return code == 0 ? "ok" : code_name(code_from(code));
}

CASBOOK_EXPORT int casbook_code_retry(int code) {
  return static_cast<int>(code == 0 ? Retry::never : code_retry(code_from(code)));
}

CASBOOK_EXPORT int casbook_code_is_transient(int code) {
  return code != 0 && code_is_transient(code_from(code));
}

CASBOOK_EXPORT int casbook_code_settles(int code) { return code_settles(code_from(code)); }

CASBOOK_EXPORT const char* casbook_message() { return last_failure.message; }

CASBOOK_EXPORT int casbook_last_error(casbook_error* error) {
  return answer([&] { Out(error, "error").put(last_failure.error); });
}

CASBOOK_EXPORT int casbook_parse_amount(const char* text, uint32_t scale, int64_t* amount) {
  return answer(
      [&] { *given(amount, "amount") = *parse_signed_amount(given(text, "text"), scale); });
}

}  // extern "C"

}  // namespace casbook::bindings
