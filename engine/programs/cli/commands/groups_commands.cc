// groups: parses the options, and becomes the program that deals with etcd and the gateways.
#include "cli/key_option.h"
#include "cli/menu.h"
#include "cli/own_program.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGroupsAddText{
    "add", "Make a book a group of the cluster, or give a group other gateways",
    "Group 1 founds the cluster: it has all slots, and may have accounts. Any other begins empty,\n"
    "and gets slots by casbook groups apply. Its gateways have to run, with the same --etcd.\n"
    "\n"
    "Examples:\n"
    "  casbook groups add 1 10.0.1.1:7379 10.0.1.2:7379 10.0.1.3:7379 --etcd http://10.0.0.9:2379"};
constexpr CommandText kGroupsAdmitText{
    "admit", "Put a restored or recovered book into service as its group",
    "Until then it does not talk to other groups, and its gateways only answer reads. This audits\n"
    "the book together with all other groups, and ends with 1 if it does not fit. Afterwards the\n"
    "other groups refuse the book that it replaces. Name all restored groups in one command.\n"
    "\n"
    "Examples:\n"
    "  casbook groups admit 2 10.0.4.1:7379 --check --config /etc/casbook/demo.toml\n"
    "  casbook groups admit 1 10.0.3.1:7379 2 10.0.4.1:7379 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsShowText{"show", "Show the groups, their slots and their load",
                                      "Examples:\n"
                                      "  casbook groups show --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsPlanText{
    "plan", "Show a balanced map of slots, and change nothing",
    "A slot's load is its part of all accounts and of all payments in the window.\n"
    "\n"
    "Examples:\n"
    "  casbook groups plan --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsApplyText{
    "apply", "Move slots as the plan has it, while payments flow",
    "Writes the map to etcd, and waits until the groups have moved the slots. They go on if it is\n"
    "interrupted, or ends with 4 because the time is over.\n"
    "\n"
    "Examples:\n"
    "  casbook groups apply --config /etc/casbook/demo.toml\n"
    "  casbook groups apply --config /etc/casbook/demo.toml --drain 2"};
constexpr CommandText kGroupsAuditText{
    "audit", "Prove that all groups together sum to zero",
    "Payments go on. Moves of slots wait for it, payments across groups for some milliseconds.\n"
    "Ends with 1 where it finds a problem.\n"
    "\n"
    "Examples:\n"
    "  casbook groups audit --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsWhereText{
    "where", "Show the slot and the group of accounts",
    "Examples:\n"
    "  casbook groups where alice '{shop-7}fees' --config /etc/casbook/demo.toml"};

struct GroupsArguments {
  std::vector<std::string> keys_and_values, operands;
};

// One of `own_keys` without a type is a flag.
void add_groups_command(Menu& menu, CLI::App& group, const CommandText& text,
                        std::initializer_list<gateway::ConfigKey> own_keys,
                        const char* operands = nullptr, const char* operands_purpose = nullptr) {
  auto arguments = std::make_shared<GroupsArguments>();
  CLI::App& command = menu.plain_command(group, text, [arguments, text](const Common& common) {
    std::vector<std::string> words{text.name, common.json ? "json" : "text"};
    words.insert(words.end(), arguments->keys_and_values.begin(), arguments->keys_and_values.end());
    for (const std::string& operand : arguments->operands)
      words.insert(words.end(), {"operand", operand});
    return become_program("groups", std::move(words));
  });
  if (operands)
    command.add_option(operands, arguments->operands, operands_purpose)->required()->type_name("");
  std::vector<std::string>& words = arguments->keys_and_values;
  for (const gateway::ConfigKey& key : own_keys) {
    const auto set = [&words, key] { words.insert(words.end(), {key.name, "yes"}); };
    if (key.type)
      add_key_option(command, key, words);
    else
      command.add_flag_callback(std::string("--") + key.name, set, key.purpose);
  }
  add_key_option(command, {"config", "FILE", "A gateway's configuration, for the options below"},
                 words);
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    if (key.is_of_groups) add_key_option(command, key, words);
}

}  // namespace

void add_groups_commands(Menu& menu) {
  constexpr gateway::ConfigKey kDrain{"drain", "GROUP", "Take all slots from this group", true};
  constexpr gateway::ConfigKey kTimeout{"timeout", "TIME", "How long to wait; default 10m"};
  CLI::App& group = menu.group("groups", "Spread accounts over several groups");
  add_groups_command(menu, group, kGroupsAddText, {}, "GROUP_AND_GATEWAYS",
                     "Its number, 1 to 32; then HOST:PORT of each gateway, as clients reach it");
  add_groups_command(
      menu, group, kGroupsAdmitText,
      {{"check", nullptr, "Report what does not fit, and change nothing"},
       {"accept-differences", nullptr, "Admit it although payments across groups were lost"},
       {"timeout", "TIME", "How long to wait for moves of slots to end; default 30s"}},
      "GROUP_AND_GATEWAYS", "For each restored group: its number, then HOST:PORT of each gateway");
  add_groups_command(menu, group, kGroupsShowText, {});
  add_groups_command(menu, group, kGroupsPlanText, {kDrain});
  add_groups_command(menu, group, kGroupsApplyText, {kDrain, kTimeout});
  add_groups_command(menu, group, kGroupsAuditText, {kTimeout});
  add_groups_command(menu, group, kGroupsWhereText, {}, "ACCOUNT", "Ids of accounts");
}

}  // namespace casbook::cli
