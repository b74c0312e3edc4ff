"""Forwards one TCP port, as an SSH tunnel does."""

import contextlib
import socket
import socketserver
import threading


class PortForward(socketserver.ThreadingTCPServer):
    """A context manager. New connections go to `target`, which may change. `sent` has all bytes that clients have sent."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, address, target):
        super().__init__(address, _Connection)
        self.target, self.sent = target, bytearray()
        self.clients = set()
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def drop_connections(self):
        for client in list(self.clients):
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Connection(socketserver.BaseRequestHandler):
    def setup(self):
        self.server.clients.add(self.request)

    def finish(self):
        self.server.clients.remove(self.request)

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as node:
            replies = threading.Thread(target=_copy, args=(node, self.request, bytearray()), daemon=True)
            replies.start()
            _copy(self.request, node, self.server.sent)
            replies.join()


def _copy(source, sink, record):
    with contextlib.suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 16):
            record += data
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)
