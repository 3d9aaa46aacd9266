"""From an installed casbook to a durable payment, a cluster and a restore, as root and as an ordinary user."""
import json

from machine import Machine
from manual import RUNBOOK, read_sections
from scene import Scene, main, until

FIRST_PAYMENT = read_sections("README.md")["A first durable payment"][0].splitlines()
VARIABLES = RUNBOOK["Before you begin"][0][1]  # of engine/docs/runbook.md


def pay(id):
    return f"pay shop --id {id} --debit bank --credit alice --amount 1 --durable --timeout 30s"


class FirstHour(Scene):
    def follow(self, section, places, **variables):
        for place, block in RUNBOOK[section]:
            for machine in places[place]() if callable(places[place]) else places[place]:
                machine.type(VARIABLES + block, **variables)

    def expect_all_owned_by_the_service(self, machine):
        self.assertEqual(machine.type("find /var/lib/casbook ! -user casbook").stdout, "")

    def start_as_root(self):
        machine = Machine(self)
        said = json.loads(machine.type("umask 077; casbook init shop --json").stdout)
        self.assertEqual(said["next"], "systemctl enable --now casbook@shop")
        paid = machine.type("\n".join([said["next"], *FIRST_PAYMENT[2:]]))
        self.assertRegex(paid.stdout, r"level +durable")
        return machine

    def test_an_ordinary_user_needs_six_commands(self):
        self.assertEqual(len(FIRST_PAYMENT), 6)
        machine = Machine(self)
        done = machine.type("\n".join(FIRST_PAYMENT), user="ann")
        self.assertRegex(done.stdout, r"level +durable")
        self.assertIn(FIRST_PAYMENT[1].split("#")[0].strip(), done.stdout, "init prints the next command")
        self.assertEqual(machine.type("stat -c %a shop.password shop.users; ls -d shop.journal/archive",
                                      user="ann").stdout.split(), ["600", "600", "shop.journal/archive"])
        answers = machine.type(r"""
            exec 3<>/dev/tcp/127.0.0.1/7379 4<>/dev/tcp/127.0.0.1/9464
            printf 'GET a\r\nAUTH wrong\r\nAUTH %s\r\nSET a b NX PX 1000\r\n' "$(<shop.password)" >&3
            head -n 4 <&3
            printf 'GET /ui HTTP/1.0\r\n\r\n' >&4
            head -n 1 <&4""", user="ann").stdout.splitlines()
        self.assertEqual([answer.split()[0] for answer in answers[:4]], ["-NOAUTH", "-WRONGPASS", "+OK", "+OK"])
        self.assertIn(" 200 ", answers[4])

        second = machine.ask("init other", user="ann")
        self.assertEqual((second["gateway"], second["page"]), ("127.0.0.1:7380", "http://127.0.0.1:9465/ui"))

    def test_init_refuses_and_leaves_nothing_behind(self):
        machine = Machine(self)
        machine.type("touch taken.password", user="ann")
        for line, code, words in [("init taken", 3, "taken.password"),
                                  ("init a/b", 2, "book"),
                                  ("init shop --dir /dev/shm/new/deeper", 2, "tmpfs"),
                                  ("init shop --dir /etc/casbook", 3, "/etc/casbook"),
                                  ("init shop --nodes 10.0.0.1,10.0.0.2", 2, "--nodes: expected three or five"),
                                  ("init shop --nodes 10.0.0.1,10.0.0.2,10.0.0.1:7400", 2, "twice"),
                                  ("init shop --nodes 10.0.0.1,10.0.0.2,0.0.0.0", 2, "address of one host"),
                                  ("init shop --dir /proc/new", 3, "io_error"),
                                  ("init shop --nodes 10.0.0.1,10.0.0.2,host/3", 2, "host/3")]:
            with self.subTest(line):
                self.assertIn(words, machine.type(f"casbook {line}", user="ann", code=code).stderr)
                self.assertEqual(machine.type("find . /dev/shm -mindepth 1", user="ann").stdout, "./taken.password\n")

    def test_root_resizes_backs_up_and_restores_a_single_host(self):
        machine = self.start_as_root()
        places = {"each host": [machine], "any host": [machine], "the leader": [machine]}
        self.follow("Size", places, PAYMENTS="700000")
        self.assertEqual(machine.ask("status shop")["payments_max"], 700000)
        self.expect_all_owned_by_the_service(machine)
        self.follow("Back up", places, BACKUP="/srv/backups/shop/first")
        machine.type("casbook restore /srv/backups/shop/first --dir /var/lib/casbook/copy", user="casbook")
        machine.ask(pay("after-the-backup"))

        machine.type("systemctl stop casbook@shop; casbook destroy shop; rm -r /var/lib/casbook")
        machine.type("chown -R root: /srv/backups")  # as after a copy from another host
        self.follow("Restore", places, BACKUP="/srv/backups/shop/first")
        self.assertEqual(machine.ask("balance shop alice")["available"], "200.00")
        self.assertEqual(machine.ask(pay("after-the-backup"))["level"], "durable")
        self.expect_all_owned_by_the_service(machine)

    def test_a_restore_from_a_wrong_backup_stops_nothing(self):
        machine = self.start_as_root()
        machine.type(VARIABLES + RUNBOOK["Restore"][0][1], BACKUP="/srv/none", code=2)
        self.assertEqual(machine.ask(pay("still-served"))["level"], "durable")

    def test_the_service_can_follow_a_daemon_that_root_ran(self):
        machine = Machine(self)
        machine.ask("init shop")
        pid = machine.ask("serve /etc/casbook/shop.toml --background")["pid"]
        machine.type("\n".join(FIRST_PAYMENT[2:]))
        machine.type(f"while kill {pid}; do sleep 0.1; done; systemctl start casbook@shop")
        self.expect_all_owned_by_the_service(machine)
        self.assertEqual(machine.ask(pay("next"))["level"], "durable")

    def test_a_missing_parent_is_named_and_not_created_by_the_daemon(self):
        machine = Machine(self)
        for check in "", "--check", "--background":
            said = machine.type(f"casbook serve --book shop --dir /srv/disk/casbook/shop {check}", code=2).stderr
            self.assertIn("/srv/disk does not exist", said)
        self.assertEqual(machine.type("ls /srv").stdout, "")
        machine.type("casbook cluster keygen /srv/disk/keys/key")
        machine.type("casbook cluster keygen /srv/own.key --owner ann; casbook cluster keygen /srv/own.key --append")
        self.assertEqual(machine.type("stat -c %U:%a /srv/disk/keys/key /srv/own.key").stdout.split(),
                         ["casbook:600", "ann:600"])

    def test_root_bootstraps_rekeys_restores_and_recovers_a_cluster(self):
        def find_leader():
            def leads(machine):
                return '"leads":true' in machine.type("casbook cluster status shop --json", code=None).stdout
            return [until(lambda: next(filter(leads, machines), None), lambda: "".join(map(Machine.log, machines)))]

        def on_leader(line):
            until(lambda: find_leader()[0].type(line, code=None).returncode == 0,
                  lambda: find_leader()[0].type(line, code=None))

        machines = [first := Machine(self), Machine(self, first), Machine(self, first)]
        said = first.ask("init shop --nodes 127.0.0.1,127.0.0.2,127.0.0.3:7500 --dir /run/shared", user="ann")
        for node, machine in enumerate(machines, 1):
            # These hosts share a processor and a disk with other tests.
            machine.type(f"cd shop-hosts/{node}; sed -i '/^key_file = /a election_timeout = \"1s\"' shop.toml")
            machine.type(f"sed -i s/:9464/:946{node}/ shop-hosts/{node}/shop.toml")  # and one network
            machine.type(f"cd shop-hosts/{node}; {said['next']}")
        for line in FIRST_PAYMENT[2:]:
            on_leader(line)

        for reloads, step in enumerate(["--append", "--swap", "--drop"], 1):
            first.type(f"casbook cluster keygen /etc/casbook/shop.key {step}; cp /etc/casbook/shop.key key")
            for machine in machines:
                machine.type("cp key /etc/casbook/shop.key; systemctl reload casbook@shop")
                until(lambda: machine.log().count("event=keys_reloaded") == reloads, machine.log)
        on_leader("casbook " + pay("with-the-new-key"))

        self.follow("Back up", {"any host": find_leader}, BACKUP="/run/shared/backup")
        self.follow("Restore", {"each host": machines, "the leader": find_leader}, BACKUP="/run/shared/backup")
        on_leader("casbook " + pay("restored"))

        left, = find_leader()
        for machine in machines:
            if machine is not left:
                machine.type("systemctl stop casbook@shop")
        self.follow("Loss of a majority", {"the host that is left": [left]})
        machines = [left]
        on_leader("casbook " + pay("recovered"))
        self.assertEqual(left.ask("balance shop alice")["available"], "203.00")
        self.expect_all_owned_by_the_service(left)


main()
