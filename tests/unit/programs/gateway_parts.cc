// The parts of the gateway that need no socket. The program itself is tested in tests/gateway.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gateway/commands/answer_queue.h"
#include "gateway/protocol/reply.h"
#include "gateway/protocol/request_reader.h"
#include "gateway/protocol/users.h"
#include "support/random.h"
#include "support/run_settings.h"

namespace casbook::gateway {
namespace {

using ReadStatus = RequestReader::Status;
using Texts = std::vector<std::string>;

constexpr RequestLimits kSmallRequests{.bytes = 96, .words = 4};

// Reads from a block of exactly that size, so that a sanitizer sees a look past its end.
std::tuple<ReadStatus, Texts, size_t> read_request(std::string_view input) {
  const std::vector<char> block(input.begin(), input.end());
  RequestReader reader(kSmallRequests);
  const ReadStatus status = reader.read({block.data(), block.size()});
  if (status != ReadStatus::complete) return {status, {}, 0};
  return {status, {reader.words().begin(), reader.words().end()}, reader.bytes()};
}

char draw_byte(test::Random& random) {
  constexpr std::string_view kTelling = "*$\r\n\n-0199 \"\"'\\x";
  return random.below(8) == 0 ? static_cast<char>(random.below(256))
                              : kTelling[random.below(kTelling.size())];
}

// A request has one verdict, wherever the network cuts it.
void expect_one_verdict(std::string_view input) {
  const auto whole = read_request(input);
  for (size_t bytes = 0; bytes <= input.size(); ++bytes) {
    const auto part = read_request(input.substr(0, bytes));
    ASSERT_LE(std::get<size_t>(part), bytes);
    ASSERT_LE(std::get<Texts>(part).size(), kSmallRequests.words);
    if (std::get<ReadStatus>(part) == ReadStatus::incomplete)
      ASSERT_LT(bytes, kSmallRequests.bytes);
    else
      ASSERT_EQ(part, whole) << testing::PrintToString(input);
  }
}

TEST(RequestFuzz, ParsesValidRequestsAndHandlesAnyDamageConsistently) {
  test::Random random(test_support::first_seed());
  const uint64_t rounds = test_support::number_from("CASBOOK_REQUEST_ROUNDS", 3000);
  for (uint64_t round = 0; round < rounds && !HasFailure(); ++round) {
    Texts words(random.below(5));
    Reply request;
    request.array(words.size());
    for (std::string& word : words) {
      std::generate_n(std::back_inserter(word), random.below(16),
                      [&] { return draw_byte(random); });
      request.text(word);
    }
    std::string bytes(request.bytes());
    ASSERT_EQ(read_request(bytes + "*"), std::tuple(ReadStatus::complete, words, bytes.size()));
    for (uint64_t blows = random.below(4); blows > 0; --blows)
      bytes.replace(random.below(bytes.size() + 1), random.below(2),
                    random.below(random.below(8) == 0 ? 60 : 2), draw_byte(random));
    expect_one_verdict(bytes);
    if (!words.empty()) expect_one_verdict(words[0] + "\n");
  }
}

TEST(Requests, InlineWordsMayBeQuoted) {
  EXPECT_EQ(std::get<Texts>(read_request(R"( a "b \x41\n\"" 'c\'\n' "")"
                                         "\r\n")),
            (Texts{"a", "b A\n\"", "c'\\n", ""}));
}

TEST(Requests, OfAnotherFormAreMalformed) {
  for (const char* input : {"*-1\r\n", "*\r\n", "*1\r\n$-1\r\n", "*1\r\n*1\r\n",
                            "*1\r\n$1\r\nab\r\n", "*18446744073709551617\r\n", "*5\r\n",
                            "a b c d e\n", "\"a\n", "'a'b\n", "GET / HTTP/1.1\r\n"})
    EXPECT_EQ(std::get<ReadStatus>(read_request(input)), ReadStatus::malformed) << input;
}

TEST(HeldAnswers, AreSentInOrderOnceEachReachesItsLevel) {
  AnswerQueue answers;
  answers.push("a");
  answers.push("b", {Level::durable, Effect::pays, 4, 100});
  answers.push("c", {Level::durable, Effect::pays, 5, 100});
  answers.push("d");
  for (const auto& [marks, sendable] :
       {std::pair{Watermarks{3}, "a"}, {{4}, "ab"}, {{5, true}, "abcd"}}) {
    EXPECT_TRUE(answers.settle(marks, 99));
    EXPECT_EQ(answers.sendable(), sendable);
  }
  answers.note_sent(4);
  EXPECT_EQ(answers.memory_bytes(), 0u);
}

TEST(HeldAnswers, ReportOneWaitForThoseThatBeginAndEndTogether) {
  AnswerQueue answers;
  answers.push("a", {.level = Level::durable, .lsn = 1, .deadline_ms = 100, .began_ns = 10});
  answers.push("b", {.level = Level::durable, .lsn = 2, .deadline_ms = 100, .began_ns = 10});
  answers.push("not measured", {.level = Level::durable, .lsn = 2, .deadline_ms = 100});
  answers.push("c", {.level = Level::durable, .lsn = 3, .deadline_ms = 100, .began_ns = 10});
  answers.push("d", {.level = Level::durable, .lsn = 4, .deadline_ms = 100, .began_ns = 20});
  answers.push("overdue", {.level = Level::durable, .lsn = 5, .deadline_ms = 100, .began_ns = 30});
  using Waits = std::vector<int64_t>;
  Waits waits;
  const auto observe = [&](int64_t began_ns) { waits.push_back(began_ns); };
  EXPECT_TRUE(answers.settle({.durable_lsn = 4}, 100, observe));
  EXPECT_EQ(answers.awaited(), nullptr);
  EXPECT_EQ(waits, (Waits{10, 20, 30}));
}

TEST(HeldAnswers, StopAtALockWhoseOutcomeAClusterLeftUnknown) {
  AnswerQueue answers;
  answers.push("paid", {Level::durable, Effect::pays, 5, 100});
  answers.push("locked", {Level::durable, Effect::changes_leases, 6, 100});
  answers.push("later");
  EXPECT_FALSE(answers.settle({.are_final = true, .are_replicated = true}, 0));
  EXPECT_THAT(std::string(answers.sendable()),
              testing::MatchesRegex("-CASBOOK outcome_unknown [^\r]*\r\n"));
  EXPECT_EQ(answers.awaited(), nullptr);
}

TEST(HeldAnswers, WaitForTheirConfirmationRoundAtAnyLevel) {
  AnswerQueue answers;
  answers.push("a", {.deadline_ms = 100, .round = 7});
  answers.push("b", {.level = Level::durable, .lsn = 5, .deadline_ms = 100, .round = 8});
  answers.push("c", {.effect = Effect::changes_leases, .deadline_ms = 100, .round = 9});
  for (const auto& [round, sendable] : {std::pair{6u, ""}, {7u, "a"}, {8u, "ab"}}) {
    EXPECT_TRUE(answers.settle({.durable_lsn = 5, .confirmed_round = round}, 99));
    EXPECT_EQ(answers.sendable(), sendable);
  }
  EXPECT_TRUE(
      answers.settle({.are_replicated = true, .confirmed_round = 8, .has_lost_lead = true}, 99));
  EXPECT_THAT(std::string(answers.sendable()), testing::StartsWith("ab-CLUSTERDOWN"));
}

Condition forward_for(const std::optional<DeferredAnswer>& answer) {
  return {.deadline_ms = UINT64_MAX,
          .promise = std::make_shared<Promise>([&answer] { return answer; }),
          .is_forwarded = true,
          .repeat = {.began_ms = 1, .until_ms = 1000}};
}

TEST(HeldAnswers, AVoidRequestIsRepeatedOnlyInTimeAndIfNoLaterOneHasOvertakenIt) {
  for (const auto& [is_void, now_ms, sent, repeated] :
       {std::tuple{true, 2u, "", "AB"}, {false, 2u, "ab", ""}, {true, 1000u, "ab", ""}}) {
    const std::optional<DeferredAnswer> first{{.bytes = "a", .is_void = true}};
    std::optional<DeferredAnswer> second;
    AnswerQueue answers;
    answers.push("", forward_for(first), "A");
    answers.push("", forward_for(second), "B");
    EXPECT_TRUE(answers.has_void_answer());
    EXPECT_TRUE(answers.settle({}, 2));
    EXPECT_EQ(answers.take_void_requests().input, "");
    second = {.bytes = "b", .is_void = is_void};
    EXPECT_TRUE(answers.settle({}, now_ms));
    EXPECT_EQ(answers.take_void_requests().input, repeated);
    EXPECT_EQ(answers.sendable(), sent);
  }
}

TEST(HeldAnswers, ALastingAnswerOfADeposedLeaderHasToBeDurable) {
  AnswerQueue answers;
  answers.push("a", {.lsn = 5, .deadline_ms = 100, .round = 1, .is_lasting = true});
  for (const auto& [lsn, sendable] : {std::pair{4u, ""}, {5u, "a"}}) {
    EXPECT_TRUE(answers.settle({.durable_lsn = lsn, .has_lost_lead = true}, 0));
    EXPECT_EQ(answers.sendable(), sendable);
  }
}

TEST(GatewayUsers, MalformedLinesAreRefusedWithoutEchoingSecrets) {
  for (const char* line :
       {"ann read", "ann nopass certificate", "ann password=secret", "ann secret",
        "password=secret nopass", "ann nopass pay:", "ann nopass pay:EUR:", "ann nopass pay::x",
        "ann nopass lease:job*", "ann nopass operate:x", "bob nopass"}) {
    const auto users = parse_users(std::string("bob nopass # a comment\r\n\n") + line);
    ASSERT_FALSE(users) << line;
    EXPECT_THAT(users.error().detail, testing::StartsWith("line 3: "));
    EXPECT_THAT(users.error().detail, testing::Not(testing::HasSubstr("secret")));
  }
}

TEST(GatewayUsers, HavePrefixesWithColons) {
  const User user = *parse_user("ann", "nopass lease:a:b pay:*:c:d read:EUR");
  EXPECT_TRUE(user.has_over_lease(Right::read, "a:bc"));
  EXPECT_FALSE(user.has_over_lease(Right::read, "a:c"));
  EXPECT_TRUE(user.has_over_account(Right::pay, "USD", *AccountId::parse("c:de")));
  EXPECT_FALSE(user.has_over_account(Right::pay, "EUR", *AccountId::parse("c:e")));
}

}  // namespace
}  // namespace casbook::gateway
