"""A relay of TCP on loopback, which records what passes."""

import contextlib
import socket
import socketserver
import threading


def copy(source, sink, record):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            record += data
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        sent, received = bytearray(), bytearray()
        self.server.streams.append((sent, received))
        with contextlib.suppress(OSError), self.server.dial() as there:
            back = threading.Thread(target=copy, args=(there, self.request, received))
            back.start()
            copy(self.request, there, sent)
            back.join()


class Recorder(socketserver.ThreadingTCPServer):
    """`streams` has what each connection has sent and received."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Connection)
        self.url = f"tcp://127.0.0.1:{self.server_address[1]}"
        self.streams = []

    @contextlib.contextmanager
    def leading_to(self, url, entered=contextlib.nullcontext):
        """`entered` is that of the network namespace from which it dials."""
        host, port = url.removeprefix("tcp://").rsplit(":", 1)

        def dial():
            with entered():
                return socket.create_connection((host, int(port)))

        self.dial = dial
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield
        finally:
            self.shutdown()
