"""A small RESP client. Every instruction costs time in the guest, so it does little per request."""

import socket

TIMEOUT_SECONDS = 7  # what the manual advises
BATCH_BYTES = 200_000


class Error(str):
    """An error reply."""


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def key(number):
    return b"key:%08d" % number


def sets(numbers, size):
    """A pipeline that gives each of these keys a value of `size` bytes."""
    value = b"$%d\r\n%s\r\n" % (size, b"v" * size)
    return value.join([b"*3\r\n$3\r\nSET\r\n$12\r\nkey:%08d\r\n" % n for n in numbers] + [b""])


class Client:
    def __init__(self, port, password=None):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
        self.replies = self.socket.makefile("rb")
        if password:
            self.ask("AUTH", password)

    def send(self, requests):
        self.socket.sendall(requests)

    def read(self):
        line = self.replies.readline()
        if not line:
            raise ConnectionError("the node closed the connection")
        kind, text = line[:1], line[1:-2].decode()
        if kind == b"$":
            return None if text == "-1" else self.replies.read(int(text) + 2)[:-2].decode()
        if kind == b"*":
            return [self.read() for _ in range(int(text))]
        return {b":": int, b"+": str, b"-": Error}[kind](text)

    def ask(self, *words):
        self.send(encode(*words))
        return self.read()

    def info(self, field):
        return int(self.ask("INFO", "memory").split(f"\n{field}:")[1].split()[0])

    def status(self, field):
        reply = self.ask("RAM.STATUS")
        return dict(zip(reply[::2], reply[1::2]))[field]

    def refusals(self, pipeline, count):
        """Sends `count` SETs, and returns the replies other than OK."""
        self.send(pipeline)
        replies = [self.replies.readline() for _ in range(count)]
        return [reply for reply in replies if reply != b"+OK\r\n"]

    def write(self, numbers, size):
        """Sets these keys. Every write must be acknowledged."""
        step = max(1, BATCH_BYTES // (size + 100))
        for at in range(0, len(numbers), step):
            batch = numbers[at:at + step]
            refused = self.refusals(sets(batch, size), len(batch))
            assert not refused, f"a write of {key(batch[0])} or a later key got {refused[0]}"


def agree(clients):
    """Whether these nodes have the same data."""
    digests = [client.ask("RAM.DIGEST") for client in clients]
    return all(isinstance(each, list) and each == digests[0] for each in digests)
