"""Random keys, elements and positions, from sets so small that commands often meet."""

import random
from typing import Any

KEYS_PER_FAMILY = 4

# One is chosen for each seed: a few elements, about 1 KiB (the inline limit), a few leaves of a
# tree, and many.
SIZES = (5, 70, 250, 1500)

ODD_ELEMENTS = (b"", b"\x00", b"\xff\r\n", b"0", b"-1", b"007", b"1.5", b"a b")
LONG_BYTES = (130, 300, 1100, 5000)


class Draw(random.Random):
    def __init__(self, seed: int, peer: str) -> None:
        super().__init__(seed)
        self.peer = peer  # the server that ram is compared with, if any
        self.size = SIZES[seed % len(SIZES)]
        self.has_long_elements = seed % 3 == 0
        self.family = ""  # whose command is being made
        self.families: list[str] = []  # all that have keys

    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def one(self, *choices: Any) -> Any:
        return self.choice(choices)

    def maybe(self, *words: Any) -> tuple[Any, ...]:
        """All of `words`, or none."""
        return words if self.chance(0.5) else ()

    def some(self, *words: Any) -> list[Any]:
        """A few of `words` in any order, often none."""
        return self.sample(words, min(len(words), self.one(0, 0, 1, 1, 2, 3)))

    def key(self, family: str = "") -> str:
        """Mostly a key of this family, or of the one named; at times one of any type."""
        family = family or self.family
        if family not in self.families or self.chance(0.04):
            family = self.choice(self.families)
        return f"{family}{self.randrange(KEYS_PER_FAMILY)}"

    def keys(self, most: int = 3) -> list[str]:
        return [self.key() for _ in range(self.randint(1, most))]

    def element(self) -> bytes:
        """One of about 1.5 times `size` different strings."""
        number = self.randrange(self.size + self.size // 2)
        if number % 7 == 3 and number // 7 < len(ODD_ELEMENTS):
            return ODD_ELEMENTS[number // 7]
        if self.has_long_elements and number % 11 == 1 and number < 200:
            # They differ only at the end.
            return self.long_element(number)
        return b"%d" % number if number % 5 == 0 else b"element:%d" % number

    @staticmethod
    def long_element(number: int) -> bytes:
        return b"long" * (LONG_BYTES[number // 11 % len(LONG_BYTES)] // 4) + b"%d" % number

    def elements(self, count: int = 0) -> list[bytes]:
        """`count` elements, or else mostly a few. They can repeat."""
        return [self.element() for _ in range(count or self.one(1, 1, 1, 2, 3, 5, 30))]

    def count(self) -> int:
        """How many elements to take: from none to more than there are."""
        return self.one(0, 1, 1, 2, 3, 7, self.size // 3, self.size * 3)

    def index(self) -> int:
        """A position from either end, at times beyond it."""
        if self.chance(0.03):
            return self.one(2 ** 63 - 1, -2 ** 63, 2 ** 32, -2 ** 32)
        reach = self.one(3, self.size + 2)
        return self.randint(-reach, reach)

    def pattern(self) -> str:
        return self.one("*", "element:1*", "*[05]", "?", "long*", "nothing")
