"""A command or an option that a message offers can be pasted into a shell, whatever the names in it."""
import shlex

import re

from payment_files import HEADER, PROPOSAL, FileScene, Transfer, batch, message
from scene import Group, Host, main, run
from stored_samples import take_stored_address, unpack


class Pasting(FileScene):
    def paste(self, line, code=0):
        return run("bash", "-c", line, code=code, env=self.host.env, cwd=self.folder)

    def read_words(self, advice):
        """Returns the arguments that a shell makes of the text."""
        return self.paste(f"printf '%s\\0' {advice}").stdout.split("\0")[:-1]


class Files(Pasting):
    def test_the_heading_of_an_unread_column(self):
        for number, heading in enumerate(("Fällig", "Fällig $HOME's `x`", "Fällig\tam", "Two\nlines", "-x", "a,b", "[a]",
                                          "a=b", "*", "e-mail @work", "x" * 200)):
            errors = self.apply(f'{HEADER},"{heading}"\nrow-{number},bank,bob,1,EUR,x\n').errors
            self.paste(errors.partition(PROPOSAL)[2])
        self.assertEqual(self.received(), {"bob": 11})

    def test_statuses_and_doubts_of_a_file_with_an_awkward_name(self):
        self.file = self.folder / "it's $May"
        errors = self.apply(f'{HEADER},Status\n' + 'a,bank,bob,1,EUR,"-OK, it\'s $1"\n' * 2).errors
        command = errors.partition(PROPOSAL)[2].replace(" STATUS", "=" + shlex.quote("-OK, it's $1"))
        self.paste(self.paste(command, 2).stderr.partition(PROPOSAL)[2])
        self.assertEqual(self.received(), {"bob": 1})

    def test_the_name_of_a_repeated_file(self):
        self.apply(message("März's $1", batch([Transfer("bob", 1)])))
        command = self.apply(message("April", batch([Transfer("bob", 1)]))).errors.partition(PROPOSAL)[2]
        self.assertEqual(self.read_words(command)[-2:], ["--repeats", "März's $1"])
        self.paste(command)
        self.assertEqual(self.received(), {"bob": 2})

    def test_the_name_of_a_batch(self):
        self.apply("Payee,Amount\nnobody,1\n", "--debit", "bank", "--ledger", "EUR", "--batch", "März $1")
        errors = self.apply(self.rejects.read_text().replace(",nobody,", ",bob,")).errors
        self.assertEqual(self.read_words(re.search("again with (--batch .*)", errors)[1]), ["--batch", "März $1"])

    def test_the_ledgers_of_a_total(self):
        self.host.run("ledger open till 'US$' --scale 2")
        self.host.run("account open till mint carol --ledger 'US$' --min-available none")
        errors = self.apply(f"{HEADER}\na,bank,bob,1,EUR\nb,mint,carol,1,US$\n", "--expect-total", "2").errors
        self.assertIn("--expect-total 'US$'=AMOUNT", errors)


class Directories(Pasting):
    def setUp(self):
        super().setUp()
        self.books = self.folder / "my books"
        self.books.mkdir()

    def test_the_directory_of_a_book_to_convert(self):
        unpack(self, "0.2")
        (self.folder / "unserved.arena").rename(self.books / "casbook.till")
        self.paste(re.search("run: (.*)", self.paste("casbook status till --dir 'my books'", 3).stderr)[1])
        self.assertEqual(self.paste("casbook status till --dir 'my books'").stderr, "")

    def test_the_configuration_of_a_cluster_to_recover(self):
        if self.ran_in_namespaces():
            return
        unpack(self, "cluster-0.5")
        last, *_ = group = Group(Host(self, node) for node in (1, 2, 3))
        for host in group:
            take_stored_address(host, host.node)
        group.configure()
        (self.folder / "journal-1").rename(last.journal)
        last.config.rename(self.books / "till.toml")
        asked = self.paste("casbook cluster recover 'my books/till.toml'", None).stdout
        recovered = self.paste(re.search("run: (.*)", asked)[1]).stdout
        self.assertEqual(self.read_words(re.search(r"or (casbook serve .*?)\)", recovered)[1]),
                         ["casbook", "serve", "my books/till.toml"])


main()
