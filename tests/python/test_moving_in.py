"""Types engine/docs/moving-in.md against real PostgreSQL tables."""
import datetime
import os

from manual import is_shown_by, read_blocks
from scene import Scene, main, need, run
from small_table import SmallHost
from stores import Postgres

TABLES = """
CREATE SCHEMA casbook;
CREATE TABLE public.accounts (id text PRIMARY KEY, currency char(3), balance numeric(19, 4), overdraft numeric,
                              status text);
CREATE TABLE public.transfers (id text PRIMARY KEY, payer text, payee text, amount numeric(19, 4), currency char(3),
                               created_at timestamptz);
INSERT INTO public.accounts VALUES ('bank', 'EUR', -1180.25, NULL, 'active'), ('alice', 'EUR', 1230.25, 0, 'active'),
    ('bob', 'EUR', -50, 80, 'frozen'), ('gone', 'EUR', 0, 0, 'closed'), ('+420, "J"', 'EUR', 0, 0, 'active');
INSERT INTO public.transfers VALUES ('t1', 'gone', 'alice', 30, 'EUR', '2025-11-05 10:00:00.123456+01'),
    ('t2', 'bob', 'alice', 70, 'EUR', '2025-11-06 10:00:00+00');
"""


class Page(Scene):
    def test_the_commands_of_the_page_run_as_printed(self):
        need("psql")
        database, host = Postgres(self), SmallHost(self, book="firm").start()
        database.sql(TABLES)
        today = datetime.datetime.now(datetime.timezone.utc).date()
        env = {**os.environ, **host.env, "DATABASE": database.url, "FIRST": str(today.replace(day=1)),
               "LAST": str(today + datetime.timedelta(1))}

        def type_in(block):
            return run("bash", "-ec", f"set -o pipefail; {{\n{block.text}}} 2>&1", env=env, cwd=self.folder).stdout

        blocks = read_blocks("engine/docs/moving-in.md")
        for block in blocks:
            if block.language == "sh":
                printed = type_in(block)
            else:
                self.assertTrue(is_shown_by(printed, block.text), f"{block.place}\n{printed}")
        self.assertIn("\naccount,bob,EUR,0.00,70.00,20.00,-50.00,", next(self.folder.glob("closing-*")).read_text())
        self.assertEqual(host.ask("payment show firm t1")[0]["ordered_at"], "2025-11-05T09:00:00.123Z")
        database.sql("UPDATE public.accounts SET balance = 1230.26 WHERE id = 'alice';"
                     "INSERT INTO public.accounts VALUES ('x', 'EUR', 0, 0, 'active')")
        export = blocks[0].text.partition("casbook ledger open")[0]
        compared = run("bash", "-ec", export + blocks[1].text, code=1, env=env, cwd=self.folder)
        self.assertRegex(compared.stdout, r"differences +2\n")


if __name__ == "__main__":
    main()
