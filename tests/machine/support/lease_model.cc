#include "machine/support/lease_model.h"

#include <casbook/book.h>

#include "machine/support/simulation.h"

namespace casbook::machine {

namespace {

constexpr std::string_view kLabelPrefix = "claim-";

// The client and the gateway add their own text around a label.
std::string find_label(const std::string& value) {
  const size_t begin = value.find(kLabelPrefix);
  if (begin == std::string::npos) return {};
  const size_t end = value.find_first_not_of("0123456789", begin + kLabelPrefix.size());
  return value.substr(begin, end - begin);
}

}  // namespace

void LeaseModel::add_claim(Claim& claim, const Locker& locker) {
  claim.label = std::string(kLabelPrefix) + std::to_string(claims_.size() + 1);
  claims_[claim.label] = {.locker = &locker,
                          .locker_name = locker.name(),
                          .deaths = locker.count_deaths(),
                          .token_before = leases_[claim.lease].token_max};
}

void LeaseModel::add_holder(const Claim& claim, const HolderPtr& holder) {
  ClaimState& state = claims_.at(claim.label);
  LeaseHistory& lease = leases_.at(claim.lease);
  const Position token = holder->token();
  const Position earlier_max = std::exchange(lease.token_max, std::max(lease.token_max, token));
  require(lease.tokens.insert(token).second, describe(claim) + " has the token of another grant");
  require(token > state.token_before, describe(claim) + " has a token below an earlier one");
  state.holder = holder;
  lease.holders.insert(claim.label);
  check_exclusion(claim);
  // A slow reply can bring an old token, but its holder must then know that its time is over.
  require(claim.permits != 1 || token > earlier_max || !is_held(claim),
          describe(claim) + " believes in a lease that has been granted again");
}

// Other threads can run while a holder is asked. But a belief never returns once it has ended, so
// all that still believe did so together when this function began.
void LeaseModel::check_exclusion(const Claim& claim) {
  const std::set<std::string> holders = leases_.at(claim.lease).holders;
  uint32_t count = 0;
  std::string believers;
  for (const std::string& label : holders) {
    if (!is_held(label)) continue;
    ++count;
    believers += ", " + describe(label);
  }
  require(count <= claim.permits, claim.lease + " has too many holders" + believers);
  if (count > 1) note("lease shared");
}

void LeaseModel::remove_holder(const Claim& claim) {
  leases_.at(claim.lease).holders.erase(claim.label);
  claims_.at(claim.label).holder.reset();
}

bool LeaseModel::is_held(const Claim& claim) const { return is_held(claim.label); }

bool LeaseModel::is_held(const std::string& label) const {
  const ClaimState& state = claims_.at(label);
  const HolderPtr holder = state.holder;
  return holder && holder->believes() && state.holder &&
         state.deaths == state.locker->count_deaths();
}

std::string LeaseModel::describe(const std::string& label) const {
  return label + " by " + claims_.at(label).locker_name;
}

std::vector<LeaseModel::Leftover> LeaseModel::find_leftovers(const Book& book) const {
  std::vector<Leftover> leftovers;
  for (const LeaseInfo& info : book.leases()) {
    if (!leases_.contains(info.name) || info.remaining.count() <= 0 || !info.owner_alive) continue;
    const std::string label = find_label(info.value);
    require(claims_.contains(label), info.name + " has an unknown holder: " + info.value);
    leftovers.push_back(
        {{info.name, info.lease.token}, describe(label), claims_.at(label).is_excused});
  }
  return leftovers;
}

}  // namespace casbook::machine
