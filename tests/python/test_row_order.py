"""No row of `apply` overtakes another by name on a follower, although the rows make each other's stamps stale."""
from any_host import AnyHostScene
from payment_files import HEADER
from scene import main
from small_table import SmallHost


class OnAFollower(AnyHostScene):
    host_class = SmallHost

    def test_each_row_finds_the_money_of_the_row_before_it(self):
        follower = self.hosts.follower()
        path = self.folder / "rows.csv"
        # The table of IDs fills, and each ID that overflows its bucket raises a floor.
        path.write_text(f"{HEADER},reference\n" + "".join(
            f"in{n},bank,alice,1,EUR,{n}\nout{n},alice,bob,1,EUR,{n}\n" for n in range(3000)))
        summary = follower.ask(f"apply till {path} --timeout 60s", None)[0]
        self.assertEqual((summary["executed"] + summary["replayed"], summary["reasons"]), (6000, {}))


main()
