"""An actor's fields keep their values, and a class whose state would be lost is rejected."""

import copy
import dataclasses
import enum
import itertools
import json
import math
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import cached_property
from typing import Any, ClassVar, Literal
from uuid import UUID

import pytest
from dlog import UsageError
from dlog.actors import Actor, handler
from dlog.actors._actor import Behavior, Context
from generated import documents, generated
from hypothesis import strategies as st


class Color(enum.Enum):
    RED = "red"
    ONE = "1"


@dataclass
class Price:
    amount: Decimal


def run(kind, message, state=None):
    return Behavior(kind).run(Context("type", "key", "id", None, 1, 0), state, message, None)


def with_field(annotation):
    return type("Thing", (Actor,), {"__annotations__": {"x": annotation | None}, "x": None})


def test_an_attribute_that_is_no_field_fails_the_attempt():
    class Counter(Actor):
        count = 0

        @cached_property
        def step(self):
            return 1

        def on_message(self, type, body):
            if type == "Add":
                self.count += self.step
            return self.step

    assert run(Counter, '{"Get":{}}').code == "ok"
    assert "Counter.count is not a field" in run(Counter, '{"Add":{}}').text


def test_an_attribute_that_is_no_field_of_a_nested_dataclass_fails_the_attempt():
    class Basket(Actor):
        prices: list[Price] = field(default_factory=lambda: [Price(Decimal(1))])

        def on_message(self, type, body):
            self.prices[0].ammount = Decimal(2)

    assert "prices: Price.ammount is not a field" in run(Basket, '{"Set":{}}').text


async def coroutine(self, error):
    pass


@pytest.mark.parametrize(
    ("members", "error"),
    [
        ({"__init__": lambda self: None}, "cannot define __init__"),
        ({"__post_init__": lambda self: setattr(self, "items", [])}, "Thing.items is not a field"),
        ({"__post_init__": lambda self: self.context}, "only while a host runs a handler"),
        ({"items": []}, "Thing.items has no annotation"),
        ({"__annotations__": {"x": int}, "x": field(default=0, init=False)}, "Thing.x has init=False"),
        ({"on_restart": coroutine}, "cannot be `async def`"),
    ],
)
def test_a_class_that_would_lose_something_is_rejected(members, error):
    with pytest.raises(UsageError, match=error):
        Behavior(type("Thing", (Actor,), members))


@pytest.mark.parametrize(
    ("annotation", "error"),
    [
        (set[str], "Thing.x: unsupported annotation"),
        (list[make_dataclass("Inner", [("data", bytes)])], "Inner.data: unsupported annotation"),
        (enum.Enum("Pair", {"A": (1, 2)}), "each value of"),
        (enum.Enum("Maybe", {"A": None}), "each value of"),
    ],
)
def test_an_unsupported_annotation_is_rejected_before_the_first_message(annotation, error):
    with pytest.raises(UsageError, match=error):
        Behavior(with_field(annotation))


@pytest.mark.parametrize("value", [{1: 2}, [(1, 2)], Decimal(1), {"on": date.min}, Price(Decimal(1))])
def test_any_rejects_a_value_that_would_come_back_with_another_type(value):
    class Box(Actor):
        content: Any = None

        def on_message(self, type, body):
            self.content = value

    assert run(Box, '{"Put":{}}').text.startswith("ValueError: content: ")


class Till(Actor):
    rates: ClassVar[dict[str, int]] = {}

    @handler
    def price(self, message: Price) -> Any:
        return message.amount


def test_a_decimal_gets_all_digits_of_a_json_number():
    assert json.loads(run(Till, '{"Price":{"amount":12345678901234567.89}}').text) == "12345678901234567.89"


def test_a_missing_member_is_named():
    assert run(Till, '{"Price":{"amout":1}}').text.endswith("Price needs 'amount'")


def test_an_actor_may_be_declared_as_a_dataclass():
    @dataclass
    class Cart(Actor):
        total: int = 0
        items: list[str] = field(default_factory=list)

    assert json.loads(Behavior(Cart).initial) == {"total": 0, "items": [], "actor_version": 1}


def test_a_method_that_overrides_a_handler_is_a_handler():
    class Discounter(Till):
        def price(self, message: Price) -> Any:
            return super().price(message) / 2

    assert run(Discounter, '{"Price":{"amount":4}}').text == '"2"'


DECIMALS = ["1.5", "1000", "0", "1E-9", "9007199254740993", "90071992.547409931", "9" * 29 + "." + "9" * 9]
VALUES = [
    *(("number", each) for each in (0.1 + 0.2, -0.0, 5e-324, 1e22, math.nextafter(math.inf, 0))),
    *(("amount", Decimal(each)) for each in DECIMALS),
    *(("moment", each.replace(tzinfo=UTC)) for each in (datetime.min, datetime.max)),
    *(("anything", each) for each in ("123", "null", 10**30, 1.0, {"b": None, "a": ["\0", 0.1]}, False, None)),
    *(("color", each) for each in Color),
    ("level", 2),
    ("token", UUID(int=1 << 127)),
    ("price", Price(Decimal("1.50"))),
]


class Everything(Actor):
    number: float = 0
    amount: Decimal | None = None
    moment: datetime | None = None
    anything: Any = 7
    color: Color | None = None
    level: Literal[1, 2] = 1
    token: UUID | None = None
    price: Price | None = None

    def on_message(self, type, body):
        name, value = VALUES[body]
        if type == "Set":
            setattr(self, name, value)
        return repr(getattr(self, name))


@pytest.mark.full
def test_values_survive_eviction_and_sql_can_filter_them(client, name):
    def ask_all(type):
        futures = [client.actor(name, str(index)).request({type: index}) for index in range(len(VALUES))]
        return [future.result() for future in futures]

    expected = [repr(value) for _, value in VALUES]
    with client.host(Everything, name, partitions=1):
        assert ask_all("Set") == ask_all("Get") == expected
    with client.host(Everything, name, partitions=1):
        assert ask_all("Get") == expected
    conditions = [
        "price IS NOT NULL",
        "anything IS NULL",
        "color = 'red'",
        "level = 2",
        f"token = '{UUID(int=1 << 127)}'",
    ]
    for condition in conditions:
        assert client._look_up(f"SELECT count(*) FROM {name}_state WHERE {condition}") == [(1,)], condition


# A newer release has added members to the state at every depth, and this one does not know them.


@dataclass(frozen=True, slots=True)
class Tag:
    label: str = ""


@dataclass
class Part:
    id: int = 0
    tag: Tag | None = None
    parts: list[Part] = field(default_factory=list)
    named: dict[str, Part] = field(default_factory=dict)


class Machine(Actor):
    root: Part = field(default_factory=Part)
    change: ClassVar[Any] = None

    def on_message(self, type, body):
        Machine.change(self.root)
        return self.root


UNKNOWN = documents(st.integers(), st.text("xyü", max_size=2))


@st.composite
def states(draw):
    ids = itertools.count(1)

    def part(depth):
        count = st.integers(0, 3 - depth)
        return draw(UNKNOWN) | {
            "id": next(ids),
            "tag": draw(st.none() | UNKNOWN.map(lambda unknown: unknown | {"label": ""})),
            "parts": [part(depth + 1) for _ in range(draw(count))],
            "named": {f"n{index}": part(depth + 2) for index in range(draw(count) // 2)},
        }

    return part(0)


def members(part):
    """Changes a dataclass and its JSON object in the same way."""
    return part if isinstance(part, dict) else vars(part)


def replaced(value, **changes):
    return value | changes if isinstance(value, dict) else dataclasses.replace(value, **changes)


def new_part(like):
    return dataclasses.asdict(Part()) if isinstance(like, dict) else Part()


CHANGES = [
    lambda part: part.update(id=-part["id"]),
    lambda part: part.update(tag=part["tag"] and replaced(part["tag"], label="changed")),
    lambda part: part.update(named={name: replaced(each, id=0) for name, each in part["named"].items()}),
    lambda part: part.update(parts=copy.deepcopy(part["parts"])),
    lambda part: part["parts"].reverse(),
    lambda part: part["parts"] and part["parts"].pop(0),
    lambda part: part["parts"] and part["parts"].insert(0, new_part(part["parts"][0])),
    lambda part: part["parts"] and part["named"].update(moved=part["parts"].pop()),
    lambda part: (old := part["named"].get("n0")) and part["named"].update(moved=old, n0=new_part(old)),
]


def run_machine(state, change):
    Machine.change = change
    return run(Machine, '{"Change":{}}', json.dumps({"root": state}))


@generated(50, state=states(), path=st.lists(st.integers(0, 2), max_size=2), change=st.sampled_from(CHANGES))
def test_unknown_members_stay_with_their_object_at_every_depth(state, path, change):
    def apply(part):
        for index in path:
            if parts := members(part)["parts"]:
                part = parts[index % len(parts)]
        change(members(part))

    outcome = run_machine(state, apply)
    apply(state)
    assert outcome.code == "ok", outcome.text
    assert json.loads(outcome.state)["root"] == state
    assert list(json.loads(outcome.text)) == ["id", "tag", "parts", "named"]


@pytest.mark.parametrize(
    "change",
    [
        lambda root: root.parts.append(dataclasses.replace(root.parts.pop(), id=2)),
        lambda root: root.named.update(done=dataclasses.replace(root.parts.pop(), id=2)),
    ],
)
def test_an_object_that_may_have_been_copied_without_its_unknown_members_fails_the_attempt(change):
    outcome = run_machine({"parts": [{"id": 1, "tag": {"colour": "red"}}], "colour": "red"}, change)
    assert outcome.state.count("red") == 2
    outcome = run_machine({"parts": [{"id": 1, "colour": "red"}]}, change)
    assert "a Part with the unknown member 'colour' was removed" in outcome.text
