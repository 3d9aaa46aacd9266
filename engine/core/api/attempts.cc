#include "api/attempts.h"

#include "base/error.h"
#include "lease/arguments.h"

namespace casbook::api {

Result<void> abandon_acquisition(Session& session, std::string_view name, uint64_t owner_id) {
  if (auto named = lease::check_name(name); !named) return named;
  if (owner_id == 0) return base::bad_argument("owner: expected a number other than 0");
  if (auto ended = end_attempts(session, book::floor_id_of_lease(name), {}); !ended)
    return ended.error();
  return SessionAccess::impl_of(session).commit(
      [&](SessionAccess::Impl::Place& at) -> Result<void> {
        const lease::Table& table = at.leases.table();
        std::vector<Lease> grants;
        table.for_each_holder(table.key_of(name), &at.writer.executor(),
                              [&](const lease::Slot& slot) {
                                if (slot[lease::kOwnerId] == owner_id)
                                  grants.push_back(slot.lease());
                              });
        for (const Lease& grant : grants) {
          auto freed = at.leases.free_abandoned(at.writer, grant);
          const Code code = freed ? Code::lease_missing : freed.error().code;
          if (code != Code::lease_missing && code != Code::lease_superseded) return freed;
        }
        return {};
      });
}

}  // namespace casbook::api
