"""Random choices that can be written down, repeated, and made simpler.

Whatever is random in a test case asks a `Draw` for small numbers. The numbers are the case: the same ones make the same
case, and fewer or smaller ones a simpler one, since 0 always stands for the simplest choice. So one `shrink` does for
tables, rows, statements and queries alike.
"""

import random
import time
from collections.abc import Callable, Sequence


class Draw:
    """New choices from a seed, or those that were written down, with zeros behind them."""

    def __init__(self, seed: str | None = None, choices: Sequence[int] = ()):
        self.source = None if seed is None else random.Random(seed)
        self.given = list(choices)
        self.choices: list[int] = []

    def below(self, count: int) -> int:
        assert count > 0
        if self.source is not None:
            choice = self.source.randrange(count)
        else:
            at = len(self.choices)
            choice = min(self.given[at], count - 1) if at < len(self.given) else 0
        self.choices.append(choice)
        return choice

    def pick(self, options: Sequence):
        """The first is the simplest."""
        return options[self.below(len(options))]

    def chance(self, percent: int) -> bool:
        return self.below(100) >= 100 - percent


def simpler(choices: list[int]) -> list[list[int]]:
    """What is left when parts are taken out, the largest first, or when single choices are smaller."""
    found = []
    size = len(choices) // 2
    while size > 0:
        found += [choices[:at] + choices[at + size:] for at in range(0, len(choices), size)]
        found += [choices[:at] + [0] * size + choices[at + size:] for at in range(0, len(choices), size)]
        size //= 2
    for at, choice in enumerate(choices):
        found += [choices[:at] + [less] + choices[at + 1:] for less in {choice // 2, choice - 1} if 0 < less < choice]
    return [each for each in found if each != choices]


def shrink(choices: list[int], fails: Callable[[list[int]], bool], seconds: float) -> list[int]:
    """The simplest choices that were found in that time to fail too."""
    end = time.monotonic() + seconds
    is_simpler = True
    while is_simpler:
        is_simpler = False
        for candidate in simpler(choices):
            if time.monotonic() > end:
                return choices
            if fails(candidate):
                choices, is_simpler = candidate, True
                break
    return choices
