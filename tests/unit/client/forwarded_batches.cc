// The leader runs the flat transfers of a follower.
#include <gtest/gtest.h>

#include "service/execute/transfers.h"
#include "support/small_book.h"

namespace casbook::client::forwarded_batches_test {
namespace {

using namespace test_support;
using Outcomes = std::vector<service::TransferOutcome>;

class ForwardedBatches : public testing::Test {
 protected:
  static Transfer pay(const char* id, Amount amount) {
    return Transfer::payment(id, "EUR").debit("payer", amount).credit("payee", amount);
  }
  static std::string encode(const std::vector<AnyRequest>& requests) {
    std::string bytes;
    for (const AnyRequest& request : requests)
      service::flat::append(bytes, service::Family::client, request);
    return bytes;
  }
  template <class Call>
  Result<typename Call::Answer> run(const Call& call, uint8_t flags = 0) {
    api::Bytes answer;
    end_ = api::run_call({.session = session_,
                          .head = {.position = stamp_.value, .flags = flags},
                          .execute_batch = &executor_},
                         call, answer);
    return api::decode_answer<typename Call::Answer>(answer);
  }
  Outcomes run_batch(const std::vector<AnyRequest>& requests, uint8_t flags = 0) {
    Outcomes outcomes;
    const auto answer = must(run(api::BatchCall{encode(requests)}, flags));
    EXPECT_TRUE(service::flat::Reader(answer.bytes).read_last(outcomes));
    return outcomes;
  }
  std::vector<Code> run_for_codes(const std::vector<AnyRequest>& requests, uint8_t flags = 0) {
    std::vector<Code> codes;
    for (const auto& outcome : run_batch(requests, flags))
      codes.push_back(std::holds_alternative<Error>(outcome) ? std::get<Error>(outcome).code
                                                             : kDone);
    return codes;
  }

  SmallBook small_;
  const Account payer_ = small_.open_with("payer", 100);
  const Account payee_ = small_.open("payee");
  Session session_ = must(small_.book.open_session(Level::memory));
  const api::ExecuteBatch executor_ =
      service::make_batch_executor(BookAccess::core_of(small_.book));
  const Transfer hold_ = Transfer::hold("hold", "EUR", kHoldForever).debit("payer", 60);
  Position stamp_;
  api::CallEnd end_{};
};

TEST_F(ForwardedBatches, RunInTheirOrderAndAreRefusedOneByOne) {
  const std::vector<AnyRequest> requests{
      hold_,
      pay("too much", 50),
      Transfer::capture("sale", "EUR", "hold").debit("payer", 20).credit("payee", 20),
      Transfer::capture("no hold", "EUR", "none").debit("payer", 1).credit("payee", 1),
      pay("invalid", -1),
      Linked{{pay("most", 79), pay("the rest", 1)}},
      Transfer::refund("back", "EUR", "sale")};
  const std::vector codes{
      kDone, Code::insufficient_available, kDone, Code::hold_missing, Code::bad_argument, kDone,
      kDone};
  EXPECT_EQ(run_for_codes(requests), codes);
  EXPECT_EQ(run_for_codes(requests, base::kCallMayHaveRun), codes);
  EXPECT_EQ(small_.available(payer_), 20);
  EXPECT_EQ(small_.available(payee_), 80);
}

TEST_F(ForwardedBatches, CompareTheirStampWithTheFloorOfEachId) {
  stamp_ = small_.book.position();
  must(run(api::EndAttemptsCall{payment_id("ended")}));
  must(run(api::EndAttemptsCall{payment_id("hold")}));
  const std::vector<AnyRequest> requests{pay("ended", 1), hold_};
  for (const auto& outcome : run_batch(requests, base::kCallIsStamped))
    EXPECT_EQ(std::get<Error>(outcome).reason, base::Reason::stale_stamp);
  EXPECT_EQ(small_.available(payer_), 100);
  stamp_ = small_.book.position();
  EXPECT_EQ(run_for_codes(requests, base::kCallIsStamped), (std::vector{kDone, kDone}));
}

TEST_F(ForwardedBatches, NeedAConfirmedLeaderOnlyForWhatTheLogDoesNotShow) {
  run_batch({pay("paid", 1), pay("recorded", 1000)});
  EXPECT_EQ(end_, api::CallEnd::committed);
  run_batch(
      {pay("also paid", 1), Transfer::payment("p", "XYZ").debit("payer", 1).credit("payee", 1)});
  EXPECT_EQ(end_, api::CallEnd::answered);
  run_batch({pay("paid", 2)});
  EXPECT_EQ(end_, api::CallEnd::answered);
}

TEST_F(ForwardedBatches, LeaveRefusalsThatDoNotFitToAnotherAttempt) {
  const std::vector<AnyRequest> requests(service::kBatchTransfersMax,
                                         pay("p", 1).debit(std::string(70, 'x'), 1));
  const std::vector<Code> codes = run_for_codes(requests);
  EXPECT_EQ(codes.front(), Code::bad_argument);
  EXPECT_EQ(codes.back(), Code::outcome_unknown);
}

TEST_F(ForwardedBatches, ThatAreMalformedRunNothing) {
  const std::string sound = encode({pay("first", 1)});
  const std::vector<AnyRequest> too_many(service::kBatchTransfersMax, pay("more", 1));
  for (const std::string& rest : {sound.substr(0, sound.size() - 1), "\1" + sound.substr(1),
                                  encode({ReadAccount{"payer"}}), encode(too_many)})
    EXPECT_EQ(code_of(run(api::BatchCall{sound + rest})), Code::damaged);
  EXPECT_EQ(small_.available(payer_), 100);
}

}  // namespace
}  // namespace casbook::client::forwarded_batches_test
