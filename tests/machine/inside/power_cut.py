"""A durable cluster under writes, before and after the host cuts the power.

Each round appends its number to one list through each node, and overwrites a large value with
it.
"""

import itertools

import units
from client import encode
from shell import expect, sh

SAVE_EVERY = 30
VALUES = 20  # for each node


def large_value(number):
    return f"{number:06}" * 5000


def write():
    units.use_package()
    nodes = units.three_nodes()
    units.systemctl("enable", *nodes)
    sh("sync")  # the package and its settings; ram must sync all that follows
    units.systemctl("start", *nodes)
    clients = [node.connect() for node in nodes]
    for number in itertools.count(1):
        if number % SAVE_EVERY == 0:
            reply = clients[number // SAVE_EVERY % 3].ask("BGSAVE", "SCHEDULE")
            assert reply.startswith("Background saving"), reply
        for lane, client in enumerate(clients):
            client.send(encode("SET", f"value:{lane}:{number % VALUES}", large_value(number))
                        + encode("RPUSH", f"lane:{lane}", number))
        for client in clients:
            expect([client.read(), client.read()], ["OK", number])
        print("acknowledged", number)


def check(rounds):
    for port in (6381, 6382, 6383):
        client = units.connect(port)
        for lane in range(3):
            kept = [int(each) for each in client.ask("LRANGE", f"lane:{lane}", 0, -1)]
            assert len(kept) >= rounds, f"{len(kept)} of {rounds} acknowledged writes are left"
            expect(kept, list(range(1, len(kept) + 1)))
            for number in range(rounds - VALUES + 1, rounds + 1):
                value = client.ask("GET", f"value:{lane}:{number % VALUES}")
                assert value in (large_value(number), large_value(number + VALUES)), (
                    f"the value of round {number} is {value!r:.20}")
        expect(client.ask("SET", "after", "the cut"), "OK")
    print(f"every node has all {rounds} acknowledged rounds")
    units.stop_all()
