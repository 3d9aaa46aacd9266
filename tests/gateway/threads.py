"""A gateway with several threads answers as one with a single thread does."""
import contextlib
import signal

import access
import counters
import group_retries
import group_sales
import groups
import holding_quotas
import outages
import overload
import quotas
from cases import BookCase, Case, Host, payment
from forwarding import ForwardingCase, ForwardingHost
from harness.wire import Refusal, encode, fields
from scene import until

CONNECTIONS = 12


class ThreadedHost(Host):
    # A wait for a spill would leave a pipeline to the loop.
    arena_limits = {**Host.arena_limits, "holds": 4000, "sessions": 24}

    def start_gateway(self, *options, **named):
        return super().start_gateway("--threads", 3, *options, **named)


class ThreadedSmallRingHost(outages.SmallRingHost, ThreadedHost):
    arena_limits = {**outages.SmallRingHost.arena_limits, "sessions": 24}


class ThreadedForwardingHost(ThreadedHost, ForwardingHost):
    pass


def send_together(gateway, wires, make_lines):
    """Returns the lines of each connection. The gateway finds all of them in one turn."""
    pipelines = [make_lines(number) for number in range(len(wires))]
    gateway.pause()
    for wire, lines in zip(wires, pipelines):
        wire.send_bytes(b"".join(map(encode, lines)))
    gateway.send_signal(signal.SIGCONT)
    return pipelines


def ask_together(gateway, wires, make_lines):
    pipelines = send_together(gateway, wires, make_lines)
    return [[wire.read() for _ in lines] for wire, lines in zip(wires, pipelines)]


def connect_many(gateway, tls=None):
    wires = [gateway.connect(tls) for _ in range(CONNECTIONS)]
    for wire in wires:
        wire("PING")  # The loop reads a connection's first request itself.
    return wires


class OneHost(BookCase):
    is_served = has_accounts = True
    host_class = ThreadedHost

    def test_each_pipeline_keeps_its_order_among_other_commands(self):
        def cards(number):
            lines = []
            for n in range(40):
                name = f"{number}-{n}"
                lines += [f"CASBOOK.HOLD h{name} EUR DEBIT bank 3 TTL forever",
                          f"CASBOOK.CAPTURE c{name} EUR OF h{name} DEBIT bank 3 CREDIT own{number} 3",
                          f"CASBOOK.REFUND r{name} EUR OF c{name} AMOUNT 1"]
                lines += [f"CASBOOK.BALANCE own{number}"] * (n >= 30)
            return lines

        wires = connect_many(self.gateway)
        for number in range(CONNECTIONS):
            self.host.casbook(f"account open b own{number} --ledger EUR --min-available 0")
        before = self.redis.info("total_commands_processed")
        for answers in ask_together(self.gateway, wires, cards):
            answers = [fields(answer) for answer in answers]
            positions = [int(answer["position"]) for answer in answers if answer.get("replayed") == 0]
            self.assertEqual((len(positions), positions), (120, sorted(positions)))
            self.assertEqual([answer["available"] for answer in answers if "available" in answer],
                             [f"{2 * n}.00" for n in range(31, 41)])
        self.assertEqual(self.redis.info("total_commands_processed") - before, 130 * CONNECTIONS + 1)
        self.assertGreaterEqual(self.redis.info("casbook_parallel_requests"), 93 * CONNECTIONS)

    def test_connections_that_race_for_ids_and_funds_pay_each_id_once(self):
        self.redis(payment("funds", "150"))
        lines = [payment(n, "1", "alice", "shop") for n in range(200)]
        answers = ask_together(self.gateway, connect_many(self.gateway), lambda _: lines)
        for n, of_one_id in enumerate(zip(*answers)):
            if n < 150:
                self.assertEqual(sorted(fields(each)["replayed"] for each in of_one_id), [0] + [1] * (CONNECTIONS - 1))
                self.assertEqual(len({fields(each)["position"] for each in of_one_id}), 1)
            else:
                self.assertTrue(all("insufficient_available" in each for each in of_one_id), of_one_id)
        self.assertEqual((self.available("alice"), self.available("shop")), ("0.00", "150.00"))
        self.assertEqual(self.redis.info("total_error_replies"), 50 * CONNECTIONS)

    def test_old_payments_are_refunded_from_the_journal(self):
        def for_each_sale(make_line):
            return lambda number: [make_line(f"{number}-{n}") for n in range(50)]

        ask_together(self.gateway, connect_many(self.gateway), for_each_sale(payment))
        self.host.reboot()
        gateway = self.host.start_gateway("--socket", "none")
        refunds = for_each_sale(lambda name: f"CASBOOK.REFUND r{name} EUR OF {name}")
        for answers in ask_together(gateway, connect_many(gateway), refunds):
            self.assertEqual([fields(answer)["replayed"] for answer in answers], [0] * 50)
        self.assertEqual(fields(gateway.connect()("CASBOOK.BALANCE alice"))["available"], "0.00")

    def test_clients_may_leave_or_be_killed_in_the_same_turn(self):
        wires = connect_many(self.gateway)
        victim = wires[1]("CLIENT ID")
        self.gateway.pause()
        wires[0].send("CLIENT KILL ID " + str(victim))
        for number, wire in enumerate(wires):
            wire.send_bytes(b"".join(encode(payment(f"{number}-{n}")) for n in range(100)))
        for wire in wires[2::2]:
            wire.close()
        self.gateway.send_signal(signal.SIGCONT)
        self.assertEqual(wires[0].read(), 1)
        for wire in wires[0], *wires[3::2]:
            self.assertEqual([fields(wire.read())["replayed"] for _ in range(100)], [0] * 100)
        with self.assertRaises(ConnectionError):
            while True:
                self.assertEqual(fields(wires[1].read())["replayed"], 0)
        until(lambda: self.redis.info("connected_clients") == 1 + CONNECTIONS // 2)

    def test_a_transaction_treats_a_payment_as_it_does_with_one_thread(self):
        def transaction(number):
            return [payment(f"before-{number}"), "MULTI", payment(f"inside-{number}"), "DISCARD", payment(number)]

        for answers in ask_together(self.gateway, connect_many(self.gateway), transaction):
            self.assertEqual([answers[1], answers[3], fields(answers[4])["replayed"]], ["OK", "OK", 0])
        self.assertEqual(self.available("alice"), f"{2 * CONNECTIONS}.00")

    def test_the_threads_follow_the_book_to_its_next_file(self):
        wires = connect_many(self.gateway)
        self.host.casbook("resize b --accounts 5000")
        self.gateway.expect("book_attached", 2)
        ask_together(self.gateway, wires, lambda number: [payment(f"{number}-{n}") for n in range(100)])
        self.assertEqual(self.available("alice"), f"{100 * CONNECTIONS}.00")
        self.assertEqual(self.redis.info("casbook_parallel_requests"), 100 * CONNECTIONS)


class TooFewSessions(Case):
    def test_threads_without_a_session_leave_their_payments_to_the_loop(self):
        host = Host(self)
        host.create()
        host.open_accounts()
        gateway = host.start_gateway("--threads", 32)
        gateway.expect("threads_without_session.*arena.sessions")
        wires = connect_many(gateway)
        for answers in ask_together(gateway, wires, lambda number: [payment(f"{number}-{n}") for n in range(100)]):
            self.assertEqual([fields(answer)["replayed"] for answer in answers], [0] * 100)

    def test_threads_leave_sessions_to_the_daemon(self):
        host = Host(self)
        host.start()
        host.open_accounts()
        gateway = host.start_gateway("--threads", 32)
        gateway.expect("threads_without_session")
        wire = gateway.connect()
        self.assertEqual(fields(wire("CASBOOK.HOLD h EUR DEBIT bank 3 TTL 100"))["replayed"], 0)
        until(lambda: fields(wire("CASBOOK.BALANCE bank"))["held"] == "0.00")

    def test_a_bad_count_is_refused(self):
        host = Host(self)
        host.create()
        for count in "0", "33", "many":
            self.assertRegex(host.casbook(f"gateway b --threads {count}", 2), "threads.*1.*32")


class Cluster(ForwardingCase):
    host_class = ThreadedForwardingHost

    def test_acknowledged_payments_survive_the_leader_and_replay_on_any_host(self):
        def payments(number):
            return [payment(f"{number}-{n}") for n in range(150)]

        leader = self.leader()
        wires = connect_many(leader.gateway)
        send_together(leader.gateway, wires, payments)
        first = [[wire.read()] for wire in wires]
        leader.daemon.end(signal.SIGKILL)
        leader.gateway.end(signal.SIGKILL)
        for wire, answers in zip(wires, first):
            with contextlib.suppress(ConnectionError):
                while True:
                    answers.append(wire.read())

        def try_send_again(gateway):
            answers = ask_together(gateway, connect_many(gateway), payments)
            return not any(isinstance(answer, Refusal) for each in answers for answer in each) and answers

        for host in self.hosts:
            if host is leader:
                continue
            for before, after in zip(first, until(lambda host=host: try_send_again(host.gateway))):
                for old, new in zip(before, after):
                    if not isinstance(old, Refusal):
                        self.assertEqual(fields(new), {**fields(old), "replayed": 1})
        self.assertEqual(fields(self.ask_leader("CASBOOK.BALANCE alice"))["available"], f"{150 * CONNECTIONS}.00")

    def test_a_repeated_answer_of_any_thread_gets_its_confirmation_round(self):
        self.ask_leader(payment("first"))
        gateway = self.leader().gateway
        wires = connect_many(gateway)[:2]
        # The loop's thread takes the first connection, and has nothing to confirm.
        for turn in range(20):
            new = [payment(f"{turn}-{n}") for n in range(200)]
            answers = ask_together(gateway, wires, lambda number, new=new: [payment("first")] if number else new)
            self.assertEqual(fields(answers[1][0])["replayed"], 1)


TlsCase, FencesCase, QuotasCase = access.Tls, counters.Fences, holding_quotas.OneHost
BatchCase, OverloadCase = outages.InterruptedBatch, overload.Overload
RatesCase, AcrossCase = quotas.Quotas, groups.Across
SalesCase, AfterMoveCase = group_sales.Sales, group_retries.AfterMove


class Tls(TlsCase):
    host_class = ThreadedHost

    def test_connections_are_decrypted_and_encrypted_together(self):
        gateway = self.secure()
        wires = connect_many(gateway, self.context())
        answers = ask_together(gateway, wires, lambda number: [f"ECHO {number}-{n}" + "x" * 500 for n in range(50)])
        self.assertEqual(answers, [[f"{number}-{n}" + "x" * 500 for n in range(50)] for number in range(CONNECTIONS)])


class Fences(FencesCase):
    host_class = ThreadedHost


class Quotas(QuotasCase):
    host_class = ThreadedHost


class InterruptedBatch(BatchCase):
    host_class = ThreadedSmallRingHost


class Overload(OverloadCase):
    host_class = ThreadedHost


class Rates(RatesCase):
    host_class = ThreadedHost


class Across(AcrossCase):
    host_class = ThreadedHost


class Sales(SalesCase):
    host_class = ThreadedHost


class AfterMove(AfterMoveCase):
    host_class = ThreadedHost
