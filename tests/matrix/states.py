"""The kinds of state that are in the book itself. Those that are read from its log are in records.py.

To add one, subclass State and list it in STATES in matrix.py. Trial retries every request that
the book has recorded, so check() only has to cover what a retry does not show.
"""
import dataclasses
import time
import uuid

from model import Guard, Posting, Request, Token, transfer
from trial import Trial


class State:
    name: str

    def __init__(self, trial: Trial) -> None:
        """Attributes of a State are what a client remembers. Unlike the model, they survive a restore."""
        self.trial = trial

    def grow(self) -> None:
        """Continues the state that earlier rounds left, and adds new state."""

    def check(self) -> None:
        """Compares the book with the model, and leaves the model as it is."""

    def note_move(self, keys: set[str]) -> None:
        """Is called when these accounts and leases have moved to another group."""

    def account(self, name: str, min_available: int | None = None) -> str:
        """Opens an account. The accounts of one kind of state have one tag, so they move together."""
        account = f"{{{self.name}}}{name}"
        self.trial.open_account(account, min_available)
        return account

    def new_id(self, name: str) -> str:
        return f"{name}-r{self.trial.round}"

    def entries(self, kind: str) -> list:
        return [entry for entry in self.trial.model.log if (entry.state, entry.request.kind) == (self.name, kind)]


class Balances(State):
    name = "balances"

    def check(self) -> None:
        for interface in self.trial.interfaces_with("funds"):
            self.trial.expect(interface, "available and held",
                              lambda: {account: interface.funds(account) for account in self.trial.model.funds},
                              self.trial.model.funds)


class Ids(State):
    """Payments under each form of id. Their accounts have no tag, so a move of slots can separate them."""

    name = "ids"
    ACCOUNTS = "bank", "alice", "bob", "shop"

    def grow(self) -> None:
        for account in self.ACCOUNTS:
            self.trial.open_account(account)
        for index, id in enumerate(self._make_ids()):
            payer, payee = (self.ACCOUNTS[(index + offset) % len(self.ACCOUNTS)] for offset in (0, 1))
            amount = 100 * self.trial.round + index
            self.trial.send(Request("payment", id, transfer(payer, payee, amount), reference="invoice 17" * (index == 1)))
        if len(set(map(self.trial.deployment.group_of, self.ACCOUNTS))) == 1:
            postings = Posting("bank", -1000), Posting("alice", 970), Posting("shop", 30)
            self.trial.send(Request("payment", self.new_id("split"), postings))

    def _make_ids(self) -> list[str]:
        number = self.trial.round
        now_ms = time.time_ns() // 10**6
        uuid7 = uuid.UUID(int=now_ms << 80 | 7 << 76 | 2 << 62 | number)
        ulid = "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[(now_ms << 80 | number) >> shift & 31]
                       for shift in range(125, -1, -5))
        return [str(9000 + number), self.new_id("wage"), self.new_id("an-id-of-more-than-16-bytes"),
                f"5f0c2e7a-81d4-4c3b-a6e9-{number:012x}", str(uuid7), ulid]

    def check(self) -> None:
        for entry in self.entries("payment")[:6]:
            request = entry.request
            doubled = tuple(Posting(account, 2 * amount) for account, amount in request.postings)
            self.trial.probe(dataclasses.replace(request, postings=doubled))
            if self.trial.model.find(request.id.swapcase()):
                self.trial.probe(dataclasses.replace(request, id=request.id.swapcase()))


class LongIds(State):
    """Each round uses IDs of more than 40 bytes, and ends the holds that the round before has placed."""

    name = "long-ids"

    def grow(self) -> None:
        customer, shop = self.account("customer"), self.account("shop")
        placed = [id for id, hold in self.trial.model.holds.items() if hold.account == customer and hold.state == "open"]
        for hold in placed[:1]:
            self.trial.send(Request("capture", self._long_id("capture", 41), transfer(customer, shop, 5), related=hold))
        for hold in placed[1:2]:
            self.trial.send(Request("hold_void", hold))
        for size in 64, 128:
            self.trial.send(Request("hold", self._long_id("hold", size), (Posting(customer, -70),)))
        sale = self._long_id("sale", 128)
        self.trial.send(Request("payment", sale, transfer(customer, shop, 900), reference="invoice 18"))
        self.trial.send(Request("refund", self._long_id("refund", 65), transfer(shop, customer, 2), sale))

    def _long_id(self, name: str, size: int) -> str:
        """Two such IDs differ only in their last bytes."""
        return self.new_id(name).rjust(size, "x")


class Users(State):
    """A payment through the gateway keeps the name of its user."""

    name = "users"

    def grow(self) -> None:
        request = Request("payment", self.new_id("remote"), transfer(self.account("bank"), self.account("shop"), 7))
        self.trial.send(request, self.trial.interfaces["gateway"]).is_resent_if_lost = False

    def check(self) -> None:
        entries = [entry for entry in self.entries("payment") if not entry.has_moved]
        for entry in entries[:1] + entries[1:][-1:]:
            for interface in self.trial.interfaces_with("user"):
                self.trial.expect(interface, f"the user of {entry.request.id}",
                                  lambda: interface.user(entry.request.id, entry.postings[0].account), "default")


class LongKeys(State):
    """A hash with the longest name and field, and a count. It is stored in several leases."""

    name = "long-keys"
    TAG = "{long-keys}"
    KEY = TAG.ljust(256, "k")
    FIELD = "f" * 256
    REPLACE = "redis.call('del', KEYS[1]) return redis.call('hincrby', KEYS[1], ARGV[1], ARGV[2])"

    def grow(self) -> None:
        gateway, count = self.trial.interfaces["gateway"], self.trial.round + 1
        self.trial.expect(gateway, "the new count",
                          lambda: gateway.ask(self.TAG, "EVAL", self.REPLACE, 1, self.KEY, self.FIELD, count), count)
        self.trial.model.long_key_count = str(count)

    def check(self) -> None:
        gateway = self.trial.interfaces["gateway"]
        self.trial.expect(gateway, "the count of the long key", lambda: gateway.ask(self.TAG, "HGET", self.KEY, self.FIELD),
                          self.trial.model.long_key_count)


class Refusals(State):
    """A refused payment stays refused although its payer has enough money afterwards."""

    name = "refusals"

    def grow(self) -> None:
        bank, customer = self.account("bank"), self.account("customer", min_available=0)
        too_much = self.trial.model.funds[customer].available + 1
        self.trial.send(Request("payment", self.new_id("overdraft"), transfer(customer, bank, too_much)))
        self.trial.send(Request("hold", self.new_id("overhold"), (Posting(customer, -too_much),)))
        self.trial.send(Request("payment", self.new_id("top-up"), transfer(bank, customer, 500)))


class Holds(State):
    """Each round captures one hold and voids another that were placed before the last operation."""

    name = "holds"

    def grow(self) -> None:
        customer, shop = self.account("customer"), self.account("shop")
        names = ["to-capture", "to-void", "open"] * (1 if self.entries("hold") else 2)
        for index, name in enumerate(names):
            self.trial.send(Request("hold", self.new_id(f"{name}-{index}"), (Posting(customer, -800 - index),)))
        hold = self._oldest_open("to-capture")
        self.trial.send(Request("capture", self.new_id("capture"), transfer(customer, shop, 625), related=hold))
        self.trial.send(Request("hold_void", self._oldest_open("to-void")))

    def _oldest_open(self, prefix: str) -> str:
        return next(id for id, hold in self.trial.model.holds.items() if id.startswith(prefix) and hold.state == "open")

    def check(self) -> None:
        holds = self.trial.model.holds
        lost = {entry.request.id: entry.postings[0].account for entry in self.trial.lost if entry.request.kind == "hold"}
        accounts = {**lost, **{id: hold.account for id, hold in holds.items()}}
        for interface in self.trial.interfaces_with("hold"):
            self.trial.expect(interface, "holds", lambda: {id: interface.hold(id, accounts[id]) for id in accounts},
                              {id: holds.get(id, "hold_missing") for id in accounts})
        for capture in self.entries("capture")[:1]:
            self.trial.probe(dataclasses.replace(capture.request, id="second-capture"))
            self.trial.probe(Request("hold_void", capture.request.related))
            for void in self.entries("hold_void")[:1]:
                self.trial.probe(dataclasses.replace(capture.request, id="late-capture", related=void.request.id))


class Stays(State):
    """Each round continues the hold that the round before has changed, and sweeps and closes an account."""

    name = "stays"

    def grow(self) -> None:
        bank, guest, hotel = self.account("bank"), self.account("guest", min_available=0), self.account("hotel")
        wallet = self.account("wallet", min_available=0)
        self._reopen(wallet)
        for account in guest, wallet:
            self.trial.send(Request("payment", self.new_id(f"funds-{account[-5:]}"), transfer(bank, account, 1000)))
        former = [id for id, hold in self.trial.model.holds.items() if hold.account == guest and hold.state == "open"]
        stay, car = self.new_id("stay"), self.new_id("car")
        members = [Request("hold", id, (Posting(guest, -100),)) for id in (stay, car)]
        for hold in former[:1]:
            members += [Request("hold_change", self.new_id("less"), related=hold, amount=150),
                        Request("capture", self.new_id("room"), transfer(guest, hotel, 90), hold)]
        members += [Request("hold_void", self.new_id("returned"), related=hold) for hold in former[1:2]]
        self.trial.send_linked(members)
        self.trial.send(Request("hold_change", self.new_id("more"), related=stay, amount=300))
        for hold in stay, car:
            self.trial.send(Request("capture", f"part-of-{hold}", transfer(guest, hotel, 40), hold, options="partial"))
        self.trial.send(Request("payment", self.new_id("sweep"), transfer(wallet, bank, 5000), options="balancing close"))
        self.trial.send(Request("payment", self.new_id("after-closing"), transfer(bank, wallet, 1)))
        # Reopening has no ID, so what depends on it is not sent again after a restore.
        for entry in self.trial.model.log:
            entry.is_resent_if_lost &= entry.state != self.name

    def _reopen(self, account: str) -> None:
        self.trial.steadily(lambda: self.trial.interfaces["command"].ask(account, "account reopen", account))
        self.trial.model.closed.discard(account)

    def check(self) -> None:
        session = self.trial.interfaces["session"]
        for account in self.trial.model.closed:
            self.trial.expect(session, f"whether {account} is closed", lambda: session.is_closed(account), True)
        for part in self.entries("capture")[-1:]:
            (guest, _), (hotel, _) = part.postings
            rest = self.trial.model.holds[part.request.related].held
            self.trial.probe(dataclasses.replace(part.request, id="beyond", postings=transfer(guest, hotel, rest + 1)))


class Refunds(State):
    """Each round refunds a part of every sale, by its id where the book has the record, and by a saved lookup."""

    name = "refunds"

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.sales = []  # those that a restore has lost stay in this list

    def grow(self) -> None:
        customer, shop = self.account("customer"), self.account("shop")
        for name in "sale", "abandoned":
            sale = self.trial.send(Request("payment", self.new_id(name), transfer(customer, shop, 10000)))
            sale.is_resent_if_lost = name == "sale"
            self.sales.append(sale)
        sales = [sale for sale in self._refundable() if sale.is_resent_if_lost]
        for index, sale in enumerate(sales[:1] + sales[1:][-1:]):
            (payer, _), (payee, _) = sale.postings
            by_lookup = Request("refund", self.new_id(f"by-lookup-{index}"), related=sale.request.id, amount=3,
                                lookup=sale.lookup)
            by_id = Request("refund", self.new_id(f"by-id-{index}"), transfer(payee, payer, 2), sale.request.id)
            for request in filter(self.trial.senders_of, (by_lookup, by_id)):
                self.trial.send(request)

    def _refundable(self) -> list:
        """Only a gateway can refund a payment whose slot has moved."""
        return [sale for sale in self.entries("payment") if not sale.has_moved]

    def check(self) -> None:
        command = self.trial.interfaces["command"]
        for sale in self._refundable():
            (payer, _), (payee, amount) = sale.postings
            excess = Request("refund", "excess", transfer(payee, payer, amount - sale.refunded + 1), sale.request.id,
                             ledger=sale.request.ledger)
            if sale.is_resent_if_lost:
                self.trial.probe(excess)
            if sale.lookup:
                self.trial.probe(dataclasses.replace(excess, lookup=sale.lookup))
            self.trial.expect(command, f"refunded of {sale.request.id}",
                              lambda: command.refunded(sale.request.id, payer), sale.refunded)
        for sale in self.sales:
            if not self.trial.model.has_entry(sale.serial):
                (payer, _), (payee, _) = sale.postings
                self.trial.probe(Request("refund", "of-a-lost-sale", transfer(payee, payer, 1), sale.request.id,
                                         lookup=sale.lookup))


class Leases(State):
    """Each round pays under the token that it finds, and then passes the lease on to a new holder."""

    name = "leases"
    # In a sharded deployment, only a lock of the gateway with the payer's tag can guard a payment.
    TAKEN_THROUGH = {"{leases}payout": "gateway", "nightly-run": "command"}

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.tokens: dict[str, list[Token]] = {}  # all that were ever granted, in order

    def grow(self) -> None:
        for lease, interface in self._usable().items():
            if lease in self.trial.model.leases:
                self.trial.send(self._guarded(self.new_id(f"before-{interface}"), lease, self.trial.model.leases[lease]))
            token = self.trial.steadily(lambda: self.trial.interfaces[interface].take_lease(lease, self.new_id("owner")))
            self._note_grant(lease, token)
            self.trial.model.leases[lease] = token
            self.trial.send(self._guarded(self.new_id(f"after-{interface}"), lease, token))
        if not self.trial.deployment.is_sharded:
            self._note_grant("brief", self.trial.steadily(self._take_brief_lease))

    def _take_brief_lease(self) -> Token:
        token = self.trial.interfaces["session"].try_lease("brief")
        assert isinstance(token, Token), token
        return token

    def _usable(self) -> dict[str, str]:
        return {lease: interface for lease, interface in self.TAKEN_THROUGH.items()
                if interface == "gateway" or not self.trial.deployment.is_sharded}

    def _guarded(self, id: str, lease: str, token: Token) -> Request:
        return Request("payment", id, transfer(self.account("bank"), self.account("payee"), 300), guard=Guard(lease, token))

    def _note_grant(self, lease: str, token: Token) -> None:
        earlier = self.tokens.setdefault(lease, [])
        if earlier:
            self.trial.scene.assertGreater(token, earlier[-1], f"the new fencing token of {lease}")
        earlier.append(token)

    def note_move(self, keys: set[str]) -> None:
        """A lock that has moved keeps its holder and gets a greater token."""
        for lease in keys & self.trial.model.leases.keys():
            token = self.trial.interfaces["gateway"].token(lease)
            self._note_grant(lease, token)
            self.trial.model.leases[lease] = token

    def check(self) -> None:
        session = self.trial.interfaces["session"]
        for lease, token in self.trial.model.leases.items():
            for interface in self.trial.interfaces_with("token"):
                # Only the gateway shows the epoch.
                expected = token if interface.name == "gateway" else token._replace(epoch=0)
                self.trial.expect(interface, f"the token of {lease}", lambda: interface.token(lease), expected)
            self.trial.expect(session, f"a second holder of {lease}", lambda: session.try_lease(lease), "lease_held")
        for lease in self._usable():
            current = self.trial.model.leases.get(lease)
            for stale in [token for token in self.tokens.get(lease, []) if token != current][-3:]:
                request = self._guarded("stale", lease, stale)
                for interface in self.trial.senders_of(request):
                    if interface.name == "gateway" or stale.epoch == current.epoch:
                        self.trial.send(request, interface)


class Settings(State):
    name = "settings"

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.keys: set[str] = set()  # all that were ever set

    def grow(self) -> None:
        settings = self.trial.model.settings
        for key in [key for key in settings if key.startswith("app.")]:
            self._configure("unset", key)
            del settings[key]
        changes = {"rate.EUR.CZK": f"24.{self.trial.round}", f"app.round{self.trial.round}": "text"}
        self._configure("set", " ".join(f"{key}={value}" for key, value in changes.items()))
        settings.update(changes)
        self.keys.update(changes)

    def _configure(self, verb: str, arguments: str) -> None:
        def run() -> None:
            host = self.trial.deployment.leaders()[1]
            (reply,) = host.ask(f"config {verb} {host.book} {arguments}", None)
            # An attempt that an election interrupted may have removed the key.
            assert reply.get("outcome") in (None, "setting_missing"), reply

        self.trial.steadily(run)

    def check(self) -> None:
        settings = self.trial.model.settings
        keys = sorted({*self.keys, *settings, "app.never-set"})
        for interface in self.trial.interfaces_with("setting"):
            self.trial.expect(interface, "settings", lambda: {key: interface.setting(key) for key in keys},
                              {key: settings.get(key) for key in keys})


class Incarnation(State):
    """A restore or a recovery gives the book an incarnation that it never had. Nothing else changes it."""

    name = "incarnation"

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial)
        self.seen: dict[int, str] = {}  # by the number of restores before it

    def _read(self) -> str:
        return self.trial.deployment.leaders()[1].status()["incarnation"]

    def grow(self) -> None:
        self.seen.setdefault(self.trial.restore_count, self.trial.steadily(self._read))

    def check(self) -> None:
        self.grow()
        self.trial.expect(self.trial.interfaces["command"], "the incarnation", self._read,
                          self.seen[self.trial.restore_count])
        self.trial.scene.assertCountEqual(self.seen.values(), set(self.seen.values()), "an incarnation was reused")
