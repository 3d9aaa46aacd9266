#include "stress/support/cluster_check.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <vector>

#include "arena/arena.h"
#include "base/hash.h"
#include "commit/read.h"
#include "commit/store.h"

namespace casbook::test_support {
namespace {

void say(HostReport& report, const std::string& what) {
  const size_t used = std::strlen(report.text);
  std::snprintf(report.text + used, sizeof(report.text) - used, "  %s\n", what.c_str());
}

// The room into which a table may grow has no memory yet, and reading it would allocate that.
std::vector<uint64_t> list_cells(const commit::Store& store) {
  std::vector<uint64_t> units;
  for (uint32_t number = 0; number < arena::kCellTableCount; ++number) {
    const auto table = static_cast<arena::CellTable>(number);
    const auto& cells = store.mapping().cells(table);
    for (uint64_t index = 0; index < cells.count; ++index)
      units.push_back(cells.first_unit + index * commit::units_of(store.words_in(table)));
  }
  return units;
}

uint64_t digest_of_cells(const std::string& book_name) {
  const auto mapping = arena::attach("/dev/shm", book_name, arena::Access::read_only);
  if (!mapping) return 0;
  const commit::Store store(**mapping);
  uint64_t digest = 1;
  std::vector<uint64_t> words;
  for (const uint64_t unit : list_cells(store)) {
    const uint32_t count = store.word_count(unit);
    commit::CellImage image;
    commit::peek_cell(store, unit, count, image);
    words = {unit, image.version};
    for (uint32_t i = 0; i < count; ++i) {
      words.push_back(image.value[i]);
      words.push_back(image.word_version[i]);
    }
    digest = base::hash_bytes(words.data(), words.size() * sizeof(uint64_t), digest);
  }
  return digest;
}

void check_clients(const Book& book, const ClusterTruth& truth, HostReport& report) {
  const auto clients = workload::Clients::find(book, kClients);
  if (!clients) {
    const auto has_begun = [](const auto& client) { return client.begun() != 0; };
    if (std::ranges::none_of(truth.clients, has_begun)) return;
    ++report.problems;
    return say(report, "the clients' accounts: " + clients.error().message());
  }
  workload::Reconciler reconciler(book);
  for (uint32_t client = 0; client < kClients; ++client)
    reconcile(reconciler, *clients, client, truth.clients[client]);
  const workload::Reconciliation& found = reconciler.result();
  report.executed = found.in_book;
  report.wrong = found.wrong();
  for (const std::string& problem : found.problems) say(report, problem);
}

void check_undone(const Book& book, const ClusterTruth& truth, HostReport& report) {
  const uint64_t count = std::min<uint64_t>(truth.undone_count, kUndoneMax);
  for (uint64_t i = 0; i < count; ++i) {
    const Undone& undone = truth.undone[i];
    const auto info = book.lookup(workload::Clients::payment_id(
        static_cast<uint32_t>(undone.client.load()), undone.number.load()));
    if (!info || !info->executed || info->position.value != undone.position) continue;
    ++report.undone_reached;
    say(report, "position " + std::to_string(undone.position) + " was said to be undone");
  }
}

}  // namespace

void look_on_host(const std::string& book_name, HostReport& report) {
  report.position = report.durable = 0;
  const auto book = Book::observe(book_name);
  if (!book) return;
  report.position = book->position().value;
  report.durable = book->durable_position().value;
  report.term = book->status().term;
}

void check_on_host(const std::string& book_name, const ClusterTruth& truth, HostReport& report) {
  report = {};
  look_on_host(book_name, report);
  const auto book = Book::observe(book_name);
  if (!book) {
    ++report.problems;
    return say(report, book.error().message());
  }
  check_clients(*book, truth, report);
  check_undone(*book, truth, report);
  const auto audit = book->audit();
  if (!audit || !audit->ok) {
    ++report.problems;
    say(report, "audit: " + (audit ? audit->problems.at(0) : audit.error().message()));
  }
  const CheckReport check = book->check();
  if (!check.ok) {
    ++report.problems;
    say(report, "check: " + check.problems.at(0));
  }
  report.digest = digest_of_cells(book_name);
}

}  // namespace casbook::test_support
