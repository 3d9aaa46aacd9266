"""Generates the table of engine/docs/reference/errors.md from the library and the command."""
import ctypes
import signal

from manual import read_rows
from reference import expect_generated
from scene import LIBRARY, ROOT, Host, Scene, main, need, open_accounts, payment, run

from casbook import Retry

PAGE = "engine/docs/reference/errors.md"
ROWS = {row["Code"].strip("`"): row for row in read_rows(PAGE, "Code")}
PRINT_EXIT_STATUSES = r"""
#include <cstdio>
#include "shared/exit_code.cc"
#define PRINT(name, ...) std::printf(#name " %d\n", static_cast<int>(casbook::cli::exit_code_of(casbook::Code::name)));
int main() { CASBOOK_CODES(PRINT) }
"""


class ErrorsPage(Scene):
    def test_the_table_has_the_codes_of_the_library_and_the_exit_statuses_of_the_source(self) -> None:
        program = self.make_folder("/var/tmp") / "statuses"
        run(need("g++"), "-std=c++23", f"-I{ROOT}/include", f"-I{ROOT}/engine/programs", "-xc++", "-", "-o", program,
            input=PRINT_EXIT_STATUSES)
        statuses = dict(line.split() for line in run(program).stdout.splitlines())
        library = ctypes.CDLL(LIBRARY)
        library.casbook_code_name.restype = ctypes.c_char_p
        numbers = {library.casbook_code_name(number).decode(): number for number in range(1, 2**16)}
        del numbers["unknown"]
        self.assertEqual(numbers.keys(), statuses.keys())
        expect_generated(self, PAGE, ["Code"], {
            name: {"Number": str(number), "Retry": f"`{Retry(library.casbook_code_retry(number)).name.lower()}`",
                   "Exit": statuses[name]} for name, number in numbers.items()})

    def test_transient_and_settling_codes_are_those_that_the_page_names(self) -> None:
        library = ctypes.CDLL(LIBRARY)
        passing = "not_leader", "payment_window_full", "book_missing", "book_moved", "not_served"
        for name, row in ROWS.items():
            self.assertEqual(library.casbook_code_is_transient(int(row["Number"])),
                             row["Retry"] == "`now`" or name in passing, name)
            self.assertEqual(library.casbook_code_settles(int(row["Number"])),
                             row["Retry"] == "`never`" and name not in ("bad_argument", "payment_too_old"), name)

    def test_the_command_ends_as_the_table_says(self) -> None:
        open_accounts(host := Host(self).start())

        def expect(name: str, line: str) -> None:
            answer = host.ask(line, int(ROWS[name]["Exit"]))[0]
            self.assertEqual((answer["outcome"], answer["retry"]), (name, ROWS[name]["Retry"].strip("`")))

        expect("bad_argument", "pay till --id 1 --debit bank --credit alice --amount 0.001")
        expect("insufficient_available", "pay till --id 2 --debit alice --credit bob --amount 1")
        expect("account_missing", payment(3, to="carol"))
        expect("book_missing", "balance other alice")
        host.daemon.pause()
        expect("outcome_unknown", payment(5, "--timeout 100ms"))
        host.daemon.end(signal.SIGKILL)
        expect("level_unavailable", payment(4, "--timeout 100ms"))

    def test_each_code_has_a_cause_and_a_remedy(self) -> None:
        self.assertTrue(ROWS)
        self.assertEqual([name for name, row in ROWS.items() if not row["Cause"] or not row["Remedy"]], [])


main()
