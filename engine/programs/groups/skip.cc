// casbook groups skip
#include "base/error.h"
#include "groups/command_context.h"
#include "shared/output.h"

namespace casbook::groups {

Result<cli::ExitCode> skip_group(CommandContext& context) {
  const auto lost = parse_integer<uint32_t>(context.operands.at(0));
  if (context.operands.size() != 1 || !lost || !context.layout.groups.contains(*lost))
    return bad_word("GROUP", "the number of an existing group", context.operands.at(0));
  const Books books = describe_reachable(context);
  if (books.empty()) return base::error_of(Code::io_error, "no group answers");
  if (books.contains(*lost))
    return base::bad_argument("group " + std::to_string(*lost) +
                              " answers, so it is not lost. Run casbook groups show");
  cli::Json told = cli::Json::array();
  for (const auto& [group, book] : books) {
    const auto done = context.link.ask(context.layout.cluster, group, sharding::SkipLeftIds{*lost},
                                       kAnswerTimeout);
    if (!done) return done.error();
    told.push_back(group);
  }
  cli::print_object({{"skipped", *lost}, {"told", told}}, context.as_json);
  return cli::ExitCode::done;
}

}  // namespace casbook::groups
