#include "gateway/payments/submission.h"

#include "api/attempts.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/commands/options.h"
#include "gateway/keys/key_access.h"
#include "gateway/payments/final_attempts.h"
#include "gateway/payments/visibility.h"
#include "service/requests/commit_request.h"
#include "service/requests/request_fields.h"

namespace casbook::gateway {

namespace {

using service::RequestField;
using Requests = std::span<const NamedRequest>;
using Receipts = std::vector<Receipt>;

Result<void> take_balances(Submission& into, Words) {
  into.wants_balances = true;
  return {};
}

constexpr Option<Submission> kSubmissionOptions[] = {{"balances", 0, take_balances},
                                                     kLevelOption<Submission>,
                                                     kTimeoutOption<Submission>,
                                                     kStampOption<Submission>};

Error refuse_keyword(std::string_view word, const Submission& sent) {
  std::string expected = "one of ";
  for (const RequestField& field : service::request_fields())
    if (!field.keyword.empty() && (sent.is_list || field.is_of(sent.members[0].terms.kind)))
      expected.append(field.keyword).append(", ");
  if (sent.is_list) expected += "payment, hold, capture, changehold, void, refund, ";
  return bad_word("option", expected + "balances, level, timeout, stamp", word);
}

Error word_for_user(Error refusal, Requests requests, const Book* book, const User& user) {
  const NamedRequest& request =
      requests[std::min<size_t>(refusal.payment.value_or(0), requests.size() - 1)];
  if (book && request.terms.kind == PaymentKind::capture &&
      describes_foreign_hold(refusal, *book, request.terms.related, user))
    return refusal.payment ? service::at_member(user.lacks(Right::pay), *refusal.payment)
                           : user.lacks(Right::pay);
  refusal = explain_stale_stamp(redact(std::move(refusal), user));
  return name_refused_account(request, explain_refusal(request, std::move(refusal)));
}

Result<Receipts> receipt_of_void(const Result<HoldInfo>& hold, bool was_open) {
  return hold ? Result(Receipts{{hold->ended, hold->ended_ms, !was_open}}) : hold.error();
}

// What the reply needs besides the requests and their receipts.
// NOLINTNEXTLINE(bugprone-exception-escape): moving a small_vector does not allocate
struct ReplyForm {
  explicit ReplyForm(const Submission& sent)
      : is_list(sent.is_list),
        level(sent.call.is_forwarded ? Level::durable : sent.call.condition.level) {
    if (sent.call.slot) group = book::SlotTable(sent.call.file->core().store).own_group();
    for (const NamedRequest& member : sent.members) details.push_back(sent.make_details(member));
  }

  Result<void> write(Reply& reply, const Book& book, Requests requests,
                     std::span<Receipt> receipts) const {
    if (receipts.size() != requests.size())
      return base::error_of(Code::outcome_unknown, "the leader's answer is malformed");
    for (size_t i = 0; i < receipts.size(); ++i)
      if (auto whole = complete_receipt(book, requests[i], receipts[i]); !whole)
        return is_list ? service::at_member(whole.error(), i) : whole;
    if (is_list && reply.is_flat()) {
      std::vector<client::Paid> all;
      all.reserve(receipts.size());
      for (size_t i = 0; i < receipts.size(); ++i)
        all.push_back(view_receipt(receipts[i], details[i]));
      return answered(reply.answer(all, find_own_position(receipts[0], group)));
    }
    if (is_list) reply.array(receipts.size());
    for (size_t i = 0; i < receipts.size(); ++i)
      write_receipt(reply, receipts[i], level, group, details[i]);
    return {};
  }

  bool is_list;
  Level level;
  uint32_t group = 0;
  boost::container::small_vector<WantedDetails, 1> details;
};

// `read` makes the receipts of the call when that is done.
template <class Read>
Result<void> forward_submission(Submission& sent, const api::AnyCall& request, Read read) {
  Call& call = sent.call;
  // The answer, or the user's quota, may need the commit in this host's book.
  call.may_precede_book =
      !sent.wants_balances && std::ranges::none_of(sent.members, [&](const NamedRequest& member) {
        return member.is_balancing() || member.original_at ||
               (member.terms.kind == PaymentKind::hold && call.user().quotas.holds != 0) ||
               (member.terms.kind == PaymentKind::capture && !may_know_all_holds(call.user()));
      });
  auto write =
      // NOLINTNEXTLINE(bugprone-exception-escape): moving a small_vector does not allocate
      [done = forward_payments(call, request, sent.members.size()), read, form = ReplyForm(sent),
       members = std::vector(sent.members.begin(), sent.members.end()),
       book = call.file->share_book(), user = call.client.user](Reply& reply) -> Result<void> {
    Result<Receipts> receipts = read(*done);
    const auto written = receipts ? form.write(reply, *book, members, *receipts) : receipts.error();
    return written ? written : word_for_user(written.error(), members, book.get(), *user);
  };
  answer_when_forwarded(call, std::move(write));
  return {};
}

Result<void> send_bare_void(Submission& sent) {
  Call& call = sent.call;
  const Payment& payment = sent.members[0].payment;
  if (!sent.members[0].guards.empty() || sent.wants_balances || payment.code() != 0 ||
      !payment.reference().empty() || payment.user_data() != std::array<uint64_t, 2>{})
    return base::bad_argument(
        "a void without OF takes only the options ACCOUNT, LEVEL, TIMEOUT and STAMP");
  if (auto current = catch_up(call); !current) return current;
  const auto before = api::read_hold(call.file->book(), payment.id(), call.slot);
  const auto is_meant = before ? sent.view.check_hold(*before) : before.error();
  if (!is_meant) return is_meant.error();
  if (!*is_meant) return book::hold_missing(payment.id());
  const bool was_open = before->state == HoldState::open;
  if (call.is_forwarded)
    return forward_submission(sent, api::VoidCall{payment.id(), call.user().name},
                              [was_open](const api::ForwardedCall& done) {
                                return receipt_of_void(done.answer<HoldInfo>(), was_open);
                              });
  const auto hold = SessionAccess::impl_of(call.file->session())
                        .void_hold(payment.id(), {}, call.user().name, call.slot);
  return answer_payment(call, api::first_answer(receipt_of_void(hold, was_open)), {});
}

}  // namespace

Result<void> Submission::add_member(PaymentKind kind, std::string_view id, std::string ledger) {
  if (members.size() == book::kLinkedPaymentsMax)
    return base::bad_argument("PAYMENT: expected at most 32 linked payments");
  PaymentId parsed;
  if (auto read = parse_id("payment id", id, parsed); !read) return read;
  NamedRequest& member = members.emplace_back(kind, parsed);
  member.ledger = std::move(ledger);
  return claim_for_user(member);
}

Result<void> Submission::claim_for_user(NamedRequest& member) const {
  member.payment.user(call.user().name);
  return call.user().check_payment_id(member.id());
}

// The member of a list takes every field, and the book refuses those that its kind lacks.
Result<void> Submission::parse(Words words) {
  CASBOOK_ASSERT(!members.empty());
  const auto fields = service::request_fields();
  const std::span own(kSubmissionOptions);
  for (uint32_t seen_fields = 0, seen_own = 0; !words.empty();) {
    NamedRequest& last = members.back();
    const auto is_named = [&](const auto& row) {
      return !row.keyword.empty() && is_keyword(words[0], row.keyword);
    };
    if (const auto field = std::ranges::find_if(fields, is_named);
        field != fields.end() && (is_list || field->is_of(last.terms.kind))) {
      if (auto taken = take_option(words, *field, field - fields.begin(), seen_fields, last);
          !taken)
        return taken;
    } else if (const auto option = std::ranges::find_if(own, is_named); option != own.end()) {
      if (auto taken = take_option(words, *option, option - own.begin(), seen_own, *this); !taken)
        return taken;
    } else if (const auto kind = service::find_member_kind(words[0]); kind && is_list) {
      if (words.size() < 2) return base::bad_argument(std::string(words[0]) + ": expected a value");
      if (auto added = add_member(*kind, words[1], last.ledger); !added) return added;
      words = words.subspan(2);
      seen_fields = 0;
    } else {
      return refuse_keyword(words[0], *this);
    }
  }
  for (const NamedRequest& member : members) {
    if (member.guards.size() > kPaymentGuardsMax)
      return base::bad_argument("GUARD: expected at most 4 guards in one payment");
    for (const service::NamedGuard& guard : member.guards)
      if (auto sound = check_key(guard.lease); !sound) return sound;
  }
  return {};
}

WantedDetails Submission::make_details(const NamedRequest& request) const {
  if (!wants_balances && !request.is_balancing()) return nullptr;
  return std::make_shared<ReceiptDetails>(call, request, wants_balances);
}

Result<void> Submission::send() {
  const auto stamp = api::stamp_session(call.file->session(), {call.stamp, call.slot});
  if (!is_list && !members[0].has_own_id()) return send_bare_void(*this);
  if (!is_list && view.first_answer())
    return answer_payment(call, *view.first_answer(), make_details(members[0]));
  const service::CommitRequest commit(requests(), is_list, call.slot);
  if (call.is_forwarded && commit.is_single_payment())
    return forward_submission(*this, api::PayCall{{commit.compound().payments}}, [](auto& done) {
      Result<Receipt> receipt = Code::outcome_unknown;
      api::read_payment_answers(done, {&receipt, 1});
      return receipt ? Result(Receipts{*receipt}) : receipt.error();
    });
  if (call.is_forwarded) {
    // A request that breaks the limits cannot be encoded for the leader.
    if (auto sound = book::check_compound(commit.compound()); !sound) return sound;
    return forward_submission(
        *this, api::call_of(commit.compound()),
        [](const api::ForwardedCall& done) { return done.answer<api::CompoundCall::Answer>(); });
  }
  boost::container::small_vector<Receipt, 1> room(members.size());
  const std::span receipts(room.data(), room.size());
  if (auto paid = commit.submit(call.file->session(), {.timeout = {}}, receipts); !paid)
    return answer_payment(call, paid.error(), {});
  call.needs_confirmation &= receipts[0].replayed;
  call.condition.is_lasting = true;
  return ReplyForm(*this).write(call.reply, call.file->book(), requests(), receipts);
}

Error Submission::reword(const Error& refusal) {
  Error worded =
      word_for_user(refusal, requests(), call.file ? &call.file->book() : nullptr, call.user());
  if (!is_list) worded.payment.reset();
  return worded;
}

}  // namespace casbook::gateway
