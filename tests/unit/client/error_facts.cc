// An error's reason and amount travel as fields, whatever its message says.
#include <gtest/gtest.h>

#include "api/forward/call_codec.h"
#include "client/wire/reply_reader.h"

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

TEST(ErrorFacts, ComeOnlyFromTheFieldsOfAGatewaysError) {
  const Error stale =
      parse_gateway_error("CASBOOK wait_cancelled retry=now reason=stale_stamp amount=7 - x").error;
  EXPECT_EQ(stale.reason, base::Reason::stale_stamp);
  EXPECT_EQ(stale.amount, 7);
  for (const char* line : {"CASBOOK wait_cancelled retry=now - 7 is the stamp for the next attempt",
                           "CASBOOK wait_cancelled retry=now - reason=stale_stamp amount=7",
                           "CASBOOK wait_cancelled retry=now reason=verbatim amount=many - x"}) {
    const Error error = parse_gateway_error(line).error;
    EXPECT_EQ(error.reason, base::Reason::none) << line;
    EXPECT_FALSE(error.amount) << line;
  }
}

}  // namespace
}  // namespace casbook::client::error_facts_test
