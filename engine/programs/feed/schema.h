// The SQL of the feed. '@' stands for the schema's name.
#pragma once

#include <array>

namespace casbook::feed {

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
                                    R"(
  WITH heads AS (
    INSERT INTO @.payments (
      position, item, id, canonical_id, kind, related, booked_at, code, user_data, reference,
      made_by, counterparty)
    SELECT * FROM json_to_recordset($1) AS sent (
      position bigint, item int, id text, canonical_id text, kind text, related text,
      booked_at timestamptz, code bigint, user_data text, reference text, made_by text,
      counterparty text))
  INSERT INTO @.postings (position, item, line, account, ledger, amount, remote)
  SELECT position, item, line, account, ledger, amount, remote IS TRUE
  FROM json_to_recordset($1) AS payment (position bigint, item int, postings json),
    json_to_recordset(postings) AS posting (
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

}  // namespace casbook::feed
