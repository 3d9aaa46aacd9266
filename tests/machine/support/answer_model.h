// Remembers what clients were told, and compares it with the book. Any thread may report to it.
#pragma once

#include <mutex>

#include <casbook/client.h>

#include "machine/support/site.h"

namespace casbook::machine {

// All money of the workload leaves this account, or returns to it.
constexpr const char* kSourceAccount = "bank";

class AnswerModel {
 public:
  explicit AnswerModel(Site& site) : site_(site) {}

  // Maps the present file of each host, so that its durable position can be read after it is gone.
  void watch_books();
  // Fails unless some host has shown the position as durable by now.
  void check_durable(Position position, const std::string& what);

  // `cost` is what the request takes from the available amount of kSourceAccount.
  void add_receipt(const std::string& id, const client::Paid& receipt, Amount cost);
  // The ID must stay unpaid, unless its caller sends it again and reports a receipt.
  void add_refusal(const std::string& id, const Error& refusal);
  // The account must stay frozen.
  void add_freeze(const std::string& account) { frozen_.push_back(account); }

  // Precondition: no request is open, and the book is the leader's.
  void check(const Book& book) const;

 private:
  Position read_durable_position();

  Site& site_;
  std::mutex mutex_;  // guards the next two, because a thread can be preempted in a book
  std::map<const Host*, std::shared_ptr<api::Core>> files_;
  Position durable_;
  std::map<std::string, Position> paid_;
  std::set<std::string> declined_;
  std::vector<std::string> frozen_;
  Amount spent_ = 0;
};

}  // namespace casbook::machine
