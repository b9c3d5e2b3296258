"""The result of running tests."""

import dataclasses


@dataclasses.dataclass
class Outcome:
    """`passed` counts the tests that ran now and passed. The lists have one line for each test."""

    passed: int = 0
    failures: list[str] = dataclasses.field(default_factory=list)
    skips: list[str] = dataclasses.field(default_factory=list)

    def __add__(self, other: "Outcome") -> "Outcome":
        return Outcome(self.passed + other.passed, self.failures + other.failures, self.skips + other.skips)

    def __str__(self) -> str:
        return f"{self.passed} passed, {len(self.failures)} failed, {len(self.skips)} skipped"
