#include "feed/postgres_connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/duration.h"
#include "base/error.h"

namespace casbook::feed {
namespace {

// Returns false for a list of ports or hosts with which libpq can never connect.
bool is_usable_option(std::string_view keyword, std::string_view value) {
  if (keyword == "port") return value.find_first_not_of("0123456789,+ ") == value.npos;
  if (keyword != "host") return true;
  const bool has_socket = value.starts_with('@') || value.find('/') != value.npos;
  return has_socket || value.find_first_of("@&=") == value.npos;
}

// libpq ends the credentials at the first '@', unless a '/' comes before it.
bool has_ambiguous_credentials(std::string_view url) {
  url.remove_prefix(url.find("://") + 3);
  if (const size_t end = url.find_first_of("@/"); end != url.npos && url[end] == '@') {
    if (url.substr(0, end).find("password=") != url.npos) return true;
    url.remove_prefix(end + 1);
  }
  return url.substr(0, url.find('?')).find('@') != url.npos;
}

// The server gets this long to report its own timeout, which says more than the feed's.
constexpr std::chrono::milliseconds kCancelGraceMax{5000};

// libpq writes one line for each server that it has tried, and indents its advice below it.
std::string join_unindented_lines(const std::string& message) {
  std::string joined;
  std::istringstream lines(message);
  for (std::string line; std::getline(lines, line);)
    if (!line.empty() && !line.starts_with('\t')) joined += (joined.empty() ? "" : "; ") + line;
  return joined;
}

}  // namespace

Result<PostgresUrl> parse_postgres_url(const std::string& text) {
  CASBOOK_ASSERT(text.find("://") != text.npos);
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(text.c_str(), nullptr), PQconninfoFree);
  bool is_usable = options != nullptr;
  for (const PQconninfoOption* option = options.get(); is_usable && option->keyword; ++option)
    is_usable = !option->val || is_usable_option(option->keyword, option->val);
  if (!is_usable)
    return base::bad_argument(
        std::string("--to: expected postgresql://[USER[:PASSWORD]@][HOST][:PORT][,...]/DATABASE"
                    "[?KEY=VALUE]. ") +
        kEncodingAdvice);
  return PostgresUrl{.text = text, .is_ambiguous = has_ambiguous_credentials(text)};
}

Result<void> PostgresConnection::connect() {
  if (connection_ && PQtransactionStatus(connection_.get()) == PQTRANS_IDLE) return {};
  const std::string connect_seconds = std::to_string(settings_.connect_timeout().count());
  // The URL overrides the options before it.
  const std::pair<const char*, const char*> options[] = {
      {"connect_timeout", connect_seconds.c_str()},
      {"keepalives_idle", "10"},
      {"tcp_user_timeout", "30000"},
      {"target_session_attrs", "read-write"},
      {"application_name", "casbook feed"},
      {"dbname", url_.text.c_str()},
      {"client_encoding", "UTF8"},
      {nullptr, nullptr}};
  std::vector<const char*> keys;
  std::vector<const char*> values;
  for (const auto& [key, value] : options) {
    keys.push_back(key);
    values.push_back(value);
  }
  connection_.reset();  // releases the locks of an abandoned batch before the wait for a new one
  connection_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
  if (PQstatus(connection_.get()) != CONNECTION_OK || PQsetnonblocking(connection_.get(), 1) != 0) {
    Error failure = describe_connect_failure();
    connection_.reset();
    return failure;
  }
  // In any other encoding, one reference with a foreign letter would stop the feed for good.
  const char* const told = PQparameterStatus(connection_.get(), "server_encoding");
  const std::string encoding = told ? told : "UTF8";
  if (encoding == "UTF8" || encoding == "SQL_ASCII") return {};
  connection_.reset();
  return base::bad_argument("--to: expected a database with the encoding UTF8, got " + encoding);
}

// A server process that waits for a lock does not notice that its client has left. Without the
// statement timeout, each retry would leave one more such process behind. The idle timeout keeps a
// feed that is stopped in a batch from blocking the others.
Result<void> PostgresConnection::begin() {
  CASBOOK_ASSERT(PQtransactionStatus(connection_.get()) == PQTRANS_IDLE);
  return run(
      "BEGIN ISOLATION LEVEL READ COMMITTED; "
      "SET LOCAL idle_in_transaction_session_timeout = '60s'; SET LOCAL statement_timeout = " +
      std::to_string(settings_.timeout.count()));
}

Result<void> PostgresConnection::run(const std::string& sql,
                                     std::initializer_list<std::string> parameters) {
  CASBOOK_ASSERT(connection_ != nullptr);
  std::vector<const char*> values;
  for (const std::string& parameter : parameters) values.push_back(parameter.c_str());
  result_.reset();
  const int sent = values.empty() ? PQsendQuery(connection_.get(), sql.c_str())
                                  : PQsendQueryParams(connection_.get(), sql.c_str(),
                                                      static_cast<int>(values.size()), nullptr,
                                                      values.data(), nullptr, nullptr, 0);
  Result<void> done = sent == 1 ? collect_results() : describe_failure();
  if (done) return done;
  shutdown(PQsocket(connection_.get()),
           SHUT_RDWR);  // so that PQfinish() cannot wait for the server
  connection_.reset();
  return done;
}

std::string PostgresConnection::text(int column) const {
  return has_row() ? PQgetvalue(result_.get(), 0, column) : "";
}

int64_t PostgresConnection::number(int column) const {
  return std::strtoll(text(column).c_str(), nullptr, 10);
}

Error PostgresConnection::describe_connect_failure() const {
  const std::string why =
      url_.is_ambiguous
          ? std::string(
                "cannot connect. The reason is not shown, because the URL has an @ that "
                "may belong to a password. ") +
                kEncodingAdvice
          : join_unindented_lines(PQerrorMessage(connection_.get()));
  return base::error_of(Code::io_error, "PostgreSQL: " + why);
}

Error PostgresConnection::describe_failure() const {
  const std::string message = PQerrorMessage(connection_.get());
  const char* const told = PQresultErrorField(result_.get(), PG_DIAG_SQLSTATE);
  const std::string_view state = told ? told : "";
  // Wrong data, a broken constraint, a missing table: none of these ends by itself.
  const bool stays = state.starts_with("22") || state.starts_with("23") || state.starts_with("42");
  const Code code = state == "42501" ? Code::no_permission : stays ? Code::damaged : Code::io_error;
  return base::error_of(code, "PostgreSQL: " + message.substr(0, message.find('\n')));
}

// Keeps the last result. The loop ends because each statement has one result.
Result<void> PostgresConnection::collect_results() {
  const Deadline deadline = std::chrono::steady_clock::now() + answer_timeout();
  for (;;) {
    if (auto ready = await_result(deadline); !ready) return ready;
    PGresult* const next = PQgetResult(connection_.get());
    if (!next) return result_ ? Result<void>() : describe_failure();
    result_.reset(next);
    const ExecStatusType status = PQresultStatus(next);
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) return describe_failure();
  }
}

// Sends and receives until PQgetResult() would not block. It reads once more after the deadline, so
// a feed that was itself paused does not blame the server.
Result<void> PostgresConnection::await_result(Deadline deadline) {
  while (PQisBusy(connection_.get())) {
    const int unsent = PQflush(connection_.get());
    if (unsent < 0) return describe_failure();
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd socket{.fd = PQsocket(connection_.get()),
                  .events = unsent == 0 ? short{POLLIN} : short{POLLIN | POLLOUT},
                  .revents = 0};
    (void)poll(&socket, 1, static_cast<int>(std::max<int64_t>(left.count(), 0)));
    if (PQconsumeInput(connection_.get()) != 1) return describe_failure();
    if (left.count() <= 0 && PQisBusy(connection_.get()))
      return base::error_of(Code::io_error, "PostgreSQL: no answer within " +
                                                base::format_duration(answer_timeout()));
  }
  return {};
}

std::chrono::milliseconds PostgresConnection::answer_timeout() const {
  return settings_.timeout + std::min(settings_.timeout, kCancelGraceMax);
}

}  // namespace casbook::feed
