// groups: parses the options, and becomes the program that deals with etcd and the gateways.
#include "cli/answers.h"
#include "cli/config_file.h"
#include "cli/menu.h"
#include "cli/own_program.h"

namespace casbook::cli {

namespace {

constexpr CommandText kGroupsAddText{
    "add", "Add a group to a sharded deployment, or change its gateways",
    "Adding group 1 creates the sharded deployment. Group 1 starts with all slots,\n"
    "and its book may already have accounts. Any other group must be empty, and\n"
    "receives slots when you run casbook groups apply. The gateways of the group must\n"
    "be running with the same --etcd.\n"
    "\n"
    "Examples:\n"
    "  casbook groups add 1 10.0.1.1:7379 10.0.1.2:7379 10.0.1.3:7379 --etcd http://10.0.0.9:2379"};
constexpr CommandText kGroupsAdmitText{
    "admit", "Put a restored or recovered book into service as its group",
    "Until it is admitted, a restored book does not communicate with other groups,\n"
    "and its gateways serve only reads. This command audits the book together with\n"
    "all other groups, and exits with status 1 if they are inconsistent. Once the\n"
    "book is admitted, the other groups refuse the book that it replaces.\n"
    "\n"
    "If you have restored several groups, name all of them in one command.\n"
    "\n"
    "Examples:\n"
    "  casbook groups admit 2 10.0.4.1:7379 --check --config /etc/casbook/demo.toml\n"
    "  casbook groups admit 1 10.0.3.1:7379 2 10.0.4.1:7379 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsReconcileText{
    "reconcile", "Book what a restored group has lost, and put it into service",
    "The other groups have records of the payments that they exchanged with this\n"
    "group after its backup. The command lists them, books their lost halves under\n"
    "their own IDs, and then admits the book as casbook groups admit does. Payments\n"
    "within the group cannot be recovered in this way. A payment that the other group\n"
    "has recorded only in part is listed as a difference.\n"
    "\n"
    "Examples:\n"
    "  casbook groups reconcile 2 10.0.4.1:7379 --check --config /etc/casbook/demo.toml\n"
    "  casbook groups reconcile 2 10.0.4.1:7379 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsBackupText{
    "backup", "Back up all groups at one consistent cut",
    "Each group's leader writes its part to NAME/group-N in the backup_directory of\n"
    "its gateway. Payments within a group continue. Payments across groups wait until\n"
    "all groups have written a checkpoint.\n"
    "\n"
    "Examples:\n"
    "  casbook groups backup 2026-12-27 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsRestoreText{
    "restore", "Put all groups into service from one backup",
    "First run casbook restore for each group's part of the backup, and start the\n"
    "daemons and gateways. This command then checks that every book is at the cut of\n"
    "that backup, and admits them together. CUT is the file cut.json from any part.\n"
    "\n"
    "Examples:\n"
    "  casbook groups restore cut.json 1 10.0.3.1:7379 2 10.0.4.1:7379 --config demo.toml"};
constexpr CommandText kGroupsEndText{
    "end", "End a payment across groups that is stuck",
    "If the payee has been credited, the payment is completed. Otherwise the payee's\n"
    "group records that it never will be, and the money is released. The payer's and\n"
    "the payee's groups must be up.\n"
    "\n"
    "Examples:\n"
    "  casbook groups end order-4711 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsCancelText{"cancel",
                                        "Stop the moves that casbook groups apply has ordered",
                                        "Every slot stays in the group that has it now.\n"
                                        "\n"
                                        "Examples:\n"
                                        "  casbook groups cancel --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsRemoveText{
    "remove", "Remove a drained group",
    "All groups must be up. The group's number cannot be used again. The command\n"
    "first copies the group's history into another group, so that statements, lookups\n"
    "and refunds keep working. If it is interrupted, run it again.\n"
    "\n"
    "Examples:\n"
    "  casbook groups remove 2 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsSkipText{
    "skip", "Finish an upgrade without the payment IDs of a lost group",
    "After the upgrade from a release before 0.6, a group that has received slots takes\n"
    "no new payment ID until it has asked all other groups for the IDs of those slots.\n"
    "This command lets it continue without a group that will never answer. An ID\n"
    "that has expired in that group, or in one whose history it has, can then pay again.\n"
    "\n"
    "Examples:\n"
    "  casbook groups skip 3 --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsShowText{"show", "Show the groups, their slots and their load",
                                      "Examples:\n"
                                      "  casbook groups show --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsPlanText{
    "plan", "Show a balanced slot map without changing anything",
    "The load of a slot is its share of all accounts and of all remembered payment\n"
    "IDs. The exit status is 1 if a group lacks the room for the moves.\n"
    "\n"
    "Examples:\n"
    "  casbook groups plan --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsApplyText{
    "apply", "Move slots between groups to balance the load",
    "Writes the map that casbook groups plan shows to etcd, and waits until the\n"
    "groups have moved the slots. Payments continue meanwhile. The exit status is 4\n"
    "if the timeout expires. The moves continue even if the command times out or is\n"
    "interrupted, until you run casbook groups cancel.\n"
    "\n"
    "Examples:\n"
    "  casbook groups apply --config /etc/casbook/demo.toml\n"
    "  casbook groups apply --config /etc/casbook/demo.toml --drain 2"};
constexpr CommandText kGroupsAuditText{
    "audit", "Check that the balances of all groups sum to zero",
    "It also compares what two groups have recorded of each payment between them.\n"
    "Payments within a group continue during the audit. Payments across groups pause\n"
    "for a few milliseconds, and slot moves wait until the audit ends. The exit\n"
    "status is 1 if the audit finds a problem.\n"
    "\n"
    "Examples:\n"
    "  casbook groups audit --config /etc/casbook/demo.toml"};
constexpr CommandText kGroupsWhereText{
    "where", "Show the slot and the group of each account",
    "Examples:\n"
    "  casbook groups where alice '{shop-7}fees' --config /etc/casbook/demo.toml"};

struct GroupsArguments {
  std::vector<std::string> keys_and_values, operands;
  std::optional<std::string> config;
};

// A key in `own_keys` that has no type is a flag.
void add_groups_command(Menu& menu, CLI::App& group, const CommandText& text,
                        std::initializer_list<gateway::ConfigKey> own_keys,
                        const char* operands = nullptr, const char* operands_purpose = nullptr) {
  auto arguments = std::make_shared<GroupsArguments>();
  CLI::App& command = menu.plain_command(group, text, [arguments, text](const Common& common) {
    std::vector<std::string> words{text.name, common.json ? "json" : "text"};
    words.insert(words.end(), arguments->keys_and_values.begin(), arguments->keys_and_values.end());
    if (arguments->config) {
      const auto file = find_config_file(*arguments->config);
      if (!file) return refuse(common, file.error());
      words.insert(words.end(), {"config", *file});
    }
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
  command
      .add_option_function<std::string>(
          "--config", [arguments](const std::string& word) { arguments->config = word; },
          "Read the options below from the configuration with this path or book's name")
      ->type_name("CONFIG");
  for (const gateway::ConfigKey& key : gateway::kConfigKeys)
    if (key.is_of_groups) add_key_option(command, key, words);
}

}  // namespace

void add_groups_commands(Menu& menu) {
  constexpr gateway::ConfigKey kDrain{"drain", "GROUP", "Move all slots away from this group",
                                      true};
  constexpr gateway::ConfigKey kTimeout{"timeout", "TIME", "How long to wait (default: 10m)"};
  constexpr gateway::ConfigKey kBriefTimeout{"timeout", "TIME", "How long to wait (default: 30s)"};
  CLI::App& group = menu.group("groups", "Shard accounts across several groups");
  add_groups_command(menu, group, kGroupsAddText, {}, "GROUP_AND_GATEWAYS",
                     "Group number (1 to 32), then each gateway's HOST:PORT for clients");
  add_groups_command(
      menu, group, kGroupsAdmitText,
      {{"check", nullptr, "Report inconsistencies without changing anything"},
       {"accept-differences", nullptr, "Admit the book even if payments across groups were lost"},
       {"timeout", "TIME", "How long to wait for slot moves to finish (default: 30s)"}},
      "GROUP_AND_GATEWAYS", "For each restored group: its number, then HOST:PORT of each gateway");
  add_groups_command(menu, group, kGroupsReconcileText,
                     {{"check", nullptr, "List the lost payments without changing anything"},
                      {"accept-differences", nullptr, "Admit the book even if differences remain"},
                      kTimeout},
                     "GROUP_AND_GATEWAYS",
                     "For each restored group: its number, then HOST:PORT of each gateway");
  add_groups_command(menu, group, kGroupsBackupText, {kTimeout}, "NAME", "Name of the backup");
  add_groups_command(
      menu, group, kGroupsRestoreText,
      {{"check", nullptr, "Report inconsistencies without changing anything"}, kTimeout},
      "CUT_AND_GATEWAYS",
      "The file cut.json, then each group's number and the HOST:PORT of its gateways");
  add_groups_command(
      menu, group, kGroupsEndText,
      {{"payer", "ACCOUNT", "The first debited account, if several payers have used the ID"},
       {"assume", "paid|refused", "The outcome, if a gap in the history hides it"},
       kTimeout},
      "PAYMENT", "ID of the payment");
  add_groups_command(menu, group, kGroupsCancelText, {kBriefTimeout});
  add_groups_command(
      menu, group, kGroupsRemoveText,
      {{"accept-differences", nullptr, "Remove the group despite differences"}, kBriefTimeout},
      "GROUP", "Number of the group");
  add_groups_command(menu, group, kGroupsSkipText, {}, "GROUP", "Number of the lost group");
  add_groups_command(menu, group, kGroupsShowText, {});
  add_groups_command(menu, group, kGroupsPlanText, {kDrain});
  add_groups_command(menu, group, kGroupsApplyText, {kDrain, kTimeout});
  add_groups_command(
      menu, group, kGroupsAuditText,
      {{"all", nullptr, "Compare the payments of the whole history, not only the newest"},
       kTimeout});
  add_groups_command(menu, group, kGroupsWhereText, {}, "ACCOUNT", "IDs of the accounts");
}

}  // namespace casbook::cli
