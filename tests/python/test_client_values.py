"""What the unit tests of a service need: a Transfer is a value, and a mock of a client has its form."""
import asyncio
import copy
import inspect
import math
import pickle
import unittest
from datetime import timedelta
from decimal import Decimal
from unittest import mock
from uuid import UUID

from client_scene import top_up, top_up_major
from scene import main

from casbook import AsyncClient, Client, Fence, Leg, Transfer

FENCE = Fence("job", 7, 0)


def list_different_transfers():
    return [top_up(1), top_up(2), top_up(1, 101), top_up_major(1, Decimal(100)), top_up(1, 100.0), top_up(1, to="bob"),
            Transfer(1, "USD").debit("bank", 100).credit("alice", 100), top_up(1).credit("bob", 0),
            Transfer(1, "EUR").credit("alice", 100).debit("bank", 100), top_up(1).guard(FENCE),
            top_up(1).guard(Fence("job", 8, 0)), top_up(1).describe("rent"), top_up(1).describe(code=1),
            top_up(1).describe(user_data=1), Transfer(1, "EUR"), Transfer(1, "EUR").debit("bank", 1, "USD"),
            Transfer(1, "EUR").debit("bank", 1), Transfer.hold(1, "EUR", 1), Transfer.hold(1, "EUR", math.inf),
            Transfer.capture(1, "EUR", 2), Transfer.capture(1, "EUR", 3), Transfer.capture(1, "EUR", 2, keeps_hold=True),
            Transfer.capture(1, "EUR", 2, payer="bank"), Transfer.refund(1, "EUR", 2),
            Transfer.refund(1, "EUR", 2, amount=5), Transfer.refund(1, "EUR", 2, amount_major=Decimal(5)),
            Transfer.refund(1, "EUR", 2, original=9), Transfer.change_hold(1, "EUR", 2), Transfer.void_hold(1),
            Transfer.balancing(1, "EUR"), Transfer.balancing(1, "EUR", "credit"),
            Transfer.balancing(1, "EUR", closes_account=True)]


class Transfers(unittest.TestCase):
    def test_the_fields_return_what_was_given(self):
        capture = Transfer.capture("sale", "EUR", "auth", keeps_hold=True).credit_major("shop", Decimal("2.50"))
        capture.credit("fees", 3, "USD").guard(Fence("job", 6, 0)).guard(FENCE).describe("old", code=4).describe("new")
        self.assertEqual((capture.kind, capture.id, capture.ledger, capture.related, capture.keeps_hold, capture.amount),
                         ("capture", "sale", "EUR", "auth", True, None))
        self.assertEqual(capture.postings, (Leg("credit", "shop", Decimal("2.50"), None), Leg("credit", "fees", 3, "USD")))
        self.assertEqual((capture.guards, capture.reference, capture.code), ((FENCE,), "new", 4))
        self.assertEqual((Transfer.hold(1, "EUR", 5).ttl, Transfer.balancing(1, "EUR", "credit").balanced), (5, "credit"))
        with self.assertRaises(AttributeError):
            capture.ledger = "USD"

    def test_each_field_tells_transfers_apart_and_is_printed(self):
        for i, one in enumerate(list_different_transfers()):
            for k, other in enumerate(list_different_transfers()):
                self.assertEqual((one == other, repr(one) == repr(other)), (i == k, i == k), (one, other))
            self.assertEqual(len({one, copy.copy(one), pickle.loads(pickle.dumps(one))}), 1)
        self.assertEqual(repr(Transfer.hold("stay", "EUR", 5).debit("guest", 9)), "Transfer(kind='hold', id='stay', "
                         "ledger='EUR', postings=(Leg(side='debit', account='guest', amount=9, ledger=None),), ttl=5)")

    def test_other_spellings_of_the_same_transfer_are_equal(self):
        for one, other in ((top_up(17), top_up("17")), (top_up(UUID(int=5)), top_up(str(UUID(int=5)))),
                           (top_up_major(1, Decimal("2.5")), top_up_major(1, Decimal("2.50"))),
                           (top_up(1).describe("a").describe(code=2), top_up(1).describe("a", code=2)),
                           (top_up(1).describe(user_data=UUID(int=5)), top_up(1).describe(user_data=5)),
                           (Transfer(1, "EUR").debit("a", 1, "EUR"), Transfer(1, "EUR").debit("a", 1)),
                           (Transfer.hold(1, "EUR", 60), Transfer.hold(1, "EUR", timedelta(minutes=1)))):
            self.assertEqual((one, hash(one)), (other, hash(other)))

    def test_a_key_may_change_and_a_subclass_may_have_its_own_attributes(self):
        class Order(Transfer):
            def __init__(self):
                super().__init__(1, "EUR")
                self.amount = "own"

        notes = {(transfer := top_up(1)): "sent"}
        self.assertEqual((notes[transfer.guard(FENCE)], Order().amount), ("sent", "own"))


class Mocks(unittest.TestCase):
    def test_a_mock_of_the_async_client_is_awaited_and_compares_transfers(self):
        async def serve(client):
            async with client.lease("job"), client.lock("payouts"):
                await client.pay(top_up(1))
            await client.read_settings()
            async for _ in client.statement("alice"):
                pass
            await client.close()

        for client in mock.AsyncMock(spec=AsyncClient), mock.create_autospec(AsyncClient, instance=True):
            asyncio.run(serve(client))
            client.pay.assert_awaited_once_with(top_up(1))
            client.pay.assert_awaited_once_with(top_up(mock.ANY, mock.ANY))
            self.assertRaises(AssertionError, client.pay.assert_awaited_with, top_up(1, 101))

    def test_an_unwrapped_async_method_is_still_a_coroutine_function(self):
        self.assertTrue(asyncio.iscoroutinefunction(inspect.unwrap(AsyncClient.pay)))

    def test_a_mock_of_the_blocking_client_is_not_awaited(self):
        client = mock.create_autospec(Client, instance=True)
        client.pay.return_value = "paid"
        self.assertEqual(client.pay(top_up(1)), "paid")


main()
