// What the demo claims, checked when all processes have ended: each claim by what the processes
// were answered, against what the book says.
#pragma once

#include <string>
#include <vector>

#include "demo/incidents.h"

namespace casbook::demo {

struct Claim {
  std::string text;
  bool holds = false;
  std::string evidence;  // figures, or what is wrong
};

struct CardAnswer {
  PaymentId id;
  Answer answer;
};

// How the run itself went.
struct Course {
  IncidentCounts incidents;
  int64_t run_ns = 0;
  bool all_ended = false;  // by themselves, when told to
  std::vector<std::string> failures;
  int64_t silence_ns = 0;
  std::string silent_name;
  std::vector<CardAnswer> card_answers;
  Claim audit;  // of the book before it was deleted, when its ring still had the latest records
  int64_t rebuild_ns = 0;  // from the loss of shared memory until the book was served again
};

// Audits the book as it is now.
Claim audit_claim(const Book& book);

// `book` is the one that the daemon has rebuilt from the journal.
// Every claim, in the order in which it is shown. Cost: one look-up for each payment answered.
std::vector<Claim> judge(const Setting& setting, const Book& book, const Course& course);

}  // namespace casbook::demo
