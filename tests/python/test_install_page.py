"""Runs the blocks of engine/docs/install.md on a private machine.

Commands that build or call apt are only recorded. The Dockerfile has the same build commands, and
tests/install/package installs the real packages.
"""
import re

from machine import Machine
from manual import read_blocks, read_sections
from scene import ROOT, Scene, main, need

PAGE = "engine/docs/install.md"

STAND_INS = r"""
mkdir -p scripts build
for program in scripts/setup /run/bin/{cmake,cpack,apt}; do
  printf '#!/bin/sh\necho "%s" "$@" >>/run/shared/calls\n' "${program#/run/bin/}" >$program
  chmod 755 $program
done
printf '#!/bin/sh\nexec "$@"\n' >/run/bin/sudo
chmod 755 /run/bin/sudo
"""

REMOVE_THE_USER = "sed -i '/^casbook:/d' /etc/{passwd,group,shadow,gshadow}"


class InstallPage(Scene):
    def setUp(self):
        super().setUp()
        self.machine = Machine(self)

    def follow(self, heading):
        """Runs the blocks of a section as root, and returns the recorded commands."""
        self.machine.type(STAND_INS + ": >calls")
        for block in read_sections(PAGE)[heading]:
            self.machine.type(block.replace(" && ", "\n"))  # bash -e ignores a failure before &&
        return (self.machine.shared / "calls").read_text().splitlines()

    def install_without_the_user(self):
        need("systemd-sysusers")
        need("systemd-tmpfiles")
        self.machine.install()
        self.machine.type(REMOVE_THE_USER)

    def expect_ready_for_the_service(self):
        self.assertEqual(self.machine.type("stat -c %U:%a /var/lib/casbook").stdout, "casbook:750\n")
        self.machine.type("casbook init till; runuser -u casbook -- casbook serve --check /etc/casbook/till.toml")
        self.machine.type("ls /usr/local/share/casbook/install.md /usr/local/lib/systemd/system/casbook@.service")

    def test_each_section_is_followed_here(self):
        source = (ROOT / "tests/python/test_install_page.py").read_text()
        self.assertEqual(set(re.findall(r'follow\("(.*?)"', source)),
                         {block.heading for block in read_blocks(PAGE) if block.test.endswith("install_page.py")})

    def test_from_source(self):
        self.install_without_the_user()
        self.assertEqual(self.follow("From source"),
                         ["scripts/setup build", "cmake -B build -G Ninja", "cmake --build build",
                          "cmake --install build"])
        self.expect_ready_for_the_service()

    def test_the_packages_are_built_as_in_the_dockerfile(self):
        recipe = (ROOT / "scripts/package/container/Dockerfile").read_text()
        build_stage = " && ".join(re.findall(r"^RUN (.*)", recipe.split("\nFROM ")[2], re.M))
        expected = build_stage.replace("cd build && cpack -G DEB", "cpack").split(" && ")
        self.assertEqual(self.follow("Building the packages"), expected)

    def test_debian_packages(self):
        self.machine.type("mkdir -p /etc/apt/sources.list.d; touch {casbook,libcasbook-dev}_1.0_amd64.deb")
        self.assertEqual(self.follow("Debian packages"),
                         ["apt update", "apt install libraft0/bookworm-backports",
                          "apt install ./casbook_1.0_amd64.deb"])
        self.assertRegex(self.machine.type("cat /etc/apt/sources.list.d/backports.list").stdout,
                         r"^deb \S+ bookworm-backports main\n$")

    def test_the_archive(self):
        """This archive is packed from an installed tree. tests/install/archive tests the one that cpack makes."""
        self.install_without_the_user()
        self.machine.type("""
            tar -cf casbook-1.0-linux-x86_64.tar.gz -I 'gzip -1' -C /usr --exclude '*.a' local
            mount -t tmpfs -o mode=755 tmpfs /usr/local""")
        self.follow("The archive")
        self.expect_ready_for_the_service()

    def test_a_member_of_the_group_can_use_the_book(self):
        self.machine.type("casbook init till; systemctl start casbook@till")
        self.assertIn("no_permission", self.machine.type("casbook status till", user="ann", code=3).stderr)
        self.follow("Users and permissions")
        self.machine.type("casbook ledger open till EUR --scale 2", user="ann")


main()
