// The PostgreSQL target. Each batch is a transaction that first locks the position row, and
// proceeds only if that has the expected position. A second feed, a lost reply to a commit, or a
// server that lost its last commits therefore cannot duplicate or skip a payment.
#include <array>
#include <nlohmann/json.hpp>

#include "base/error.h"
#include "feed/postgres_connection.h"
#include "feed/target.h"

namespace casbook::feed {
namespace {

// The SQL of the feed. '@' stands for the schema's name.

// A schema of version N has had the first N migrations. Append new ones, and never edit old ones.
constexpr std::array kMigrations{
    R"(
  CREATE TABLE @.feed (
    one_row boolean PRIMARY KEY DEFAULT true CHECK (one_row), version int NOT NULL, book_id text,
    position bigint NOT NULL DEFAULT 0, time_ms bigint NOT NULL DEFAULT 0, seen_at timestamptz);
  INSERT INTO @.feed (version) VALUES (0);
  CREATE TABLE @.gaps (
    first_lsn bigint PRIMARY KEY, last_lsn bigint NOT NULL, snapshot_position bigint NOT NULL);
  CREATE TABLE @.accounts (
    id text PRIMARY KEY, ledger text NOT NULL, scale int NOT NULL, min_available numeric,
    max_available numeric, code bigint NOT NULL, user_data text, frozen text NOT NULL,
    closed boolean NOT NULL, opened_at timestamptz NOT NULL, position bigint NOT NULL);
  CREATE TABLE @.balances (
    account text PRIMARY KEY, ledger text NOT NULL, available numeric NOT NULL,
    held numeric NOT NULL, position bigint NOT NULL) WITH (fillfactor = 70);
  CREATE TABLE @.payments (
    position bigint, item int, id text NOT NULL, canonical_id text NOT NULL, kind text NOT NULL,
    related text, booked_at timestamptz NOT NULL, code bigint NOT NULL, user_data text,
    reference text, PRIMARY KEY (position, item));
  CREATE TABLE @.postings (
    position bigint, item int, line int, account text NOT NULL, ledger text NOT NULL,
    amount numeric NOT NULL, PRIMARY KEY (position, item, line));
  CREATE TABLE @.holds (
    position bigint PRIMARY KEY, id text NOT NULL, canonical_id text NOT NULL,
    account text NOT NULL, amount numeric NOT NULL, code bigint NOT NULL,
    placed_at timestamptz NOT NULL, state text NOT NULL, captured numeric NOT NULL,
    ended_position bigint, ended_at timestamptz);
  CREATE INDEX ON @.holds (canonical_id, position);
  CREATE INDEX ON @.payments (canonical_id);
  CREATE INDEX ON @.postings (account, position))",
    R"(
  CREATE VIEW @.statements AS
    SELECT account, booked_at, id, kind, amount, ledger, reference, position, item, line
    FROM @.postings JOIN @.payments USING (position, item))",
    R"(
  ALTER TABLE @.feed ADD COLUMN incarnation text)",
    R"(
  ALTER TABLE @.payments ADD COLUMN made_by text;
  ALTER TABLE @.holds ADD COLUMN made_by text, ADD COLUMN ended_by text;
  CREATE OR REPLACE VIEW @.statements AS
    SELECT account, booked_at, id, kind, amount, ledger, reference, position, item, line, made_by
    FROM @.postings JOIN @.payments USING (position, item))",
    // The holds of a linked list have one position.
    R"(
  ALTER TABLE @.holds DROP CONSTRAINT holds_pkey, ADD PRIMARY KEY (position, canonical_id))",
    R"(
  ALTER TABLE @.payments ADD COLUMN counterparty text;
  CREATE OR REPLACE VIEW @.statements AS
    SELECT account, booked_at, id, kind, amount, ledger, reference, position, item, line, made_by,
      counterparty
    FROM @.postings JOIN @.payments USING (position, item))",
    R"(
  ALTER TABLE @.postings ADD COLUMN remote boolean NOT NULL DEFAULT false;
  CREATE OR REPLACE VIEW @.statements AS
    SELECT account, booked_at, id, kind, amount, ledger, reference, position, item, line, made_by,
      counterparty
    FROM @.postings JOIN @.payments USING (position, item) WHERE NOT remote)"};

// One statement per RowKind, with an array of rows as $1. Payments have no ON CONFLICT, because a
// duplicate is a defect. Other rows may be older than a snapshot, and then change nothing.
//
// Users may add columns, so each statement names the ones that it reads and writes.
constexpr std::array kRowStatements{// The snapshot that follows has each hold that is still open.
                                    R"(
  WITH gap AS (
    INSERT INTO @.gaps (first_lsn, last_lsn, snapshot_position)
    SELECT * FROM json_to_recordset($1) AS sent (
      first_lsn bigint, last_lsn bigint, snapshot_position bigint)
    RETURNING snapshot_position)
  UPDATE @.holds SET state = 'ended' FROM gap
  WHERE state = 'open' AND position <= gap.snapshot_position)",
                                    R"(
  INSERT INTO @.accounts AS kept (
    id, ledger, scale, min_available, max_available, code, user_data, frozen, closed, opened_at,
    position)
  SELECT * FROM json_to_recordset($1) AS sent (
    id text, ledger text, scale int, min_available numeric, max_available numeric, code bigint,
    user_data text, frozen text, closed boolean, opened_at timestamptz, position bigint)
  ON CONFLICT (id) DO UPDATE SET min_available = excluded.min_available,
    max_available = excluded.max_available, code = excluded.code, frozen = excluded.frozen,
    closed = excluded.closed, position = excluded.position
  WHERE kept.position < excluded.position)",
                                    // As jsonb, the rows are parsed only once.
                                    R"(
  WITH heads AS (
    INSERT INTO @.payments (
      position, item, id, canonical_id, kind, related, booked_at, code, user_data, reference,
      made_by, counterparty)
    SELECT * FROM jsonb_to_recordset($1) AS sent (
      position bigint, item int, id text, canonical_id text, kind text, related text,
      booked_at timestamptz, code bigint, user_data text, reference text, made_by text,
      counterparty text))
  INSERT INTO @.postings (position, item, line, account, ledger, amount, remote)
  SELECT position, item, line, account, ledger, amount, remote IS TRUE
  FROM jsonb_to_recordset($1) AS payment (position bigint, item int, postings jsonb),
    jsonb_to_recordset(postings) AS posting (
      line int, account text, ledger text, amount numeric, remote boolean))",
                                    R"(
  INSERT INTO @.holds AS kept (
    position, id, canonical_id, account, amount, code, placed_at, state, captured, ended_position,
    ended_at, made_by)
  SELECT * FROM json_to_recordset($1) AS sent (
    position bigint, id text, canonical_id text, account text, amount numeric, code bigint,
    placed_at timestamptz, state text, captured numeric, ended_position bigint,
    ended_at timestamptz, made_by text)
  ON CONFLICT (position, canonical_id) DO UPDATE SET state = excluded.state,
    amount = excluded.amount, captured = excluded.captured,
    ended_position = excluded.ended_position, ended_at = excluded.ended_at
  WHERE kept.ended_position IS NULL)",
                                    // An id may name another hold, of any account.
                                    R"(
  UPDATE @.holds AS kept SET amount = sent.amount, captured = sent.captured
  FROM (
    SELECT DISTINCT ON (canonical_id, placed) canonical_id, amount, captured, (
      SELECT max(position) FROM @.holds
      WHERE canonical_id = change.canonical_id AND account = change.account
        AND position < changed_position) AS placed
    FROM ROWS FROM (json_to_recordset($1) AS (
        canonical_id text, account text, amount numeric, captured numeric, changed_position bigint))
      WITH ORDINALITY AS change (canonical_id, account, amount, captured, changed_position, line)
    ORDER BY canonical_id, placed, line DESC) AS sent
  WHERE kept.state = 'open' AND kept.canonical_id = sent.canonical_id
    AND kept.position = sent.placed)",
                                    R"(
  UPDATE @.holds AS kept SET state = sent.state, amount = sent.amount, captured = sent.captured,
    ended_position = sent.ended_position, ended_at = sent.ended_at, ended_by = sent.ended_by
  FROM json_to_recordset($1) AS sent (
    canonical_id text, state text, amount numeric, captured numeric, ended_position bigint,
    ended_at timestamptz, ended_by text, account text)
  WHERE kept.state = 'open' AND kept.canonical_id = sent.canonical_id AND kept.position = (
    SELECT max(position) FROM @.holds
    WHERE canonical_id = sent.canonical_id AND account = sent.account
      AND position < sent.ended_position))",
                                    R"(
  INSERT INTO @.balances AS kept (account, ledger, available, held, position)
  SELECT account, sent.ledger, coalesce(sent.available, was.available),
    coalesce(sent.held, was.held), sent.position
  FROM json_to_recordset($1) AS sent (
      account text, ledger text, available numeric, held numeric, position bigint)
    LEFT JOIN @.balances AS was USING (account)
  ON CONFLICT (account) DO UPDATE SET available = excluded.available, held = excluded.held,
    position = excluded.position
  WHERE kept.position < excluded.position)"};

static_assert(kRowStatements.size() == kRowKindNames.size());

class Postgres final : public Target {
 public:
  Postgres(PostgresUrl url, std::string schema, const Settings& settings)
      : schema_(std::move(schema)), connection_(std::move(url), settings) {}

  Result<Cursor> open(const std::string& book_id) override;
  Result<void> begin(Position after) override;
  Result<void> write(RowKind kind, const RowList& rows) override {
    std::string array = rows.as_array();
    // A database in SQL_ASCII takes an invisible character, but refuses its escape.
    if (array.contains("\\u")) array = nlohmann::json::parse(array).dump();
    return run(kRowStatements[static_cast<size_t>(kind)], {std::move(array)});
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
