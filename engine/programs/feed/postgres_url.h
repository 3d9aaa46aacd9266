// Checks a PostgreSQL URL before libpq can quote a part of its password.
//
// If a password contains a '/' or an '@' that is not percent-encoded, libpq takes pieces of it for
// the host, the port or the database, and names those in its errors.
#pragma once

#include <string>

#include <casbook/result.h>

namespace casbook::feed {

constexpr const char* kEncodingAdvice =
    "In a user name, a password or a database name, write / as %2F, @ as %40 and % as %25";

struct PostgresUrl {
  std::string text;
  // The URL is valid, but it could also be read as having a longer password than libpq finds.
  bool is_ambiguous = false;
};

// Precondition: `text` contains "://". Errors: bad_argument, which quotes nothing of the URL.
Result<PostgresUrl> parse_postgres_url(const std::string& text);

}  // namespace casbook::feed
