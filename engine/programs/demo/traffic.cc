#include "demo/traffic.h"

#include <algorithm>

#include "workload/random.h"

namespace casbook::demo {

using workload::Random;

namespace {

constexpr uint64_t kCardsOf1000 = 971, kSalariesOf1000 = 20;
constexpr uint64_t kFirstId = 100'000'000'000;  // ids of one length

// Returns 2.00 to 19.99 in two of three cases, and otherwise 20.00 to 199.99. The mean is 44.
Amount card_amount(Random& random) {
  return static_cast<Amount>(random.below32(3) < 2 ? 2'00 + random.below32(18'00)
                                                   : 20'00 + random.below32(180'00));
}

// Takes the smaller of two random indexes, so that the first merchants get most of the payments.
const Merchant& popular(const std::vector<Merchant>& merchants, Random& random) {
  const auto count = static_cast<uint32_t>(merchants.size());
  return merchants[std::min(random.below32(count), random.below32(count))];
}

const Account& any(const std::vector<Account>& accounts, Random& random) {
  return accounts[random.below32(static_cast<uint32_t>(accounts.size()))];
}

}  // namespace

Order Traffic::order(uint64_t number) const {
  Random random(seed_ * 0xd1342543de82ef95 + number);
  const uint64_t kind = random.below32(1000);
  const Account& customer = any(economy_.customers, random);
  if (kind < kCardsOf1000)
    return {number, Purpose::card, customer, popular(economy_.merchants, random).pending,
            card_amount(random)};
  if (kind < kCardsOf1000 + kSalariesOf1000)
    return {number, Purpose::salary, any(economy_.employers, random), customer,
            static_cast<Amount>(1'800'00 + random.below32(1'600'00))};
  return {number, Purpose::refund, popular(economy_.merchants, random).payout, customer,
          card_amount(random)};
}

Payment payment_of(const Order& order) {
  return Payment({ExternalId::of_number(kFirstId + order.number)})
      .debit(order.debit, order.amount)
      .credit(order.credit, order.amount)
      .code(static_cast<uint32_t>(order.purpose))
      .user_data(order.number);
}

client::Transfer transfer_of(const Order& order, const Economy& economy) {
  auto transfer = client::Transfer::payment(std::to_string(kFirstId + order.number), "EUR");
  transfer.debit(economy.ids[order.debit.index], order.amount);
  transfer.credit(economy.ids[order.credit.index], order.amount);
  transfer.code = static_cast<uint32_t>(order.purpose);
  transfer.user_data = {order.number, 0};
  return transfer;
}

}  // namespace casbook::demo
