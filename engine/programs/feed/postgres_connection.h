// Connects to PostgreSQL.
#pragma once

#include <chrono>
#include <initializer_list>
#include <memory>
#include <string>

#include <libpq-fe.h>

#include <casbook/result.h>

#include "feed/settings.h"

namespace casbook::feed {

constexpr const char* kEncodingAdvice =
    "In a user name, a password or a database name, write / as %2F, @ as %40 and % as %25";

struct PostgresUrl {
  std::string text;
  // The URL is valid, but it could also be read as having a longer password than libpq finds.
  bool is_ambiguous = false;
};

// Checks a PostgreSQL URL before libpq can quote a part of its password.
//
// If a password contains a '/' or an '@' that is not percent-encoded, libpq takes pieces of it for
// the host, the port or the database, and names those in its errors.
// Precondition: `text` contains "://". Errors: bad_argument, which quotes nothing of the URL.
Result<PostgresUrl> parse_postgres_url(const std::string& text);

// A connection to a writable PostgreSQL server, on which every statement has a deadline.
//
// Any error closes the connection, and with it the open transaction. Blocking. One thread.
class PostgresConnection {
 public:
  PostgresConnection(PostgresUrl url, Settings settings)
      : url_(std::move(url)), settings_(std::move(settings)) {}

  // Keeps a connection that is outside a transaction. Otherwise connects to the first writable
  // server in the URL. Errors: io_error; bad_argument, if the database is not in UTF8.
  Result<void> connect();
  // Begins a transaction whose statements the server cancels after the timeout.
  // Precondition: as for run(), and no transaction is open.
  Result<void> begin();
  // Precondition: connect() has succeeded, and nothing has failed since. Errors: no_permission;
  // damaged, if the data or the tables are wrong; io_error for all that may pass.
  Result<void> run(const std::string& sql, std::initializer_list<std::string> parameters = {});

  // These read the first row of the last result. NULL or a missing row reads as "" and as 0.
  bool has_row() const { return PQntuples(result_.get()) > 0; }
  std::string text(int column) const;
  int64_t number(int column) const;

 private:
  using Deadline = std::chrono::steady_clock::time_point;

  Error describe_connect_failure() const;
  Error describe_failure() const;
  Result<void> collect_results();
  Result<void> await_result(Deadline deadline);
  std::chrono::milliseconds answer_timeout() const;

  const PostgresUrl url_;
  const Settings settings_;
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_{nullptr, PQfinish};
  std::unique_ptr<PGresult, decltype(&PQclear)> result_{nullptr, PQclear};
};

}  // namespace casbook::feed
