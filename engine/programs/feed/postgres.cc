// The PostgreSQL target. Each batch is a transaction that first locks the position row, and
// proceeds only if that has the expected position. A second feed, a lost reply to a commit, or a
// server that lost its last commits therefore cannot duplicate or skip a payment.
#include "base/error.h"
#include "feed/postgres_connection.h"
#include "feed/schema.h"
#include "feed/target.h"

namespace casbook::feed {

namespace {

static_assert(kRowStatements.size() == kRowKindNames.size());

class Postgres final : public Target {
 public:
  Postgres(PostgresUrl url, std::string schema, const Settings& settings)
      : schema_(std::move(schema)), connection_(std::move(url), settings) {}

  Result<Cursor> open(const std::string& book_id) override;
  Result<void> begin(Position after) override;
  Result<void> write(RowKind kind, const Json& rows) override {
    return run(kRowStatements[static_cast<size_t>(kind)], {rows.dump()});
  }
  Result<void> commit(const Cursor& cursor) override;
  Result<std::optional<Activity>> read_activity() override;

 private:
  Result<size_t> read_version();
  Result<void> migrate();
  // Replaces each '@' in `sql` with the schema's name.
  Result<void> run(std::string_view sql, std::initializer_list<std::string> parameters = {});

  const std::string schema_;
  std::string book_id_;
  std::string incarnation_;  // as the table has it; empty for NULL
  PostgresConnection connection_;
};

Result<Cursor> Postgres::open(const std::string& book_id) {
  book_id_ = book_id;
  auto done = connection_.connect();
  if (done) done = connection_.begin();
  if (done) done = migrate();
  if (done)
    done =
        run("UPDATE @.feed SET book_id = $1 WHERE coalesce(book_id, $1) = $1 "
            "RETURNING position, time_ms, incarnation",
            {book_id});
  if (!done) return done.error();
  if (!connection_.has_row())
    return base::error_of(
        Code::foreign_journal,
        "schema " + schema_ +
            " holds the data of another book. Choose a different schema with --schema");
  incarnation_ = connection_.text(2);
  const Cursor cursor{.position = {static_cast<uint64_t>(connection_.number(0))},
                      .time_ms = connection_.number(1),
                      .history = cli::FeedHistory::parse(incarnation_)};
  done = run("COMMIT");
  return done ? Result(cursor) : done.error();
}

Result<void> Postgres::begin(Position after) {
  auto done = connection_.begin();
  if (done)
    done = run(
        "SELECT FROM @.feed WHERE position = $1 AND book_id = $2 AND version = $3 "
        "AND coalesce(incarnation, '') = $4 FOR UPDATE",
        {std::to_string(after.value), book_id_, std::to_string(kMigrations.size()), incarnation_});
  if (!done || connection_.has_row()) return done;
  done = run("ROLLBACK");
  return done ? Result<void>(kOvertaken) : done;
}

Result<void> Postgres::commit(const Cursor& cursor) {
  incarnation_ = cursor.history.text();
  auto noted =
      run("UPDATE @.feed SET position = $1, time_ms = $2, incarnation = $3, seen_at = now()",
          {std::to_string(cursor.position.value), std::to_string(cursor.time_ms), incarnation_});
  if (!noted) return noted;
  return run("COMMIT");
}

Result<std::optional<Activity>> Postgres::read_activity() {
  auto done = connection_.connect();  // discards an unfinished batch, which COMMIT must not store
  if (done) done = connection_.begin();
  if (done)
    done = run("SELECT position, seen_at FROM @.feed WHERE book_id = $1 AND version = $2",
               {book_id_, std::to_string(kMigrations.size())});
  if (!done) return done.error();
  std::optional<Activity> activity;
  if (connection_.has_row())
    activity = {.position = {static_cast<uint64_t>(connection_.number(0))},
                .heartbeat = connection_.text(1)};
  done = run("COMMIT");
  return done ? Result(activity) : done.error();
}

// Creates the schema only if it is missing, because that needs a privilege on the whole database.
Result<size_t> Postgres::read_version() {
  auto done = run("SELECT pg_advisory_xact_lock(hashtext('casbook feed @'))");
  if (done) done = run("SELECT to_regnamespace('@')::oid, to_regclass('@.feed')::oid");
  if (!done) return done.error();
  const bool has_schema = connection_.number(0) != 0, has_tables = connection_.number(1) != 0;
  if (!has_schema) done = run("CREATE SCHEMA @");
  if (has_tables) done = run("SELECT version FROM @.feed FOR UPDATE");
  if (!done) return done.error();
  return has_tables ? static_cast<size_t>(connection_.number(0)) : 0;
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

Result<void> Postgres::run(std::string_view sql, std::initializer_list<std::string> parameters) {
  std::string text;
  for (const char c : sql)
    if (c == '@')
      text += '"' + schema_ + '"';
    else
      text += c;
  return connection_.run(text, parameters);
}

}  // namespace

Result<std::unique_ptr<Target>> make_postgres(const std::string& url, const std::string& schema,
                                              const Settings& settings) {
  if (schema.empty() || schema.size() > 63 ||
      schema.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != schema.npos)
    return base::bad_argument(
        "--schema: expected 1 to 63 lower-case letters, digits or underscores");
  const auto parsed = parse_postgres_url(url);
  if (!parsed) return parsed.error();
  return {std::make_unique<Postgres>(*parsed, schema, settings)};
}

}  // namespace casbook::feed
