// What every PostgreSQL among the peers is made of.
#pragma once

#include <string>
#include <vector>

#include <libpq-fe.h>

namespace casbook::bench {

// The whole payment in the server, the id unique.
constexpr const char* kPayFunction = R"(
  CREATE FUNCTION pay(payment_id bigint, payer bigint, payee bigint, sum bigint) RETURNS int AS $$
  BEGIN
    INSERT INTO payment VALUES (payment_id, payer, payee, sum);
    PERFORM 1 FROM account WHERE id IN (payer, payee) ORDER BY id FOR UPDATE;
    UPDATE account SET balance = balance - sum WHERE id = payer AND balance >= sum;
    IF NOT FOUND THEN RAISE EXCEPTION 'refused' USING ERRCODE = 'P0001'; END IF;
    UPDATE account SET balance = balance + sum WHERE id = payee;
    RETURN 1;
  END $$ LANGUAGE plpgsql)";

class Connection {
 public:
  explicit Connection(const std::string& target) : handle_(PQconnectdb(target.c_str())) {
    PQsetNoticeProcessor(
        handle_, [](void*, const char*) {}, nullptr);
  }
  ~Connection() { PQfinish(handle_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  bool is_open() const { return PQstatus(handle_) == CONNECTION_OK; }
  bool run(const std::string& sql) {
    PGresult* result = PQexec(handle_, sql.c_str());
    const auto status = PQresultStatus(result);
    PQclear(result);
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
  }
  // Of the first row; empty: none.
  std::string value(const char* sql) {
    PGresult* result = PQexec(handle_, sql);
    const std::string text = PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "";
    PQclear(result);
    return text;
  }
  bool prepare(const char* name, const char* sql) {
    PGresult* result = PQprepare(handle_, name, sql, 0, nullptr);
    const auto status = PQresultStatus(result);
    PQclear(result);
    return status == PGRES_COMMAND_OK;
  }
  // The caller clears it.
  PGresult* run_prepared(const char* name, const std::vector<std::string>& values) {
    const char* texts[8];
    for (size_t i = 0; i < values.size(); ++i) texts[i] = values[i].c_str();
    return PQexecPrepared(handle_, name, static_cast<int>(values.size()), texts, nullptr, nullptr,
                          0);
  }
  std::string message() const { return PQerrorMessage(handle_); }

 private:
  PGconn* handle_;
};

}  // namespace casbook::bench
