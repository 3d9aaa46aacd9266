// Acknowledged blocks of the record of files reach every host, and survive spills, resizes and
// faults.
#include "book/pay/file_blocks.h"

#include <gtest/gtest.h>

#include "api/session_impl.h"
#include "book/file_block.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "support/run_settings.h"

namespace casbook::machine::file_blocks_test {
namespace {

constexpr size_t kBlocks = 40;

std::string make_bytes(uint64_t series) {
  test::Random random(series);
  std::string bytes(kBlocks * book::kFileBlockBytes, '\0');
  for (size_t i = 0; i < bytes.size(); i += random.below(30))
    bytes[i] = static_cast<char>(random.below(256));
  return bytes.replace(0, book::kBlobMagic.size(), book::kBlobMagic);
}

Result<void> run_on(Site& site, Host& host, const std::function<Result<void>(Book&)>& work) {
  const Command& command = host.run("files", [&host, work] {
    auto book = Book::attach(host.config().book, host.shared_memory());
    return book ? work(*book) : book.error();
  });
  site.await("the command",
             [&] { return command.is_running() ? Code::wait_timeout : Result<void>(); });
  return command.result.value_or(Code::wait_cancelled);
}

Result<void> write_series(Book& book, uint64_t series) {
  auto session = book.open_session(Level::memory);
  if (!session) return session.error();
  return SessionAccess::impl_of(*session).write_file_blocks({book::kFirstHashedSeries + series},
                                                            make_bytes(series), {Level::durable});
}

Result<void> compare_series(Book& book, uint64_t series) {
  const auto core = BookAccess::core_of(book);
  const auto blocks = book::read_file_blocks(core->store, core->tables,
                                             {book::kFirstHashedSeries + series}, SIZE_MAX);
  if (!blocks) return blocks.error();
  std::string bytes;
  for (const book::FileBlock& block : *blocks) bytes += block.bytes;
  require(bytes == make_bytes(series), "series " + std::to_string(series) + " has changed");
  return {};
}

TEST(FileBlocks, SurviveFaultsOnEveryHost) {
  constexpr uint64_t kSeries = 8;
  const uint64_t first = test_support::first_seed();
  for (uint64_t seed = first; seed < first + test_support::scaled_count(6); ++seed) {
    const Outcome outcome = simulate(seed, [&](const std::string& directory) {
      SiteOptions options{.hosts = seed % 2 == 0 ? 1u : 3u};
      options.config.create.accounts = 32;
      Site site(directory, options);
      for (uint64_t series = 1; series <= kSeries; ++series) {
        site.send_requests(30);
        if (series == kSeries / 2) Operator(site).resize(200);
        site.faults().arm(
            static_cast<Fault>(scheduler().random().below(static_cast<uint64_t>(Fault::count))));
        site.await("the write", [&] {
          return run_on(site, site.await_leader(),
                        [series](Book& book) { return write_series(book, series); });
        });
        site.faults().finish();
      }
      check_book(site);
      site.await_followers();
      for (Host& host : site.hosts())
        for (uint64_t series = 1; series <= kSeries; ++series)
          site.await("the read", [&] {
            return run_on(site, host,
                          [series](Book& book) { return compare_series(book, series); });
          });
    });
    EXPECT_EQ(outcome.violation, "");
  }
}

}  // namespace
}  // namespace casbook::machine::file_blocks_test
