"""Makes the sequence of batches for a seed."""

import dataclasses
import importlib
import pkgutil
from typing import Any

import differences

from . import families
from .draw import KEYS_PER_FAMILY, Draw
from .replies import Command, Words, shown

FAMILIES: dict[str, Any] = {
    found.name: importlib.import_module(f"{families.__name__}.{found.name}")
    for found in pkgutil.iter_modules(families.__path__)}

MODES = ("alone", "pipeline", "pipeline", "multi", "multi", "script", "script in RESP3")
BAD_WORDS = ("", "x", "-1", "0", "1.5", "nan", "(", "-0", " 1", "9223372036854775808")
# Lua's unpack() takes about 8,000 values.
SCRIPT_WORDS_MAX = 7000
EXTREME_WORDS = (0, -1, 2 ** 63 - 1, 2 ** 63 - 2, -2 ** 63, 2 ** 64 - 1, "0-0", "-0", "5e-324",
                 "-inf", "1.7976931348623157e308", "", b"\r\n\x00", "FORCE", "x" * 65_535)


@dataclasses.dataclass(frozen=True)
class Batch:
    """Commands that go to one node together."""

    mode: str
    node: int
    protocol: int
    commands: tuple[Command, ...]

    def __str__(self) -> str:
        lines = [f"# {self.mode}, node {self.node + 1}, RESP{self.protocol}"]
        for command in self.commands:
            for words in filter(None, (command.before, command.words)):
                more = f" ...({len(words)} words)" if len(words) > 40 else ""
                lines.append(" ".join(map(shown, words[:40])) + more)
        return "\n".join(lines)


def as_commands(made: Any) -> list[Command]:
    return [each if isinstance(each, Command) else Command(each)
            for each in (made if isinstance(made, list) else [made])]


def damaged(draw: Draw, command: Command) -> Command:
    if not command.may_damage or command.before or command.instead:
        return command
    words: Words = command.words
    at = draw.randint(1, len(words))
    replacement = draw.one((), (draw.choice(BAD_WORDS),), (draw.choice(BAD_WORDS),))
    return dataclasses.replace(command, words=(*words[:at], *replacement, *words[at + 1:]))


class Sequence:
    """Mostly commands of the families `tested`, among strings and commands for any key."""

    def __init__(self, seed: int, tested: list[str], peer: str = "") -> None:
        self.draw = Draw(seed, peer)
        used = {name for each in tested for name in getattr(FAMILIES[each], "USES", ())}
        names = sorted({*tested, *used, "strings", "keys"})
        self.draw.families = [name for name in names if hasattr(FAMILIES[name], "fill")]
        self.makers = {name: FAMILIES[name].commands(self.draw) for name in names}
        self.weights = [12 if name in tested else 1 for name in names]
        self.keys = [(name, f"{name}{number}")
                     for name in self.draw.families for number in range(KEYS_PER_FAMILY)]

    def batches(self, count: int) -> list[Batch]:
        fills = [command for name, key in self.keys for command in self.refill(name, key)]
        return [self.batch("pipeline", fills), *(self.next_batch() for _ in range(count)),
                self.batch("pipeline", self.read_everything())]

    def batch(self, mode: str, commands: list[Command]) -> Batch:
        node, protocol = self.draw.randrange(3), self.draw.one(2, 3)
        if mode == "script in RESP3" and self.draw.peer in differences.NEWER:
            protocol = 3  # their maps have another order, so they must be recognizable as maps
        return Batch(mode, node, protocol, tuple(commands))

    def next_batch(self) -> Batch:
        mode = self.draw.choice(MODES)
        commands: list[Command] = []
        for _ in range(self.draw.one(1, 2, 4, 8, 16)):
            # In MULTI, a wrong number of arguments discards all other commands.
            commands += self.next_commands(damage=0.02 if mode == "multi" else 0.1)
        if any(len(command.words) > SCRIPT_WORDS_MAX for command in commands):
            mode = "pipeline"
        if mode.startswith("script") and not all(command.in_scripts for command in commands):
            mode = "multi"
        return self.batch(mode, commands)

    def next_commands(self, damage: float) -> list[Command]:
        draw = self.draw
        if draw.chance(0.04):
            return self.refill(*draw.choice(self.keys))
        (draw.family,) = draw.choices(list(self.makers), self.weights)
        commands = as_commands(draw.choice(self.makers[draw.family])())
        return [damaged(draw, each) if draw.chance(damage) else each for each in commands]

    def refill(self, family: str, key: str) -> list[Command]:
        self.draw.family = family
        return as_commands(("DEL", key)) + as_commands(FAMILIES[family].fill(self.draw, key))

    def read_everything(self) -> list[Command]:
        """Any key can have any type by now. The reads for other types compare their errors."""
        commands = []
        for _, key in self.keys:
            commands += as_commands([("TYPE", key), FAMILIES["keys"].ttl(key)])
            for name in self.draw.families:
                commands += as_commands(FAMILIES[name].contents(key))
        return commands


class ExtremeSequence(Sequence):
    """With arguments at the limits. Only ram runs it, so replies need not be comparable."""

    def next_commands(self, damage: float) -> list[Command]:
        draw = self.draw
        commands = super().next_commands(damage=0)
        family = FAMILIES[draw.family]
        if hasattr(family, "extremes") and draw.chance(0.4):
            return as_commands(draw.choice(family.extremes(draw))())
        # A command that is not for scripts may block.
        return [self.extreme(each) if each.in_scripts and draw.chance(0.2) else each
                for each in commands]

    def extreme(self, command: Command) -> Command:
        at = self.draw.randrange(1, max(2, len(command.words)))
        return Command((*command.words[:at], self.draw.choice(EXTREME_WORDS),
                        *command.words[at + 1:]))
