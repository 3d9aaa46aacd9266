// How the demo's processes pay: they wait until the answer is on disk, and retry with the same IDs.
#pragma once

#include <chrono>
#include <span>

#include "demo/board.h"

namespace casbook::demo {

constexpr Level kAcknowledgedLevel = Level::durable;
// The timeout of one attempt. It is short, so that a process that only waits for the disk or for
// the daemon keeps its pulse, while one that is blocked in a commit does not.
constexpr std::chrono::milliseconds kAttemptTimeout{250};

// Sends the payments until all have a durable answer, and returns true. It also returns true after
// kPatienceNs, and leaves the last errors in `answers`. Returns false if the run ends first: the
// payments then count as unanswered, and each may or may not be in the book.
// Precondition: there are as many answers as payments.
bool pay_durably(Session& session, std::span<const Payment> payments,
                 std::span<Result<Receipt>> answers, const Board& board, Vitals& vitals);

}  // namespace casbook::demo
