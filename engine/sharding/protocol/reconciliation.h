// Makes a restored book agree with the other groups again, by their records of the payments that
// they have exchanged with it. ../PROTOCOL.md says why it books nothing twice.
#pragma once

#include "protocol/audit.h"
#include "protocol/messages.h"

namespace casbook::sharding {

// The bookings of payments across groups, as the groups' records have them. After one group has
// lost data, the other groups' bookings say what it lacks.

// Returns the booking that a record has executed, if it is one that `request` asks for.
std::optional<Booking> read_booking(const api::Core& core, const log::Record& record,
                                    const ListBookings& request);

// Returns whether the booking tells all that the other group has booked. A debit always does. A
// credit with a half record does only if the content hash proves a plain payment from its payer to
// its payee.
bool determines_other_booking(const Booking& booking);

// Asks a group for all pages of a list.
Result<Bookings> ask_for_bookings(Link& link, uint64_t cluster, uint32_t group,
                                  ListBookings request, std::chrono::milliseconds timeout);

// A clock may be wrong by so much without hiding a record from a search by time.
constexpr int64_t kClockMarginMs = 3'600'000;

struct Repair {
  enum class Kind { debit, credit, capture, release };

  Kind kind = Kind::debit;
  uint32_t group = 0;  // in which it is booked
  uint32_t peer = 0;
  Booking booking{};    // the peer's, unless it is a release
  CrossingLine open{};  // of a capture or a release
};

struct RepairPlan {
  std::vector<Repair> repairs;
  std::vector<Repair> unbooked;   // lost debits of payments that are known only in part
  std::set<uint32_t> incomplete;  // the groups whose history has a gap in the time that matters
};

// Precondition of both: `audit` was taken with the restored books in place of their groups. Before
// the repairs are made, the books that they replace must have been fenced.
Result<RepairPlan> plan_repairs(Link& link, uint64_t cluster, const DeploymentAudit& audit,
                                const std::set<uint32_t>& restored,
                                std::chrono::milliseconds timeout);
Result<void> make_repairs(Link& link, uint64_t cluster, const DeploymentAudit& audit,
                          std::span<const Repair> repairs, std::chrono::milliseconds timeout);

}  // namespace casbook::sharding
