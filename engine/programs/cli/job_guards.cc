#include "cli/job_guards.h"

#include "base/error.h"
#include "client/calls/job_leases.h"

namespace casbook::cli {

void add_unguarded_flag(CLI::App& command, bool& is_unguarded) {
  command.add_flag("--unguarded", is_unguarded,
                   "In a job of casbook lease run, pay even if the job has lost its lease");
}

Result<std::vector<service::NamedGuard>> add_job_guards(std::vector<service::NamedGuard> guards,
                                                        const client::CommandBook& book,
                                                        bool is_unguarded) {
  if (is_unguarded) return guards;
  const auto fences = client::read_job_fences(book.book_number());
  const std::string way_out = ". To pay without the job's leases, pass --unguarded";
  if (!fences) return base::bad_argument(fences.error().detail + way_out);
  client::add_job_fences(*fences, guards);
  if (guards.size() <= kPaymentGuardsMax) return guards;
  return base::bad_argument("a payment can have at most 4 guards" + way_out);
}

Result<void> expect_void_outside_job(const client::CommandBook& book, bool is_unguarded,
                                     const std::string& remedy) {
  const auto guards = add_job_guards({}, book, is_unguarded);
  if (!guards) return guards.error();
  if (guards->empty()) return {};
  return client::refuse_bare_void(remedy + ", or pass --unguarded");
}

}  // namespace casbook::cli
