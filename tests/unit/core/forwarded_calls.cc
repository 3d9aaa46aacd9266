// The bytes of forwarded calls, and what the leader does with a call that may have run before.
#include <set>

#include "api/book_impl.h"
#include "api/forward/call_runner.h"
#include "api/forward/calls.h"
#include "base/id_spelling.h"
#include "support/cluster_book.h"
#include "support/lease_book.h"
#include "support/sample_calls.h"

namespace casbook::forwarded_calls_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using api::Bytes;

std::string hex(const Bytes& bytes) {
  std::string text;
  for (const std::byte byte : bytes) {
    text += "0123456789abcdef"[std::to_integer<unsigned>(byte) >> 4];
    text += "0123456789abcdef"[std::to_integer<unsigned>(byte) & 15];
  }
  return text;
}

Payment carry(const Payment& payment) {
  const auto call = must(api::decode_call(api::encode_call(api::PayCall{{{&payment, 1}}})));
  return std::get<api::PayCall>(call).payments.items[0];
}

template <class Answer>
Bytes encode_answer(const Result<Answer>& answer) {
  Bytes bytes;
  api::CallWriter{bytes}(answer);
  return bytes;
}

// Returns the answer as the caller gets it.
template <class Answer>
Result<Answer> carry_answer(const Result<Answer>& answer) {
  const Bytes bytes = encode_answer(answer);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_EQ(code_of(api::decode_answer<Answer>(std::span(bytes).first(size))),
              Code::outcome_unknown);
  auto carried = api::decode_answer<Answer>(bytes);
  EXPECT_EQ(hex(encode_answer(carried)), hex(bytes));
  return carried;
}

// --- bytes ---

TEST(CallBytes, OfEveryKindAreReadAsTheyWereWrittenAndOnlyWhole) {
  std::set<size_t> kinds;
  for (Bytes bytes : encode_sample_calls({})) {
    const api::AnyCall call = must(api::decode_call(bytes));
    kinds.insert(call.index());
    EXPECT_EQ(hex(api::encode_call(call)), hex(bytes));
    for (size_t size = 0; size < bytes.size(); ++size)
      EXPECT_EQ(code_of(api::decode_call(std::span(bytes).first(size))), Code::damaged);
    bytes.emplace_back();
    EXPECT_EQ(code_of(api::decode_call(bytes)), Code::damaged);
  }
  EXPECT_EQ(kinds.size(), std::variant_size_v<api::AnyCall>);
}

TEST(CallBytes, OfALaterReleaseAreRefusedAsNewer) {
  const Bytes bytes{std::byte{std::variant_size_v<api::AnyCall>}};
  EXPECT_EQ(code_of(api::decode_call(bytes)), Code::format_newer);
}

// Hosts of different releases exchange these bytes.
TEST(CallBytes, OfAPaymentNeverChange) {
  Payment payment(payment_id("ab"));
  payment.debit({1, 2}, 300).credit({3, 2}, 300).code(4).user_data(5, 6).reference("r");
  payment.guard({7, {8}}).user("u");
  Bytes frame;
  base::append_call_frame(
      frame, {.number = 1, .position = 2, .caller = 3, .elapsed_ms = 4, .cost = 5, .flags = 2},
      api::encode_call(api::PayCall{{{&payment, 1}}, true}));
  EXPECT_EQ(hex(frame),
            "0100000000000000"  // number
            "0200000000000000"  // position
            "03000000"          // caller
            "1e000000"          // bytes of the body
            "04000000"          // elapsed time
            "05000102"          // cost, kind and flags
            "0001"              // PayCall, with one payment
            "03026162"          // a text as the ID
            "040506"            // code and user data
            "0172"              // reference
            "0175"              // user
            "02010200d804"      // two postings: the debit
            "030201d80400"      // the credit, and none too many
            "01070800"          // one guard, and none too many
            "01");              // keeps its order
}

TEST(CallBytes, OfABatchNeverChange) {
  EXPECT_EQ(hex(api::encode_call(api::BatchCall{"ab"})), "1a026162");
}

TEST(CallBytes, KeepEveryFormOfAnId) {
  const std::string long_text(kPaymentIdBytesMax, 'x');
  std::vector<ExternalId> ids{{}, text_id(long_text).canonical()};
  for (const std::string& text : std::vector<std::string>{
           "0", std::string(38, '9'), "007", "0f8fad5b-d9cb-469f-a165-70867728950e",
           "0F8FAD5BD9CB469FA16570867728950E", "{0f8fad5b-d9cb-469f-a165-70867728950e}",
           "01ARZ3NDEKTSV4RRFFQ69G5FAV", "01arz3ndektsv4rrffq69g5fav", "in the middle", " 7",
           "order 1  ", "\xc2\xa0order 2", std::string(40, 'x'), std::string(41, 'x'),
           " " + std::string(41, 'x'), long_text})
    ids.push_back(text_id(text));
  for (const ExternalId& id : ids) {
    SCOPED_TRACE(id.text());
    const ExternalId carried = carry(Payment({id})).id().value;
    EXPECT_TRUE(base::is_same_text(carried, id));
    EXPECT_EQ(carried.long_text(), id.long_text());
  }
}

TEST(CallBytes, KeepWhatMakesAPaymentTooLarge) {
  Payment payment(payment_id(1));
  for (uint32_t i = 1; i <= kPaymentPostingsMax + 1; ++i) {
    payment.debit({i, 0}, INT64_MAX);
    EXPECT_EQ(carry(payment).posting_count(), i);
  }
  for (uint32_t i = 1; i <= kPaymentGuardsMax + 1; ++i) {
    payment.guard({i, {UINT64_MAX}});
    EXPECT_EQ(carry(payment).guard_count(), i);
  }
  payment.reference(std::string(kReferenceBytesMax + 1, 'r'));
  const Payment carried = carry(payment);
  EXPECT_EQ(carried.postings(), payment.postings());
  EXPECT_EQ(carried.guards(), payment.guards());
  EXPECT_EQ(carried.reference(), payment.reference());
}

TEST(CallBytes, OfAPostingWithoutASideAreRefused) {
  const Payment payment = Payment(payment_id(1)).add({{1, 0}, static_cast<Side>(2), 1});
  EXPECT_EQ(code_of(api::decode_call(api::encode_call(api::PayCall{{{&payment, 1}}}))),
            Code::damaged);
}

TEST(AnswerBytes, OfPaymentsKeepReceiptsAndRefusals) {
  const Receipt receipt{{1}, -2, true, true, 2, {INT64_MIN, INT64_MAX}};
  Error refusal{.code = Code::insufficient_available, .position = 3, .detail = "why"};
  refusal.recorded = true;
  const auto answers =
      must(carry_answer<api::PayCall::Answer>(api::PayCall::Answer{receipt, refusal}));
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(must(answers[0]).available, receipt.available);
  EXPECT_EQ(must(answers[0]).time_ms, -2);
  EXPECT_TRUE(must(answers[0]).replayed);
  EXPECT_EQ(answers[1].error().message(), refusal.message());
  EXPECT_TRUE(answers[1].error().is_recorded());
}

TEST(AnswerBytes, OfEveryOtherKindAreReadAsTheyWereWritten) {
  const Lease lease{1, {2}};
  const HoldInfo hold{payment_id("hold"), {1, 2}, HoldState::open, 3, 4, 5, 6, 7, {8}, {9}, -1ms};
  const LeaseView view{true, true, true, 1, "value", kNoEndRemaining, lease, {3}};
  EXPECT_EQ(code_of(carry_answer<void>({})), kDone);
  EXPECT_EQ(code_of(carry_answer<void>(Code::lease_held)), Code::lease_held);
  EXPECT_EQ(must(carry_answer<uint64_t>(UINT64_MAX)), UINT64_MAX);
  EXPECT_EQ(must(carry_answer<Position>(Position{5})), Position{5});
  EXPECT_EQ(must(carry_answer<Account>(Account{1, 2})), (Account{1, 2}));
  EXPECT_EQ(must(carry_answer<HoldInfo>(hold)).remaining, -1ms);
  EXPECT_EQ(must(carry_answer<LedgerInfo>(LedgerInfo{1, "EUR", 2, {3}})).name, "EUR");
  EXPECT_EQ(must(carry_answer<std::vector<Grant>>(std::vector{Grant{lease, 3ns, 4}}))[0].count, 4u);
  EXPECT_TRUE(must(carry_answer<Released>(Released{1, true, true, {2}})).was_expired);
  EXPECT_EQ(must(carry_answer<Revoked>(Revoked{{lease}, 1, {2}})).asked, std::vector{lease});
  EXPECT_EQ(must(carry_answer<LeaseStatus>(LeaseStatus{LeaseState::revoking, lease, 3ns})).state,
            LeaseState::revoking);
  using StepAnswer = api::LeaseStepCall::Answer;
  EXPECT_EQ(must(carry_answer<StepAnswer>(StepAnswer{{}, {{"key", view}}})).reads[0].view.value,
            "value");
}

// --- repeated calls ---

class RepeatedCall : public LeaseBook {
 protected:
  static constexpr arena::HolderName kOne{arena::kHostHolderMark << 48 | 1, 1};
  static constexpr arena::HolderName kOther{arena::kHostHolderMark << 48 | 2, 2};

  // Only a replicated book acquires for other holders.
  RepeatedCall() { announce_leading(BookAccess::core_of(book_)->store, 1); }

  template <class Call>
  Result<typename Call::Answer> run(const Call& call, uint8_t flags = 0) {
    Bytes answer;
    api::run_call({runner_session_, {.position = begun_after_.value, .flags = flags}}, call,
                  answer);
    return api::decode_answer<typename Call::Answer>(answer);
  }
  template <class Call>
  Result<typename Call::Answer> repeat(const Call& call) {
    return run(call, base::kCallMayHaveRun);
  }
  static api::AcquireCall acquisition(const std::string& name, const arena::HolderName& holder,
                                      uint64_t operation_id) {
    return {{name}, false, {.ttl = kLong, .owner_id = 1, .operation_id = operation_id}, holder};
  }
  // Returns a step that has read the lease as it is now.
  api::LeaseStepCall step(uint64_t operation_id, api::StepWrite::Kind kind) {
    api::LeaseStepCall call{operation_id, {{"key"}}, {{kind, "key", "value", kLong}}};
    must(session_.change_leases(
        [&](LeaseStep& reader) { call.reads[0].view = must(reader.read("key")); }));
    return call;
  }

  Position begun_after_;
  Book pinned_ = BookAccess::pin(BookAccess::core_of(book_));
  Session runner_session_ = must(pinned_.open_session());
};

TEST_F(RepeatedCall, OfAnAcquisitionOrReleaseGetsTheFirstAnswer) {
  const Grant grant = must(run(acquisition("key", kOne, 1)))[0];
  const Grant again = must(repeat(acquisition("key", kOne, 1)))[0];
  EXPECT_EQ(again.lease, grant.lease);
  EXPECT_EQ(again.count, 1u);
  EXPECT_EQ(code_of(repeat(acquisition("key", kOther, 1))), Code::lease_held);
  must(run(api::ReleaseCall{grant.lease, 2}));
  const Lease next = take("key");
  EXPECT_TRUE(must(repeat(api::ReleaseCall{grant.lease, 2})).replayed);
  EXPECT_EQ(state_of("key", next), LeaseState::held);
}

TEST_F(RepeatedCall, IsNotCountedTwiceIfTheSameOwnerActedInBetween) {
  const Lease lease = must(run(acquisition("key", kOne, 1)))[0].lease;
  begun_after_ = book_.position();
  EXPECT_EQ(must(repeat(acquisition("key", kOne, 2)))[0].count, 2u);
  must(run(acquisition("key", kOne, 3)));
  EXPECT_EQ(code_of(repeat(acquisition("key", kOne, 2))), Code::outcome_unknown);
  EXPECT_EQ(must(repeat(api::ReleaseCall{lease, 4})).count, 2u);
  must(run(api::ReleaseCall{lease, 5}));
  EXPECT_EQ(code_of(repeat(api::ReleaseCall{lease, 4})), Code::outcome_unknown);
  EXPECT_EQ(state_of("key", lease), LeaseState::held);
}

TEST_F(RepeatedCall, OfSettingsSucceedsWhileItsChangesAreInForce) {
  const api::ConfigureCall call{{{"app.colour", "red"}}, book_.settings_position()};
  const Position first = must(run(call));
  EXPECT_EQ(code_of(run(call)), Code::settings_changed);
  EXPECT_EQ(must(repeat(call)), first);
  const Position later = must(run(api::ConfigureCall{{{"app.colour", "blue"}}, first}));
  EXPECT_NE(code_of(repeat(call)), kDone);
  EXPECT_EQ(book_.settings_position(), later);
}

TEST_F(RepeatedCall, OfSettingsWithoutAPositionYieldsToALaterChange) {
  const api::ConfigureCall call{{{"app.colour", "red"}}};
  must(run(api::ConfigureCall{{{"app.colour", "green"}}}));
  begun_after_ = book_.position();
  const Position first = must(repeat(call));
  EXPECT_EQ(must(repeat(call)), first);
  must(run(api::ConfigureCall{{{"app.colour", "blue"}}}));
  EXPECT_EQ(code_of(repeat(call)), Code::settings_changed);
  EXPECT_EQ(must(book_.settings()).find("app.colour"), "blue");
}

TEST_F(RepeatedCall, OfAChangeOfAnAccountYieldsToALaterChange) {
  must(run(api::OpenLedgerCall{"CHF", 2}));
  const Account account = must(run(api::OpenAccountCall{account_id("carol"), {"CHF"}}));
  const auto check = [&](const auto& call, const auto& opposite) {
    must(run(opposite));
    begun_after_ = book_.position();
    must(repeat(call));  // The first attempt was lost.
    must(repeat(call));
    EXPECT_EQ(book_.position().value, begun_after_.value + 1);
    must(run(opposite));
    EXPECT_EQ(code_of(repeat(call)), Code::account_changed);
    EXPECT_EQ(code_of(run(call, base::kCallIsConditional)), Code::account_changed);
    EXPECT_EQ(book_.position().value, begun_after_.value + 2);
  };
  using Change = api::ChangeAccountCall;
  check(Change{account, {.frozen = Frozen::no}}, Change{account, {.frozen = Frozen::both}});
  check(Change{account, {.code = 1}}, Change{account, {.code = 2}});
  check(Change{account, {AccountLimits{-5}}}, Change{account, {AccountLimits{-4}}});
  check(api::CloseAccountCall{account}, api::ReopenAccountCall{account});
  check(api::ReopenAccountCall{account}, api::CloseAccountCall{account});
}

TEST_F(RepeatedCall, OfPermitsChangesNothing) {
  must(session_.try_acquire("pool", {.permits = 2}));
  const Position later = must(run(api::PermitsCall{"pool", 1}));
  EXPECT_EQ(code_of(repeat(api::PermitsCall{"pool", 9})), Code::outcome_unknown);
  EXPECT_EQ(book_.position(), later);
}

TEST_F(RepeatedCall, OfAStepFindsWhatItGrantedOrReleased) {
  uint64_t operation_id = 0;
  for (const auto kind : {api::StepWrite::Kind::grant, api::StepWrite::Kind::release}) {
    const api::LeaseStepCall call = step(++operation_id, kind);
    const std::optional<Position> first = must(run(call)).position;
    ASSERT_TRUE(first);
    EXPECT_EQ(must(repeat(call)).position, first);
    EXPECT_EQ(book_.position(), *first);
  }
}

TEST_F(RepeatedCall, OfAStepIsInDoubtIfItsHolderHasLeft) {
  const Lease left = take("key");
  const api::LeaseStepCall call = step(1, api::StepWrite::Kind::release);
  must(session_.release(left));
  const Lease next = take("key");
  EXPECT_EQ(code_of(repeat(call)), Code::outcome_unknown);
  EXPECT_EQ(must(run(call)).reads.at(0).view.lease, next) << "a first attempt reads again";
  EXPECT_EQ(state_of("key", next), LeaseState::held);
}

TEST_F(RepeatedCall, WithoutItsOperationIdOrHolderIsRefused) {
  const auto expect_refused = [](const auto& answer) {
    ASSERT_EQ(code_of(answer), Code::outcome_unknown);
    EXPECT_NE(answer.error().detail.find("damaged"), std::string::npos);
  };
  expect_refused(repeat(acquisition("key", {}, 1)));
  expect_refused(repeat(api::DowngradeCall{take("other"), 2, {}}));
  expect_refused(repeat(step(0, api::StepWrite::Kind::grant)));
}

TEST_F(RepeatedCall, OfARevocationNeedsAToken) {
  const Lease lease = take("key");
  for (const bool evicts : {false, true})
    EXPECT_EQ(code_of(repeat(api::RevokeCall{"key", {}, evicts})), Code::outcome_unknown);
  EXPECT_EQ(state_of("key", lease), LeaseState::held);
  EXPECT_EQ(must(repeat(api::RevokeCall{"key", {.token = lease.token}, true})).taken, 1u);
}

TEST_F(RepeatedCall, OfADowngradeIsInDoubtOnceItsTokenHasEnded) {
  const api::DowngradeCall call{must(run(acquisition("key", kOne, 1)))[0].lease, 2, kOne};
  must(repeat(call));
  EXPECT_EQ(code_of(repeat(call)), Code::outcome_unknown);
  EXPECT_NE(code_of(run(call)), Code::outcome_unknown);
}

// The leader runs the calls of all hosts in one session.
TEST_F(RepeatedCall, OfADowngradeKeepsItsOwnHolder) {
  api::AcquireCall own = acquisition("key", kOne, 1);
  own.options.owner_id = 7;
  const Lease exclusive = must(run(own))[0].lease;
  must(run(acquisition("another key", kOther, 2)));
  const Lease share = must(run(api::DowngradeCall{exclusive, 2, kOne})).lease;
  own.options.permits = 2;
  own.options.operation_id = 3;
  const Grant reentered = must(run(own))[0];
  EXPECT_EQ(reentered.lease, share);
  EXPECT_EQ(reentered.count, 2u);
}

// --- the runner ---

class RemoteCalls : public LeaseBook {
 protected:
  // Returns the code of each answer in the batch.
  static std::vector<Code> read_codes(base::CallBatch answers) {
    std::vector<Code> codes;
    EXPECT_TRUE(base::take_call_frames(answers.frames, [&](const base::CallHead&, auto body) {
      codes.push_back(code_of(api::decode_answer<api::AcquireCall::Answer>(body)));
    }));
    return codes;
  }
  std::vector<Code> send(const base::CallHead& head, const Bytes& body = {}) {
    base::CallBatch calls{.term = runner_.term(), .link = 1};
    base::append_call_frame(calls.frames, head, body);
    return read_codes(runner_.run(std::move(calls)));
  }
  // Each link pays from a thread of its own.
  void pay_on_links(uint64_t links, uint64_t count) {
    const auto pay = [this, count](uint64_t link) {
      for (uint64_t n = 0; n < count; ++n) {
        const auto payment =
            Payment(payment_id(link * count + n)).debit(small_.world, 1).credit(payee_, 1);
        base::CallBatch calls{.term = runner_.term(), .link = link};
        base::append_call_frame(calls.frames, {}, api::encode_call(api::PayCall{{{&payment, 1}}}));
        runner_.run(std::move(calls));
      }
    };
    std::vector<std::jthread> threads;
    for (uint64_t link = 1; link <= links; ++link) threads.emplace_back(pay, link);
  }
  std::vector<Code> ask_for_lease(uint32_t caller, uint8_t flags = 0) {
    const api::AcquireCall call{
        .names = {"key"},
        .options = {.ttl = kLong, .detached = true, .operation_id = caller, .wait = kPatient}};
    return send({.number = 1, .caller = caller, .flags = flags}, api::encode_call(call));
  }
  std::vector<Code> await_late_codes(size_t count) {
    std::vector<Code> codes;
    await([&] {
      const std::lock_guard lock(mutex_);
      codes = late_codes_;
      return codes.size() >= count;
    });
    return codes;
  }

  std::mutex mutex_;
  std::vector<Code> late_codes_;
  std::shared_ptr<api::Core> core_ = BookAccess::core_of(book_);
  api::CallRunner runner_{
      core_, core_->store.control().gate.load_relaxed() >> 1,
      [](std::function<void()> body) { return Result<std::thread>(std::thread(std::move(body))); },
      [this](base::CallBatch&& answers) {
        const std::lock_guard lock(mutex_);
        late_codes_.push_back(read_codes(std::move(answers)).at(0));
      }};
};

TEST_F(RemoteCalls, WaitInAtMostHalfOfTheSessions) {
  const uint32_t half = options().sessions / 2;
  const Lease lease = take("key");
  for (uint32_t caller = 1; caller <= half; ++caller) EXPECT_TRUE(ask_for_lease(caller).empty());
  await_waiters(half);
  EXPECT_EQ(ask_for_lease(half + 1), std::vector{Code::backpressure});
  send({.number = base::kAllCalls, .caller = 1, .kind = base::CallKind::cancel});
  EXPECT_EQ(await_late_codes(1), std::vector{Code::wait_cancelled});
  EXPECT_TRUE(await([&] { return ask_for_lease(half + 1).empty(); })) << "its place is free again";
  must(session_.release(lease));
  EXPECT_EQ(await_late_codes(2), (std::vector{Code::wait_cancelled, kDone}));
}

TEST_F(RemoteCalls, OfSeveralLinksTakeAtMostAnEighthOfTheSessions) {
  const uint32_t before = book_.activity().sessions;
  pay_on_links(4, 500);
  EXPECT_EQ(small_.available(payee_), 2000);
  EXPECT_LE(book_.activity().sessions, before + options().sessions / 8);
}

TEST_F(RemoteCalls, OfSeveralLinksShareTheLastSession) {
  std::vector<Session> all;
  for (auto session = book_.open_session(); session; session = book_.open_session())
    all.push_back(std::move(*session));
  all.pop_back();
  pay_on_links(4, 500);
  EXPECT_EQ(small_.available(payee_), 2000);
}

// Any other code would tell the caller that its earlier attempt has done nothing.
TEST_F(RemoteCalls, ThatCannotRunStayInDoubtIfTheyMayHaveRun) {
  std::vector<Session> all;
  for (auto session = book_.open_session(); session; session = book_.open_session())
    all.push_back(std::move(*session));
  EXPECT_EQ(ask_for_lease(1), std::vector{Code::sessions_full});
  EXPECT_EQ(ask_for_lease(1, base::kCallMayHaveRun), std::vector{Code::outcome_unknown});
  all.clear();
  EXPECT_EQ(ask_for_lease(1, base::kCallMayHaveRun), std::vector{kDone});
}

}  // namespace
}  // namespace casbook::forwarded_calls_test
