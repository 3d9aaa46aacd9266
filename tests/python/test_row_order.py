"""No row of `apply` overtakes another on a follower, although the rows make each other's stamps stale."""
from any_host import AnyHostScene
from payment_files import write_chain_of_rows
from scene import main
from small_table import SmallHost


class OnAFollower(AnyHostScene):
    host_class = SmallHost

    def test_each_row_finds_the_money_of_the_row_before_it(self):
        follower = self.hosts.follower()
        gateway = follower.start_gateway("--listen", "127.0.0.1:0")
        for name, book in ("name", "till"), ("url", f"redis://{gateway.endpoint}"):
            path = write_chain_of_rows(self.folder, name)
            summary = follower.ask(f"apply {book} {path} --timeout 60s", None)[0]
            self.assertEqual((summary["executed"] + summary["replayed"], summary["reasons"]), (6000, {}), book)


main()
