"""Stands between `ram load` and a node, so that a test says how far a load has come when something
happens to it, and no clock does."""

import contextlib
import socket
import threading

import nodes


class Relay:
    """One connection at a time. Commands go on only as the test says; replies at once."""

    def __init__(self, node: nodes.Node) -> None:
        self._node = node
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._listener.settimeout(nodes.PATIENCE)
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self._open = contextlib.ExitStack()
        self._held = b""

    def __enter__(self) -> "Relay":
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()
        self._listener.close()

    def accept(self) -> None:
        """Closes the connection that there is, with what is held, and takes the next."""
        self._open.close()
        self._held = b""
        self._client = self._open.enter_context(self._listener.accept()[0])
        self._client.settimeout(nodes.PATIENCE)
        self._commands = self._open.enter_context(self._client.makefile("rb"))
        self._server = self._open.enter_context(
            socket.create_connection(("127.0.0.1", self._node.client_port)))
        for one in (self._client, self._server):
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        replies = threading.Thread(target=self._pass_replies)
        replies.start()
        self._open.callback(replies.join)
        self._open.callback(_shut, self._server)

    def hold_exec(self, number: int = 1) -> None:
        """Passes commands on until that EXEC from here: the load waits for its answer then."""
        for _ in range(number):
            self.release()
            while (command := self._next()) != b"*1\r\n$4\r\nEXEC\r\n":
                assert command, "the load has closed its connection"
                self._server.sendall(command)
            self._held = command

    def release(self) -> None:
        self._server.sendall(self._held)
        self._held = b""

    def cut(self) -> None:
        """The load hears no more; the node may still be given what is held."""
        _shut(self._client)

    def pass_all(self) -> None:
        """Until the load closes its connection."""
        self.release()
        while command := self._next():
            self._server.sendall(command)

    def _next(self) -> bytes:
        command = self._commands.readline()
        for _ in range(int(command[1:] or 0)):
            size = self._commands.readline()
            command += size + self._commands.read(int(size[1:]) + 2)
        return command

    def _pass_replies(self) -> None:
        with contextlib.suppress(OSError):
            while replies := self._server.recv(1 << 16):
                self._client.sendall(replies)


def _shut(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
