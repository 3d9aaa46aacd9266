"""A command or an option that a message offers can be pasted into a shell, whatever the names in it."""
import re

from payment_files import HEADER, FileScene
from scene import main, run


class Pasting(FileScene):
    def paste(self, line, code=0):
        return run("bash", "-c", line, code=code, env=self.host.env, cwd=self.folder)

    def read_words(self, advice):
        """Returns the arguments that a shell makes of the text."""
        return self.paste(f"printf '%s\\0' {advice}").stdout.split("\0")[:-1]


class Files(Pasting):
    def test_the_heading_of_an_unread_column(self):
        for number, heading in enumerate(("Fällig", "Due $HOME's `day`", "Due\tday")):
            errors = self.apply(f'{HEADER},"{heading}"\nrow-{number},bank,bob,1,EUR,2999-01-01\n').errors
            self.assertEqual(self.read_words(re.search("pass (--column .*)\\. Otherwise", errors)[1]),
                             ["--column", f"execution_date={heading}"])
            self.paste(f"casbook apply till orders {re.search('--ignore-column .*', errors)[0]}")
        self.assertEqual(self.received(), {"bob": 3})

    def test_the_name_of_a_batch(self):
        self.apply("Payee,Amount\nnobody,1\n", "--debit", "bank", "--ledger", "EUR", "--batch", "März $1")
        errors = self.apply(self.rejects.read_text().replace(",nobody,", ",bob,")).errors
        self.assertEqual(self.read_words(re.search("again with (--batch .*)", errors)[1]), ["--batch", "März $1"])

    def test_the_ledgers_of_a_total(self):
        self.host.run("ledger open till 'US$' --scale 2")
        self.host.run("account open till mint carol --ledger 'US$' --min-available none")
        errors = self.apply(f"{HEADER}\na,bank,bob,1,EUR\nb,mint,carol,1,US$\n", "--expect-total", "2").errors
        self.assertIn("--expect-total 'US$'=AMOUNT", errors)


main()
