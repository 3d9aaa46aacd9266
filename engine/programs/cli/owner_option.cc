#include "cli/owner_option.h"

#include <unistd.h>

#include "base/quote.h"

namespace casbook::cli {

void add_owner_option(CLI::App& command, std::optional<journal::Owner>& owner,
                      const std::string& purpose) {
  const auto store = [&owner](const std::string& name) {
    owner = journal::find_user(name);
    if (!owner)
      throw CLI::ValidationError("--owner",
                                 "expected the name of a user, got " + base::quoted(name));
    if (geteuid() != 0 && owner->user != geteuid())
      throw CLI::ValidationError("--owner", "only root can give files to another user");
  };
  command.add_option_function<std::string>("--owner", store, purpose)->type_name("USER");
}

}  // namespace casbook::cli
