// The number of the protocol between casbook's own clients and a gateway (../PROTOCOL.md).
#pragma once

#include <cstdint>

namespace casbook::client {

// A gateway serves only the clients that have its number. Raise it when a client begins to need
// something that a gateway with this number lacks, or when a gateway drops or changes something
// that a client with this number uses.
constexpr uint32_t kProtocolNumber = 1;

// Ends each refusal of another number.
constexpr const char* kProtocolUpgradeStep =
    "Upgrade the gateways first, and then rebuild the program or upgrade the command casbook, so "
    "that all are of one release";

}  // namespace casbook::client
