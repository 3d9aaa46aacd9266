#include "gateway/history/subscriptions.h"

#include <algorithm>

#include "history/timeline.h"

namespace casbook::gateway {

namespace {

template <class Index>
void remove_subscription(Index& index, const typename Index::key_type& key, Subscription* ended) {
  const auto entry = index.find(key);
  if (entry == index.end()) return;
  entry->second.erase(ended);
  if (entry->second.empty()) index.erase(entry);
}

}  // namespace

std::shared_ptr<Subscription> Subscriptions::add(Client& client, PaymentFilter filter) {
  CASBOOK_ASSERT(client.followed_to);
  if (is_empty()) wake_all();  // This forgets the cursors of earlier subscribers.
  const Position cursor = client.followed_to.value_or(Position{});
  oldest_cursor_ = std::min(cursor, oldest_cursor_.value_or(cursor));
  auto* const added =
      new Subscription{client, std::move(filter), finished_scans_ + (scan_ ? 1 : 0)};
  all_.insert(added);
  if (added->filter.accounts.empty()) by_user_[added->filter.user].insert(added);
  for (const AccountId& id : added->filter.accounts) by_account_[key_of_account(id)].insert(added);
  const auto end = [this](Subscription* ended) {
    all_.erase(ended);
    remove_subscription(by_user_, ended->filter.user, ended);
    for (const AccountId& id : ended->filter.accounts)
      remove_subscription(by_account_, key_of_account(id), ended);
    delete ended;
  };
  return {added, end};
}

void Subscriptions::advance_cursor(const Subscription& subscription) const {
  if (subscription.is_woken || finished_scans_ <= subscription.scans_before) return;
  subscription.client.followed_to = std::max(subscription.client.followed_to, scanned_to_);
}

void Subscriptions::wake(Subscription& subscription) const {
  advance_cursor(subscription);
  subscription.is_woken = true;
  subscription.client.wake();
}

void Subscriptions::wake_all() {
  for (Subscription* subscription : all_) wake(*subscription);
  scan_.reset();
  scanned_to_.reset();
  oldest_cursor_.reset();
}

void Subscriptions::start_scan(const std::shared_ptr<api::Core>& core) {
  if (scan_ || is_empty()) return;
  const Position end = history::find_history_end(core->store);
  const Position after = std::min(scanned_to_.value_or(end), oldest_cursor_.value_or(end));
  if (after.lsn() >= end.lsn()) return;
  oldest_cursor_.reset();
  UserList users;
  for (const auto& [user, subscriptions] : by_user_) users.push_back(user);
  const auto scan = [core, users = std::move(users), after, end] {
    return find_paid_accounts(*core, users, after, end.lsn());
  };
  scan_ = std::make_shared<Job>(Job{{}, scan});
  jobs_.add(scan_);
}

bool Subscriptions::finish_scan() {
  if (!scan_ || !scan_->is_done) return false;
  const std::shared_ptr<Job> scan = std::exchange(scan_, {});
  const auto& paid = std::any_cast<const std::optional<PaidAccounts>&>(scan->result);
  if (!paid) {
    wake_all();
    return false;
  }
  wake_concerned(*paid);  // first, so that their cursors stay before these records
  ++finished_scans_;
  scanned_to_ = paid->last;
  return paid->has_more;
}

void Subscriptions::wake_concerned(const PaidAccounts& paid) {
  const auto wake_under = [this](const auto& index, const auto& key) {
    if (const auto entry = index.find(key); entry != index.end())
      for (Subscription* subscription : entry->second) wake(*subscription);
  };
  for (const auto& user : paid.readers) wake_under(by_user_, user);
  for (const std::string& key : paid.keys) wake_under(by_account_, key);
}

}  // namespace casbook::gateway
