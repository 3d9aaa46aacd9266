#include "cli/trouble_json.h"

#include "maintenance/host/troubles.h"

namespace casbook::cli {

void add_troubles(const std::string& book, const Common& common, Json& object) {
  int count = 0;
  for (const daemon::Trouble& trouble : daemon::read_troubles(common.directory, book)) {
    if (common.json)
      object["troubles"].push_back({{"name", trouble.name},
                                    {"subject", trouble.subject},
                                    {"severity", name_of(trouble.severity)},
                                    {"text", trouble.text}});
    else
      object["trouble_" + std::to_string(++count)] = trouble.name + ": " + trouble.text;
  }
}

ExitCode refuse_with_troubles(const std::string& book, const Common& common, const Error& error) {
  Json object = Json::object();
  add_troubles(book, common, object);
  if (!common.json) print_object(object, false);
  return refuse(common, error, std::move(object));
}

}  // namespace casbook::cli
