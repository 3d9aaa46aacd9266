// Payments across groups.
#include <gmock/gmock.h>
#include <nlohmann/json.hpp>

#include "daemon/serving/resize_request.h"
#include "support/group_books.h"

namespace casbook::groups_crossings_test {
namespace {

using namespace test_support;
using testing::HasSubstr;
using Fate = GroupBooks::Fate;

// alice has 100 in group 1; bob is in group 2.
class Crossing : public testing::Test {
 public:
  Crossing() {
    books->found();
    books->move("bob", 2, 1);
    books->open("bank", kNoLimits), books->open("alice"), books->open("bob");
    must(books->pay(payment_id("funds"), "bank", "alice", 100));
  }
  Code send(const char* id, Amount amount, const char* to = "bob") {
    return code_of(books->send(payment_id(id), "alice", to, amount));
  }
  Code pay(const char* id, Amount amount, const char* to = "bob") {
    return code_of(books->pay(payment_id(id), "alice", to, amount));
  }
  std::string funds() { return books->funds_of("alice") + " " + books->funds_of("bob"); }
  void lose(Fate fate) {
    books->fate = [fate](const sharding::Envelope& sent) {
      return std::holds_alternative<sharding::Credits>(sent.request) ? fate : Fate::arrives;
    };
  }
  GroupBooks::Group& group(uint32_t number) { return (*books)[number]; }

  GroupFiles files{2};
  std::optional<GroupBooks> books{std::in_place, files};
};

TEST_F(Crossing, KeepsALongIdWholeInBothGroups) {
  const std::string id = "order:" + std::string(122, 'x');
  EXPECT_EQ(send(id.c_str(), 30), Code::outcome_unknown);
  EXPECT_EQ(pay(id.c_str(), 30), kDone);
  EXPECT_EQ(pay(id.c_str(), 30), kDone);
  EXPECT_EQ(funds(), "70/0 30/0");
  for (const char* account : {"alice", "bob"}) {
    const auto lines = must(books->home_of(account).book.history(books->handle_of(account)));
    EXPECT_EQ(lines.back().payment.id.value.text(), id) << account;
  }
  EXPECT_EQ(books->find_problems(), "");
}

TEST_F(Crossing, HoldsThenCreditsThenCapturesAndSumsToZeroAtEachStep) {
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  EXPECT_EQ(funds(), "70/30 0/0");
  EXPECT_EQ(must(group(1).book.lookup(payment_id("p"))).refusal, Code::outcome_unknown);
  EXPECT_EQ(books->find_problems(), "");
  lose(Fate::answer_lost);
  EXPECT_EQ(code_of(books->deliver()), Code::io_error);
  EXPECT_EQ(funds(), "70/30 30/0");
  auto audit = must(sharding::audit_deployment(*books, books->layout, {}));
  EXPECT_THAT(audit.problems, testing::IsEmpty());
  EXPECT_EQ(static_cast<Amount>(audit.ledgers["EUR"].under_way), 30);
  lose(Fate::arrives);
  EXPECT_EQ(pay("p", 30), kDone);
  EXPECT_EQ(funds(), "70/0 30/0");
  audit = must(sharding::audit_deployment(*books, books->layout, {}));
  EXPECT_EQ(audit.ledgers["EUR"].transit, (std::map<uint32_t, Amount>{{1, 30}, {2, -30}}));
  EXPECT_EQ(books->find_problems(), "");
  EXPECT_EQ(pay("p", 31), Code::payment_conflict);
  EXPECT_EQ(pay("p", 30, "bank"), Code::payment_conflict);
}

TEST_F(Crossing, AppearsInBothHistoriesWithItsIdAndReference) {
  const std::string reference(140, 'r');
  const PaymentId id = payment_id("an id of forty bytes, as long as they go");
  must(books->pay(id, "alice", "bob", 30, reference));
  const HistoryLine credit = must(group(2).book.history(books->handle_of("bob"))).back();
  const HistoryLine capture = must(group(1).book.history(books->handle_of("alice"))).back();
  for (const HistoryLine& line : {credit, capture}) {
    EXPECT_EQ(line.payment.id, id);
    EXPECT_EQ(line.payment.reference(), reference);
  }
  EXPECT_EQ(credit.change, 30);
  EXPECT_EQ(capture.change + capture.held_change, -30);
}

TEST_F(Crossing, ThatThePayeeRefusesFreesTheMoneyAndStaysRefused) {
  Session& payees = group(2).session;
  const Account bob = books->handle_of("bob");
  must(payees.set_limits(bob, {.max_available = 10}));
  EXPECT_EQ(pay("ceiling", 11), Code::ceiling_exceeded);
  must(payees.change_account(bob, {.limits = kNoLimits, .frozen = Frozen::credits}));
  EXPECT_EQ(pay("frozen", 11), Code::account_frozen);
  must(payees.change_account(bob, {.frozen = Frozen::no}));
  EXPECT_EQ(pay("ceiling", 11), Code::ceiling_exceeded);
  EXPECT_EQ(pay("missing", 11, "{bob}s"), Code::payee_missing);
  must(payees.open_ledger("USD", 2));
  must(payees.open_account(account_id("{bob}usd"), {.ledger = "USD", .limits = kNoLimits}));
  EXPECT_EQ(pay("ledger", 11, "{bob}usd"), Code::payee_missing);
  must(payees.close_account(bob));
  EXPECT_EQ(pay("closed", 11), Code::account_closed);
  EXPECT_EQ(pay("poor", 101), Code::insufficient_available);
  EXPECT_FALSE(must(group(1).book.lookup(payment_id("closed"))).executed);
  EXPECT_EQ(funds(), "100/0 0/0");
  EXPECT_EQ(books->find_problems(), "");
}

TEST_F(Crossing, ClientsCannotEndItsHoldOrUseATransitAccount) {
  must(books->pay(payment_id("first"), "alice", "bob", 1));
  send("p", 30);
  Session& session = group(1).session;
  const Account alice = books->handle_of("alice"), bank = books->handle_of("bank");
  const Account transit = must(group(1).book.find_account(account_id("casbook:transit:EUR")));
  const auto payment = [&](Account to) {
    return Payment(payment_id("q")).debit(alice, 30).credit(to, 30);
  };
  EXPECT_EQ(code_of(session.void_hold(payment_id("p"))), Code::bad_argument);
  EXPECT_EQ(code_of(session.capture(payment_id("p"), payment(bank))), Code::bad_argument);
  EXPECT_EQ(code_of(session.pay(payment(transit))), Code::bad_argument);
  EXPECT_EQ(code_of(session.refund({payment_id("first")}, Payment(payment_id("q")))),
            Code::bad_argument);
  EXPECT_EQ(code_of(session.change_account(transit, {.frozen = Frozen::both})), Code::bad_argument);
  EXPECT_EQ(code_of(session.open_account(account_id("casbook:transit:USD"), {"EUR"})),
            Code::bad_argument);
  EXPECT_EQ(funds(), "69/30 1/0");
}

TEST_F(Crossing, IsCreditedOnceEvenIfTheReplyComesAfterAMonth) {
  send("p", 30);
  lose(Fate::answer_lost);
  (void)books->deliver();
  step_time(int64_t{30} * 24 * 3'600'000);
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  EXPECT_EQ(must(group(1).book.lookup(payment_id("p"))).refusal, Code::outcome_unknown);
  // From here on a retry is a payment within the group.
  books->move("bob", 1, 2);
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  const auto retry = Payment(payment_id("p"))
                         .debit(books->handle_of("alice"), 30)
                         .credit(books->handle_of("bob"), 30);
  EXPECT_EQ(code_of(group(1).session.pay_linked({&retry, 1})), Code::outcome_unknown);
  lose(Fate::arrives);
  EXPECT_EQ(pay("p", 30), kDone);
  EXPECT_EQ(funds(), "70/0 30/0");
}

TEST_F(Crossing, OfAReplacedPayersGroupIsRefusedWithOrWithoutItsIncarnation) {
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  must(books->ask(kTestCluster, 2, sharding::Admit{.admissions = {{1, 5}}}, {}));
  EXPECT_EQ(code_of(books->deliver()), Code::not_admitted);
  const sharding::Credits anonymous{
      .source = 1, .settled = UINT64_MAX, .credits = sharding::pack_credits({})};
  EXPECT_EQ(code_of(books->ask(kTestCluster, 2, anonymous, {})), Code::not_admitted);
  const sharding::MoveStep move{
      .source = 1,
      .epoch = 9,
      .attempt = 99,
      .slots = {0},
      .terms = sharding::read_group_settings(group(1).pinned_session->core())};
  EXPECT_EQ(code_of(books->ask(kTestCluster, 2, move, {})), Code::not_admitted);
  EXPECT_EQ(funds(), "70/30 0/0");
}

TEST_F(Crossing, IsNotEndedByTheAnswerOfAPayeesGroupThatWasReplacedMeanwhile) {
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  books->fate = [&](const sharding::Envelope&) {
    books->answer(1, sharding::encode({kTestCluster, 1, sharding::Admit{.admissions = {{2, 5}}}}));
    return Fate::arrives;
  };
  const auto deliver = [&] {
    return sharding::CreditSender(*group(1).pinned_session, *books, 2).deliver();
  };
  EXPECT_EQ(code_of(deliver()), Code::not_admitted);
  EXPECT_EQ(funds(), "70/30 30/0");
  EXPECT_EQ(send("q", 1), Code::outcome_unknown);
  EXPECT_EQ(code_of(deliver()), Code::not_admitted);
  EXPECT_EQ(funds(), "69/31 30/0");
}

// Carries messages as if their sender had another protocol. Protocol 1 has no number.
class OtherProtocolLink : public sharding::Link {
 public:
  OtherProtocolLink(GroupBooks& books, uint64_t protocol) : books_(books), protocol_(protocol) {}

  bool alters_requests = true;               // otherwise the answers
  nlohmann::json last_request, last_answer;  // as this release has sent them

 private:
  Result<std::string> exchange(uint32_t group, const std::string& request,
                               std::chrono::milliseconds) override {
    last_request = nlohmann::json::from_cbor(request);
    const std::string answer =
        books_.answer(group, alters_requests ? alter(last_request) : request);
    last_answer = nlohmann::json::from_cbor(answer);
    return alters_requests ? answer : alter(last_answer);
  }

  std::string alter(nlohmann::json message) const {
    message["protocol"] = protocol_;
    if (protocol_ == 1) {
      message.erase("protocol");
      message["format"] = 1;
    }
    std::string bytes;
    nlohmann::json::to_cbor(message, bytes);
    return bytes;
  }

  GroupBooks& books_;
  const uint64_t protocol_;
};

TEST_F(Crossing, StaysHeldWhileAPeerHasAnotherProtocolAndThenArrivesOnce) {
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  for (const bool alters_requests : {true, false})
    for (const uint64_t protocol : {uint64_t{1}, sharding::kGroupProtocol + 1}) {
      OtherProtocolLink link(*books, protocol);
      link.alters_requests = alters_requests;
      const auto delivered = sharding::CreditSender(*group(1).pinned_session, link, 2).deliver();
      ASSERT_EQ(code_of(delivered), Code::group_unavailable);
      EXPECT_THAT(delivered.error().detail, HasSubstr("Upgrade all groups"));
      EXPECT_EQ(funds(), alters_requests ? "70/30 0/0" : "70/30 30/0");
      EXPECT_EQ(send("p", 30), Code::outcome_unknown);
    }
  EXPECT_EQ(pay("p", 30), kDone);
  EXPECT_EQ(funds(), "70/0 30/0");
  EXPECT_EQ(books->find_problems(), "");
}

// Such a peer acts only on a request whose "format" is 1, and takes an answer with an "error" for
// a failure.
TEST_F(Crossing, HasNoMessageThatAPeerOfProtocol1WouldActOn) {
  EXPECT_EQ(send("p", 30), Code::outcome_unknown);
  OtherProtocolLink link(*books, 1);
  (void)sharding::CreditSender(*group(1).pinned_session, link, 2).deliver();
  EXPECT_FALSE(link.last_request.contains("format"));
  EXPECT_EQ(link.last_answer.at("error").get<Code>(), Code::group_unavailable);
  EXPECT_THAT(link.last_answer.at("detail").get<std::string>(), HasSubstr("protocols 1 and"));
}

// Returns the funds after 90 crossings through tables of 69 holds, and each request once more.
std::string repeat_late(GroupBooks& books) {
  for (uint64_t n = 1; n <= 90; ++n) must(books.pay(payment_id(n), "alice", "bob", 1));
  for (const auto& [to, request] : std::vector(books.requests)) books.answer(to, request);
  return books.funds_of("alice") + " " + books.funds_of("bob") + " " + books.find_problems();
}

TEST_F(Crossing, LeavesNoCellBehindAndALateRequestCreditsNothing) {
  EXPECT_EQ(repeat_late(*books), "10/0 90/0 ");
}

TEST_F(Crossing, ThatIsCreditedTwiceIsFoundByTheAudit) {
  base::probes.mutant = base::Mutant::credit_stale_taken;
  EXPECT_THAT(repeat_late(*books), HasSubstr("ledger EUR does not sum to zero across the groups"));
}

TEST_F(Crossing, IsRefusedIfTheHoldTableIsFullWhileOthersComplete) {
  uint64_t begun = 0;
  while (code_of(books->send(payment_id(begun + 1), "alice", "bob", 1)) == Code::outcome_unknown)
    ++begun;
  EXPECT_EQ(code_of(books->send(payment_id(begun + 1), "alice", "bob", 1)), Code::book_full);
  must(books->deliver());
  EXPECT_EQ(funds(), std::to_string(100 - begun) + "/0 " + std::to_string(begun) + "/0");
  must(books->pay(payment_id(begun + 1), "alice", "bob", 1));
}

TEST_F(Crossing, ThatThePayersGroupCouldNotCaptureIsRefusedBeforeItIsCredited) {
  books->open("{bank}2", kNoLimits), books->open("{bob}2");
  EXPECT_EQ(code_of(books->pay(payment_id("huge"), "{bank}2", "{bob}2", INT64_MAX)),
            Code::ceiling_exceeded);
  must(books->pay(payment_id("large"), "{bank}2", "{bob}2", (Amount{1} << 58) - 1));
  EXPECT_EQ(pay("last", 1), kDone);
  EXPECT_EQ(pay("beyond", 1), Code::ceiling_exceeded);
  EXPECT_EQ(funds(), "99/0 1/0");
}

TEST_F(Crossing, CompletesWhenBothGroupsHoldTablesAreFull) {
  books->open("{bob}x", kNoLimits);
  for (uint64_t n = 1; n < 2000; n += 2) {
    (void)books->send(payment_id(n), "bank", "bob", 1);
    (void)books->send(payment_id(n + 1), "{bob}x", "alice", 1);
  }
  for (int round = 0; round < 20; ++round) (void)books->deliver();
  for (const uint32_t number : {1, 2}) EXPECT_EQ(group(number).book.status().holds_used, 0u);
  EXPECT_EQ(books->find_problems(), "");
}

TEST_F(Crossing, ResumesAfterBothBooksWereResized) {
  (void)books->send(payment_id("p"), "alice", "bob", 30, "a reference");
  lose(Fate::answer_lost);
  (void)books->deliver();
  books.reset();
  for (const ScratchDirectory& directory : files.directories)
    must(daemon::resize(directory.path(), "book", {.holds = 1500}));
  books.emplace(files);
  must(books->pay(payment_id("p"), "alice", "bob", 30, "a reference"));
  EXPECT_EQ(funds(), "70/0 30/0");
  EXPECT_EQ(books->find_problems(), "");
}

TEST(GroupStory, EndsTheSameDespiteLostOrRepeatedMessages) {
  size_t count = SIZE_MAX;
  for (size_t lost = 0; lost < 2 * count; ++lost) {
    const GroupFiles files(3);
    GroupBooks books(files);
    books.found();
    size_t sent = 0;
    books.fate = [&](const sharding::Envelope&) {
      // Before each message all earlier ones come again, the newest first.
      for (size_t i = books.requests.size() - 1; lost == 0 && i-- > 0;)
        books.answer(books.requests[i].first, books.requests[i].second);
      return ++sent != lost / 2 ? Fate::arrives : lost % 2 ? Fate::answer_lost : Fate::request_lost;
    };
    books.requests.clear();
    tell_group_story(books);
    if (lost == 0) count = sent + 1;
    books.fate = [](const sharding::Envelope&) { return Fate::arrives; };
    for (const auto& [to, request] : std::vector(books.requests)) books.answer(to, request);
    must(books.try_move());
    ASSERT_EQ(describe_group_story(books), kGroupStoryEnd)
        << "message " << lost / 2 << " of " << count;
  }
  EXPECT_GT(count, 20u);
}

}  // namespace
}  // namespace casbook::groups_crossings_test
