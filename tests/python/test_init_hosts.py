"""The files that `casbook init` writes for several hosts. test_operating_page.py installs and serves them."""
import tomllib

from machine import connect_machines
from scene import Scene, main, until

NODES = "--nodes 10.0.0.1,10.0.0.2,10.0.0.3"
GROW = f"casbook init shop {NODES} --grow shop.toml"
SINGLE_HOST = """# Größe: agreed with the bank
book = "shop"
arena = {accounts = 77, payments = 1000, sessions = 9}
journal.directory = "/home/ann/journal"
"""
USERS = 'users = "/home/ann/people"'


class InitHosts(Scene):
    def setUp(self):
        super().setUp()
        self.machine, = connect_machines(self, 1)

    def type(self, script, **options):
        return self.machine.type(script, user="ann", **options)

    def read_configs(self):
        """Returns the three hosts' configurations, and deletes their files."""
        configs = [tomllib.loads(self.type(f"cat shop-hosts/{node}/shop.toml").stdout) for node in (1, 2, 3)]
        self.type("rm -r shop-hosts")
        return configs

    def configure(self, more=""):
        self.type('printf %s "$TEXT" >shop.toml', TEXT=SINGLE_HOST + more)

    def serve_single_host(self):
        self.configure()
        self.type("echo the-users >people; casbook format shop; casbook serve shop --background; casbook stop shop")

    def expect_refusal(self, line, code, words):
        with self.subTest(line, words=words):
            before = self.type("find . /dev/shm -ls | grep -v ' drw'; find . /dev/shm", code=None).stdout
            self.assertIn(words, self.type(line, code=code).stderr)
            self.assertEqual(self.type("find . /dev/shm -ls | grep -v ' drw'; find . /dev/shm", code=None).stdout,
                             before)

    def test_a_gateway_is_public_only_on_request(self):
        local = "127.0.0.1:7379"
        for options, expected in [
                (NODES, [[local]] * 3),
                ("--nodes 10.0.0.1:7500,pay-2.example,127.0.0.1 --public-gateway",
                 [[local, "10.0.0.1:7379"], ["0.0.0.0:7379"], [local]]),
                ("--nodes fd00::1,fd00::2,[fd00::3]:7500 --public-gateway",
                 [[local, f"[fd00::{node}]:7379"] for node in (1, 2, 3)])]:
            with self.subTest(options):
                self.assertEqual(self.type(f"casbook init shop {options}").stderr, "")
                self.assertEqual([config["gateway"]["listen"] for config in self.read_configs()], expected)

    def test_each_host_gets_a_certificate_for_its_address_but_not_the_key_of_the_authority(self):
        line = "init shop --nodes 10.0.0.1:7500,pay-2.example,10.0.0.3 --dir 'my files'"
        said = self.machine.ask(line + " --public-gateway", user="ann")
        self.assertEqual(said["url"], "rediss://10.0.0.1:7379,pay-2.example:7379,10.0.0.3:7379"
                                      "?ca=/home/ann/my%20files/shop-hosts/shop.ca.pem")
        self.type("mv 'my files/shop-hosts' .")
        verify = "cd shop-hosts; openssl verify -x509_strict -purpose sslserver -CAfile shop.ca.pem "
        self.type(verify + "-verify_ip 10.0.0.1 1/shop.tls.pem")
        self.type(verify + "-verify_hostname pay-2.example 2/shop.tls.pem")
        self.type(verify + "-verify_ip 10.0.0.1 3/shop.tls.pem", code=2)
        self.assertEqual(self.type("find . -name '*.ca.key' -perm 600").stdout, "./shop-hosts/shop.ca.key\n")
        self.assertEqual(self.read_configs()[2]["gateway"]["tls_key"], "/etc/casbook/shop.tls.key")

        self.assertNotIn("url", self.machine.ask(line, user="ann"))
        self.type("mv 'my files/shop-hosts' .; test -s shop-hosts/3/shop.tls.key")
        self.assertNotIn("tls_key", self.read_configs()[2]["gateway"])

    def test_growing_issues_certificates_unless_the_network_is_trusted(self):
        self.serve_single_host()
        for trust, key in ("false", "/home/ann/shop.tls.key"), ("true", None):
            self.configure(f"[gateway]\n{USERS}\ntrust_network = {trust}")
            self.type(GROW + " --public-gateway")
            self.type("test -s shop-hosts/1/shop.tls.key", code=0 if key else 1)
            self.assertEqual(self.read_configs()[0]["gateway"].get("tls_key"), key)

    def test_all_hosts_get_the_settings_of_a_single_host_and_join(self):
        self.serve_single_host()
        self.configure(f"[gateway]\n{USERS}\nthreads = 2")
        self.assertEqual(self.type(GROW).stderr, "")
        self.assertEqual(self.type("cd shop-hosts; stat -c %n:%a 1/* 3/*; cat 3/people").stdout.split(),
                         ["1/shop.key:600", "1/shop.toml:644", "3/people:600", "3/shop.key:600", "3/shop.toml:644",
                          "the-users"])
        self.type("cmp shop-hosts/[13]/shop.key")
        original = self.type("cat shop.toml").stdout
        self.assertTrue(self.type("cat shop-hosts/2/shop.toml").stdout.startswith(original))
        self.expect_refusal(GROW, 3, "file_exists")
        for node, config in enumerate(self.read_configs(), 1):
            cluster = config.pop("cluster")
            self.assertEqual((cluster["node"], cluster.get("join", False), cluster["key_file"]),
                             (node, True, "/home/ann/shop.key"))
            self.assertEqual(config, tomllib.loads(original))
        self.assertIn("add --grow shop.toml", self.type(f"casbook init shop {NODES}", code=3).stderr)

    def test_growing_gives_each_host_its_own_addresses(self):
        self.serve_single_host()
        for listen, option, first, second in [
                ('"127.0.0.1:7000"', "", "127.0.0.1:7000", "127.0.0.1:7000"),
                ('"none"', "", "none", "none"),
                ('"10.0.0.1:7000"', "", "10.0.0.1:7000", ["10.0.0.2:7000"]),
                ('"10.9.9.9:7000"', "", "10.9.9.9:7000", ["127.0.0.1:7000"]),
                ('"[::]:7000"', "--public-gateway", "[::]:7000", "[::]:7000"),
                ('[\n  "localhost:7000",  # é\n]', "--public-gateway",
                 ["localhost:7000", "10.0.0.1:7000"], ["localhost:7000", "10.0.0.2:7000"]),
                (None, "--public-gateway", ["127.0.0.1:7379", "10.0.0.1:7379"], ["127.0.0.1:7379", "10.0.0.2:7379"])]:
            with self.subTest(listen):
                self.configure('metrics = {hosts = [], password_file = "", public = true, address = "10.0.0.1:9000"}\n'
                               f'gateway = {{etcd_key = "/größe", {f"listen = {listen}, " if listen else ""}{USERS}}}')
                warnings = self.type(f"{GROW} {option}").stderr
                self.assertEqual("gateway.listen has 10.9.9.9:7000" in warnings, listen == '"10.9.9.9:7000"')
                configs = self.read_configs()
                self.assertEqual([config["gateway"]["listen"] for config in configs[:2]], [first, second])
                self.assertEqual([config["metrics"]["address"] for config in configs],
                                 [f"10.0.0.{node}:9000" for node in (1, 2, 3)])

    def test_growing_keeps_tls_and_names_the_files_that_it_does_not_copy(self):
        self.serve_single_host()
        self.configure('[gateway]\nusers = "/srv/people"\ntls_certificate = "/home/ann/tls.pem"\n'
                       'tls_key = "/home/ann/tls.key"\ntls_client_ca = "/home/ann/ca.pem"\npeers = ["0=pay:7379"]')
        self.type("touch tls.pem tls.key ca.pem")
        warnings = self.type("casbook init shop --nodes 10.1.1.1,10.1.1.2,10.1.1.3 --grow shop").stderr
        for words in "a copy of /srv/people", "its own /home/ann/tls.key", "gateway.peers", "cluster.bind":
            self.assertIn(words, warnings)
        self.assertEqual(self.type("ls shop-hosts/2").stdout.split(), ["ca.pem", "shop.key", "shop.toml"])
        self.assertEqual(self.read_configs()[1]["gateway"]["tls_key"], "/home/ann/tls.key")

    def test_growing_refuses_and_changes_nothing(self):
        self.expect_refusal(GROW, 3, "shop.toml does not exist")
        self.configure()
        self.expect_refusal(GROW, 2, "expected the book's journal")
        self.serve_single_host()
        for line, words in [(GROW.replace("init shop", "init other"), "a configuration of other, not of shop"),
                            (GROW.replace("10.0.0.1,10.0.0.2", "10.0.0.2,10.0.0.1"), "10.0.0.1:7400 first"),
                            (GROW.replace("10.0.0.1,10.0.0.2", "pay-2.invalid,localhost"), "localhost:7400 first"),
                            (GROW.replace("shop.toml", "''"), "--grow"),
                            (GROW.replace(NODES, ""), "--nodes"),
                            (GROW + " --local", "--local"),
                            (GROW + " --public-gateway", "expected gateway.users"),
                            ("casbook init other --public-gateway", "--nodes")]:
            self.expect_refusal(line, 2, words)
        for more, code, words in [('[gateway]\nusers = "people"', 2, "gateway.users: expected an absolute path"),
                                  ('[gateway]\nusers = "/home/ann/lost"', 3, "/home/ann/lost"),
                                  (f'[gateway]\n{USERS}\nlisten = "pay:1"', 2, "gateway.listen: expected an address"),
                                  (f'[gateway]\n{USERS}\nlisten = "none"', 2, "expected a TCP address"),
                                  ('[gateway]\nusers = ""', 2, "expected gateway.users"),
                                  ("[cluster]", 2, "expected a single host")]:
            self.configure(more)
            self.expect_refusal(GROW + " --public-gateway", code, words)

        self.configure()
        self.type(f"{GROW}; mv shop-hosts/1/* .; rm -r shop-hosts; casbook cluster grow shop.toml")
        self.configure()
        self.expect_refusal(GROW, 2, "belongs to a cluster")

    def test_the_first_host_begins_no_empty_book_without_its_journal(self):
        self.configure()
        self.type("casbook format shop")
        self.type("casbook serve shop --background; casbook ledger open shop EUR --scale 2; casbook stop shop")
        self.type("casbook init shop --nodes 127.0.0.1,127.0.0.2,127.0.0.3 --grow shop.toml; mv shop-hosts/1/* .")
        self.type("casbook destroy shop --yes; mv journal unmounted")
        self.type("casbook serve shop.toml >log 2>&1 &")
        until(lambda: self.type("casbook status shop", code=None).returncode == 0)
        self.assertIn("expected the book's journal", self.type("casbook cluster grow shop.toml", code=2).stderr)

        self.type("casbook stop shop; casbook destroy shop --yes; rm -r journal; mv unmounted journal")
        self.type("casbook cluster grow shop.toml")
        for _ in range(2):
            self.type("casbook serve shop --background")
            until(lambda: "EUR" in self.type("casbook ledger list shop", code=None).stdout)
            until(lambda: self.type("casbook ledger open shop USD --scale 2", code=None).returncode == 0)
            self.type("casbook stop shop; casbook destroy shop --yes")

    def test_growing_overwrites_no_other_key(self):
        self.serve_single_host()
        self.type("touch shop.key")
        self.expect_refusal(GROW, 3, "/home/ann/shop.key")

    def test_local_hosts_serve_clients_and_share_nothing_with_another_trial(self):
        self.expect_refusal("casbook init shop --local --dir /dev/shm/new", 2, "tmpfs")
        said = self.machine.ask("init shop --local --dir 'my trial'", user="ann")
        self.expect_refusal("casbook init shop --local", 3, "/dev/shm/shop-hosts")
        self.type(said["next"])
        password = self.type('cat "$FILE"', FILE=said["admin_password_file"]).stdout.strip()
        gateways = said["gateway"].split(",")
        self.assertEqual(len(set(gateways)), 3)
        for number, gateway in enumerate(gateways):
            line = f"casbook ledger open redis://admin@{gateway} L{number} --scale 2"
            until(lambda: self.type(line, code=None, REDISCLI_AUTH=password).returncode == 0,
                  lambda: self.type(line, code=None, REDISCLI_AUTH=password))

    def test_trials_and_books_in_one_directory_get_different_ports(self):
        self.type(f"casbook init remote {NODES}")
        gateways = [address for line in ("init one --local", "init two --local", "init three")
                    for address in self.machine.ask(line, user="ann")["gateway"].split(",")]
        self.assertEqual(gateways, [f"127.0.0.1:{port}" for port in range(7379, 7386)])


main()
