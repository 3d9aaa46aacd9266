// The table of settings and their history. Each change takes a new cell, and a key's newest cell is
// in force. A full table reuses the oldest cell that is not in force. A removal therefore outlasts
// all earlier values of its key, so none of them can reappear.
//
//   cell 0   word 0       commits so far. Each writes it, so its version is that of the whole table
//   others   word 0       key bytes | value bytes << 8 | is a removal << 16 | uid << 32; 0: unused
//            word 1       date
//            words 2..30  key, then value
//
// Cells are used from 1 on without a hole. A change is one ordinary commit: it has the crash
// windows of commit/PROTOCOL.md and no others.
#pragma once

#include <span>

#include <casbook/log.h>
#include <casbook/settings.h>

#include "log/log_writer.h"

namespace casbook::book {

// As Book::settings_position(), Book::settings() and Session::configure().
Position read_settings_position(const commit::Store& store);
Result<Settings> read_settings(const commit::Store& store);
Result<Position> change_settings(log::LogWriter& writer, std::span<const SettingChange> changes,
                                 std::optional<Position> expected, uint32_t uid);

// Returns what a record of kind `configure` has changed.
std::vector<Setting> settings_in(const LogRecord& record);

// Copies the table, and drops its oldest history if `to` is smaller. Fails with bad_argument if the
// current settings do not fit, or with damaged.
Result<void> carry_settings(const commit::Store& from, const commit::Store& to);

}  // namespace casbook::book
