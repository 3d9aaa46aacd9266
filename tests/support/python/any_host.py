"""A cluster of three hosts, for the tests of forwarding."""
import signal

from scene import Group, Host, Scene, open_accounts, until

from casbook import Transfer

TIMEOUT = 50  # seconds. Only a failing run waits so long


def sale(name, amount=100, payee="alice"):
    return Transfer(str(name), "EUR").debit("bank", amount).credit(payee, amount)


class AnyHostScene(Scene):
    cluster_keys = ""
    host_class = Host

    def setUp(self):
        super().setUp()
        self.hosts = Group(self.host_class(self, node) for node in (1, 2, 3))
        self.hosts.configure(election_timeout="500ms")
        for host in self.hosts:
            host.configure(self.cluster_keys)
            host.start()
        open_accounts(self.hosts)
        for host in self.hosts:
            self.await_current(host)

    def await_current(self, host):
        until(lambda: host.run("balance till bob", None).returncode == 0, host.daemon.said)

    def open_client(self, host, level="durable"):
        return self.enterContext(host.open_client(level, timeout=TIMEOUT))

    def followers(self):
        leader = self.hosts.leader()
        return [host for host in self.hosts if host is not leader]

    def restart(self, host):
        host.daemon.end(signal.SIGKILL)
        self.await_current(host.start())

    def transfer_lead(self, to=None):
        target = to or self.followers()[0]
        until(lambda: target.leads() or self.hosts.leader().run(f"cluster transfer till {target.node}", None) is None)

    def expect_balance_everywhere(self, account, available):
        for host in self.hosts:
            self.await_current(host)
            self.assertEqual(host.ask(f"balance till {account}")[0]["available"], available)
