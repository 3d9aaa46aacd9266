#include "maintenance/host/witness.h"

#include <filesystem>

#include <unistd.h>

#include "base/clock.h"
#include "base/error.h"
#include "journal/directory_storage.h"
#include "journal/lost_tail.h"
#include "maintenance/host/mounts.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

constexpr const char* kWitnessEnding = ".served";
constexpr int64_t kWitnessPeriodNs = 1'000'000'000;

std::string locate_witness(const Config& config) {
  const std::vector<std::string> places = list_witness_places(config);
  for (const std::string& place : places)
    if (access(place.c_str(), F_OK) == 0) return place;
  for (const std::string& place : places)
    if (access(std::filesystem::path(place).parent_path().c_str(), W_OK | X_OK) == 0) return place;
  return {};
}

}  // namespace

std::vector<std::string> list_witness_places(const Config& config) {
  std::vector<std::string> places;
  if (std::filesystem::path file = config.file;
      !file.empty() && (config.journal.in_memory || memory_under(file).empty()))
    places.push_back(file.extension() == ".toml" ? file.replace_extension(kWitnessEnding)
                                                 : file.concat(kWitnessEnding));
  places.push_back(resolve_path(config.journal.directory) + kWitnessEnding);
  return places;
}

Witness::Witness(const Config& config) : path_(locate_witness(config)) {}

Result<journal::Witnessed> Witness::read() const {
  if (path_.empty()) return journal::Witnessed{};
  const std::filesystem::path path = path_;
  return journal::read_witness(journal::DirectoryStorage::at(path.parent_path()), path.filename());
}

Result<void> Witness::write(const journal::Witnessed& witnessed) const {
  if (path_.empty()) return {};
  const std::filesystem::path path = path_;
  auto storage = journal::DirectoryStorage::at(path.parent_path());
  return journal::write_witness(storage, path.filename(), witnessed);
}

WitnessWriter::WitnessWriter(const Config& config, journal::Storage& journal)
    : witness_(config), own_journal_(config.cluster.is_set() ? nullptr : &journal) {}

void WitnessWriter::write(const journal::Witnessed& witnessed) {
  if (witnessed == written_) return;
  Result<void> done = witness_.write(witnessed);
  if (own_journal_) {
    journal::Witnessed own = witnessed;
    own.path = witness_.path();
    // The note of a cut stays as long as the host's witness may have the position before that cut.
    if (!done) own.cut_term = journal::read_own_witness(*own_journal_).cut_term;
    const auto copied = journal::write_witness(*own_journal_, journal::kOwnWitnessName, own);
    if (done) done = copied;
  }
  due_ns_ = base::monotonic_ns() + kWitnessPeriodNs;
  if (done) written_ = witnessed;
  if (!std::exchange(has_warned_, !done) && !done)
    log_event(Severity::warn, "witness_not_written",
              {{"error", done.error().message()},
               {"hint", "the next start may not notice that the journal has lost payments"}});
}

void WitnessWriter::write_if_due(const journal::Witnessed& witnessed) {
  if (base::monotonic_ns() >= due_ns_) write(witnessed);
}

}  // namespace casbook::daemon
