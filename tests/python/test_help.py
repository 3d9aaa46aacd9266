"""Walks every help page of the command, and compares the manual with what the command does."""
import functools
import re
import signal

from manual import read_rows
from scene import BUILD, ROOT, Process, Scene, main, payment, run

GUIDE = "engine/docs/getting-started.md"
PAGE = "engine/docs/reference/command.md"
DESCRIPTION_COLUMN = 34


@functools.cache
def read_help(*words):
    return run(BUILD / "casbook", *words, "--help").stdout


def list_commands():
    """Returns the words of every command. Completion gets them from the command tree, not from the task groups."""
    script = run(BUILD / "casbook", "completion", "bash").stdout
    return [tuple(name.split()) for name in re.findall(r"^    'casbook([a-z -]*)'\) options=", script, re.M)]


def read_lists(*words):
    """Returns {heading: [(entry, description)]} for the arguments, options and subcommands on a help page."""
    lists = {}
    for paragraph in re.split(r"\n\n+", read_help(*words))[1:]:
        heading, *lines = paragraph.splitlines() or [""]
        is_task = not words and heading not in ("Exit status:", "Environment:", "Example:")
        if not (is_task or heading in ("Positionals:", "Subcommands:") or heading.startswith("Options")):
            break
        entries = lists[heading.removesuffix(":")] = []
        for line, following in zip(lines, [*lines[1:], ""]):
            if is_continuation(line):
                continue
            if is_continuation(following):  # a long entry has its description on the next line
                entries.append((line.strip(), following.strip()))
            else:
                entries.append((line[:DESCRIPTION_COLUMN].strip(), line[DESCRIPTION_COLUMN:].strip()))
    return lists


def is_continuation(line):
    return line.startswith(" " * DESCRIPTION_COLUMN)


def read_task_groups():
    return {task: [name for name, _ in entries] for task, entries in read_lists().items() if task != "Options"}


class Help(Scene):
    def test_the_help_option_and_the_help_command_print_the_same(self):
        for words in list_commands():
            self.assertEqual(read_help(*words), run(BUILD / "casbook", "help", *words).stdout, words)

    def test_every_command_and_option_has_a_description(self):
        commands = list_commands()
        self.assertIn(("account", "open"), commands)
        faults = []
        for words in commands:
            lists = read_lists(*words)
            self.assertIn("Options", lists, words)
            entries = [entry for each in lists.values() for entry in each]
            if words:
                entries.append(("its first line", read_help(*words).partition("Usage:")[0]))
            faults += [f"casbook {' '.join(words)}: {entry}: {description!r}" for entry, description in entries
                       if not re.match(r"(?!Of )[A-Z]\S* \S", description)]
        self.assertEqual(faults, [], "a description has several words, is capitalised, and makes sense alone")

    def test_every_top_level_command_is_in_one_task_group(self):
        grouped = [name for names in read_task_groups().values() for name in names]
        self.assertCountEqual(grouped, [words[0] for words in list_commands() if len(words) == 1])

    def test_the_manual_page_has_every_task_and_command(self):
        page = run(BUILD / "casbook", "manual").stdout.replace("\\-", "-")
        tasks = [task.upper() for task in read_task_groups()]
        self.assertEqual(re.findall(r"^\.SH (.*)", page, re.M),
                         ["NAME", "SYNOPSIS", "OPTIONS", *tasks, "EXIT STATUS", "BOOKS", "GATEWAYS", "ENVIRONMENT", "EXAMPLE",
                          "FILES", "SEE ALSO"])
        leaves = [" ".join(words) for words in list_commands() if words and "Subcommands" not in read_lists(*words)]
        self.assertCountEqual(re.findall(r"^\.SS casbook((?: [a-z-]+)+)", page, re.M), [" " + each for each in leaves])


class Defaults(Scene):
    def test_the_help_names_no_limit_to_the_memory_for_ids(self):
        pages = {" ".join(words): read_help(*words) for words in list_commands()}
        self.assertIn("pay", pages)
        limit = r"\bwindow\b|--payments-per-day|--paid-before|--drop-history|--(no-)?archive\b"
        self.assertEqual([name for name, page in pages.items() if re.search(limit, page)], [])


class Refusals(Scene):
    def test_a_refusal_names_what_it_is_about(self):
        host = self.served_host()
        for line in ["ledger open till JPY --scale 0", "account open till tokyo --ledger JPY --min-available none", payment("paid"),
                     "hold place till --id auth-1 --debit bank --amount 1 --ttl 1h",
                     "hold capture till auth-1 --id sale --credit alice"]:
            host.run(line)
        for line, names in [("pay till --id order-1 --debit bob --credit bank --amount 1", ["bob", "order-1"]),
                            ("pay till --id order-2 --debit bank --credit carol --amount 1", ["carol"]),
                            ("pay till --id order-3 --debit bank --credit tokyo --amount 1", ["tokyo", "EUR", "JPY"]),
                            ("pay till --id order-4 --debit bank --credit bob --amount 1 --lease night --token 7",
                             ["night"]),
                            ("refund till order-5 --id back-1", ["order-5"]),
                            ("refund till paid --id back-2 --amount 2", ['"paid"']),
                            ("payment show till order-6 --recent", ["order-6"]),
                            ("hold capture till auth-1 --id again --credit bob", ["auth-1"]),
                            ("hold void till auth-1", ["auth-1"]),
                            ("account close till alice", ["alice"]),
                            ("ledger open till EUR --scale 3", ["EUR"]),
                            ("lease release till night --token 7", ["night"])]:
            with self.subTest(line):
                message = host.run(line, 1).stderr
                self.assertEqual([name for name in names if name not in message], [], message)


class Page(Scene):
    def test_its_exit_statuses_are_those_of_the_command(self):
        listed = [int(row["Status"]) for row in read_rows(GUIDE, "Status")]
        declared = re.findall(r"^  (?!lease_)\w+ = (\d+),", (ROOT / "engine/programs/shared/exit_code.h").read_text(),
                              re.M)
        self.assertEqual(listed, list(map(int, declared)))
        self.assertEqual(re.findall(r"^  (\d+)  ", read_help(), re.M), declared)

    def test_each_exit_status_means_what_it_says(self):
        host = self.served_host()
        meanings = {int(row["Status"]): row["Meaning"] for row in read_rows(GUIDE, "Status")}

        def expect(line, meaning):
            self.assertIn(meaning, meanings[host.run(line, None).returncode], line)

        expect(payment("first"), "succeeded")
        expect(payment("first"), "repeated an earlier success")
        expect(payment("first", to="bob"), "may have moved money")
        expect(payment("nobody", to="carol"), "declined")
        expect("pay till --id second", "invalid")
        expect("balance absent alice", "does not exist")
        host.daemon.pause()
        self.addCleanup(host.daemon.send_signal, signal.SIGCONT)
        expect(payment("third", "--durable --timeout 50ms"), "unknown")

    def test_its_settings_are_those_that_the_book_accepts(self):
        examples = {row["Key"].strip("`"): row["Example value"].strip("`") for row in read_rows(PAGE, "Key")}
        rules = re.findall(r'^    \{"([a-z.]+)",', (ROOT / "engine/core/api/settings.cc").read_text(), re.M)
        self.assertCountEqual([key.removesuffix("NAME") for key in examples], rules)
        host = self.served_host()
        for key, value in examples.items():
            self.assertIn(key, read_help("config", "set"))
            host.run(f"config set till '{key}={value}'")
            self.assertEqual(host.run(f"config get till {key}").stdout, value + "\n")

    def test_its_script_retries_an_unknown_outcome_and_pays_once(self):
        host = self.served_host()
        host.daemon.pause()
        self.addCleanup(host.daemon.send_signal, signal.SIGCONT)
        arguments = payment("late", "--timeout 1s").split()[1:]
        payer = Process(self, "bash", ROOT / "engine/examples/pay-with-retry", *arguments, env=host.env)
        payer.await_words("outcome_unknown")
        host.daemon.send_signal(signal.SIGCONT)
        self.assertEqual(payer.wait(), 0, payer.said())
        self.assertIn('"outcome":"executed","replayed":true', payer.said())
        self.assertIn('"available":"1.00"', host.run("balance till alice --json").stdout)
        run("bash", ROOT / "engine/examples/pay-with-retry", *payment("late", "", to="bob").split()[1:], env=host.env,
            code=5)


main()
