"""A loopback proxy in front of each node's peer port. It records crash notices, and can reset all
connections of a node, as a firewall does."""

import contextlib
import select
import socket
import struct
import threading
from collections.abc import Sequence

NOTICE_PREFIX = b"RAMN\0\0\0\0"


class Firewall:
    def __init__(self, ports: Sequence[int]) -> None:
        self.notices: list[bytes] = []
        self._rejected = ""
        self._listeners = [socket.create_server(("127.0.0.1", 0)) for _ in ports]
        self.addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in self._listeners]
        for arguments in zip(self._listeners, self.addresses, ports):
            threading.Thread(target=self._accept, args=arguments, daemon=True).start()

    def close(self) -> None:
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def reject(self, address: str) -> None:
        """Answers all further data from and to that node with a reset. Empty: of no node."""
        self._rejected = address

    def _accept(self, listener: socket.socket, address: str, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._carry, args=(listener.accept()[0], address, port),
                                 daemon=True).start()

    def _carry(self, near: socket.socket, address: str, port: int) -> None:
        with (contextlib.suppress(OSError), near,
              socket.create_connection(("127.0.0.1", port)) as far):
            far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # A notice, or a hello with the sender's address.
            first = near.recv(1 << 16, socket.MSG_PEEK)
            if first.startswith(NOTICE_PREFIX):
                self.notices.append(first)
            while True:
                source = select.select([near, far], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                rejected = self._rejected
                if rejected and (rejected == address or rejected.encode() in first):
                    break
                (far if source is near else near).sendall(data)
            for end in (near, far):
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
