// The options that choose a level, a period or a moment.
#pragma once

#include "cli/arguments.h"
#include "service/history/history_query.h"
#include "service/levels.h"

namespace casbook::cli {

// Adds --durable and --memory.
void add_level_flags(CLI::App& command, service::LevelOptions& options);
// Adds those and --timeout.
void add_level_options(CLI::App& command, service::LevelOptions& options);

// Adds an option whose value is a day or a time.
CLI::Option* add_time(CLI::App& command, const char* name,
                      const std::function<void(const std::string&)>& store, const char* purpose);
// Prints which instant a bare day stands for. It prints nothing for a time.
void explain_day(const char* option, const std::string& text, int64_t time_ms);
// Adds --from and --to. A command that does not print the period lets them explain a bare day.
enum class PeriodText { printed, explained };
void add_period(CLI::App& command, service::AskedPeriod& period, PeriodText shown);
// Adds --at.
CLI::Option* add_moment(CLI::App& command, service::RequestedMoment& moment);

}  // namespace casbook::cli
