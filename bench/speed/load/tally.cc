#include "speed/load/tally.h"

#include <sstream>
#include <stdexcept>

#include "base/assert.h"

namespace casbook::load {
namespace {

int64_t count_merchant_cents(const Request& request) {
  if (request.kind == Kind::pay && request.from == kFirstMerchant) return -request.cents;
  if (request.to != kFirstMerchant || request.is_repeat) return 0;
  if (request.kind == Kind::refund) return kFeeCents - request.cents;
  if (has_fee(request.kind)) return request.cents - kFeeCents;
  return request.kind == Kind::pay ? request.cents : 0;
}

[[noreturn]] void reject_answer(const Request& request, const Answer& answer) {
  constexpr const char* kKinds[] = {"payment", "payment with a fee", "hold",   "capture", "refund",
                                    "lookup",  "statement",          "balance"};
  constexpr const char* kStatuses[] = {"done", "replayed", "refused"};
  std::ostringstream text;
  text << "a " << (request.is_repeat ? "repeated " : "") << kKinds[static_cast<int>(request.kind)]
       << " of account " << request.from
       << " got the wrong answer: " << kStatuses[static_cast<int>(answer.status)]
       << ", with the value " << answer.value;
  throw std::runtime_error(text.str());
}

}  // namespace

bool is_right_answer(const Request& request, const Answer& answer) {
  CASBOOK_ASSERT(answer.status != Status::failed);
  if (request.from == kEmptyAccount) return answer.status == Status::refused;
  if (request.is_repeat) return answer.status == Status::replayed;
  if (request.kind == Kind::lookup && answer.value != request.cents) return false;
  if (request.kind == Kind::statement && answer.value != kStatementLines) return false;
  return answer.status == Status::done || (answer.status == Status::replayed && request.has_failed);
}

void give_up(const ErrorCounts& errors) {
  std::string text = "requests keep failing:";
  for (const auto& [code, count] : errors) text.append(" ").append(code);
  throw std::runtime_error(text);
}

void Tally::count(const Request& request, Answer answer, int64_t answered_ns, bool target_retries) {
  if (target_retries && answer.status == Status::replayed && !request.is_repeat) {
    ++errors["a doubt within the client"];
    answer.status = Status::done;
  }
  if (!is_right_answer(request, answer)) reject_answer(request, answer);
  latencies.record(answered_ns - request.due_ns);
  merchant_cents += count_merchant_cents(request);
}

void Tally::add(const ErrorCounts& more) {
  for (const auto& [code, number] : more) errors[code] += number;
}

void Tally::add(const Tally& other) {
  latencies.add(other.latencies);
  merchant_cents += other.merchant_cents;
  add(other.errors);
}

}  // namespace casbook::load
