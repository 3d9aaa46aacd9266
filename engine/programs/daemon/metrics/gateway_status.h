// The files through which the gateways of a book report their figures to its daemon:
// DIRECTORY/.casbook-gateway-N.BOOK, where N is the first number that no running gateway uses.
//
//   casbook-status 1       the format; bump the number when a line changes its meaning
//   127.0.0.1:7379         the name that tells this gateway from the others
//   connected_clients:3    any number of fields, as in the reply to the Redis command INFO
//
// The file holds this text twice, each time followed by a zero byte. A reader that races with the
// writer sees two different texts and reads again. The writer holds a lock on the first byte, and
// a file without that lock is ignored.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "arena/os_file.h"

namespace casbook::daemon {

constexpr uint32_t kStatusFilesMax = 16;  // for one book; further gateways are not shown

// A gateway with TLS adds a pair of fields for the first to expire of each kind that it has loaded.
struct ExpiryFields {
  const char* end;  // in seconds since 1970
  const char* lifetime;
};
constexpr ExpiryFields kCertificateFields{"certificate_end_s", "certificate_lifetime_s"};
constexpr ExpiryFields kAuthorityFields{"authority_end_s", "authority_lifetime_s"};
constexpr ExpiryFields kRevocationListFields{"revocation_list_end_s", "revocation_list_lifetime_s"};
// This field is 1 while a TCP client needs neither a password nor a certificate.
constexpr const char* kOpenTcpField = "tcp_without_login";

// Not thread-safe.
class GatewayStatusFile {
 public:
  GatewayStatusFile(std::string directory, std::string book);
  ~GatewayStatusFile();
  GatewayStatusFile(const GatewayStatusFile&) = delete;
  GatewayStatusFile& operator=(const GatewayStatusFile&) = delete;

  // Replaces the status, and creates the file if it is missing. It does nothing if the file cannot
  // be written, because the gateway works without it.
  void write(std::string_view name, std::string_view fields);

 private:
  bool has_name() const;
  bool try_create();

  const std::string directory_, book_;
  std::string path_;
  arena::OsFile file_;
};

struct GatewayStatus {
  std::string name;  // unique among the gateways that one call returns
  std::map<std::string, uint64_t, std::less<>> numbers;  // the fields that have a numeric value
  std::string path{};                                    // of the file, which the gateway has open

  // Returns 0 for a field that the gateway does not report.
  uint64_t get(std::string_view field) const;
};

// Returns the status of each running gateway. It skips files that are malformed, or whose owner
// may not write the book.
std::vector<GatewayStatus> read_gateway_statuses(const std::string& directory,
                                                 const std::string& book);

// Removes the files that killed gateways have left. A running gateway removes its own when it ends.
void remove_stale_gateway_statuses(const std::string& directory, const std::string& book);

}  // namespace casbook::daemon
