// Fuzzes forwarded calls and their answers with damaged bytes. The leader must run or refuse each
// call and keep its book consistent, and the caller must read each answer within its bounds.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "api/forward/run_call.h"
#include "service/execute/transfers.h"
#include "support/child_process.h"
#include "support/cluster_book.h"
#include "support/random.h"
#include "support/run_settings.h"
#include "support/sample_calls.h"

namespace casbook::forwarded_calls_test {
namespace {

using namespace test_support;
using api::Bytes;

// Returns a vector without spare capacity, so that a sanitizer sees a read past its end.
Bytes spoil(Bytes bytes, test::Random& random) {
  for (uint64_t changes = random.below(3); changes > 0 && !bytes.empty(); --changes) {
    const auto place = bytes.begin() + static_cast<ptrdiff_t>(random.below(bytes.size()));
    const uint64_t kind = random.below(8);
    if (kind == 0)
      bytes.erase(place);
    else if (kind <= 2)  // This makes the number that begins here large.
      bytes.insert(place, 1 + random.below(9), std::byte{0xff});
    else if (kind == 3)
      *place = std::byte{0};
    else if (kind == 4)
      *place = static_cast<std::byte>(random.next());
    else
      *place ^= static_cast<std::byte>(1 << random.below(8));
  }
  return {bytes.begin(), bytes.end()};
}

Code read_answer(const api::AnyCall& call, const Bytes& answer) {
  return std::visit(
      [&]<class Call>(const Call&) {
        return code_of(api::decode_answer<typename Call::Answer>(answer));
      },
      call);
}

struct Counts {
  uint64_t malformed = 0, succeeded = 0, refused = 0, unreadable = 0;
};

void run_spoiled_calls(uint64_t seed, Counts& counts) {
  test::Random random(seed);
  CreateOptions options = small_options();
  options.records = 4096;
  SmallBook small(options);
  const SampleHandles handles{
      .payer = small.open_with("payer", 1'000'000),
      .payee = small.open("payee"),
      .spare = small.open("spare"),
      .lease = must(small.session.try_acquire("one", {.ttl = std::chrono::hours(1)})).lease};
  const std::vector<Bytes> samples = encode_sample_calls(handles);
  announce_leading(BookAccess::core_of(small.book)->store, 1);
  Book pinned = BookAccess::pin(BookAccess::core_of(small.book));
  Session session = must(pinned.open_session(Level::memory));
  const auto executor = service::make_batch_executor(BookAccess::core_of(small.book));
  for (int i = 0; i < 400; ++i) {
    const auto call = api::decode_call(spoil(samples[random.below(samples.size())], random));
    counts.malformed += !call;
    if (!call) continue;
    const base::CallHead head{.elapsed_ms = static_cast<uint32_t>(random.next()),
                              .flags = static_cast<uint8_t>(random.next())};
    Bytes answer;
    const api::CallContext context{.session = session, .head = head, .execute_batch = &executor};
    if (api::run_call(context, *call, answer) == api::CallEnd::must_wait) continue;
    ASSERT_FALSE(answer.empty()) << "a call has shut the book";
    ++(read_answer(*call, answer) == kDone ? counts.succeeded : counts.refused);
    counts.unreadable += read_answer(*call, spoil(answer, random)) == Code::outcome_unknown;
  }
  EXPECT_TRUE(small.audit_is_ok());
  const CheckReport report = small.attach().check();
  EXPECT_TRUE(report.ok) << testing::PrintToString(report.problems);
}

TEST(ForwardedCalls, WithArbitraryBytesLeaveTheBookConsistent) {
  const uint64_t count = scaled_count(20);
  Counts counts;
  const uint64_t first = first_seed();
  uint64_t seed = first;
  do {
    SCOPED_TRACE("seed " + std::to_string(seed));
    run_spoiled_calls(seed++, counts);
  } while (seed < first + count && !HasFailure());
  EXPECT_GT(counts.malformed, 0u);
  EXPECT_GT(counts.succeeded, 0u);
  EXPECT_GT(counts.refused, 0u);
  EXPECT_GT(counts.unreadable, 0u);
}

}  // namespace
}  // namespace casbook::forwarded_calls_test
