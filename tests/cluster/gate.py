"""Stands before a node's cluster port, so that a test says how far a snapshot has come when
something happens, and no clock does."""

import contextlib
import socket
import threading
import time


class Gate:
    """Passes all connections to `port` on to `node_port`. Use it as a context."""

    def __init__(self, port, node_port):
        self._listener = socket.create_server(("127.0.0.1", port))
        self._node_port = node_port
        self._changed = threading.Condition()
        self._holds = lambda: False
        self._seconds_for = lambda _: 0
        self.passed = 0  # bytes, towards the node

    def __enter__(self):
        threading.Thread(target=self._accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.release()
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def hold_when(self, holds):
        """Nothing more reaches the node while `holds()` is true."""
        with self._changed:
            self._holds = holds
            self._changed.notify_all()

    def limit_when(self, holds, rate):
        """Each connection carries `rate` bytes per second to the node while `holds()` is true."""
        self._seconds_for = lambda size: size / rate if holds() else 0

    def release(self):
        self._seconds_for = lambda _: 0
        self.hold_when(lambda: False)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1],
                                 daemon=True).start()

    def _serve(self, peer):
        with peer, contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self._node_port)) as node:
            for each in (peer, node):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            back = threading.Thread(target=_copy, args=(node, peer, lambda _: None), daemon=True)
            back.start()
            _copy(peer, node, self._admit)
            back.join()

    def _admit(self, size):
        with self._changed:
            self._changed.wait_for(lambda: not self._holds())
            self.passed += size
        if seconds := self._seconds_for(size):
            time.sleep(seconds)


def _copy(source, target, admit):
    """Until either connection ends, and then ends both."""
    with contextlib.suppress(OSError):
        while part := source.recv(1 << 18):
            admit(len(part))
            target.sendall(part)
    for each in (source, target):
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
