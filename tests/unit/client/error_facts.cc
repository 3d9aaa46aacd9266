// An error's reason and amount travel as fields, whatever its message says.
#include <gtest/gtest.h>

#include "api/forward/call_codec.h"
#include "service/requests/batch.h"

namespace casbook::client::error_facts_test {
namespace {

TEST(ErrorFacts, SurviveAForwardedCallWithAnotherMessage) {
  Error sent = base::error_for(base::Reason::rest_of_hold, 15);
  sent.detail = "other words";
  api::Bytes bytes;
  api::CallWriter{bytes}(Result<void>(sent));
  Result<void> received;
  api::CallReader reader(bytes);
  reader(received);
  ASSERT_TRUE(reader.is_complete() && !received);
  EXPECT_EQ(received.error().reason, base::Reason::rest_of_hold);
  EXPECT_EQ(received.error().amount, 15);
}

TEST(ErrorFacts, SurviveAGatewaysFailureWithAnotherMessage) {
  service::Failure sent{base::error_for(base::Reason::stale_stamp, 7), true};
  sent.error.detail = "reason=rest_of_hold amount=8";
  service::Failure received;
  ASSERT_TRUE(service::flat::Reader(service::flat::encode(sent)).read_last(received));
  EXPECT_EQ(received.error.reason, base::Reason::stale_stamp);
  EXPECT_EQ(received.error.amount, 7);
  EXPECT_TRUE(received.must_retry);
}

}  // namespace
}  // namespace casbook::client::error_facts_test
