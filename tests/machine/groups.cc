// Sends one random sequence of requests to a single book and to three groups, with slot moves,
// kills, a restore and group removals. Payers in different slots often use the same IDs. That is a
// conflict only within a group, so the single book receives the IDs with a prefix.
#include <cmath>
#include <filesystem>
#include <numeric>

#include <gtest/gtest.h>

#include <casbook/casbook.h>

#include "api/payment_search.h"
#include "machine/support/deployment.h"
#include "machine/support/seeded_runs.h"
#include "machine/support/simulation.h"
#include "protocol/statement_search.h"
#include "support/run_settings.h"

namespace casbook::machine::groups_test {
namespace {

using Gateway = Deployment::Gateway;
using Legs = std::vector<std::pair<std::string, Amount>>;  // A negative amount is a debit.

constexpr const char* kAccounts[] = {"ann", "{ann}2", "ben", "{ben}2", "cy", "{cy}2", "di", "ed"};

PaymentId add_slot(const PaymentId& id, const std::string& payer) {
  return *PaymentId::parse(std::to_string(slot_of(payer)) + "/" + id.value.text());
}

struct Request {
  PaymentId id;
  std::string payer;  // whose group gets it
  Legs legs{};
  PaymentTerms terms{};
  std::string related_payer = payer;
  bool is_id_shared = false;

  Request make_unique() const {
    Request unique = *this;
    unique.id = add_slot(id, payer);
    if (book::is_given(terms.related))
      unique.terms.related = add_slot(terms.related, related_payer);
    return unique;
  }

  // An account that the book lacks gets no handle.
  Payment make_payment(const Book& book) const {
    Payment payment(id);
    for (const auto& [name, amount] : legs) {
      const auto account = book.find_account(*AccountId::parse(name));
      payment.add({account ? *account : Account{Account{}.index, 0},
                   amount < 0 ? Side::debit : Side::credit, std::abs(amount)});
    }
    return payment;
  }
};

// Returns an error if the request has to be sent again.
Result<std::string> tell_outcome(const Result<Receipt>& answer) {
  if (answer) return std::string("executed");
  const Error& error = answer.error();
  if (error.detail.find("several payers") == 0) return std::string("ambiguous");
  if (error.code == Code::payee_missing || error.detail.find("ACCOUNT has returned") == 0 ||
      (error.code == Code::bad_argument && error.detail.find(" groups") != std::string::npos))
    return std::string("unsupported");
  for (const Code code : {Code::insufficient_available, Code::refund_exceeded, Code::hold_exceeded,
                          Code::hold_ended, Code::bad_argument, Code::payment_conflict})
    if (error.code == code) return std::string(code_name(code));
  return error;
}

Result<Receipt> submit(Gateway& gateway, const Request& request) {
  const AccountId payer = *AccountId::parse(request.payer);
  sharding::Order order{request.make_payment(gateway.book),
                        {},
                        book::relation_of(request.terms),
                        request.terms.keeps_hold,
                        slot_of(payer)};
  bool is_here = request.terms.kind != PaymentKind::refund;
  for (size_t i = 0; i < request.legs.size(); ++i) {
    order.accounts[i] = *AccountId::parse(request.legs[i].first);
    is_here &= gateway.pinned.slots().state(slot_of(order.accounts[i])).group ==
               gateway.pinned.slots().head().group;
  }
  if (auto first = sharding::find_answer(gateway.pinned.core(), order)) return *first;
  if (is_here) return gateway.session.submit({order.payment, request.terms});
  const auto original = request.terms.kind == PaymentKind::refund
                            ? sharding::find_original(
                                  gateway.groups, {request.terms.related.value, payer.value}, order)
                            : std::optional<sharding::Original>();
  if (!original) return original.error();
  if (*original) order.original = &**original;
  const auto outcome = gateway.pinned.pay(order, [](uint32_t) { return Result<void>(); });
  if (!outcome) return outcome.error();
  return outcome->receipt ? Result(*outcome->receipt) : Code::outcome_unknown;
}

Result<std::string> open_account(Session& session, const std::string& name) {
  if (auto opened = session.open_ledger("EUR", 2); !opened) return opened.error();
  const auto opened = session.open_account(*AccountId::parse(name),
                                           {.ledger = "EUR", .limits = {.min_available = -150}});
  return opened ? Result(name) : opened.error();
}

Result<std::string> tell_balance(const Book& book, const std::string& name) {
  const auto account = book.find_account(*AccountId::parse(name));
  const auto balance = account ? book.balance(*account) : account.error();
  if (!balance) return balance.error();
  return std::to_string(balance->available) + "/" + std::to_string(balance->held);
}

Result<std::string> tell_hold(const Book& book, const Request& placing) {
  const auto hold = api::read_hold(book, placing.id, slot_of(placing.payer));
  if (!hold) return hold.error();
  return hold_state_name(hold->state) + (" " + std::to_string(hold->captured));
}

// Returns the postings of a sale and their refunded sums.
Result<std::string> tell_sale(Gateway& gateway, const Request& sale) {
  const api::Core& core = gateway.pinned.core();
  const auto found = sharding::find_original(gateway.groups,
                                             {.id = sale.id.value,
                                              .account = *ExternalId::parse(sale.legs.back().first),
                                              .payer = *ExternalId::parse(sale.payer)},
                                             {Payment(sale.id)});
  if (!found || !*found) return found ? Error{.code = Code::payment_missing} : found.error();
  const sharding::Original& original = **found;
  const auto sums = sharding::add_up_refunds(core, {core.store, core.tables}, original,
                                             original.list_counted({}));
  if (!sums) return sums.error();
  Legs legs;
  for (const auto& line : original.records.front().lines)
    legs.emplace_back(line.account.text(), line.side == Side::debit ? -line.amount : line.amount);
  return testing::PrintToString(std::pair(legs, sums->total));
}

// A reconciliation books payments in another order, so after one the lines are sorted.
std::string tell_statement(const std::vector<HistoryLine>& lines, bool is_ordered) {
  std::vector<std::string> texts;
  Amount balance = 0;
  for (const HistoryLine& line : lines) {
    const std::string id = line.payment.id.value.text();
    balance += line.change + line.held_change;
    require(line.held_after && balance == line.available_after + *line.held_after,
            "the balance after " + id);
    texts.push_back(testing::PrintToString(std::tuple(
        id.substr(id.find('/') + 1), std::string(payment_kind_name(line.payment.kind)), line.change,
        line.held_change, line.payment.posting_count, is_ordered ? line.available_after : 0)));
  }
  if (!is_ordered) std::ranges::sort(texts);
  return std::accumulate(texts.begin(), texts.end(), std::string());
}

Book create_single(const std::string& directory) {
  std::filesystem::create_directory(directory);
  CreateOptions options = make_tiny_config().create;
  options.directory = directory;
  options.payments = options.records = options.holds = 4096;
  return must(Book::create("single", options), "create");
}

class Comparison {
 public:
  explicit Comparison(const std::string& directory)
      : single_(create_single(directory + "/single")),
        session_(must(single_.open_session(Level::memory), "open_session")),
        groups_(directory) {}

  void run() {
    for (const char* name : kAccounts) {
      must(open_account(session_, name), "opening");
      groups_.call(name, [name](Gateway& gateway) { return open_account(gateway.session, name); });
    }
    groups_.move("ben", 2);
    groups_.move("cy", 3);
    send_with_faults(50);
    compare_statements(true);
    lose_and_reconcile(groups_.draw_group());
    compare();
    send_with_faults(20);
    groups_.remove(3, 1 + random_.below(2));
    compare_statements(false);
    send_with_faults(20);
    if (random_.one_in(2)) groups_.remove(2, 1);
    send_with_faults(5);
    compare();
    compare_statements(false);
  }

 private:
  Amount draw_amount(Amount most) { return 1 + static_cast<Amount>(random_.below(most)); }
  const Request& draw_recent(const std::vector<Request>& from) {
    return from[from.size() - 1 - random_.below(std::min<size_t>(from.size(), 5))];
  }

  // The last account may be anywhere. The others are mostly in the payer's group.
  Legs draw_sale(const std::string& payer) {
    Legs legs{{payer, -10 - draw_amount(30)}};
    const auto is_new = [&](const char* name) {
      return std::ranges::count(legs, name, &Legs::value_type::first) == 0;
    };
    Amount rest = -legs[0].second;
    for (const char* name : kAccounts) {
      if (!is_new(name) || legs.size() == 4 || groups_.group_of(name) != groups_.group_of(payer) ||
          random_.one_in(2))
        continue;
      legs.emplace_back(name, random_.one_in(2) ? draw_amount(3) : -draw_amount(9));
      rest -= legs.back().second;
    }
    const char* payee = payer.c_str();
    while (!is_new(payee)) payee = kAccounts[random_.below(std::size(kAccounts))];
    legs.emplace_back(payee, rest);
    return legs;
  }

  Request draw_refund(const PaymentId& id, const Request& sale) {
    const auto draw_leg = [&](Amount sign) {
      for (;;)
        if (const auto& leg = sale.legs[random_.below(sale.legs.size())]; leg.second * sign > 0)
          return leg;
    };
    const auto [payee, received] = draw_leg(1);
    Request refund{id, payee, {}, {PaymentKind::refund, sale.id}, sale.payer};
    const Amount amount = draw_amount(received);
    if (!random_.one_in(3))
      refund.legs = {
          {payee, -amount},
          {std::ranges::count(sales_, sale.id, &Request::id) > 1 ? sale.payer : draw_leg(-1).first,
           amount}};
    return refund;
  }

  Request draw() {
    Request request = draw_with_new_id();
    if (random_.one_in(3) && book::is_given(last_id_) && last_id_ != request.terms.related &&
        !used_.contains(add_slot(last_id_, request.payer).value.text())) {
      request.id = last_id_;
      request.is_id_shared = true;
      note("shared ID");
    }
    used_.insert(request.make_unique().id.value.text());
    last_id_ = request.id;
    return request;
  }

  Request draw_with_new_id() {
    const PaymentId id = *PaymentId::parse((random_.one_in(5) ? std::string(60, 'x') : "p") +
                                           std::to_string(++drawn_));
    const std::string payer = kAccounts[random_.below(std::size(kAccounts))];
    const uint64_t kind = random_.below(10);
    if (kind == 0)
      return {id,
              payer,
              {{payer, -30 - draw_amount(40)}},
              {.kind = PaymentKind::hold, .ttl = std::chrono::hours(9)}};
    if (kind < 4 && !holds_.empty()) {
      const Request& hold = draw_recent(holds_);
      return {id,
              hold.payer,
              draw_sale(hold.payer),
              {.kind = PaymentKind::capture, .related = hold.id, .keeps_hold = !random_.one_in(3)}};
    }
    return kind < 6 || sales_.empty() ? Request{id, payer, draw_sale(payer)}
                                      : draw_refund(id, draw_recent(sales_));
  }

  static void expect_same(const std::string& what, const std::string& sharded,
                          const Result<std::string>& single) {
    require(sharded == must(single, what),
            what + ": " + sharded + " in the groups, but " + must(single, what));
  }

  std::string send_to_groups(const Request& request) {
    return groups_.call(request.payer, [request](Gateway& gateway) {
      return tell_outcome(submit(gateway, request));
    });
  }

  void send(const Request& request) {
    const std::string outcome = send_to_groups(request);
    const PaymentKind kind = request.terms.kind;
    note(payment_kind_name(kind) + (" " + outcome));
    if (outcome == "ambiguous")
      return require(std::ranges::count(sales_, request.terms.related, &Request::id) > 1, outcome);
    if (outcome == "unsupported") return;
    if (outcome == "payment_conflict")
      return require(request.is_id_shared, request.id.value.text() + " conflicts with nothing");
    const Request unique = request.make_unique();
    expect_same(request.id.value.text(), outcome,
                tell_outcome(session_.submit({unique.make_payment(single_), unique.terms})));
    if (outcome != "executed") return;
    check_other_payer(request);
    (kind == PaymentKind::hold     ? holds_
     : kind == PaymentKind::refund ? refunds_
                                   : sales_)
        .push_back(request);
  }

  // Slots may part at any time, so the duplicate goes to the group of the first payer.
  void check_other_payer(const Request& paid) {
    const char* const other = kAccounts[random_.below(std::size(kAccounts))];
    if (used_.contains(add_slot(paid.id, other).value.text())) return;
    const Request duplicate{
        paid.id, other, {{other, -1}}, {.kind = PaymentKind::hold, .ttl = kHoldForever}};
    const std::string outcome =
        groups_.call(paid.payer, [=](Gateway& gateway) -> Result<std::string> {
          const auto& slots = gateway.pinned.slots();
          if (!slots.is_own(slot_of(paid.payer))) return Code::slot_moved;
          if (!slots.is_own(slot_of(other))) return std::string("elsewhere");
          return tell_outcome(
              gateway.session.submit({duplicate.make_payment(gateway.book), duplicate.terms}));
        });
    note("duplicate " + outcome);
    require(outcome == "payment_conflict" || outcome == "elsewhere",
            paid.id.value.text() + " of another payer in its group: " + outcome);
  }

  void send_with_faults(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      if (random_.one_in(10))
        groups_.move(kAccounts[random_.below(std::size(kAccounts))], groups_.draw_group());
      if (random_.one_in(16)) groups_.strike();
      send(draw());
    }
    groups_.await_strikes();
    groups_.await_moves();
  }

  // No other group can restore what stays within the group. Only holds are resent in any order.
  bool may_stay_within(const Request& request, uint32_t group) {
    const auto is_within = [&](const auto& leg) { return groups_.group_of(leg.first) == group; };
    if (request.terms.kind == PaymentKind::hold || groups_.group_of(request.payer) != group)
      return false;
    if (!request.legs.empty()) return std::ranges::all_of(request.legs, is_within);
    const Request& sale =
        *std::ranges::find(sales_, request.make_unique().terms.related,
                           [](const Request& one) { return one.make_unique().id; });
    return std::ranges::any_of(sale.legs,
                               [&](const auto& leg) { return leg.second < 0 && is_within(leg); });
  }

  // The group credits a sale and refunds it, while the payer's group still waits for the decision.
  void refund_unfinished_sale(uint32_t group) {
    const auto is_within = [&](const char* name) { return groups_.group_of(name) == group; };
    const auto* const payee = std::ranges::find_if(kAccounts, is_within);
    const auto* const payer = std::ranges::find_if_not(kAccounts, is_within);
    if (payee == std::end(kAccounts) || payer == std::end(kAccounts)) return;
    const Request sale{*PaymentId::parse("unfinished"), *payer, {{*payer, -1}, {*payee, 1}}};
    if (!session_.pay(sale.make_unique().make_payment(single_))) return;
    groups_.lose_decisions(group);
    groups_.call(sale.payer, [sale](Gateway& gateway) -> Result<std::string> {
      const Error error = submit(gateway, sale).error();
      return error.code == Code::outcome_unknown ? Result(std::string()) : error;
    });
    sales_.push_back(sale);
    send({*PaymentId::parse("hasty"), *payee, {}, {PaymentKind::refund, sale.id}, sale.payer});
  }

  void lose_and_reconcile(uint32_t group) {
    groups_.back_up(group);
    for (uint32_t i = 0; i < 50; ++i)
      if (const Request request = draw(); !may_stay_within(request, group)) send(request);
    refund_unfinished_sale(group);
    groups_.restore(group, [](Host& host) {
      Book book = must(Book::attach(host.config().book, host.shared_memory()), "attach");
      if (!book.account_info({0, 0})) return;  // No slot with accounts has come to this group.
      const Payment payment =
          Payment(*PaymentId::parse("early")).debit({0, 0}, 1).credit({1, 0}, 1);
      const auto paid = must(book.open_session(Level::memory), "open_session").pay(payment);
      require(!paid && paid.error().code == Code::not_admitted, "a restored book pays");
    });
  }

  // The account may move between two pages.
  std::vector<HistoryLine> read_statement(const std::string& name) {
    sharding::StatementQuery query{.is_newest_first = random_.one_in(2),
                                   .count = static_cast<uint32_t>(3 + draw_amount(20))};
    std::vector<HistoryLine> lines;
    do {
      const auto pages = std::make_shared<std::vector<sharding::GroupStatement>>();
      const std::string index = groups_.call(name, [=](Gateway& gateway) -> Result<std::string> {
        const auto page =
            sharding::StatementSearch(gateway.groups, *ExternalId::parse(name)).read_page(query);
        if (!page) return page.error();
        pages->push_back(*page);
        return std::to_string(pages->size() - 1);
      });
      const sharding::GroupStatement& page = pages->at(std::stoul(index));
      for (const auto& line : page.lines) lines.push_back(line.effect);
      query.cursor = page.next;
      if (random_.one_in(10)) groups_.move(name, groups_.draw_group());
    } while (query.cursor.group != 0);
    if (query.is_newest_first) std::ranges::reverse(lines);
    return lines;
  }

  void compare_statements(bool is_ordered) {
    for (const char* name : kAccounts) {
      const Account account = must(single_.find_account(*AccountId::parse(name)), name);
      expect_same(name, tell_statement(read_statement(name), is_ordered),
                  tell_statement(must(single_.history(account, {}, 1000), name), is_ordered));
    }
    groups_.await_moves();
  }

  void compare() {
    for (const auto* executed : {&holds_, &sales_, &refunds_})
      for (const Request& request : *executed)
        expect_same("the retry of " + request.id.value.text(), send_to_groups(request),
                    std::string("executed"));
    for (const char* name : kAccounts)
      expect_same(
          name,
          groups_.call(name, [name](Gateway& gateway) { return tell_balance(gateway.book, name); }),
          tell_balance(single_, name));
    for (const Request& hold : holds_)
      expect_same(hold.id.value.text(),
                  groups_.call(hold.payer,
                               [hold](Gateway& gateway) { return tell_hold(gateway.book, hold); }),
                  tell_hold(single_, hold.make_unique()));
    for (const Request& sale : sales_) {
      const auto sums =
          must(single_.refunded(must(single_.lookup(sale.make_unique().id), "lookup")), "refunded");
      expect_same(
          sale.id.value.text(),
          groups_.call(sale.payer, [sale](Gateway& gateway) { return tell_sale(gateway, sale); }),
          testing::PrintToString(std::pair(sale.legs, sums)));
    }
    if (groups_.audit() != 0) note("halves compared");
  }

  test::Random& random_ = scheduler().random();
  Book single_;
  Session session_;
  Deployment groups_;
  uint64_t drawn_ = 0;
  PaymentId last_id_;
  std::set<std::string> used_;
  std::vector<Request> holds_, sales_, refunds_;  // that were executed
};

// The deployment's processes still run when the scene ends, so it is never destroyed.
Outcome compare_with_one_book(uint64_t seed) {
  static std::optional<Comparison> comparison;
  return simulate(seed, [](const std::string& directory) { comparison.emplace(directory).run(); });
}

TEST(ThreeGroups, AnswerAsOneBookDoes) {
  Counts counts;
  for (uint64_t i = 0; i < test_support::scaled_count(8); ++i) {
    const uint64_t seed = test_support::first_seed() + i;
    const Outcome outcome = compare_with_one_book(seed);
    EXPECT_EQ(outcome.violation, "") << "seed " << seed;
    for (const auto& [event, count] : outcome.counts) counts[event] += count;
  }
  for (const char* event :
       {"move", "strike", "shared ID", "halves compared", "repaired payment", "refund executed",
        "refund refund_exceeded", "duplicate payment_conflict"})
    EXPECT_GT(counts[event], 0u) << event;
}

// In the sample, these IDs expired in groups 1 and 2 before their slots came to group 3.
void retry_left_ids(Deployment& groups, const StoredSample& sample) {
  const auto retry = [&](const char* id, const Legs& legs, const std::string& expected) {
    if (scheduler().random().one_in(2)) groups.strike();
    const Request request{*PaymentId::parse(id), legs.front().first, legs};
    const std::string outcome = groups.call(request.payer, [request](Gateway& gateway) {
      const auto answer = submit(gateway, request);
      if (!answer && answer.error().code == Code::slot_moving) note("awaited");
      return tell_outcome(answer);
    });
    require(outcome == expected, std::string(id) + " has the outcome " + outcome);
  };
  for (int round = 0; round < 2; ++round) {
    retry("near", {{"bank", -1}, {"bob", 1}}, "payment_conflict");
    retry("early", {{"bank", -500}, {"bob", 500}}, "executed");
    retry("across", {{"bank", -1}, {"alice", 1}}, "payment_conflict");
    retry("order", {{"bob", -500}, {"shop", 500}}, "executed");
    retry("twice", {{"bank", -100}, {"shop", 100}}, "executed");
    groups.await_strikes();
    groups.move("bank", 1);
    groups.await_moves();
  }
  for (const auto& [name, stored] : sample.answers().at("balances").items()) {
    const auto read = [&](const char* field) {
      return std::to_string(std::llround(100 * std::stod(stored.at(field).get<std::string>())));
    };
    const std::string balance =
        groups.call(name, [name](Gateway& gateway) { return tell_balance(gateway.book, name); });
    require(balance == read("available") + "/" + read("held"),
            "the balance of " + name + " has changed");
  }
}

Outcome convert_stored_groups(uint64_t /*hosts*/, uint64_t seed, base::Mutant mutant) {
  static const StoredSample sample("left-0.5");
  static std::optional<Deployment> groups;
  return simulate(seed, [mutant](const std::string& directory) {
    base::probes.mutant = mutant;
    retry_left_ids(groups.emplace(directory, &sample), sample);
  });
}

TEST(ConvertedGroups, FetchTheIdsThatTheirSlotsLeftBehind) {
  expect_sound_runs(convert_stored_groups, 1, 12, {"strike", "awaited", "move"});
}

TEST(ConvertedGroups, PayingBeforeTheFetchIsFound) {
  expect_mutant_found(convert_stored_groups, 1, base::Mutant::left_ids_unawaited);
}

}  // namespace
}  // namespace casbook::machine::groups_test
