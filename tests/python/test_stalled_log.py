"""A daemon serves and stops while nothing reads its standard error."""
import contextlib
import os
import socket

from scene import Host, Process, Scene, main, open_accounts, payment, until


def fill(descriptor):
    os.set_blocking(descriptor, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(descriptor, b"\n" * 4096)
    os.set_blocking(descriptor, True)


class StalledLog(Scene):
    def serve_into(self, reader, writer):
        for descriptor in reader, writer:
            self.addCleanup(os.close, descriptor)
        fill(writer)
        host = Host(self)
        host.format()
        daemon = Process(self, host.program, "serve", host.config, env=host.env, stderr=writer)
        until(lambda: host.run("health till", None).returncode == 0)
        open_accounts(host)
        host.run("checkpoint till")
        host.run(payment("p"))
        os.set_blocking(reader, False)
        text = bytearray()

        def has_caught_up():
            with contextlib.suppress(BlockingIOError):
                text.extend(os.read(reader, 1 << 20))
            return b"event=serving" in text

        until(has_caught_up)
        fill(writer)
        self.assertEqual(daemon.stop(), 0)

    def test_a_stalled_log_pipe_does_not_block_the_daemon(self):
        self.serve_into(*os.pipe())

    def test_a_stalled_log_socket_does_not_block_the_daemon(self):
        self.serve_into(*(end.detach() for end in socket.socketpair()))


main()
