#include "support/group_books.h"

#include "log/log_reader.h"
#include "protocol/audit.h"
#include "protocol/group_server.h"
#include "protocol/original_search.h"
#include "protocol/reconciliation.h"

namespace casbook::test_support {

GroupFiles::GroupFiles(uint32_t count, CreateOptions options) : directories(count) {
  for (const ScratchDirectory& directory : directories) {
    options.directory = directory.path();
    must(Book::create("book", options));
  }
}

GroupBooks::GroupBooks(const GroupFiles& files) {
  for (const ScratchDirectory& directory : files.directories) {
    Book book = must(Book::attach("book", directory.path()));
    Session session = must(book.open_session(Level::memory));
    auto core = must(api::open_core(directory.path(), "book", arena::Access::read_write));
    groups_.push_back(
        {std::move(book), std::move(session), must(sharding::PinnedSession::open(core))});
    layout.groups[groups_.size()] = {"host:1", 1};
  }
}

void GroupBooks::found() {
  for (const auto& [group, hosts] : layout.groups) {
    must(ask(kTestCluster, group, sharding::Join{layout.groups}, {}));
    must(sharding::Mover(*(*this)[group].pinned_session, *this, fence_max).advance(nullptr));
  }
}

uint32_t GroupBooks::group_of(std::string_view account) {
  uint32_t group = 1;
  for (size_t hops = 0; hops < groups_.size(); ++hops)
    group = std::max(must((*this)[group].book.route(account_id(account))).group, 1u);
  return group;
}

Account GroupBooks::handle_of(std::string_view account) {
  return must(home_of(account).book.find_account(account_id(account)));
}

Account GroupBooks::open(std::string_view account, const AccountLimits& limits) {
  Session& session = home_of(account).session;
  must(session.open_ledger("EUR", 2));
  return must(session.open_account(account_id(account), {.ledger = "EUR", .limits = limits}));
}

std::string GroupBooks::funds_of(std::string_view account) {
  const Balance balance = must(home_of(account).book.balance(handle_of(account)));
  return std::to_string(balance.available) + "/" + std::to_string(balance.held);
}

Result<Receipt> GroupBooks::send(const PaymentId& id, std::string_view from, std::string_view to,
                                 Amount amount, std::string_view reference) {
  Group& home = home_of(from);
  const Account payer = handle_of(from);
  const bool is_local = must(home.book.route(account_id(to))).is_here;
  Payment payment(id);
  payment.debit(payer, amount)
      .credit(is_local ? handle_of(to) : payer, amount)
      .reference(reference);
  if (is_local) return home.session.pay(payment);
  const sharding::Order order{payment, {account_id(from), account_id(to)}};
  if (auto first = sharding::find_answer(home.pinned_session->core(), order)) return *first;
  return send(home, order);
}

Result<Receipt> GroupBooks::send(Group& group, const sharding::Order& order) {
  const auto outcome = group.pinned_session->pay(order, [](uint32_t) { return Result<void>(); });
  if (!outcome) return outcome.error();
  return outcome->receipt ? Result(*outcome->receipt) : Code::outcome_unknown;
}

Result<Receipt> GroupBooks::pay(const PaymentId& id, std::string_view from, std::string_view to,
                                Amount amount, std::string_view reference) {
  Result<Receipt> answer = send(id, from, to, amount, reference);
  for (int tries = 0; tries < 5 && code_of(answer) == Code::outcome_unknown; ++tries) {
    (void)deliver();
    answer = send(id, from, to, amount, reference);
  }
  return answer;
}

static sharding::Bookings list_in_ring(const api::Core& core,
                                       const sharding::ListBookings& request) {
  sharding::Bookings listed{.first_lsn = std::max(request.first_lsn, log::log_floor(core.store))};
  log::Record record;
  for (uint64_t lsn = listed.first_lsn; log::fetch(core.store, lsn, record) == log::Fetch::got;
       ++lsn)
    if (auto booking = sharding::read_booking(core, record, request))
      listed.bookings.push_back(std::move(*booking));
  return listed;
}

Result<Receipt> GroupBooks::order(std::string_view id, const Legs& legs,
                                  const PaymentTerms& terms) {
  Group& home = home_of(legs[0].first);
  const api::Core& core = home.pinned_session->core();
  sharding::Order order{Payment(payment_id(id)), {}, book::relation_of(terms), terms.keeps_hold};
  const Account any{Account{}.index, handle_of(legs[0].first).ledger};
  for (const auto& [account, amount] : legs) {
    order.accounts[order.payment.posting_count()] = account_id(account);
    order.payment.add({any, amount < 0 ? Side::debit : Side::credit, std::abs(amount)});
  }
  if (auto first = sharding::find_answer(core, order)) return *first;
  if (terms.kind != PaymentKind::refund) return send(home, order);
  const auto original =
      sharding::find_original(make_reader(*home.pinned_session, *this),
                              {terms.related.value, order.accounts[0].value}, order);
  if (!original) return original.error();
  if (*original) order.original = &**original;
  return send(home, order);
}

Code GroupBooks::settle(std::string_view id, const Legs& legs, const PaymentTerms& terms) {
  Code code = code_of(order(id, legs, terms));
  for (int tries = 0;
       tries < 5 && (code == Code::outcome_unknown || code == Code::group_unavailable); ++tries) {
    (void)deliver();
    code = code_of(order(id, legs, terms));
  }
  return code;
}

Result<void> GroupBooks::deliver() {
  Result<void> first;
  for (Group& source : groups_)
    for (const auto& [target, hosts] : layout.groups)
      if (auto done = sharding::CreditSender(*source.pinned_session, *this, target).deliver();
          !done && first)
        first = done.error();
  return first;
}

void GroupBooks::want(std::string_view account, uint32_t group, uint32_t revision) {
  layout.owners[slot_of(account_id(account))] = group;
  layout.revision = revision;
}

Result<void> GroupBooks::try_move() {
  Result<void> first;
  for (bool has_worked = true; std::exchange(has_worked, false);)
    for (Group& group : groups_) {
      const auto done = sharding::Mover(*group.pinned_session, *this, fence_max)
                            .advance(first ? &layout : nullptr);
      has_worked |= done ? *done : static_cast<bool>(first);
      if (!done && first) first = done.error();
    }
  return first;
}

void GroupBooks::move(std::string_view account, uint32_t group, uint32_t revision) {
  want(account, group, revision);
  for (int tries = 0; tries < 3; ++tries)
    if (try_move()) return;
  must(try_move());
}

std::string GroupBooks::find_problems() {
  std::string text;
  const sharding::DeploymentAudit audit = must(sharding::audit_deployment(*this, layout, {}));
  for (const std::string& problem : audit.problems) text += problem + "; ";
  for (const std::string& problem :
       must(sharding::compare_bookings(*this, kTestCluster, audit, UINT64_MAX, {})).problems)
    text += problem + "; ";
  for (const Group& group : groups_)
    for (const std::string& problem : group.book.check().problems) text += problem + "; ";
  return text;
}

std::string GroupBooks::answer(uint32_t group, const std::string& request) {
  sharding::PinnedSession& pinned_session = *(*this)[group].pinned_session;
  const auto envelope = sharding::decode_request(request);
  if (!envelope) return sharding::encode(envelope.error());
  if (auto own = sharding::check_addressee(pinned_session.core(), *envelope); !own)
    return sharding::encode(own.error());
  if (sharding::is_history_request(envelope->request))
    return sharding::encode(make_reader(pinned_session, *this).answer_here(envelope->request));
  if (const auto* asked = std::get_if<sharding::ListBookings>(&envelope->request))
    return sharding::encode(sharding::Answer(list_in_ring(pinned_session.core(), *asked)));
  return sharding::encode(
      sharding::is_slow(envelope->request)
          ? sharding::answer_slow(pinned_session.core(), envelope->request,
                                  sharding::records_in_ring(pinned_session.core().store))
          : sharding::answer_quick(pinned_session, *envelope));
}

Result<std::string> GroupBooks::exchange(uint32_t group, const std::string& request,
                                         std::chrono::milliseconds) {
  requests.emplace_back(group, request);
  const Fate its = fate(must(sharding::decode_request(request)));
  if (its == Fate::request_lost) return Code::io_error;
  std::string bytes = answer(group, request);
  return its == Fate::arrives ? Result(std::move(bytes)) : Code::io_error;
}

void tell_group_story(GroupBooks& books) {
  const auto expect_code = [](Code found, Code code) {
    if (found != code) throw std::runtime_error(code_name(found));
  };
  const auto expect = [&](const Result<Receipt>& answer, Code code) {
    expect_code(code_of(answer), code);
  };
  books.move("bank", 1, 1);
  (void)books.deliver(), (void)books.deliver();
  books.open("bank", kNoLimits);
  books.open("alice"), books.open("bob"), books.open("carol", {.max_available = 10});
  expect(books.pay(payment_id("funds"), "bank", "alice", 1000), kDone);
  must(books.home_of("alice").session.hold(
      Payment(payment_id("hold")).debit(books.handle_of("alice"), 50), std::chrono::hours(1)));
  must(books.home_of("alice").session.change_leases(
      [](LeaseStep& step) { step.grant("{alice}lock", "job-7", std::chrono::hours(1)); }));
  books.move("bob", 2, 2), books.move("carol", 2, 3);
  expect(books.pay(payment_id("across"), "alice", "bob", 300, "invoice 1"), kDone);
  expect(books.pay(payment_id("too much"), "alice", "carol", 11), Code::ceiling_exceeded);
  // Its payee leaves the group that it is bound for, and comes to the payer's.
  (void)books.send(payment_id("chasing"), "alice", "bob", 70);
  books.move("bob", 1, 4);
  expect(books.pay(payment_id("chasing"), "alice", "bob", 70), kDone);
  books.move("alice", 3, 5);
  expect(books.pay(payment_id("across"), "alice", "bob", 300, "invoice 1"), kDone);
  expect(books.pay(payment_id("too much"), "alice", "carol", 11), Code::ceiling_exceeded);
  // Group 3 has not heard that carol has left group 1.
  expect(books.pay(payment_id("by hearsay"), "alice", "carol", 7), kDone);
  books.open("{alice}fee", kNoLimits);
  expect_code(
      books.settle("sale", {{"alice", -10}, {"bob", 9}, {"{alice}fee", 1}}, part_of("hold")),
      kDone);
  expect_code(books.settle("both", {{"{alice}fee", -1}, {"alice", -4}, {"carol", 5}}),
              Code::ceiling_exceeded);
  books.move("bob", 2, 6);
  expect_code(books.settle("back", {{"bob", -9}, {"alice", 9}}, refund_of("sale")), kDone);
  expect_code(books.settle("fee", {{"{alice}fee", -1}, {"bank", 1}}), kDone);
}

std::string describe_group_story(GroupBooks& books) {
  std::string text;
  for (const char* account : {"bank", "alice", "bob", "carol"})
    text += account + (" " + std::to_string(books.group_of(account))) + " " +
            books.funds_of(account) + ", ";
  const Book& book = books.home_of("alice").book;
  return text + "hold " + std::to_string(must(book.hold(payment_id("hold"))).amount) + ", lock " +
         must(book.lease("{alice}lock")).value + ", problems: " + books.find_problems();
}

}  // namespace casbook::test_support
