"""Stands between a client and a gateway, records the commands, and can hold back either direction."""
import contextlib
import socket
import threading

import flat


class TcpRelay:
    def __init__(self, case, target):
        self.target = target
        self.sent = bytearray()
        self.accepted = 0
        self.held_back_from = None  # the first bytes that do not pass, or a pattern for them
        self.requests_pass = threading.Event()
        self.replies_pass = threading.Event()
        self.release()
        self.listener = socket.create_server((target[0], 0))
        self.endpoint = "{}:{}".format(*self.listener.getsockname())
        self.threads = []
        threading.Thread(target=self.accept, daemon=True).start()
        case.addCleanup(self.listener.close)
        case.addCleanup(self.listener.shutdown, socket.SHUT_RDWR)
        case.addCleanup(self.release)

    def release(self):
        self.requests_pass.set()
        self.replies_pass.set()

    def drain(self):
        """Delivers what was held back, and waits until the gateway has answered it. The client must be closed."""
        self.release()
        for thread in self.threads:
            thread.join()

    def commands(self):
        """Returns the name of each request of the client's public interface."""
        sent = flat.list_requests(bytes(self.sent))
        return [flat.CLIENT_REQUESTS[body[1]] for _, body in sent if body[0] == flat.CLIENT]

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                thread = threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True)
                self.accepted += 1
                thread.start()
                self.threads.append(thread)

    def serve(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.target) as gateway:
            threading.Thread(target=self.copy, args=[client, gateway, self.requests_pass, self.sent], daemon=True).start()
            self.copy(gateway, client, self.replies_pass, bytearray())

    def copy(self, source, sink, gate, record):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                record += data
                first = self.held_back_from
                if first and (first in data if isinstance(first, bytes) else first.search(data)):
                    self.held_back_from = None
                    gate.clear()
                gate.wait()
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)
