"""Host names for a test that runs in namespaces of its own."""
from scene import Scene, need, run


class NamedHosts(Scene):
    def replace_in_etc(self, name: str, text: str) -> None:
        (self.folder / name).write_text(text)
        run(need("mount"), "--bind", self.folder / name, f"/etc/{name}")

    def use_names(self, sources: str = "files") -> None:
        """Gives this namespace an empty /etc/hosts, and a name server that does not answer."""
        self.replace_in_etc("hosts", "")
        self.replace_in_etc("nsswitch.conf", f"hosts: {sources}\n")
        self.replace_in_etc("resolv.conf", "nameserver 127.0.0.1\n")

    def set_names(self, addresses: dict[str, str]) -> None:
        (self.folder / "hosts").write_text("".join(f"{ip} {name}\n" for name, ip in addresses.items()))
