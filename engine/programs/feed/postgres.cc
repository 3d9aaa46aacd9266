// PostgreSQL as a target. A batch is one transaction, which locks the row of the position first,
// and only where that is the position which the batch goes on from. So neither a second feed, nor a
// commit whose answer was lost, nor a server that lost its last commits doubles or skips a payment.
#include <algorithm>
#include <cstdlib>

#include <libpq-fe.h>

#include "base/error.h"
#include "feed/schema.h"
#include "feed/target.h"

namespace casbook::feed {

namespace {

static_assert(kRowStatements.size() == kRowKindNames.size());

// A feed that is stopped in a batch must not keep the lock from another.
constexpr const char* kBeginTransaction =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '60s'";

class Postgres final : public Target {
 public:
  Postgres(std::string url, std::string schema)
      : url_(std::move(url)), schema_(std::move(schema)) {}

  Result<Cursor> open(const std::string& book_id) override;
  Result<void> begin(Position after) override;
  Result<void> write(RowKind kind, const Json& rows) override {
    return run(kRowStatements[static_cast<size_t>(kind)], {rows.dump()});
  }
  Result<void> commit(const Cursor& cursor) override;

 private:
  Result<void> connect();
  Result<size_t> read_version();
  Result<void> migrate();
  Error failure() const;
  // Keeps the answer for the next two.
  Result<void> run(std::string_view sql, std::initializer_list<std::string> parameters = {});
  bool has_row() const { return PQntuples(answer_.get()) > 0; }
  int64_t number(int column) const {
    return has_row() ? std::strtoll(PQgetvalue(answer_.get(), 0, column), nullptr, 10) : 0;
  }

  const std::string url_, schema_;
  std::string book_id_;
  std::string incarnation_;  // as the table has it; empty for NULL
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_{nullptr, PQfinish};
  std::unique_ptr<PGresult, decltype(&PQclear)> answer_{nullptr, PQclear};
};

Result<Cursor> Postgres::open(const std::string& book_id) {
  book_id_ = book_id;
  auto done = connect();
  if (done) done = run(kBeginTransaction);
  if (done) done = migrate();
  if (done)
    done =
        run("UPDATE @.feed SET book_id = $1 WHERE coalesce(book_id, $1) = $1 "
            "RETURNING position, time_ms, incarnation",
            {book_id});
  if (!done) return done.error();
  if (!has_row())
    return base::error_of(
        Code::foreign_journal,
        "schema " + schema_ +
            " holds the data of another book. Choose a different schema with --schema");
  incarnation_ = PQgetvalue(answer_.get(), 0, 2);
  const Cursor cursor{.position = {static_cast<uint64_t>(number(0))},
                      .time_ms = number(1),
                      .history = cli::FeedHistory::parse(incarnation_)};
  done = run("COMMIT");
  return done ? Result(cursor) : done.error();
}

Result<void> Postgres::begin(Position after) {
  auto done = run(kBeginTransaction);
  if (done)
    done = run(
        "SELECT FROM @.feed WHERE position = $1 AND book_id = $2 AND version = $3 "
        "AND coalesce(incarnation, '') = $4 FOR UPDATE",
        {std::to_string(after.value), book_id_, std::to_string(kMigrations.size()), incarnation_});
  if (!done || has_row()) return done;
  connection_.reset();
  return base::error_of(Code::io_error, "another feed has written to schema " + schema_);
}

Result<void> Postgres::commit(const Cursor& cursor) {
  incarnation_ = cursor.history.text();
  auto noted =
      run("UPDATE @.feed SET position = $1, time_ms = $2, incarnation = $3, seen_at = now()",
          {std::to_string(cursor.position.value), std::to_string(cursor.time_ms), incarnation_});
  if (!noted) return noted;
  return run("COMMIT");
}

Result<void> Postgres::connect() {
  // The URL overrides what stands before it.
  const char* const keys[] = {"connect_timeout",
                              "keepalives_idle",
                              "tcp_user_timeout",
                              "application_name",
                              "dbname",
                              "client_encoding",
                              nullptr};
  const char* const values[] = {"10", "10", "30000", "casbook feed", url_.c_str(), "UTF8", nullptr};
  answer_.reset();
  connection_.reset();
  connection_.reset(PQconnectdbParams(keys, values, 1));
  if (PQstatus(connection_.get()) != CONNECTION_OK) return failure();
  // In any other, one reference with a foreign letter would stop the feed for good.
  const char* const told = PQparameterStatus(connection_.get(), "server_encoding");
  const std::string encoding = told ? told : "UTF8";
  if (encoding == "UTF8" || encoding == "SQL_ASCII") return {};
  return base::bad_argument("--to: expected a database with the encoding UTF8, got " + encoding);
}

// Makes the schema only where it is missing: that takes a right on the whole database.
Result<size_t> Postgres::read_version() {
  auto done = run("SELECT pg_advisory_xact_lock(hashtext('casbook feed @'))");
  if (done) done = run("SELECT to_regnamespace('@')::oid, to_regclass('@.feed')::oid");
  if (!done) return done.error();
  const bool has_schema = number(0) != 0, has_tables = number(1) != 0;
  if (!has_schema) done = run("CREATE SCHEMA @");
  if (has_tables) done = run("SELECT version FROM @.feed FOR UPDATE");
  if (!done) return done.error();
  return has_tables ? static_cast<size_t>(number(0)) : 0;
}

Result<void> Postgres::migrate() {
  const auto version = read_version();
  if (!version) return version.error();
  if (*version > kMigrations.size())
    return base::error_of(
        Code::format_newer,
        "schema " + schema_ + " was written by a later release of casbook. Upgrade this feed");
  for (size_t step = *version; step < kMigrations.size(); ++step)
    if (auto done = run(kMigrations[step]); !done) return done;
  return run("UPDATE @.feed SET version = $1", {std::to_string(kMigrations.size())});
}

Error Postgres::failure() const {
  const std::string message = PQerrorMessage(connection_.get());
  const char* const told = PQresultErrorField(answer_.get(), PG_DIAG_SQLSTATE);
  const std::string_view state = told ? told : "";
  // Wrong data, a broken constraint, a missing table: none of these ends by itself.
  const bool stays = state.starts_with("22") || state.starts_with("23") || state.starts_with("42");
  const Code code = state == "42501" ? Code::no_permission : stays ? Code::damaged : Code::io_error;
  return base::error_of(code, "PostgreSQL: " + message.substr(0, message.find('\n')));
}

Result<void> Postgres::run(std::string_view sql, std::initializer_list<std::string> parameters) {
  std::string text;
  for (const char c : sql)
    if (c == '@')
      text += '"' + schema_ + '"';
    else
      text += c;
  std::vector<const char*> values;
  for (const std::string& parameter : parameters) values.push_back(parameter.c_str());
  answer_.reset(values.empty()
                    ? PQexec(connection_.get(), text.c_str())
                    : PQexecParams(connection_.get(), text.c_str(), static_cast<int>(values.size()),
                                   nullptr, values.data(), nullptr, nullptr, 0));
  const ExecStatusType status = PQresultStatus(answer_.get());
  return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ? Result<void>() : failure();
}

}  // namespace

Result<std::unique_ptr<Target>> make_postgres(const std::string& url, const std::string& schema) {
  if (schema.empty() || schema.size() > 63 ||
      schema.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != schema.npos)
    return base::bad_argument(
        "--schema: expected 1 to 63 lower-case letters, digits or underscores");
  PQconninfoOption* const options = PQconninfoParse(url.c_str(), nullptr);
  if (!options)
    return base::bad_argument(
        "--to: expected postgresql://[USER@][HOST][:PORT]/DATABASE[?KEY=VALUE]");
  PQconninfoFree(options);
  return {std::make_unique<Postgres>(url, schema)};
}

}  // namespace casbook::feed
