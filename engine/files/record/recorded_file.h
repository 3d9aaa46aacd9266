// A payment file as the book records it. The members are a stored format: see files/README.md.
#pragma once

#include <algorithm>

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Compressed bytes in a series of blocks that is named by their hash.
struct Blob {
  uint64_t series = 0;
  uint64_t bytes = 0;
  static void members(auto& io, auto& of) { io(of.series, of.bytes); }
};

enum class FileKind : uint8_t { table, batch, message };

// One version of a file, as it stood when a run began or ended.
struct FileEntry {
  FileKind kind{};
  uint64_t tag = 0;  // stands for the kind and the name
  std::string name{};
  uint64_t number = 0;  // tells apart the files of different senders with this name
  std::vector<std::string> senders{};
  uint64_t version = 0;  // 0 if only a rejects file of it was applied
  uint64_t content = 0;  // a hash that ignores the file's name and the order of its rows
  uint64_t rows = 0;
  int64_t time_ms = 0;
  uint64_t seen_lsn = 0;  // No open order was paid before this.
  std::string message_version{};
  FileHeader header{};
  std::vector<Blob> steps{};
  std::vector<Blob> states{};
  // Earlier releases wrote neither of these.
  Blob money_filter{};    // It is empty unless it has the keys of all orders.
  uint64_t sequence = 0;  // a hash of the orders in their order

  // Only a message is identified by its senders, so other files keep no more than this many.
  static constexpr size_t kShownSendersMax = 4;
  bool has_all_senders() const {
    return kind == FileKind::message || senders.size() < kShownSendersMax;
  }
  bool shares_sender(const FileEntry& other) const {
    return std::ranges::any_of(senders, [&](const std::string& sender) {
      return std::ranges::binary_search(other.senders, sender);
    });
  }

  static void members(auto& io, auto& of) {
    io(of.kind, of.tag, of.name, of.number, of.senders, of.version, of.content, of.rows);
    io(of.time_ms, of.seen_lsn, of.message_version, of.header, of.steps, of.states);
    io.appended(of.money_filter);
    io.appended(of.sequence);
  }
};

enum class Status : uint8_t { waiting, rejected, superseded, paid };

struct OrderState {
  Status status = Status::waiting;
  Code reason{};
  std::string detail{};      // Of a paid order, it names the other file that has paid the ID.
  bool is_retried = false;   // It was paid under its retry ID.
  bool is_reported = false;  // A pain.002 has called it rejected.

  bool is_paid_elsewhere() const { return status == Status::paid && !detail.empty(); }
  // A run of release 0.5 had no turn, and only the other runs show whose payment it is.
  bool is_contested() const { return status == Status::paid && reason == Code::outcome_unknown; }
  bool is_open() const { return status == Status::waiting || status == Status::rejected; }
  static void members(auto& io, auto& of) {
    io(of.status, of.reason, of.detail, of.is_retried, of.is_reported);
  }
};

struct Order {
  std::string packed;  // its step, which takes a quarter of the memory in this form
  OrderState state{};

  // It reuses the memory of `into`.
  PlannedRow& read_row(Step& into) const {
    into.decode(packed);
    return into.rows[0];
  }
  Step step() const {
    Step unpacked;
    unpacked.decode(packed);
    return unpacked;
  }
};

struct RecordedFile {
  FileEntry entry;
  std::vector<Order> orders{};  // in the order of the file, and then the superseded ones
};

}  // namespace casbook::files
