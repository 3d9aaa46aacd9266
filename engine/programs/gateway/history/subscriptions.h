// The sleeping requests of CASBOOK.FOLLOW. One job reads each new record for all of them, and only
// those whose accounts it names are woken. They then read their payments themselves.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "gateway/commands/client.h"
#include "gateway/history/payment_scan.h"

namespace casbook::gateway {

struct Subscription {
  Client& client;
  PaymentFilter filter;
  uint64_t scans_before = 0;  // These may have begun after its cursor.
  bool is_woken = false;
};

class Subscriptions {
 public:
  explicit Subscriptions(JobQueue& jobs) : jobs_(jobs) {}

  // The subscription ends when it is destroyed, which must happen before this object is.
  // Precondition: Client::followed_to is a settled position of the present file.
  std::shared_ptr<Subscription> add(Client& client, PaymentFilter filter);
  bool is_empty() const { return all_.empty(); }
  // Moves Client::followed_to past the records that have nothing for the subscriber.
  void advance_cursor(const Subscription& subscription) const;
  // Must be called when the file or the users change.
  void wake_all();

  // Starts to read the new records, unless a scan is running.
  void start_scan(const std::shared_ptr<api::Core>& core);
  // Wakes those that a finished scan concerns. Returns whether that scan left records unread.
  bool finish_scan();

 private:
  void wake(Subscription& subscription) const;
  void wake_concerned(const PaidAccounts& paid);

  JobQueue& jobs_;
  std::set<Subscription*> all_;
  std::unordered_map<std::string, std::set<Subscription*>> by_account_;
  std::map<std::shared_ptr<const User>, std::set<Subscription*>> by_user_;  // without ACCOUNT
  std::shared_ptr<Job> scan_;
  uint64_t finished_scans_ = 0;
  std::optional<Position> scanned_to_;     // by the last finished scan
  std::optional<Position> oldest_cursor_;  // of those that were added since the last scan began
};

}  // namespace casbook::gateway
