// The guards that the payments of a job under `casbook lease run` get by themselves.
#pragma once

#include "cli/menu.h"
#include "client/direct/command_book.h"

namespace casbook::cli {

void add_unguarded_flag(CLI::App& command, bool& is_unguarded);
// Returns the guards with those of the job, unless `is_unguarded`. Errors: bad_argument.
Result<std::vector<service::NamedGuard>> add_job_guards(std::vector<service::NamedGuard> guards,
                                                        const client::CommandBook& book,
                                                        bool is_unguarded);
// Refuses a void without an ID of its own if the job has guards. `remedy` says how it gets an ID.
Result<void> expect_void_outside_job(const client::CommandBook& book, bool is_unguarded,
                                     const std::string& remedy);

}  // namespace casbook::cli
