// Compares what the two groups of each payment across groups have recorded of it.
#include "protocol/audit.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "protocol/reconciliation.h"

namespace casbook::sharding {

namespace {

constexpr size_t kNamedDifferencesMax = 20;

// Groups may spell an ID differently, and only the source knows the state of a hold.
uint64_t hash_payment(const Credit& credit) {
  uint64_t hash = credit.content;
  const auto add_text = [&](std::string_view text) {
    hash = base::hash_bytes(text.data(), text.size(), hash);
  };
  const auto add_numbers = [&](auto... numbers) {
    const uint64_t words[] = {static_cast<uint64_t>(numbers)...};
    hash = base::hash_bytes(words, sizeof words, hash);
  };
  add_text(credit.id.canonical().text());
  add_text(credit.terms().related.value.canonical().text());
  add_text(credit.reference);
  if (credit.is_whole()) add_text(credit.user);
  add_numbers(credit.kind(), credit.keeps_hold, credit.code, credit.user_data[0],
              credit.user_data[1]);
  for (const CreditLine& line : credit.list_lines()) {
    add_text(line.account.canonical().text());
    add_text(line.ledger);
    add_numbers(line.scale, line.side, line.amount, line.is_of_target);
  }
  return hash;
}

class BookingComparer {
 public:
  explicit BookingComparer(const DeploymentAudit& audit) : audit_(audit) {
    for (const auto& [group, report] : audit.transits)
      for (const CrossingLine& open : report.open) open_.emplace(group, open.attempt);
  }

  void take(uint32_t group, const Bookings& page) {
    first_read_.emplace(group, page.first_lsn == 1 ? 0 : page.first_position);
    for (const Booking& booking : page.bookings) {
      const Credit& credit = booking.credit;
      if (booking.peer == 0) {
        unnamed_.emplace(group, credit.id.text());
        continue;
      }
      const Route route =
          booking.is_credit ? Route{booking.peer, group} : Route{group, booking.peer};
      if (booking.is_credit) first_decided_.emplace(route, credit.attempt);
      Pair& pair = pairs_[{route, credit.attempt}];
      pair.id = credit.id.text();
      Print& print = booking.is_credit ? pair.target : pair.source;
      print = {print.count + 1, hash_payment(credit.make_booking()),
               credit.is_whole() ? hash_payment(credit) : 0};
    }
  }

  BookingComparison finish() const {
    BookingComparison comparison;
    uint64_t differences = 0;
    for (const auto& [key, pair] : pairs_) {
      const bool has_both = pair.source.count != 0 && pair.target.count != 0;
      if (!has_both && !must_have_both(key.first, key.second, pair)) continue;
      ++comparison.payments;
      const std::string difference = describe_difference(key.first, pair);
      if (!difference.empty() && ++differences <= kNamedDifferencesMax)
        comparison.problems.push_back("payment " + base::quoted(pair.id) + difference);
    }
    if (differences > kNamedDifferencesMax)
      comparison.problems.push_back(std::to_string(differences - kNamedDifferencesMax) +
                                    " more payments differ between their groups");
    return comparison;
  }

 private:
  using Route = std::pair<uint32_t, uint32_t>;  // the source and the target
  struct Print {
    uint32_t count = 0;
    uint64_t of_booking = 0;
    uint64_t of_whole = 0;  // 0 for a half record
  };
  struct Pair {
    std::string id;
    Print source, target;
  };

  bool must_have_both(const Route& route, uint64_t attempt, const Pair& pair) const {
    const auto [source, target] = route;
    if (!first_read_.contains(source) || !first_read_.contains(target) ||
        attempt > audit_.transits.at(source).position || open_.contains({source, attempt}))
      return false;
    // Half records may have a repaired payment under two attempts, if it was redirected.
    if (pair.source.of_whole == 0 && pair.target.of_whole == 0) return false;
    if (pair.source.count == 0)
      return attempt >= first_read_.at(source) && !unnamed_.contains({source, pair.id});
    const auto first = first_decided_.find(route);
    const bool is_read =
        first_read_.at(target) == 0 || (first != first_decided_.end() && attempt > first->second);
    return is_read && !unnamed_.contains({target, pair.id});
  }

  static std::string describe_difference(const Route& route, const Pair& pair) {
    const std::string source = "group " + std::to_string(route.first);
    const std::string target = "group " + std::to_string(route.second);
    if (pair.source.count == 0) return " is booked in " + target + ", but not in " + source;
    if (pair.target.count == 0) return " is booked in " + source + ", but not in " + target;
    if (pair.source.count > 1) return " is booked more than once in " + source;
    if (pair.target.count > 1) return " is booked more than once in " + target;
    const bool are_whole = pair.source.of_whole != 0 && pair.target.of_whole != 0;
    const bool are_equal = are_whole ? pair.source.of_whole == pair.target.of_whole
                                     : pair.source.of_booking == pair.target.of_booking;
    return are_equal ? "" : " is recorded differently in " + source + " and " + target;
  }

  const DeploymentAudit& audit_;
  std::set<std::pair<uint32_t, uint64_t>> open_;
  std::map<uint32_t, uint64_t> first_read_;  // positions by group; 0 for a whole history
  std::map<Route, uint64_t> first_decided_;
  std::set<std::pair<uint32_t, std::string>> unnamed_;  // by group: records without a peer
  std::map<std::pair<Route, uint64_t>, Pair> pairs_;
};

}  // namespace

Result<BookingComparison> compare_bookings(Link& link, uint64_t cluster,
                                           const DeploymentAudit& audit, uint64_t records_max,
                                           std::chrono::milliseconds timeout) {
  CASBOOK_ASSERT(records_max != 0);
  BookingComparer comparer(audit);
  for (const auto& [group, report] : audit.transits) {
    const uint64_t last_lsn = Position{report.position}.lsn();
    ListBookings request{.first_lsn = last_lsn - std::min(last_lsn, records_max) + 1,
                         .is_of_any_peer = true};
    while (request.first_lsn != 0) {
      const auto page = link.ask(cluster, group, request, timeout);
      if (!page) return page.error();
      if (page->first_lsn == 0) break;
      if (request.last_lsn != 0 && page->first_lsn != request.first_lsn)
        return base::error_of(Code::past_missing, "history was deleted while the audit read it");
      comparer.take(group, *page);
      request.first_lsn = page->next_lsn;
      request.last_lsn = page->last_lsn;
    }
  }
  return comparer.finish();
}

}  // namespace casbook::sharding
