// Issues the certificates that `casbook init` and `casbook gateway --issue-certificate` write.
// Each function returns PEM text: a new private key, followed by its certificate.
#pragma once

#include <span>
#include <string>

#include <casbook/result.h>

namespace casbook::gateway {

// Creates an authority that lasts twenty years. Errors: io_error.
Result<std::string> issue_authority();

// Creates a gateway's certificate for these host names and IP addresses, and for loopback. It lasts
// five years, or until its authority ends. Errors: bad_argument, no_permission, io_error.
Result<std::string> issue_host_certificate(const std::string& authority_file,
                                           const std::string& authority_key_file,
                                           std::span<const std::string> hosts);

}  // namespace casbook::gateway
