"""Runs the blocks of engine/docs/operating.md as they are printed, on machines with the page's addresses."""
from datetime import datetime, timezone

from administrator import Administrator
from machine import connect_machines
from manual import EXAMPLE_BOOK, read_sections
from scene import main, need, until

REMOVE_EXAMPLE_BOOK, = read_sections("engine/docs/getting-started.md")["Stop and remove a book"]


def pay(id):
    return f"casbook pay shop --id {id} --debit bank --credit alice --amount 1.00 --durable --timeout 30s"


class OperatingPage(Administrator):
    page = "engine/docs/operating.md"
    book = "shop"

    def install_machines(self, count):
        need("redis-cli")
        machines = connect_machines(self, count)
        for machine in machines:
            machine.type("install -d -o casbook -g casbook -m 0750 /var/lib/casbook")  # as the package does
        return machines

    def expect_paid_through_each_gateway(self, id, password):
        """Sends the same payment of 1.00 to each gateway."""
        for host in self.hosts:
            line = f"redis-cli --tls --cacert /etc/casbook/shop.ca.pem -c -h {host.address} -p 7379 " \
                   f"CASBOOK.PAY {id} EUR DEBIT bank 1.00 CREDIT alice 1.00"
            until(lambda: "durable" in self.hosts[0].type(line, REDISCLI_AUTH=password).stdout.split(),
                  lambda: self.hosts[0].type(line, REDISCLI_AUTH=password))

    def test_each_section_is_followed_here(self):
        self.expect_each_section_followed()

    def test_one_host_is_restored_to_a_time_and_grows(self):
        machines = self.install_machines(3)
        self.hosts = [first := machines[0]]
        first.type(EXAMPLE_BOOK, user="ann")
        first.type("casbook stop shop", user="ann")
        first.type("casbook init shop")
        self.assertIn("no_permission", first.type("systemctl start casbook@shop", code=3).stderr)
        first.type("rm -r /etc/casbook /var/lib/casbook/*")
        first.type(REMOVE_EXAMPLE_BOOK, user="ann")

        self.follow("One host")
        password = first.type("cat /etc/casbook/shop.password").stdout.strip()
        self.follow("Backup and restore")
        self.assertNotIn("drill", first.type("ls /dev/shm /srv").stdout)

        self.type_on_leader(pay("kept"))
        moment = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
        until(lambda: first.type("date -u +%FT%T").stdout > moment)  # a second later, even by a coarse clock
        self.type_on_leader(pay("mistake"))
        self.follow("Restoring to a point in time", UNTIL=moment)
        self.follow_runbook("Restore", BACKUP="/srv/backup/shop-until")
        self.expect_available("alice", "26.00")

        self.hosts = machines
        first.type("sed -i 's/^#memory_max = \"[^\"]*/memory_max = \"777MiB/' /etc/casbook/shop.toml")
        self.follow("From one host to a cluster")
        for host in self.hosts:
            self.assertIn('memory_max = "777MiB"', host.type("cat /etc/casbook/shop.toml").stdout)
        self.expect_paid_through_each_gateway("grown", password)
        self.expect_available("alice", "27.00")

        last = self.hosts[-1]
        until(lambda: last.type("casbook backup shop /srv/first", code=None).returncode == 0, last.log)
        until(lambda: "event=history_fetched" in last.log(), last.log)
        self.assertEqual(last.type("casbook backup shop /srv/whole").stderr, "")
        self.assertIn("order-1", last.type("casbook statement shop alice").stdout)
        self.assertEqual(last.type("find /var/lib/casbook ! -user casbook").stdout, "")

    def test_three_hosts_run_on_one_machine_beside_the_example_book(self):
        self.hosts = host, = self.install_machines(1)
        host.type(EXAMPLE_BOOK, user="ann")
        before = host.type("ls -A . /dev/shm", user="ann").stdout
        self.follow("Three hosts on one machine")
        self.assertEqual(host.type("ls -A . /dev/shm", user="ann").stdout, before)

    def test_three_hosts_pay_change_their_key_are_restored_and_get_a_fourth(self):
        *self.hosts, fourth = self.install_machines(4)
        first = self.hosts[0]
        self.follow("Three hosts")
        self.expect_available("alice", "30.00")
        password = first.type("cat shop-hosts/shop.password").stdout.strip()
        self.follow("Failover and maintenance")

        old_key = first.type("cat /etc/casbook/shop.key").stdout
        for reloads, step in enumerate(["--append", "--swap", "--drop"], 1):
            self.follow("Changing the key", STEP=step)
            for host in self.hosts:
                until(lambda: host.log().count("event=keys_reloaded") == reloads, host.log)
        self.assertNotIn(old_key, [host.type("cat /etc/casbook/shop.key").stdout for host in self.hosts])

        self.follow("Backup and restore")
        self.type_on_leader(pay("after-the-backup"))
        first.type("for n in 2 3; do scp -rp /srv/backup root@10.0.0.$n:/srv; done")
        self.follow_runbook("Restore", BACKUP="/srv/backup/shop-1", LAST_TERM="0")
        self.expect_paid_through_each_gateway("restored", password)
        self.expect_available("alice", "31.00")

        # The steps that the runbook gives in words.
        first.type("scp -p /etc/casbook/shop.{toml,key,users,ca.pem} root@10.0.0.4:")
        first.type("cd shop-hosts; casbook gateway shop --issue-certificate 10.0.0.4; scp -p shop.tls.* root@10.0.0.4:")
        fourth.type("""
            install -D -o casbook -g casbook -m 0600 -t /etc/casbook shop.*
            sed -i -e 's/^node = 1/node = 4/' -e '/^nodes = /a {id = 4, address = "10.0.0.4:7400"},' \\
              -e 's/10.0.0.1:7379/10.0.0.4:7379/' /etc/casbook/shop.toml""")
        self.hosts.append(fourth)
        self.follow_runbook("Add a host", NODE="4", ADDRESS="10.0.0.4:7400")
        self.type_on_leader("casbook cluster transfer shop 4")
        self.expect_paid_through_each_gateway("on-the-fourth", password)
        self.expect_available("alice", "32.00")


main()
