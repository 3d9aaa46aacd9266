// Redis clients and sessions under random faults. Each gives an attempt up early, sends it again
// through any host until it is declined, and then removes the cause. No earlier attempt may pay.
#include <thread>

#include <gtest/gtest.h>

#include "machine/support/answer_model.h"
#include "machine/support/fault_scene.h"
#include "machine/support/plain_connection.h"
#include "machine/support/seeded_runs.h"

namespace casbook::machine::plain_declines_test {
namespace {

using base::Mutant;
using Words = std::vector<std::string>;

constexpr int kSenderThreads = 5;
constexpr int kSendsMax = 5000;

class Scene {
 public:
  explicit Scene(Site& site) : site_(site) {}

  void run() {
    resolve(client::OpenLedger{"EUR", 2});
    resolve(client::OpenAccount{kSourceAccount, "EUR", {.min = {}}});
    resolve(client::OpenAccount{"shop", "EUR"});
    std::deque<std::thread> senders;
    for (int i = 0; i < kSenderThreads; ++i) senders.emplace_back([this] { run_orders(); });
    faults_.run_faults(6);
    is_finishing_ = true;
    for (std::thread& sender : senders) sender.join();
    // The last delayed attempts get their chance before the book is judged.
    faults_.end_faults();
    scheduler().sleep(300 * kMillisecond);
    site_.await_durable();
    for (const Decline& decline : declines_) check(decline);
  }

 private:
  struct Decline {
    std::string id;
    std::optional<uint64_t> resize_steps;  // before the first attempt of a Redis client
  };

  void run_orders() {
    while (!is_finishing_) {
      const std::string id = "order-" + std::to_string(++orders_);
      const uint64_t kind = random_.below(site_.is_cluster() ? 5 : 3);
      if (kind == 0)
        pay_missing_account(
            id, {"CASBOOK.PAY", id, "EUR", "DEBIT", kSourceAccount, "1", "CREDIT", id, "1"});
      else if (kind == 1)
        pay_missing_account(id, {"CASBOOK.PAYBATCH", "EUR", "1", id, kSourceAccount, id, "1"});
      else
        refund_missing_sale(id, kind > 2);
      scheduler().sleep(draw_duration_ns(8));
    }
  }

  void pay_missing_account(const std::string& id, const Words& request) {
    decline_by_redis(id, request, Code::account_missing);
    resolve(client::OpenAccount{id, "EUR"});
  }

  void refund_missing_sale(const std::string& id, bool is_by_session) {
    const std::string sale = id + "-sale";
    if (is_by_session)
      decline_by_session(id, sale);
    else
      decline_by_redis(id, {"CASBOOK.REFUND", id, "EUR", "OF", sale}, Code::payment_missing);
    resolve(client::Transfer::payment(sale, "EUR").debit(kSourceAccount, 10).credit("shop", 10));
  }

  // Like any Redis library, it has a reply from the gateway before it sends its first request.
  void decline_by_redis(const std::string& id, const Words& request, Code code) {
    const uint64_t resize_steps = faults_.count_resize_steps();
    for (int sends = 0; sends < kSendsMax; ++sends) {
      PlainConnection connection(faults_.gateways().any().address);
      if (!connection.ask({"PING"}, 100 * kMillisecond)) {
        scheduler().sleep(draw_duration_ns(6));
        continue;
      }
      const auto reply = connection.ask(request, draw_duration_ns(8));
      require(!reply || reply->items.size() == 1, id + " was paid in spite of " + code_name(code));
      const std::string& refusal = reply ? reply->items[0].text : reply.error().detail;
      if (refusal.find(std::string("CASBOOK ") + code_name(code)) == refusal.npos) continue;
      note("declined for Redis");
      return declines_.push_back({id, resize_steps});
    }
    fail(id + " is never resolved");
  }

  void decline_by_session(const std::string& id, const std::string& sale) {
    for (int sends = 0; sends < kSendsMax; ++sends) {
      const Host& host = site_.any_host();
      const std::chrono::milliseconds timeout(1 + draw_duration_ns(8) / kMillisecond);
      auto book = Book::attach(host.config().book, host.shared_memory());
      auto session = book ? book->open_session() : book.error();
      const auto answer =
          session ? session->refund({*PaymentId::parse(sale)}, Payment(*PaymentId::parse(id)),
                                    {Level::durable, timeout})
                  : session.error();
      require(!answer, id + " has refunded a missing payment");
      if (answer.error().code == Code::payment_missing) {
        note("declined for a session");
        return declines_.push_back({id, std::nullopt});
      }
      scheduler().sleep(draw_duration_ns(6));
    }
    fail(id + " is never resolved");
  }

  void resolve(const client::AnyRequest& request) {
    for (int sends = 0; sends < kSendsMax; ++sends)
      if (client_.call(request, std::chrono::seconds(1))) return;
    fail("the cause of a decline is never removed");
  }

  // After a resize, only the close of its connection ends a request, and the relay delays that.
  void check(const Decline& decline) {
    if (decline.resize_steps.value_or(faults_.count_resize_steps()) != faults_.count_resize_steps())
      return;
    note("decline checked");
    const auto found = site_.client().book().lookup(*PaymentId::parse(decline.id));
    require(!found && found.error().code == Code::payment_missing,
            decline.id + " was declined, and an earlier attempt has paid it");
  }

  Site& site_;
  test::Random& random_ = scheduler().random();
  FaultScene faults_{site_};
  client::Client client_ =
      must(client::Client::open(faults_.gateways().make_url_of_addresses()), "the client");
  std::vector<Decline> declines_;
  uint64_t orders_ = 0;
  bool is_finishing_ = false;
};

Outcome simulate_declines(uint64_t hosts, uint64_t seed, Mutant mutant) {
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, make_options_for_callers(hosts));
    site.await_followers();
    Scene(site).run();
  });
}

TEST(PlainDeclines, AreFinalOnOneHost) {
  expect_sound_runs(simulate_declines, 1, 8,
                    {"request arrived after its close", "declined for Redis", "decline checked"});
}

TEST(PlainDeclines, AreFinalInACluster) {
  expect_sound_runs(simulate_declines, 3, 4,
                    {"request arrived after its close", "call arrived after its close",
                     "declined for Redis", "declined for a session"});
}

TEST(PlainDeclines, AreNotFinalIfStampsAreIgnored) {
  expect_mutant_found(simulate_declines, 3, Mutant::stamp_ignored);
}

}  // namespace
}  // namespace casbook::machine::plain_declines_test
