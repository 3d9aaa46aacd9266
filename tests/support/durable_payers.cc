#include "support/durable_payers.h"

#include <gtest/gtest.h>

namespace casbook::test_support {
namespace {

constexpr std::chrono::milliseconds kPatience{250};
constexpr int64_t kNapUs = 2000;
constexpr int64_t kPauseUs = 500;  // between payments: the table of IDs is not to be filled

}  // namespace

DurablePayers::DurablePayers(std::string book, std::string shm, uint32_t count)
    : book_(std::move(book)), shm_(std::move(shm)), payers_(count) {}

DurablePayers::~DurablePayers() { kill_all(); }

void DurablePayers::start() {
  truth_->must_stop.store(0);
  for (uint32_t i = 0; i < payers_.size(); ++i)
    if (!payers_[i]) payers_[i].emplace([this, i] { pay(i); });
}

void DurablePayers::stop() {
  truth_->must_stop.store(1);
  for (auto& payer : payers_) {
    if (!payer) continue;
    const bool ended = await([&] { return payer->has_ended(); });
    if (!ended || !payer->succeeded()) ++failures_;
    EXPECT_TRUE(ended) << "a payer does not come to an end";
    payer.reset();
  }
}

void DurablePayers::kill_one(uint32_t payer) {
  if (payers_[payer]) payers_[payer]->kill_and_wait();
}

void DurablePayers::signal_one(uint32_t payer, int number) const {
  if (payers_[payer]) payers_[payer]->signal(number);
}

void DurablePayers::kill_all() {
  for (auto& payer : payers_) payer.reset();
}

void DurablePayers::restart_the_dead() {
  for (auto& payer : payers_) {
    if (!payer || !payer->has_ended()) continue;
    if (!payer->was_killed_by(SIGKILL)) ++failures_;
    payer.reset();
  }
  start();
}

uint64_t DurablePayers::durable_count() const {
  uint64_t sum = 0;
  for (const auto& payer : truth_->payers) sum += payer.reached();
  return sum;
}

void DurablePayers::pay(uint32_t payer) const {
  while (truth_->must_stop.load() == 0) {
    if (auto book = Book::attach(book_, shm_)) {
      if (const auto met = pay_into(*book, payer); met && !workload::is_passing(met->code))
        require(false, met->message().c_str());
    }
    sleep_us(kNapUs);
  }
}

// Until it is told to stop, or is answered anything but a receipt.
std::optional<Error> DurablePayers::pay_into(Book& book, uint32_t payer) const {
  auto session = book.open_session(Level::memory);
  if (!session) return Error{.code = Code::backpressure};  // all slots in use, for now
  const auto clients = workload::Clients::find(book, kPayersMax);
  if (!clients) return {};
  workload::ClientJournal& journal = truth_->payers[payer];
  while (truth_->must_stop.load() == 0) {
    const uint64_t number = journal.begin();
    require(number != 0, "more payments than a journal has room for");
    const auto receipt = session->pay(clients->payment(payer, number), Level::durable, kPatience);
    if (!receipt) return receipt.error();
    require(journal.end(number, receipt->position), "a payment was durable at two positions");
    sleep_us(kPauseUs);
  }
  return {};
}

void DurablePayers::check(const Book& book) const {
  const auto clients = workload::Clients::find(book, kPayersMax);
  ASSERT_TRUE(clients) << clients.error().message();
  workload::Reconciler reconciler(book);
  for (uint32_t payer = 0; payer < payers_.size(); ++payer) {
    const workload::ClientJournal& journal = truth_->payers[payer];
    reconcile(reconciler, *clients, payer, journal);
    if (journal.reached() == 0) continue;
    const auto last = journal.answer(journal.reached()).position();
    const auto reached = book.wait(last, Level::memory, std::chrono::seconds(1));
    EXPECT_TRUE(reached) << reached.error().message();
  }
  const workload::Reconciliation& found = reconciler.result();
  EXPECT_EQ(found.wrong(), 0u) << testing::PrintToString(found.problems);
  const auto audit = book.audit();
  ASSERT_TRUE(audit) << audit.error().message();
  EXPECT_TRUE(audit->ok) << testing::PrintToString(audit->problems);
}

}  // namespace casbook::test_support
