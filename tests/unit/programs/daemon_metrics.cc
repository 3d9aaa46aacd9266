// A scrape over the loopback interface, as Prometheus does it.
#include <cmath>
#include <map>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "arena/duration_line.h"
#include "base/clock.h"
#include "daemon/metrics/reporter.h"
#include "log/durable.h"
#include "support/child_process.h"
#include "support/cluster_book.h"
#include "support/id_table.h"
#include "support/listen_address.h"
#include "support/own_address.h"
#include "support/small_book.h"
#include "unit/support/web_client.h"

namespace casbook::daemon::daemon_metrics_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

class DaemonMetrics : public testing::Test {
 protected:
  const arena::Mapping& mapping() { return below_.store.mapping(); }
  arena::JournalLines& lines() { return mapping().journal(); }
  void adopt_journal() { below_.store.control().journal.lo.initialise(7); }
  std::unique_ptr<Reporter> serve(const std::string& address = "localhost:0") {
    const std::string& path = mapping().path();
    return must(Reporter::start({.book = "book",
                                 .create = {.directory = path.substr(0, path.rfind('/'))},
                                 .metrics = {.address = address}}));
  }
  // From "name{labels}" to its value as text.
  std::map<std::string, std::string> scrape() {
    const auto server = serve();
    std::map<std::string, std::string> figures;
    std::istringstream text(get_page(server->port(), "/metrics"));
    for (std::string line; std::getline(text, line);) {
      if (!line.starts_with("casbook_")) continue;
      if (line.ends_with('\r')) line.pop_back();
      const size_t blank = line.rfind(' ');
      figures[line.substr(0, blank)] = line.substr(blank + 1);
    }
    return figures;
  }

  SmallBook book_;
  IdTable below_{book_};
};

TEST_F(DaemonMetrics, EscapesLabels) {
  const auto follower = must(book_.book.follow("a\"\u200f", FullPolicy::drop_follower));
  EXPECT_TRUE(std::ranges::any_of(scrape(), [](const auto& figure) {
    return figure.first.find("\"a\\\"\\\\u200f\"") != std::string::npos;
  }));
}

TEST_F(DaemonMetrics, CountsWhatHappenedInTheBook) {
  const Account rich = book_.open_with("rich", 100);
  const Account poor = book_.open("poor");
  must(book_.session.pay(Payment(payment_id(1)).debit(rich, 30).credit(poor, 30)));
  EXPECT_FALSE(book_.session.pay(Payment(payment_id(2)).debit(poor, 31).credit(rich, 31)));
  must(book_.session.try_acquire("work", {.ttl = std::chrono::hours(1)}));
  auto figures = scrape();
  EXPECT_EQ(figures["casbook_payments_total{book=\"book\"}"], "2");
  EXPECT_EQ(figures["casbook_denials_total{book=\"book\"}"], "1");
  EXPECT_EQ(figures["casbook_leases_held{book=\"book\"}"], "1");
  EXPECT_EQ(figures["casbook_sessions{book=\"book\"}"], "1");
  const BookActivity activity = book_.book.activity();
  EXPECT_EQ(figures["casbook_commits_total{book=\"book\"}"], std::to_string(activity.commits));
  EXPECT_EQ(figures["casbook_committed_lsn{book=\"book\"}"],
            std::to_string(activity.position.lsn()));
  EXPECT_EQ(figures["casbook_term{book=\"book\"}"], "1");
  EXPECT_EQ(figures["casbook_ring_records{book=\"book\"}"], std::to_string(activity.records_held));
}

TEST_F(DaemonMetrics, CountsItsOwnScrapes) {
  const auto server = serve();
  for (const char* line : {"\nexposer_scrapes_total 0\n", "\nexposer_scrapes_total 1\n"})
    EXPECT_NE(get_page(server->port(), "/metrics").find(line), std::string::npos) << line;
}

TEST_F(DaemonMetrics, TellsHowFullTheTableOfPaymentIdsIs) {
  const Account a = book_.open_with("a", 100);
  for (int i = 0; i < 99; ++i)
    must(book_.session.pay(Payment(book_.fresh_id()).debit(a, 1).credit(book_.world, 1)));
  auto figures = scrape();
  EXPECT_EQ(figures["casbook_payment_window_fill_ratio{book=\"book\"}"], "0.5");
}

TEST_F(DaemonMetrics, TellsHowFullTheTablesAreAndWhatWasRefusedWithoutARecord) {
  const Account a = book_.open("a");
  must(book_.session.try_acquire("work", {.ttl = std::chrono::hours(1)}));
  std::vector<Session> sessions;
  while (auto session = book_.book.open_session(Level::memory)) sessions.push_back(std::move(*session));
  const Payment payment = Payment(book_.fresh_id()).debit(book_.world, 1).credit(a, 1);
  EXPECT_FALSE(book_.session.pay(payment, Level::durable, std::chrono::seconds(1)));
  must(book_.book.set_quarantine(true));
  Result<Receipt> answer = book_.session.pay(payment);
  book_.session.pay_batch({&payment, 1}, {&answer, 1});
  EXPECT_FALSE(book_.session.close_account(a));
  auto figures = scrape();
  const auto refused = [&](const std::string& code) {
    return figures["casbook_unrecorded_refusals_total{book=\"book\",reason=\"" + code + "\"}"];
  };
  EXPECT_EQ(refused("quarantined"), "3");
  EXPECT_EQ(refused("sessions_full"), "1");
  EXPECT_EQ(refused("level_unavailable"), "1");
  EXPECT_EQ(refused("backpressure"), "0");
  const auto used = [&](const std::string& table) {
    return std::lround(std::stod(figures["casbook_" + table + "_fill_ratio{book=\"book\"}"]) *
                       std::stod(figures["casbook_" + table + "_max{book=\"book\"}"]));
  };
  EXPECT_EQ(used("accounts"), static_cast<long>(book_.book.status().accounts));
  EXPECT_EQ(used("leases"), 1);
  EXPECT_EQ(figures["casbook_sessions_fill_ratio{book=\"book\"}"], "1");
}

TEST_F(DaemonMetrics, TellsHowFarTheJournalIs) {
  book_.open_with("a", 1);
  const auto follower = must(book_.book.follow("journal", FullPolicy::refuse_payments));
  adopt_journal();
  log::publish_durable(below_.store, {book_.book.position().value - 1});
  lines().state.store_relaxed(static_cast<uint64_t>(arena::JournalState::no_space));
  lines().segments.store_relaxed(3);
  lines().journal_bytes.store_relaxed(3 << 20);
  lines().checkpoint_ms.store_relaxed(static_cast<uint64_t>(base::wall_clock_ms() - 60'000));
  lines().checkpoint_position.store_relaxed(Position::of(1, 5).value);
  lines().checkpoint_took_ms.store_relaxed(1500);
  auto figures = scrape();
  EXPECT_EQ(figures["casbook_durable_lsn{book=\"book\"}"],
            std::to_string(book_.book.position().lsn() - 1));
  EXPECT_EQ(figures["casbook_durable_lag_records{book=\"book\"}"], "1");
  EXPECT_EQ(figures["casbook_follower_lag_records{book=\"book\",follower=\"journal\"}"], "0");
  EXPECT_EQ(figures["casbook_follower_alive{book=\"book\",follower=\"journal\"}"], "1");
  EXPECT_EQ(figures["casbook_journal_state{book=\"book\",state=\"no_space\"}"], "1");
  EXPECT_EQ(figures["casbook_journal_state{book=\"book\",state=\"serving\"}"], "0");
  EXPECT_EQ(figures["casbook_journal_segments{book=\"book\"}"], "3");
  EXPECT_EQ(figures["casbook_journal_bytes{book=\"book\"}"], "3145728");
  EXPECT_EQ(figures["casbook_checkpoint_lsn{book=\"book\"}"], "5");
  EXPECT_EQ(figures["casbook_checkpoint_duration_seconds{book=\"book\"}"], "1.5");
  EXPECT_NEAR(std::stod(figures["casbook_checkpoint_age_seconds{book=\"book\"}"]), 60, 30);
}

TEST_F(DaemonMetrics, OfAClusterCountsWhatIsDroppedAndRefused) {
  announce_leading(below_.store, 1);
  arena::ReplicationLines& replication = mapping().replication();
  replication.dropped_newer.store_relaxed(4);
  replication.refused_disks.store_relaxed(5);
  auto figures = scrape();
  EXPECT_EQ(figures["casbook_dropped_datagrams_total{book=\"book\",reason=\"newer\"}"], "4");
  EXPECT_EQ(figures["casbook_refused_disks_total{book=\"book\"}"], "5");
}

TEST_F(DaemonMetrics, WithoutACheckpointNothingHasAnAge) {
  const auto figures = scrape();
  EXPECT_EQ(figures.count("casbook_checkpoint_age_seconds{book=\"book\"}"), 0u);
  EXPECT_EQ(figures.count("casbook_checkpoint_failures_total{book=\"book\"}"), 1u);
}

TEST_F(DaemonMetrics, DurationsAreAHistogramOfSeconds) {
  using std::chrono::microseconds;
  for (const int us : {0, 1, 3, 3, 1000, 20'000'000})
    arena::add_duration(lines().sync, microseconds(us));
  auto figures = scrape();
  const auto below = [&](const char* bound) {
    return figures["casbook_journal_sync_seconds_bucket{book=\"book\",le=\"" + std::string(bound) +
                   "\"}"];
  };
  EXPECT_EQ(below("1e-06"), "1");
  EXPECT_EQ(below("2e-06"), "2");
  EXPECT_EQ(below("4e-06"), "4");
  EXPECT_EQ(below("0.000512"), "4");
  EXPECT_EQ(below("0.001024"), "5");
  EXPECT_EQ(below("4.194304"), "5");
  EXPECT_EQ(below("+Inf"), "6");
  EXPECT_EQ(figures["casbook_journal_sync_seconds_count{book=\"book\"}"], "6");
  EXPECT_EQ(figures["casbook_journal_sync_seconds_sum{book=\"book\"}"], "20.001007");
  EXPECT_EQ(figures["casbook_durable_wait_seconds_count{book=\"book\"}"], "0");
}

TEST_F(DaemonMetrics, PaymentsAreAHistogramInFinerUnits) {
  using std::chrono::nanoseconds;
  for (const int ns : {31, 32, 63, 64, 1'000'000})
    arena::add_duration(mapping().commit_times().pay, nanoseconds(ns), arena::kCommitTimeUnit);
  auto figures = scrape();
  const auto below = [&](const char* bound) {
    return figures["casbook_payment_seconds_bucket{book=\"book\",le=\"" + std::string(bound) +
                   "\"}"];
  };
  EXPECT_EQ(below("3.2e-08"), "1");
  EXPECT_EQ(below("6.4e-08"), "3");
  EXPECT_EQ(below("1.28e-07"), "4");
  EXPECT_EQ(below("0.000524288"), "4");
  EXPECT_EQ(below("0.001048576"), "5");
  EXPECT_EQ(below("+Inf"), "5");
  EXPECT_EQ(figures["casbook_payment_seconds_sum{book=\"book\"}"], "0.001000128");
}

TEST_F(DaemonMetrics, EveryFigureHasAHelpText) {
  const auto server = serve();
  const std::string text = get_page(server->port(), "/metrics");
  EXPECT_THAT(text, HasSubstr("HTTP/1.1 200 OK"));
  EXPECT_THAT(text, HasSubstr("# HELP casbook_payments_total Payments executed\n"
                              "# TYPE casbook_payments_total counter\n"));
  EXPECT_THAT(text, HasSubstr("# TYPE casbook_sessions gauge\n"));
  EXPECT_THAT(text, HasSubstr("# TYPE casbook_journal_sync_seconds histogram\n"));
}

TEST_F(DaemonMetrics, AnAddressInUseIsATroubleUntilItIsFree) {
  auto other = std::make_unique<PageServer>(nullptr);
  const std::string address = next_own_address();
  must(other->listen(address));
  const uint16_t port = other->port();
  const auto server = serve(address);
  ASSERT_EQ(standing_troubles().size(), 1u);
  EXPECT_THAT(standing_troubles()[0].text,
              HasSubstr("cannot listen on " + address + ": Address already in use"));
  other.reset();
  ASSERT_TRUE(await([] { return standing_troubles().empty(); }));
  EXPECT_THAT(get_page(port, "/healthz", own_ip()), HasSubstr("200 OK"));
}

TEST(ListenAddress, KnowsTheLoopbackInterface) {
  for (const char* text : {"127.1.2.3:1", "[::1]:1", "localhost:1"})
    EXPECT_TRUE(parse_listen_address(text).value().is_loopback) << text;
  for (const char* text : {"0.0.0.0:1", "10.0.0.1:1", "[::]:1"})
    EXPECT_FALSE(parse_listen_address(text).value().is_loopback) << text;
  for (const char* text : {"example.org:80", "", ":", "[]:1", "::1:1", "127.0.0.1:", "[::1]:65536"})
    EXPECT_FALSE(parse_listen_address(text)) << text;
}

TEST_F(DaemonMetrics, ClientsThatSendNothingHoldUpNoOther) {
  const auto server = serve();
  std::vector<arena::OsFile> idle(PageServer::kConnectionsMax);
  for (arena::OsFile& socket : idle) socket = connect_to_port(server->port());
  ASSERT_EQ(write(idle.back().fd(), "GET /hea", 8), 8);
  EXPECT_THAT(get_page(server->port(), "/metrics"), HasSubstr("casbook_payments_total"));
  EXPECT_THAT(ask_server(idle.back(), "lthz HTTP/1.0\r\n\r\n"), HasSubstr("200 OK"));
  char byte;
  EXPECT_EQ(recv(idle.front().fd(), &byte, 1, MSG_DONTWAIT), 0) << "the oldest made room";
  EXPECT_EQ(recv(idle[idle.size() - 2].fd(), &byte, 1, 0), 0) << "the others time out";
}

TEST_F(DaemonMetrics, WhatIsNoScrapeIsRefused) {
  const auto server = serve();
  const auto ask = [&](const std::string& request) {
    return ask_server(connect_to_port(server->port()), request);
  };
  EXPECT_THAT(ask("GET / HTTP/1.1\r\n\r\n"), HasSubstr("404 Not Found"));
  EXPECT_THAT(ask("POST /metrics HTTP/1.1\r\n\r\n"), HasSubstr("405 Method"));
  EXPECT_THAT(ask("\n\n"), HasSubstr("405 Method"));
  EXPECT_EQ(ask("GET /" + std::string(2 * PageServer::kRequestBytesMax, 'x') + "\n\n"), "");
  EXPECT_THAT(ask("HEAD /healthz?x HTTP/1.1\r\n\r\n"), testing::EndsWith("Length: 6\r\n\r\n"));
}

class DaemonReadiness : public DaemonMetrics {
 protected:
  void serve_journal() {
    follower_ = must(book_.book.follow("journal", FullPolicy::refuse_payments));
    adopt_journal();
    log::publish_durable(below_.store, book_.book.position());
    lines().pid.store_relaxed(static_cast<uint64_t>(getpid()));
    lines().state.store_relaxed(static_cast<uint64_t>(arena::JournalState::serving));
  }
  bool is_ready() { return get_page(server_->port(), "/readyz").starts_with("HTTP/1.1 200"); }

  std::optional<LogFollower> follower_;
  const std::unique_ptr<Reporter> server_ = serve();
};

TEST_F(DaemonReadiness, NeedsAServingJournalAndInAGroupALeader) {
  EXPECT_THAT(get_page(server_->port(), "/readyz"), HasSubstr("503 Service Unavailable"));
  EXPECT_THAT(get_page(server_->port(), "/healthz"), HasSubstr("200 OK"));
  serve_journal();
  EXPECT_TRUE(is_ready());
  must(book_.book.set_quarantine(true));
  EXPECT_FALSE(is_ready());
  announce_following(below_.store, 2);
  EXPECT_TRUE(is_ready());
  replicate::announce_leader(below_.store, {0, 0, ""});
  EXPECT_FALSE(is_ready());
}

TEST_F(DaemonReadiness, AJournalThatStandsStillIsATrouble) {
  serve_journal();
  must(book_.session.open_account(account_id("a"), {"EUR"}, {Level::memory}));
  ASSERT_TRUE(await([] { return !standing_troubles().empty(); }, 60));
  EXPECT_EQ(standing_troubles()[0].name, "journal_stalled");
  EXPECT_FALSE(is_ready());
  log::publish_durable(below_.store, book_.book.position());
  EXPECT_TRUE(await([] { return standing_troubles().empty(); }));
  EXPECT_TRUE(is_ready());
}

}  // namespace
}  // namespace casbook::daemon::daemon_metrics_test
