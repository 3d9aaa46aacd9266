// Remembers who has asked for each lease and who holds it, and compares that with the book. Any
// thread may report to it.
#pragma once

#include "machine/support/lockers.h"

namespace casbook::machine {

class LeaseModel {
 public:
  // Gives the claim its label. Call it before the request is sent.
  void add_claim(Claim& claim, const Locker& locker);
  // Fails if the lease now has too many holders, or if the token is not above the earlier ones.
  void add_holder(const Claim& claim, const HolderPtr& holder);
  // Call it before the holder releases the lease, or before its lease is revoked.
  void remove_holder(const Claim& claim);
  // Returns whether the claim has a holder that believes in its lease.
  bool is_held(const Claim& claim) const;
  // Allows the claim to leave its lease held, because its caller was not promised anything else.
  void excuse(const Claim& claim) { claims_.at(claim.label).is_excused = true; }
  std::string describe(const Claim& claim) const { return describe(claim.label); }

  struct Leftover {
    client::Fence fence;
    std::string claim;  // as describe() returns it
    bool is_excused = false;
  };
  // Returns the grants of the claimed leases that the book still has, unless they have expired.
  std::vector<Leftover> find_leftovers(const Book& book) const;

 private:
  struct ClaimState {
    const Locker* locker = nullptr;  // It is valid while there is a holder.
    std::string locker_name;
    uint64_t deaths = 0;    // of the locker, at the request
    Position token_before;  // the highest that was returned before the request
    HolderPtr holder{};
    bool is_excused = false;
  };
  struct LeaseHistory {
    Position token_max;
    std::set<Position> tokens;
    std::set<std::string> holders;  // their labels
  };

  bool is_held(const std::string& label) const;
  std::string describe(const std::string& label) const;
  void check_exclusion(const Claim& claim);

  std::map<std::string, ClaimState> claims_;  // by label
  std::map<std::string, LeaseHistory> leases_;
};

}  // namespace casbook::machine
