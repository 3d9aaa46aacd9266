// Writes the event log to standard error without waiting for its reader.
//
// A line is written at once if the reader has room, so a crash loses nothing. Otherwise it joins a
// bounded backlog, which a thread writes. The asynchronous logger of spdlog would lose the last
// lines in every crash, and would wait for a stalled reader at exit.
#pragma once

#include <cstdint>
#include <string_view>

namespace casbook::daemon {

// Drops the line if the backlog is full. When the reader has caught up, another thread calls
// `report_loss` with the number of dropped lines. Thread-safe.
void write_log_line(std::string_view line, void (*report_loss)(uint64_t count));

}  // namespace casbook::daemon
