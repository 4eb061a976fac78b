"""Seeded crowds of clients, and a loop that runs one against a node and checks every reply.

It needs only the standard library, because the guest of tests/machine runs it too. The node must
evict only keys that have a TTL, as with `--when-full volatile-lru`."""

import collections
import dataclasses
import functools
import itertools
import multiprocessing
import random
import re
import resource
import selectors
import socket
import ssl
import time

import drawn_commands

MIB = 1 << 20
BUSY_CLIENTS_MAX = 200
PROBE_SECONDS_MAX = 3
# A client is closed if it reads nothing for 2 s while its memory is needed.
PAUSE_SECONDS = 1
# A pipeline that writes is stopped with TRYAGAIN if it has waited for memory for so long.
OVERDUE_SECONDS = 2.5
SIZES = (100, 1_000, 4_000, 20_000, 100_000, 1_000_000)
KEYS_OF_A_SIZE = 4
LIST_ELEMENTS = 5_000
OK = b"+OK\r\n"
# The sizing rule's term for a further connection that is not busy.
POOLED_CONNECTION_BYTES = 10 << 10
TLS_CONNECTION_BYTES = 25 << 10  # in addition
# Its term for an awaited or watched key of up to 16 bytes.
PARKED_KEY_BYTES = (1 << 10) + 8 * 16
TOO_MUCH_PARKED = b"-TRYAGAIN blocked commands and watched keys hold"


def bulk(word):
    return b"$%d\r\n%s\r\n" % (len(word), word)


def array(items):
    return b"*%d\r\n" % len(items) + b"".join(items)


def command(*words):
    return array([bulk(word if isinstance(word, bytes) else str(word).encode()) for word in words])


def value(size, number):
    """Differs for each number, so a reply in the wrong place is noticed."""
    return (b"%d;" % number * size)[:size]


def read_key(size, number):
    return f"read:{size}:{number % KEYS_OF_A_SIZE}"


def read_value(size, number):
    return value(size, number % KEYS_OF_A_SIZE)


def fixtures():
    """The commands that write what the crowds read."""
    for size, number in itertools.product(SIZES, range(KEYS_OF_A_SIZE)):
        yield command("SET", read_key(size, number), read_value(size, number))
    for first in range(0, LIST_ELEMENTS, 500):
        yield command("RPUSH", "list", *(value(1_000, n) for n in range(first, first + 500)))


@dataclasses.dataclass
class Habit:
    """What one client does: it sends `requests`, and must get `replies`."""

    requests: bytes
    replies: bytes
    repeats: bool = True  # until the crowd's time is over
    writes_whole: bool = False  # it reads nothing before it has written everything
    stalls: bool = False  # it never reads, so it may be closed
    bytes_per_second: float = 0  # of reading; 0: as fast as it can
    is_late: bool = False  # it pauses once before it reads
    greeting: tuple = ()  # a request and its reply, before the crowd starts
    may_be_stopped: bool = False  # it pipelines writes that have large replies
    heap_bytes: int = 0  # of its script
    connections: int = 1  # each round uses the next one, and each gets at least one round
    # If not None, `replies` is only how they end, and they may have errors that match this.
    errors: re.Pattern = None
    fixtures: tuple = ()  # a table and its keys, as in drawn_commands.py


@dataclasses.dataclass
class Parked:
    """Connections that each send a SET and a request that holds memory, and then stay silent."""

    kind: str  # one of PARKED_KINDS
    connections: int
    keys: int  # of each; no two connections share one
    value_bytes: int = 100
    is_advised: bool = True  # the room includes their keys, so none may be refused

    def __str__(self):
        return (f"{self.connections} parked {self.kind} of {self.keys} keys, "
                f"after a SET of {self.value_bytes}")

    def room(self):
        return self.connections * self.keys * PARKED_KEY_BYTES * self.is_advised

    def requests(self, number):
        keys = [f"park:{number}:{key}" for key in range(self.keys)]
        if self.kind == "WATCH":
            return [command("WATCH", *keys[at:at + 500]) for at in range(0, len(keys), 500)]
        return [command(*{"BRPOP": ("BRPOP", *keys, 0),
                          "BZMPOP": ("BZMPOP", 0, len(keys), *keys, "MIN"),
                          "XREAD": ("XREAD", "BLOCK", 0, "STREAMS", *keys, *"$" * len(keys)),
                          "RAM.CHANGES": ("RAM.CHANGES", keys[0], "BLOCK", 0),
                          "WAIT": ("WAIT", 9, 0)}[self.kind])]

    def start(self, connection, number):
        talk(connection, sets("parked", self.value_bytes, 1) + b"".join(self.requests(number)), OK)

    def check(self, connection):
        """Every WATCH must have its reply by now. Returns how many requests were refused."""
        connection.setblocking(False)
        try:
            replies = connection.recv(CHUNK_BYTES).splitlines(keepends=True)
        except WOULD_BLOCK:
            replies = []
        refused = sum(reply.startswith(TOO_MUCH_PARKED) for reply in replies)
        served = -(-self.keys // 500) - refused if self.kind == "WATCH" else 0
        others = [reply for reply in replies if not reply.startswith(TOO_MUCH_PARKED)]
        if (refused and self.is_advised) or others != [OK] * served:
            raise Failure(f"one of {self} got {replies}")
        return refused


# ---- kinds of clients. Each returns a description and the habits of up to `count` clients. ----

def depth_for(chance, size, round_bytes=4 * MIB):
    return max(1, min(chance.choice((1, 10, 100, 1_000)), round_bytes // size))


def sets(prefix, size, depth):
    data = b"w" * size
    return b"".join(command("SET", f"{prefix}:{n}", data, "EX", 3_600) for n in range(depth))


def gets(size, depth):
    return Habit(b"".join(command("GET", read_key(size, n)) for n in range(depth)),
                 b"".join(bulk(read_value(size, n)) for n in range(depth)))


def writers(chance, count, name):
    size = chance.choice(SIZES)
    depth = depth_for(chance, size)
    # With keys of their own, they fill an empty node while the crowd runs.
    variants = [sets(f"{name}:{n}", size, depth) for n in range(chance.choice((1, min(count, 40))))]
    return f"writers of {depth} x {size}", [
        Habit(variants[n % len(variants)], OK * depth) for n in range(count)]


def readers(chance, count, _):
    size = chance.choice(SIZES)
    depth = depth_for(chance, size)
    return f"readers of {depth} x {size}", [gets(size, depth)] * count


def list_readers(chance, count, _):
    length = chance.choice((50, 500, LIST_ELEMENTS))
    reply = array([bulk(value(1_000, n)) for n in range(length)])
    return f"readers of {length} elements", [
        Habit(command("LRANGE", "list", 0, length - 1), reply)] * min(count, 250_000 // length)


def in_multi(requests, replies):
    return Habit(command("MULTI") + b"".join(requests) + command("EXEC"),
                 OK + b"+QUEUED\r\n" * len(replies) + array(replies))


def writing_transactions(chance, count, name):
    size = chance.choice(SIZES)
    depth = depth_for(chance, size, 2 * MIB)
    return f"MULTI of {depth} SETs of {size}", [
        in_multi([sets(name, size, depth)], [OK] * depth)] * count


def reading_transactions(chance, count, name):
    size = chance.choice(SIZES[2:])
    depth = min(depth_for(chance, size, 5 * MIB), 100)
    requests = [command("GET", read_key(size, n)) for n in range(depth)]
    replies = [bulk(read_value(size, n)) for n in range(depth)]
    if writes := chance.random() < 0.5:
        requests.append(sets(name, 10, 1))
        replies.append(OK)
    return f"MULTI of {depth} GETs of {size}{' and a SET' * writes}", [
        in_multi(requests, replies)] * min(count, 250 * MIB // (depth * size))


def returning_writers(chance, count, _):
    size = chance.choice(SIZES)
    depth = depth_for(chance, size)
    requests = b"".join(command("GETEX", read_key(size, n), "PERSIST") for n in range(depth))
    return f"GETEX of {depth} x {size}", [
        Habit(requests, gets(size, depth).replies, may_be_stopped=depth > 1)] * count


def reading_scripts(chance, count, _):
    size = chance.choice(SIZES)
    depth = min(depth_for(chance, size), 100)
    script = "return redis.call('GET', KEYS[1])"
    requests = b"".join(command("EVAL", script, 1, read_key(size, n)) for n in range(depth))
    return f"scripts that return {depth} x {size}", [
        Habit(requests, gets(size, depth).replies, may_be_stopped=depth > 1)] * count


def heavy_scripts(chance, count, _):
    megabytes = chance.choice((2, 8, 25))
    script = """local heap, piece = {}, string.rep('h', 100000)
                for i = 1, ARGV[1] * 10 do heap[i] = i .. piece end
                return #heap"""
    return f"scripts with heaps of {megabytes} MB", [
        Habit(command("EVAL", script, 0, megabytes), b":%d\r\n" % (10 * megabytes),
              heap_bytes=megabytes * 1_000_000)
    ] * min(count, 150 // megabytes)


def quietly(requests):
    """For commands whose replies depend on other clients."""
    return Habit(command("CLIENT", "REPLY", "OFF") + requests + command("CLIENT", "REPLY", "ON"),
                 OK, repeats=False)


def workers(chance, count, name):
    size = chance.choice(SIZES)
    jobs = [value(size, n) for n in range(depth_for(chance, size, MIB // 2))]
    habits = []
    for number in range(max(1, min(count // 2, 20 * MIB // (size * len(jobs))))):
        queue = f"{name}:{number}".encode()
        habits += [Habit(command("BLPOP", queue, 0) * len(jobs),
                         b"".join(array([bulk(queue), bulk(job)]) for job in jobs), repeats=False,
                         may_be_stopped=len(jobs) > 1),
                   quietly(b"".join(command("RPUSH", queue, job) for job in jobs))]
    return f"blocking pops and pushes of {len(jobs)} x {size}", habits


def stream_readers(chance, count, name):
    entry = value(chance.choice(SIZES[2:]), 0)
    reply = array([array([bulk(name.encode()),
                          array([array([bulk(b"1-1"), array([bulk(b"f"), bulk(entry)])])])])])
    reader = Habit(command("XREAD", "BLOCK", 0, "STREAMS", name, 0), reply, repeats=False)
    return f"blocked readers and a writer of a stream entry of {len(entry)}", [
        *[reader] * (count - 1), quietly(command("XADD", name, "1-1", "f", entry))]


def subscription(channel):
    return command("SUBSCRIBE", channel), array([bulk(b"subscribe"), bulk(channel), b":1\r\n"])


def subscribers(chance, count, name):
    """A subscriber cannot be made to wait, so it is safe only within the clients' share."""
    size, channels = chance.choice((500, 2_000, 12_000, 100_000)), chance.choice((1, 1, 10))
    count = max(1, count - channels)
    copies = count if size <= 1_024 else channels
    texts = [value(size, n) for n in range(max(1, min(1_000, 3 * MIB // (size * copies))))]
    habits = []
    for number in range(channels):
        channel = f"{name}:{number}".encode()
        heard = b"".join(array([bulk(b"message"), bulk(channel), bulk(text)]) for text in texts)
        habits += [Habit(b"", heard, repeats=False, greeting=subscription(channel))
                   ] * len(range(number, count, channels))
        habits.append(quietly(b"".join(command("PUBLISH", channel, text) for text in texts)))
    return f"subscribers and publishers of {len(texts)} x {size} on {channels} channels", habits


def whole_pipelines(chance, count, name):
    depth = chance.choice((20_000, 100_000))
    habit = gets(100, depth) if chance.random() < 0.7 else Habit(sets(name, 100, depth), OK * depth)
    return f"whole pipelines of {depth}", [
        dataclasses.replace(habit, writes_whole=True, repeats=False)] * min(count, 3)


def stalled_readers(chance, count, _):
    size = chance.choice(SIZES[2:])
    requests = b"".join(command("GET", read_key(size, n)) for n in range(200))
    is_endless = chance.random() < 0.3
    return f"stalled{' endless' * is_endless} readers of {size}", [
        Habit(requests, b"", repeats=is_endless, stalls=True)] * min(count, 60 * MIB // size)


def stalled_senders(chance, count, name):
    size = chance.choice((300_000, 2_000_000))
    if is_upload := chance.random() < 0.5:
        requests = command("SET", name, b"u" * size)[:size // 2]
    else:
        requests = command("MULTI") + sets(name, 20_000, size // 40_000)
    return f"abandoned {'uploads' if is_upload else 'transactions'} of {size}", [
        Habit(requests, b"", repeats=False, stalls=True)] * min(count, 30 * MIB // size)


def stalled_subscribers(chance, count, name):
    size, channels = chance.choice((500, 16_000)), chance.choice((1, 4))
    habits = []
    for number in range(channels):
        channel = f"{name}:{number}".encode()
        habits += [Habit(b"", b"", repeats=False, stalls=True, greeting=subscription(channel))
                   ] * max(1, count // channels - 1)
        messages = min(5_000, 20 * MIB // size)
        habits.append(quietly(command("PUBLISH", channel, b"m" * size) * messages))
    return f"stalled subscribers and publishers of {size} on {channels} channels", habits


def pool(chance, count, name):
    """Web workers that store sessions. Few of their connections have a request under way."""
    size, count = chance.choice((100, 4_000, 20_000, 20_000)), min(count, 100)
    each = chance.choice((2_000, 5_000)) // count
    read = gets(size, 1)
    return f"pools of {each} connections with values of {size}", [
        Habit(sets(f"{name}:{n}", size, 1) + read.requests, OK + read.replies, connections=each)
        for n in range(count)]


# Drawn commands meet each other's changes, and may need more than the room, or more CPU time than
# the request timeout allows. A read may not fail because it has waited for memory.
READ_ERRORS = rb"ERR |WRONGTYPE |NOGROUP |GONE |OOM |TRYAGAIN timed out |TRYAGAIN blocked "
WRITE_ERRORS = READ_ERRORS + rb"|BUSYKEY |BUSYGROUP |TRYAGAIN |EXECABORT "
FORMS = ("alone", "alone", "in pipelines", "in MULTI with a write", "in scripts")


def drawn(table, chance, count, name, command_name=None):
    """Clients that all send one request from the command table, at keys of their own table."""
    request = table.draw(chance, command_name or table.choose(chance))
    form = chance.choice(FORMS[:-1] if "noscript" in request.flags else FORMS)
    writes = "readonly" not in request.flags or form == "in MULTI with a write"
    # This bounds the time, and what the writes can add to the data.
    is_long = request.shape == "many" and "fast" not in request.flags
    total = max(1, min((80 if is_long else 400) // request.weight,
                       30 * MIB // len(command(*request.words))))
    count = min(count, total, chance.choice((1, 3, 20)) if form == "in pipelines" else count)
    depth = total // count if form == "in pipelines" else 1
    errors = re.compile(WRITE_ERRORS if writes or form == "in scripts" else READ_ERRORS)
    habits = []
    for number in range(count):
        words = request.for_client(number, name)
        if form == "in scripts":
            words = "EVAL", "return redis.call(unpack(ARGV))", 0, *words
        requests = command(*words) * depth
        if form == "in MULTI with a write":
            requests = command("MULTI") + requests + sets(name, 10, 1) + command("EXEC")
        habits.append(Habit(requests + command("ECHO", "the end"), bulk(b"the end"), repeats=False,
                            greeting=(command("SELECT", name), OK), errors=errors,
                            fixtures=(name, tuple(request.keys))))
    pace = chance.choice(("", "", "", "slow", "late", "stalled"))
    change = {"slow": {"bytes_per_second": 4 * MIB * depth}, "late": {"is_late": True},
              "stalled": {"stalls": True}}.get(pace, {})
    return f"{pace} senders of {depth} x `{request}` {form}".lstrip(), [
        dataclasses.replace(habit, **change) for habit in habits]


READING = (readers, list_readers, reading_transactions, returning_writers, reading_scripts)
KINDS = (*READING, stream_readers, writers, writers, writing_transactions, heavy_scripts, workers,
         subscribers, whole_pipelines, stalled_readers, stalled_senders, stalled_subscribers)
PARKED_KINDS = ("BRPOP", "BRPOP", "BZMPOP", "XREAD", "WATCH", "WATCH", "RAM.CHANGES", "WAIT")


def parked(chance):
    kind, connections = chance.choice(PARKED_KINDS), chance.choice((200, 1_000, 4_000))
    keys = 1 if kind in ("RAM.CHANGES", "WAIT") else chance.choice((1, 10, 300, 1_000))
    return Parked(kind, connections, min(keys, 200_000 // connections),
                  chance.choice((100, 28_000)))


@dataclasses.dataclass
class Crowd:
    description: str
    habits: list
    seconds: float = 2.5
    parked: tuple = ()

    def further_room(self, has_tls=False):
        """What the sizing rule adds for its pools and its parked requests."""
        each = POOLED_CONNECTION_BYTES + TLS_CONNECTION_BYTES * has_tls
        return (each * sum(habit.connections - 1 for habit in self.habits)
                + sum(each * some.connections + some.room() for some in self.parked))

    def room_for_heaps(self):
        """What the sizing rule adds for its largest script."""
        largest = max(habit.heap_bytes for habit in self.habits)
        return largest * 3 // 2 if largest > 8 << 20 else 0


def with_pace(chance, kind, habits):
    pace = chance.choice(("", "", "slow", "late"))
    if pace == "slow" and kind in READING:
        # At this rate, all together need a few seconds, however few are served at once.
        rate = max(MIB, len(habits) * len(habits[0].replies) // 10)
        return "slow ", [dataclasses.replace(habit, bytes_per_second=rate) for habit in habits]
    if pace == "late" and kind in (*READING, subscribers):
        return "late ", [dataclasses.replace(habit, is_late=True) for habit in habits]
    return "", habits


def generate(seed, table=None):
    """With a drawn_commands.CommandTable, the crowd has drawn commands, and may have pools and
    parked requests."""
    chance = random.Random(seed)
    if table is None:
        kinds = chance.sample(KINDS, chance.choice((1, 2, 3, 3, 4, 5)))
    else:
        kinds = [functools.partial(drawn, table)] * chance.choice((1, 2, 3))
        kinds += chance.sample(KINDS, chance.choice((0, 1, 2))) + [pool] * (chance.random() < 0.2)
    clients = chance.choice((40, 100, BUSY_CLIENTS_MAX, BUSY_CLIENTS_MAX))
    weights = [chance.choice((1, 3)) for _ in kinds]
    parts, habits = [], []
    for number, (kind, weight) in enumerate(zip(kinds, weights)):
        description, some = kind(chance, clients * weight // sum(weights), f"crowd:{number}")
        pace, some = with_pace(chance, kind, some)
        parts.append(f"{len(some)} {pace}{description}")
        habits += some
    chance.shuffle(habits)
    waiting = (parked(chance),) if table is not None and chance.random() < 0.4 else ()
    return Crowd("; ".join((*parts, *map(str, waiting))), habits,
                 4 if any(habit.stalls for habit in habits) else 2, waiting)


def of_one_command(seed, table, name):
    description, habits = drawn(table, random.Random(f"{name} {seed}"), BUSY_CLIENTS_MAX, "crowd",
                                name)
    return Crowd(f"{len(habits)} {description}", habits, 1 if habits[0].stalls else 0)


def pipelining_writers(count, size=4_000, depth=1_000):
    """Many workers that warm a cache."""
    variants = [sets(f"warm:{number}", size, depth) for number in range(4)]
    return Crowd(f"{count} writers of {depth} x {size}",
                 [Habit(variants[number % 4], OK * depth) for number in range(count)])


def only_parked(some):
    return Crowd(str(some), [gets(100, 1)], parked=(some,))


def flooded_subscribers(size, channels, messages):
    """As many subscribers as may be busy. None of them reads."""
    habits = []
    for channel in (b"flood:%d" % number for number in range(channels)):
        habits += [Habit(b"", b"", repeats=False, stalls=True, greeting=subscription(channel))
                   ] * (BUSY_CLIENTS_MAX // channels - 1)
        habits.append(quietly(command("PUBLISH", channel, b"m" * size) * messages))
    return Crowd(f"stalled subscribers of {messages} x {size} on {channels} channels", habits, 0.5)


# ---- running a crowd ----

class Failure(AssertionError):
    pass


WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
CHUNK_BYTES = 256 << 10
ERROR = re.compile(rb"\n-([A-Z]{3,} [ -~]*)\r")


def talk(connection, request, reply):
    connection.sendall(request)
    received = b""
    while len(received) < len(reply) and (more := connection.recv(len(reply) - len(received))):
        received += more
    if received != reply:
        raise Failure(f"{request[:60]!r} got {received[:200]!r} instead of {reply[:60]!r}")


class Member:
    """One client of a running crowd."""

    def __init__(self, habit, connections):
        self.habit, self.connections, self.connection = habit, connections, connections[0]
        self.tail = b"\n"  # of its replies
        self.errors = collections.Counter()
        self.sent = self.received = self.rounds = 0
        self.reads_from = self.round_began = 0.0
        self.has_paused = not habit.is_late
        self.is_done = False
        for connection in connections:
            if habit.greeting:
                talk(connection, *habit.greeting)
            connection.setblocking(False)

    def has_written(self):
        return self.sent == len(self.habit.requests)

    def may_read(self, now):
        return (not self.habit.stalls and now >= self.reads_from
                and (self.has_written() or not self.habit.writes_whole))

    def events(self, now):
        if self.is_done:
            return 0
        return (selectors.EVENT_READ * self.may_read(now)
                | selectors.EVENT_WRITE * (not self.has_written()))

    def write(self, now):
        if self.sent == 0:
            self.round_began = now
        self.sent += self.connection.send(
            memoryview(self.habit.requests)[self.sent:self.sent + CHUNK_BYTES])
        if self.habit.stalls and self.habit.repeats and self.has_written():
            self.sent = 0

    def read(self, now, may_repeat):
        habit = self.habit
        if not self.has_paused:
            self.has_paused, self.reads_from = True, now + PAUSE_SECONDS
            return
        piece = b""
        # TLS returns one record at a time.
        try:
            while len(piece) < CHUNK_BYTES and not self.is_last(piece):
                if not (more := self.connection.recv(CHUNK_BYTES)):
                    raise ConnectionResetError("the node has closed the connection")
                piece += more
        except WOULD_BLOCK:
            pass
        is_last = self.is_last(piece)
        if habit.errors:
            self.check_errors(piece)
        elif not habit.replies.startswith(piece, self.received):
            return self.on_other_reply(piece, now)
        self.received += len(piece)
        if habit.bytes_per_second:
            self.reads_from = now + len(piece) / habit.bytes_per_second
        if is_last:
            self.sent = self.received = 0
            self.rounds += 1
            self.connection = self.connections[self.rounds % habit.connections]
            self.is_done = not (habit.repeats and may_repeat) and self.rounds >= habit.connections

    def is_last(self, piece):
        replies = self.habit.replies
        if self.habit.errors:
            return (self.tail + piece[-len(replies):]).endswith(replies)
        return self.received + len(piece) >= len(replies)

    def on_other_reply(self, piece, now):
        habit = self.habit
        at = next((n for n, byte in enumerate(piece)
                   if habit.replies[self.received + n:self.received + n + 1] != bytes([byte])))
        if not (habit.may_be_stopped and b"-TRYAGAIN".startswith(piece[at:at + 9])
                and now - self.round_began >= OVERDUE_SECONDS):
            raise Failure(f"{habit.requests[:50]!r} got {piece[max(0, at - 10):at + 150]!r} at "
                          f"byte {self.received + at} of its replies")
        self.errors["TRYAGAIN to an overdue pipeline"] += 1
        self.is_done = True

    def check_errors(self, piece):
        text = self.tail + piece
        for error in ERROR.finditer(text):
            if error.end() > len(self.tail):
                self.errors[error[1][:50].decode(errors="replace")] += 1
                if not self.habit.errors.match(error[1]):
                    raise Failure(f"{self.habit.requests[:80]!r} got {error[1]!r}")
        self.tail = text[-1_000:]

    def act(self, events, now, may_repeat):
        try:
            if events & selectors.EVENT_READ:
                self.read(now, may_repeat)
            if events & selectors.EVENT_WRITE and not self.is_done and not self.has_written():
                self.write(now)
        except WOULD_BLOCK:
            pass
        except OSError as error:
            if not self.habit.stalls:
                raise Failure(f"a client that reads was closed: {error!r}; it sends "
                              f"{self.habit.requests[:50]!r}") from None
            self.is_done = True


def drive(members, seconds, patience):
    """Returns when the time is over, and every client that reads has its replies."""
    began = time.monotonic()
    registered = {}
    with selectors.DefaultSelector() as selector:
        while True:
            now = time.monotonic()
            waiting = sum(not member.is_done and not member.habit.stalls for member in members)
            if not waiting and now > began + seconds:
                return
            if now > began + seconds + patience:
                raise Failure(f"{waiting} clients still wait for their replies")
            for member in members:
                connection, before = registered.get(member, (None, 0))
                events = member.events(now)
                if (member.connection, events) != (connection, before):
                    if before:
                        selector.unregister(connection)
                    if events:
                        selector.register(member.connection, events, member)
                    registered[member] = member.connection, events
            for key, events in selector.select(0.01):
                key.data.act(events, time.monotonic(), may_repeat=now < began + seconds)


RENEW = """if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
           redis.call('SET', KEYS[1], ARGV[1]) return 1"""


def probe(connect, pipe):
    """Another client, in a process of its own, so that the crowd's loop cannot delay it. It holds a
    lock, and times small commands. When asked, it sends the longest time or its failure."""
    try:
        holder, client = connect(), connect()
        holder.sendall(command("RAM.OWN", "lock", "me", "NX"))
        if (taken := holder.recv(100))[:1] not in b":+":
            raise Failure(f"RAM.OWN got {taken!r}")
        talk(client, command("SET", "lease", "me"), OK)
        unread = gets(20_000, 4)
        holder.sendall(unread.requests)
        pipe.send("ready")
        small = ((command("SET", "probe", "p"), OK), (command("GET", "lock"), bulk(b"me")),
                 (command("EVAL", RENEW, 1, "lease", "me"), b":1\r\n"))
        longest = 0.0
        while not pipe.poll(0.05):
            for request, reply in small:
                began = time.monotonic()
                talk(client, request, reply)
                longest = max(longest, time.monotonic() - began)
        talk(holder, command("GET", "lock"), unread.replies + bulk(b"me"))
        holder.close()
        client.close()
        pipe.send(longest)
    except (OSError, Failure) as error:
        pipe.send(f"the probe has failed: {error!r}")


def prepare(crowd, connect):
    """Writes what the crowd reads."""
    requests = list(fixtures())
    for table, keys in sorted({habit.fixtures for habit in crowd.habits if habit.fixtures}):
        requests += (command(*words) for words in (*drawn_commands.SCRIPTS,
                                                   *drawn_commands.fixtures(table, keys)))
    with connect() as connection, connection.makefile("rb") as replies:
        for first in range(0, len(requests), 20):
            connection.sendall(b"".join(some := requests[first:first + 20]))
            for _ in some:
                if isinstance(reply := drawn_commands.read_reply(replies), drawn_commands.Refusal):
                    raise Failure(f"a fixture got {reply!r}")


def run(crowd, connect, patience=60, on_start=lambda: None):
    """Returns the seconds of the probe's slowest command. `connect` opens a socket to a node that
    prepare() has filled."""
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    pipe, its_pipe = multiprocessing.Pipe()
    prober = multiprocessing.get_context("fork").Process(target=probe, args=(connect, its_pipe))
    prober.start()
    connections = []
    try:
        if (answer := pipe.recv()) != "ready":
            raise Failure(answer)
        waiting = []
        for some in crowd.parked:
            for number in range(some.connections):
                connections.append(connect())
                some.start(connections[-1], number)
                waiting.append((some, connections[-1]))
        members = []
        for habit in crowd.habits:
            connections += (connect() for _ in range(habit.connections))
            members.append(Member(habit, connections[-habit.connections:]))
        on_start()
        drive(members, crowd.seconds, patience)
        for error, count in sum((each.errors for each in members), collections.Counter()).items():
            print(f"{count} x {error}", flush=True)
        if refused := sum(some.check(connection) for some, connection in waiting):
            print(f"{refused} parked requests were refused", flush=True)
        if not pipe.poll():
            pipe.send("end")
        if isinstance(answer := pipe.recv(), str):
            raise Failure(answer)
        return answer
    finally:
        prober.kill()
        prober.join()
        for connection in connections:
            connection.close()


def connector(port, patience=60):
    """For a node on this machine, without TLS."""
    def connect():
        connection = socket.create_connection(("127.0.0.1", port), patience)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection
    return connect
