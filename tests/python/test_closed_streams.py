"""A process without standard streams prints into none of casbook's descriptors."""
import os
import sys

from scene import BUILD, LIBRARY, ROOT, Process, main, run, until
from shipped import Deployment

# It closes its streams after the imports, and before each step again, as a service that daemonises does.
SERVICE = """
import contextlib, os, sys, threading
import casbook

report = open(sys.argv[1], "w")
is_logging = True

def close_streams():
    for fd in range(3):
        with contextlib.suppress(OSError):
            os.close(fd)

def log():
    while is_logging:
        for fd in range(3):
            with contextlib.suppress(OSError):
                os.write(fd, b"PING\\\\r\\\\n")
                print("wrote into", os.readlink(f"/proc/self/fd/{fd}"), file=report)

def pay(client, id):
    try:
        client.pay(casbook.Transfer(id, "EUR").debit("bob" if id % 2 else "bank", 100).credit("alice", 100))
        return "paid"
    except casbook.Declined:
        return "declined"

close_streams()
logger = threading.Thread(target=log)
logger.start()
for number, book in enumerate(sys.argv[2:]):
    close_streams()
    with casbook.Client(book) as client:
        close_streams()
        with client.lock("job"):
            print(*{(id % 2, pay(client, id)) for id in range(10 * number, 10 * number + 10)} - {(0, "paid"), (1, "declined")},
                  *{os.readlink(f"/proc/self/fd/{fd}") for fd in range(3) if os.path.lexists(f"/proc/self/fd/{fd}")} - {"/dev/null"},
                  "done", file=report)
is_logging = False
report.close()
"""


class ClosedStreams(Deployment):
    def test_a_client_gets_the_right_answers(self):
        report = self.folder / "report"
        run(sys.executable, "-c", SERVICE, report, "till", self.url, self.tls_url,
            env=self.host.env | {"PYTHONPATH": str(ROOT / "engine/bindings/python"), "CASBOOK_LIBRARY": str(LIBRARY)})
        self.assertEqual(report.read_text(), "done\n" * 3)
        self.assertEqual(self.available(), "15.00")
        self.host.run("fsck till")

    def test_the_command_pays_a_file_while_it_reports_a_rejected_row(self):
        payments = self.folder / "payments.csv"
        payments.write_text("id,debit,credit,amount\n1,bank,alice,2.00\n2,bank,alice,3.00\n3,bank,nobody,1.00\n")
        run("sh", "-c", f"exec {BUILD}/casbook apply till {payments} --ledger EUR <&- >&- 2>&-", env=self.host.env, code=1)
        self.assertEqual(self.available(), "5.00")

    def test_the_daemon_and_the_gateway_open_dev_null(self):
        self.host.gateway.end()
        self.host.daemon.stop()
        closing = "sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"
        daemon = self.host.launch(*closing)
        until(lambda: self.host.run("health till", None).returncode == 0)
        gateway = Process(self, *closing, BUILD / "casbook", "gateway", "till", "--socket", self.folder / "socket",
                          env=self.host.env)
        until((self.folder / "socket").exists)
        for server in daemon, gateway:
            self.assertEqual([os.readlink(f"/proc/{server.pid}/fd/{fd}") for fd in range(3)], ["/dev/null"] * 3)


main()
