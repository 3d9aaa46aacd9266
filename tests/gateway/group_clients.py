"""casbook.Client with the URL of a sharded deployment."""
import os
import signal
from concurrent.futures import ThreadPoolExecutor

from forking import run_in_child
from group_sales import SaleCase
from groups import ALICE, BANK, BOB, SHOP, ClusterCase
from scene import PATIENCE, until

from casbook import BadArgument, Client, LeaseLost, LeaseState, Transfer, Unresolved


class ShardedClient(SaleCase):
    def test_it_follows_moved_accounts_and_refuses_what_one_group_cannot_answer(self):
        with Client(f"redis://{self.one.gateway.endpoint}") as client:
            client.pay(Transfer.hold("h", "EUR", 3600).debit(ALICE, 8000))
            sale = Transfer.capture("sale", "EUR", "h").debit(ALICE, 5000).credit(BOB, 4700).credit(SHOP, 300)
            client.pay(sale)
            self.swap_groups()
            self.assertTrue(client.pay(sale).replayed)
            with client.lease(f"{{{ALICE}}}job", ttl=600) as lease:
                client.pay(Transfer("tip", "EUR").debit(ALICE, 100).credit(BOB, 100).guard(lease))
            client.pay(Transfer.refund("back", "EUR", "tip", amount=40, payer=BOB))
            self.assertRaises(Unresolved, client.pay, Transfer.refund("back", "EUR", "tip", amount=40))
            with Client("b", directory=self.two.shm) as of_other_group:
                self.assertRaises(Unresolved, of_other_group.pay, Transfer.refund("back", "EUR", "tip", amount=40))
            self.assertIsNone(client.find_payment("tip", payer=ALICE).refusal)
            self.assertEqual([client.read_account(each).available for each in (ALICE, BOB, SHOP)], [4940, 4760, 300])
            for refused in lambda: next(client.follow()), lambda: client.find_payment("tip"):
                self.assertRaises(BadArgument, refused)
        with Client("b", directory=self.one.shm) as local, self.assertRaises(BadArgument), local.lease("job"):
            pass

    def test_a_forked_child_knows_the_groups_of_its_parent(self):
        with Client(f"redis://{self.one.gateway.endpoint}") as client:
            client.pay(Transfer.hold("h", "EUR", 3600).debit(ALICE, 8000))
            sale = Transfer.capture("sale", "EUR", "h", payer=ALICE).credit(BOB, 4700)
            run_in_child(lambda: self.assertFalse(client.pay(sale).replayed))
            until(lambda: client.read_account(BOB).available == 4700)
            self.one.gateway.pause()
            run_in_child(lambda: self.assertEqual(client.read_account(BOB, timeout=10).available, 4700))
            self.one.gateway.send_signal(signal.SIGCONT)

    def test_a_lease_ends_and_becomes_free_when_its_slot_moves(self):
        url, name = f"redis://{self.one.gateway.endpoint}", f"{{{ALICE}}}job"
        with Client(url) as client, Client(url) as standby:
            with self.assertRaises(LeaseLost), client.lease(name, ttl=3600) as moved:
                self.swap_groups()
                until(lambda: moved.state >= LeaseState.EXPIRED)
                # The first holder has not left its block, so its client must release the lease by itself.
                with standby.lease(name, ttl=3600, wait=PATIENCE) as lease:
                    standby.pay(Transfer("tip", "EUR").debit(ALICE, 100).credit(SHOP, 100).guard(lease))
            self.assertGreater((lease.fence.epoch, lease.fence.token), (moved.fence.epoch, moved.fence.token))
        self.assertEqual(self.all_funds(), "99.00/0.00 0.00/0.00 1.00/0.00")

    def test_a_late_unfreeze_does_not_lift_a_freeze_that_another_group_has_made(self):
        self.two.casbook(f"account freeze b {BOB}")
        position = self.pay(f"CASBOOK.ACCOUNT {BOB}")["position"]
        self.swap_groups()
        self.one.casbook(f"account freeze b {BOB}")
        self.swap_groups()
        (self.folder / "users").write_text("default nopass read manage cluster\n")
        self.two.gateway.stop()
        wire = self.start_gateway(self.two, "--users", self.folder / "users").connect()
        self.assert_refused(wire(f"CASBOOK.CHANGEACCOUNT {BOB} FROZEN no UNCHANGED {position}"), "account_changed")

    def test_a_hung_group_delays_only_the_requests_that_need_it(self):
        with Client(f"redis://{self.one.gateway.endpoint}", timeout=120) as client, ThreadPoolExecutor() as pool:
            self.two.gateway.pause()
            delayed = [pool.submit(client.pay, Transfer(payer, "EUR").debit(payer, 1).credit(BOB, 1)) for payer in (ALICE, BANK)]
            for number in range(50):
                client.pay(Transfer(number, "EUR").debit(ALICE, 1).credit(SHOP, 1))
            self.assertFalse(any(each.done() for each in delayed))
            self.two.gateway.send_signal(signal.SIGCONT)
            for each in delayed:
                each.result()
        self.assertEqual(self.all_funds(), "99.49/0.00 0.02/0.00 0.50/0.00")


class ChangingGroups(ClusterCase):
    def test_the_first_lookup_after_the_book_has_become_sharded_names_its_payer(self):
        self.one.open_accounts()
        with Client(f"redis://{self.start_gateway(self.one).endpoint}") as client:
            client.pay(Transfer.hold("h", "EUR", 3600).debit(BANK, 9))
            ready, go = os.pipe()
            if (child := os.fork()) == 0:
                try:
                    os.close(go)
                    os.read(ready, 1)
                    client.pay(Transfer.capture("c", "EUR", "h", payer=BANK).credit(ALICE, 5))
                finally:
                    os._exit(0)
            self.groups(f"add 1 {self.one.gateway.endpoint}")
            self.groups("apply")
            self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
            self.groups("apply")
            os.close(go)
            os.waitpid(child, 0)
            self.assertEqual(client.read_hold("h", payer=BANK).captured, 5)

    def test_a_running_client_follows_its_book_into_an_added_group_and_out_of_a_removed_one(self):
        self.one.open_accounts()
        with Client(f"redis://{self.start_gateway(self.one).endpoint}") as client:
            def pay(id):
                return client.pay(Transfer(id, "EUR").debit(BANK, 1).credit(ALICE, 1))

            pay("alone")
            self.groups(f"add 1 {self.one.gateway.endpoint}")
            self.groups("apply")
            self.groups(f"add 2 {self.start_gateway(self.two).endpoint}")
            self.groups("apply")
            pay("sharded")
            self.groups("apply --drain 1")
            self.groups("remove 1")
            self.one.kill()
            self.assertEqual([pay(id).replayed for id in ("alone", "sharded", "moved")], [True, True, False])
            self.assertEqual(client.read_account(ALICE).available, 3)
