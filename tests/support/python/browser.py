"""Headless Chromium with one tab, driven by its DevTools protocol over a pair of sockets."""
import base64
import json
import os
import socket
from pathlib import Path
from typing import Any

from scene import PATIENCE, Process, Scene, need, until


class Browser:
    def __init__(self, scene: Scene) -> None:
        words = [need("chromium-headless-shell", "chromium"), "--headless", "--remote-debugging-pipe",
                 "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                 "--disable-component-update", "--disable-sync", "--no-proxy-server", "--hide-scrollbars",
                 "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*",
                 f"--user-data-dir={scene.folder}/browser"] + ["--no-sandbox"] * (os.geteuid() == 0)
        self._socket, theirs = socket.socketpair()
        scene.addCleanup(self._socket.close)
        self._socket.settimeout(PATIENCE)
        with theirs:
            self._process = Process(scene, "sh", "-c", 'exec "$@" 3<&0 4<&0', "sh", *words, stdin=theirs)
        self._unread = b""
        self._tab: dict[str, str] = {}
        self.events: list[Any] = []
        target = self.call("Target.createTarget", url="about:blank")
        self._tab = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Runtime.enable")
        self.call("Network.enable")

    def call(self, method: str, **params: Any) -> Any:
        request = {"id": 1, "method": method, "params": params, **self._tab}
        self._socket.sendall(json.dumps(request).encode() + b"\0")
        while "id" not in (message := self._receive()):
            self.events.append(message)
        return message.get("result", {})

    def _receive(self) -> Any:
        while b"\0" not in self._unread:
            more = self._socket.recv(1 << 20)
            assert more, self._process.said()
            self._unread += more
        message, self._unread = self._unread.split(b"\0", 1)
        return json.loads(message)

    def evaluate(self, script: str) -> Any:
        """Returns None while a page is being loaded."""
        return self.call("Runtime.evaluate", expression=script, returnByValue=True).get("result", {}).get("value")

    def text(self, id: str) -> str:
        return " ".join((self.evaluate(f"document.getElementById('{id}')?.innerText") or "").split())

    def await_text(self, id: str, words: str) -> None:
        until(lambda: words in self.text(id), lambda: f"{words!r} in #{id}: {self.text(id)!r}")

    def emulate(self, width: int, scheme: str) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def save_screenshot(self, name: str) -> None:
        """For people, where CASBOOK_SCREENSHOTS names a folder."""
        if folder := os.environ.get("CASBOOK_SCREENSHOTS"):
            picture = self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]
            Path(folder, name + ".png").write_bytes(base64.b64decode(picture))
