"""An etcd server with one member."""
import os

from .addresses import ETCD_PEER_PORT, ETCD_PORT, own_address
from .process import Process
from .workspace import Owner, make_folder


class Etcd:
    """Starts at once, and keeps its address when it is started again."""

    def __init__(self, owner: Owner) -> None:
        address = own_address()
        self.url = f"http://{address}:{ETCD_PORT}"
        self._peer_url = f"http://{address}:{ETCD_PEER_PORT}"
        self._owner = owner
        self.start_empty()

    def start_empty(self) -> None:
        self._data = make_folder(self._owner, self._owner.folder)
        self.start()

    def start(self) -> None:
        self.server = Process(self._owner, "etcd", "--data-dir", self._data,
                              "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                              "--listen-peer-urls", self._peer_url, "--initial-advertise-peer-urls", self._peer_url,
                              "--initial-cluster", f"default={self._peer_url}",
                              env={**os.environ, "ETCD_ENABLE_V2": "false"})
        self.server.expect("serving (insecure )?client")
