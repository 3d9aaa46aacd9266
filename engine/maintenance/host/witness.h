// The host's witness, which remembers the journal away from the journal's disk.
//
// The witness of NAME.toml is NAME.served. If it cannot be there, or there is no configuration
// file, it is DIRECTORY.served beside the journal's directory. The daemon writes it before it
// acknowledges a payment, then once a second while the journal advances, and when it stops. No
// payment waits for that. start_check.h compares it with the journal.
//
// All functions block on the disk. An object is not thread-safe.
#pragma once

#include "journal/witness_file.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns the paths that the witness can have, the preferred one first.
std::vector<std::string> list_witness_places(const Config& config);

class Witness {
 public:
  explicit Witness(const Config& config);
  explicit Witness(std::string path) : path_(std::move(path)) {}

  // Returns an empty text if this process can keep a witness in neither place.
  const std::string& path() const { return path_; }
  // Errors of both: those of the disk. Without a path, they read and write nothing.
  Result<journal::Witnessed> read() const;
  Result<void> write(const journal::Witnessed& witnessed) const;

 private:
  std::string path_;
};

// Keeps the witness up to date. A failure is logged and retried, because the journal itself works.
class WitnessWriter {
 public:
  // A single host's `journal` gets a copy of the witness (journal/lost_tail.h).
  WitnessWriter(const Config& config, journal::Storage& journal);

  // Precondition of both: the journal has synced all that `witnessed` says.
  void write(const journal::Witnessed& witnessed);
  void write_if_due(const journal::Witnessed& witnessed);

 private:
  const Witness witness_;
  journal::Storage* const own_journal_;  // null in a cluster
  journal::Witnessed written_;
  int64_t due_ns_ = 0;
  bool has_warned_ = false;
};

}  // namespace casbook::daemon
