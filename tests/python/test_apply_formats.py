"""A column has one format, and text is Unicode unless its encoding is stated."""
import gzip

from payment_files import HEADER, FileScene, Transfer, batch, message
from scene import main
from small_table import SmallHost


def amounts(*cells, ledger="EUR"):
    """Each row has its own payee, who is named after the cell."""
    return f"{HEADER}\n" + "".join(f'"p {each}",bank,"a {each}","{each}",{ledger}\n' for each in cells)


def dates(*cells, heading="time"):
    return f"{HEADER},{heading}\n" + "".join(f'p{n},bank,alice,{2**n},EUR,"{each}"\n' for n, each in enumerate(cells))


class Amounts(FileScene):
    def expect_paid(self, wanted, *options):
        applied = self.apply(amounts(*wanted), "--open-accounts", *options)
        self.assertEqual(applied.code, 0, applied)
        found = self.balances()
        self.assertEqual({cell: found[f"a {cell}"] for cell in wanted}, wanted)

    def test_an_ambiguous_column_names_the_option(self):
        for cells in ("1.500", "750", "12.000"), ("1,500", "750"), ("€1.500",):
            self.expect_refused(amounts(*cells), "--decimal comma")
        self.expect_paid({"1.500": "1500.00", "750": "750.00", "12.000": "12000.00"}, "--decimal", "comma")
        self.expect_paid({"2.500": "2.50", "2,500": "2500.00"}, "--decimal", "point")

    def test_any_cell_settles_the_whole_column(self):
        self.expect_paid({"1.500": "1500.00", "0,25": "0.25"})
        self.expect_paid({"2.500": "2.50", "0.25": "0.25"})
        self.expect_paid({"3,500": "3500.00", "1,000,000": "1000000.00"})
        self.expect_paid({"4,500": "4.50", "1.000.000": "1000000.00"})
        self.expect_paid({"1 480,25": "1480.25", "7": "7.00"})
        self.expect_paid({"1'480.25": "1480.25", "1,00,000": "100000.00"})

    def test_the_cell_that_settles_may_be_the_last_of_many(self):
        content = f"{HEADER}\n" + "".join(f"p{n},bank,alice,1.000,EUR\n" for n in range(5000)) + 'z,bank,bob,"0,5",EUR\n'
        self.apply_path("-", input=content)
        self.assertEqual(self.balances(), {"alice": "5000000.00", "bob": "0.50"})

    def test_two_formats_in_a_column_refuse_the_file(self):
        self.expect_refused(amounts("1.50", "7", "2,50"), '"1.50" in line 2 and "2,50" in line 4 have different formats')
        self.expect_refused(amounts("1.50", "2,50"), "line 3: amount", "--decimal", "point")

    def test_a_ledgers_scale_does_not_choose_the_format(self):
        for name, scale in ("JPY", 0), ("KWD", 3):
            self.host.run(f"ledger open till {name} --scale {scale}")
            self.expect_refused(amounts("1.000", ledger=name), "is ambiguous")

    def test_minor_units(self):
        self.expect_refused(amounts("5", "500.25"), "line 3: amount", "--units", "minor")
        self.expect_paid({"50025": "500.25", "5": "0.05"}, "--units", "minor", "--expect-total", "500.30")
        self.expect_paid({"6": "6.00"}, "--units", "major")

    def test_rejects_keep_their_amounts_with_and_without_the_options(self):
        for cell, wanted, *options in (("1.500", "1500.00", "--decimal", "comma"), ("2,500", "2.50", "--decimal", "comma"),
                                       ("3.500", "3.50", "--decimal", "point"), ("450", "4.50", "--units", "minor")):
            self.apply(amounts(cell), *options)
            rejects = self.rejects.read_text()
            self.assertEqual(self.apply(rejects, "--open-accounts").counts(), (1, 0))
            self.assertEqual(self.apply(rejects, *options).counts(), (0, 1))
            self.assertEqual(self.balances()[f"a {cell}"], wanted)

    def test_rejects_without_the_cell_that_settled_the_format_keep_their_values(self):
        self.apply(f"{HEADER},time\n".replace(",", ";") + "a;bank;alice;0,50;EUR;13/11/2020\nb;bank;late;1.500;EUR;03/11/2020\n")
        self.apply(self.rejects.read_text(), "--open-accounts")
        self.assertEqual(self.balances(), {"alice": "0.50", "late": "1500.00"})
        self.assertEqual(self.host.ask("payment show till b")[0]["ordered_at"][:10], "2020-11-03")


class Dates(FileScene):
    def expect_days(self, wanted, *options):
        name = f"f{len(self.host.ask('payment search till'))}-"
        applied = self.apply(dates(*wanted).replace("\np", f"\n{name}"), *options)
        self.assertEqual(applied.code, 0, applied)
        found = [each["ordered_at"][:10] for each in self.host.ask("payment search till") if each["id"].startswith(name)]
        self.assertEqual(found, list(wanted.values()))

    def test_any_cell_settles_the_order_of_day_and_month(self):
        self.expect_days({"03/11/2020": "2020-11-03", "13/11/2020": "2020-11-13"})
        self.expect_days({"03/11/2020": "2020-03-11", "11/13/2020": "2020-11-13"})
        self.expect_days({"03.11.2020": "2020-11-03", "04/04/2020": "2020-04-04", "20200506": "2020-05-06"})

    def test_an_ambiguous_column_names_the_option(self):
        for heading in "time", "Payment date":
            self.expect_refused(dates("2020-01-01", "03/04/2020", heading=heading), "--dates mdy")
        self.expect_days({"03/04/2020": "2020-04-03"}, "--dates", "dmy")
        self.expect_days({"03/04/2020": "2020-03-04"}, "--dates", "mdy")

    def test_two_formats_in_a_column_refuse_the_file(self):
        self.expect_refused(dates("13/11/2020", "11/13/2020"), "different formats")
        self.expect_refused(dates("13/11/2020", "11/13/2020"), "line 3: ", "--dates", "dmy")

    def test_names_of_months_and_short_years(self):
        self.expect_days(dict.fromkeys(("04-Jan-2020", "Jan 4, 2020", "4 January 2020", "4 JAN 2020"), "2020-01-04"))
        self.expect_refused(dates("04-Jan-2020", "04/01/20"), "is ambiguous")
        for order, day in ("dmy", "2006-05-04"), ("mdy", "2006-04-05"), ("ymd", "2004-05-06"):
            self.expect_days(dict.fromkeys(("04/05/06", "04.05.06", "04-05-06"), day), "--dates", order)

    def test_a_due_date_that_cannot_be_read_refuses_the_file(self):
        for cell in "25 janv. 2099", "ASAP", "46023", "31/31/2020":
            self.expect_refused(dates("2020-01-01", cell, heading="Due date"), 'line 3: column "Due date"')

    def test_a_later_day_waits_in_every_form(self):
        applied = self.apply(dates("1 May 2020", "1 May 2099", "May 1, 2099", "20990501", "13/05/68", "", heading="Due date"),
                             "--dates", "dmy")
        self.assertEqual((applied.summary["reasons"], self.received()), ({"payment_from_future": 4}, {"alice": 33}))
        self.assertEqual(self.apply(self.rejects.read_text()).counts("executed rejected"), (0, 4))


class Encodings(FileScene):
    CZECH = f"{HEADER},reference\nč-1,bank,Malý,1,EUR,Nájem září\n"

    def test_unicode_needs_no_option(self):
        self.open("Malý")
        self.apply(self.CZECH)
        for encoding in "utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be":
            self.assertEqual(self.apply(f"\ufeff{self.CZECH}".encode(encoding)).counts(), (0, 1), encoding)
        for content in self.CZECH.encode("utf-16-le"), gzip.compress(self.CZECH.encode("utf-16")):
            self.assertEqual(self.apply(content).counts(), (0, 1))
        self.assertEqual(self.received(), {"Malý": 1})

    def test_a_code_page_is_never_guessed(self):
        for encoding, payee in (("windows-1252", "Zoë"), ("windows-1250", "Dvořák"), ("windows-1251", "Иван"),
                                ("cp932", "山田")):
            content = f"{HEADER}\n{encoding},bank,{payee},1,EUR\n".encode(encoding)
            self.expect_refused(content, "--encoding", "--open-accounts")
            self.apply(content, "--encoding", encoding, "--open-accounts")
        self.assertEqual(self.received(), {"Zoë": 1, "Dvořák": 1, "Иван": 1, "山田": 1})

    def test_a_bad_byte_anywhere_refuses_the_file(self):
        start = (f"{HEADER},reference\n" + "".join(f"p{n},bank,alice,1,EUR,{'é' * 60}\n" for n in range(3000))).encode()
        for rest in b"z,bank,bob,1,EUR,caf\xe9\n", b"z,bank,bob,1,EUR,caf\xc3":
            self.expect_refused(start + rest, "not valid UTF-8")
        self.expect_refused(self.CZECH.encode("utf-16")[:-1], "not valid UTF-16")
        self.expect_refused(self.CZECH, "iconv --list", "--encoding", "no-such-page")

    def test_an_account_gets_no_second_reading(self):
        self.open("Malı")  # In Turkish, the byte of ý is ı.
        for content, *options in (self.CZECH,), (self.CZECH.encode("cp1250"), "--encoding", "windows-1250"):
            self.assertEqual(self.apply(content, *options).summary["reasons"], {"account_missing": 1})
        self.assertEqual(self.received(), {})

    def test_a_stated_code_page_does_not_garble_unicode(self):
        option = "--encoding", "windows-1250"
        self.expect_refused(self.CZECH, "the file is UTF-8", *option, "--open-accounts")
        self.apply(self.CZECH.encode("cp1250"), *option)
        self.assertEqual(self.apply(self.rejects.read_bytes(), *option, "--open-accounts").counts(), (1, 0))
        for content in f"\ufeff{self.CZECH}", self.CZECH.encode("utf-16"):
            self.assertEqual(self.apply(content, *option).counts(), (0, 1))
        self.apply(f"{HEADER}\nplain,bank,bob,2,EUR\n", *option)
        self.assertEqual(self.received(), {"Malý": 1, "bob": 2})

    def test_a_message_declares_its_encoding(self):
        for encoding, payee in ("windows-1252", "Zoë €"), ("ISO-8859-2", "Dvořák"), ("UTF-16", "Иван"):
            content = message(encoding, batch([Transfer(payee, 1)]))
            if encoding != "UTF-16":
                self.expect_refused(content.encode(encoding), "--encoding", "--open-accounts")
            self.apply(f"<?xml version='1.0' encoding='{encoding}'?>\n{content}".encode(encoding), "--open-accounts")
        self.assertEqual(self.received(), {"Zoë €": 1, "Dvořák": 1, "Иван": 1})


class MisreadIds(FileScene):
    """Earlier releases guessed a code page or took a wrong one, and stored the IDs as they had read them."""

    def test_a_payment_under_a_misread_id_is_not_paid_again(self):
        for number, (id, written, guessed) in enumerate((("č-1", "cp1250", "cp1252"), ("счёт-2", "cp1251", "cp1252"),
                                                         ("März-3", "cp850", "cp1252"), ("très-4", "cp1252", "cp1250"),
                                                         ("č-5", "utf-8", "cp1250")), 1):
            content = f"{HEADER},reference\n{id},bank,alice,1,EUR,For {id}\n"
            self.apply(content.encode(written).decode(guessed))
            for again in (content.encode(written), "--encoding", written), (content,):
                self.assertEqual(self.apply(*again).counts(), (0, 1), (id, again))
            self.assertEqual(self.received(), {"alice": number})

    def test_the_misread_account_of_such_a_payment_is_not_paid_a_new_row(self):
        first = f"{HEADER}\nč-1,bank,Dvořák,1,EUR\n"
        self.apply(first.encode("cp1250").decode("cp1252"), "--open-accounts")
        applied = self.apply(f"{first}č-2,bank,Dvořák,2,EUR\n".encode("cp1250"), "--encoding", "windows-1250")
        self.assertEqual(applied.counts("executed replayed reasons"), (0, 1, {"account_missing": 1}))
        self.assertEqual(self.received(), {"Dvoøák": 1})


class MisreadIdsInAJournal(MisreadIds):
    def start_book(self):
        self.host = SmallHost(self).start()

    def test_a_misread_id_without_a_recorded_file_is_not_paid_again(self):
        self.host.run("pay till --id è-1 --debit bank=1 --credit alice=1")
        applied = self.confirm(f"{HEADER}\nč-1,bank,alice,1,EUR\n".encode("cp1250"), "--encoding", "windows-1250")
        self.assertEqual((applied.counts(), self.received()), ((0, 1), {"alice": 1}))


if __name__ == "__main__":
    main()
