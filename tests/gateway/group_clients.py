"""casbook.Client with the URL of a sharded deployment."""
from group_sales import SaleCase
from groups import ALICE, BOB, SHOP

from casbook import BadArgument, Client, Transfer, Unresolved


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
            self.assertIsNone(client.find_payment("tip", payer=ALICE).refusal)
            self.assertEqual([client.read_account(each).available for each in (ALICE, BOB, SHOP)], [4940, 4760, 300])
            for refused in lambda: next(client.follow()), lambda: client.find_payment("tip"):
                self.assertRaises(BadArgument, refused)
        with Client("b", directory=self.one.shm) as local, self.assertRaises(BadArgument), local.lease("job"):
            pass
