"""An order saga: reserve stock, then take a payment, and undo both if a step is declined or takes too long."""

import uuid
from dataclasses import dataclass, field

import dlog
from dlog.actors import Actor, RejectedError, Supervision, handler


@dataclass
class Place:
    item: str
    count: int
    card: str
    payment_timeout_s: float = 900


@dataclass
class Restock:
    count: int


@dataclass
class Reserve:
    order: str
    count: int


@dataclass
class Settle:
    order: str
    sold: bool


@dataclass
class Charge:
    card: str


@dataclass
class Refund:
    pass


@dataclass
class Succeeded:
    step: str


@dataclass
class Failed:
    step: str
    reason: str


class Order(Actor, supervision=Supervision("one_for_one", intensity=10, period=60)):
    step: str = "new"
    reason: str = ""
    request: Place | None = None

    @handler
    def place(self, message: Place) -> None:
        if message.count < 1:
            raise RejectedError("count must be positive")
        if self.step == "new":  # A caller that repeats its request does not order twice.
            self.request = message
            self.context.tell("shop_stock", message.item, Reserve(self.context.key, message.count))
            self.begin("reserving", timeout_s=900)

    @handler
    def succeeded(self, message: Succeeded) -> None:
        if message.step != self.step:
            return  # The step has timed out, and its compensation is already on the way.
        if self.step == "reserving":
            self.context.spawn("shop_payments", self.context.key, Charge(self.request.card))
            self.begin("paying", self.request.payment_timeout_s)
        else:
            self.finish("confirmed")

    @handler
    def failed(self, message: Failed) -> None:
        if message.step != self.step:
            return
        if self.step == "paying":
            # Messages to one actor stay in order, so the refund cannot overtake the charge.
            self.context.tell("shop_payments", self.context.key, Refund())
        self.reason = message.reason
        self.finish("cancelled")

    def begin(self, step: str, timeout_s: float) -> None:
        self.step = step
        self.context.set_timer("step", timeout_s, Failed(step, f"timed out while {step}"))

    def finish(self, step: str) -> None:
        self.step = step
        self.context.cancel_timer("step")
        self.context.tell("shop_stock", self.request.item, Settle(self.context.key, sold=step == "confirmed"))


class Stock(Actor):
    available: int = 0
    reserved: dict[str, int] = field(default_factory=dict)

    @handler
    def restock(self, message: Restock) -> int:
        self.available += message.count
        return self.available

    @handler
    def reserve(self, message: Reserve) -> None:
        if message.count > self.available:
            self.context.tell("shop_orders", message.order, Failed("reserving", "out of stock"))
            return
        self.available -= message.count
        self.reserved[message.order] = message.count
        self.context.tell("shop_orders", message.order, Succeeded("reserving"))

    @handler
    def settle(self, message: Settle) -> None:
        count = self.reserved.pop(message.order, 0)
        if not message.sold:
            self.available += count


class Provider:
    """Replace this with your payment provider's client. A handler can run twice, so both calls must be idempotent."""

    def __init__(self) -> None:
        self.charges: dict[str, str] = {}

    def charge(self, card: str, idempotency_key: str) -> str:
        is_repeated = idempotency_key in self.charges
        status = self.charges.setdefault(idempotency_key, card if card in ("declined", "pending") else "paid")
        if card == "flaky" and not is_repeated:
            raise ConnectionError("the provider's response was lost")
        return status

    def refund(self, idempotency_key: str) -> None:
        self.charges[idempotency_key] = "void"


provider = Provider()


class Payment(Actor, supervision=Supervision(attempts=5, backoff=0.2, timeout=60)):
    """A child of its order. Its retries do not delay the order, whose timer therefore fires on time."""

    status: str = "new"

    @handler
    def charge(self, message: Charge) -> None:
        self.status = provider.charge(message.card, idempotency_key=self.context.address)
        if self.status == "paid":
            self.context.tell("shop_orders", self.context.key, Succeeded("paying"))
        elif self.status == "declined":
            self.context.tell("shop_orders", self.context.key, Failed("paying", "card declined"))
        # For a pending charge, the provider's webhook would send Succeeded to the order.

    @handler
    def refund(self, _: Refund) -> None:
        # The status may be "new" although the card was charged, if no attempt saw the provider's response.
        provider.refund(idempotency_key=self.context.address)
        self.status = "void"


def wait_for(client: dlog.Client, query: str, *parameters: object) -> dict:
    """Returns the query's first row as soon as there is one."""
    with client.stream_sql(query, parameters) as changes:
        return next(changes).row


with dlog.connect() as client:
    client.host(Stock, "shop_stock", partitions=2)
    client.host(Payment, "shop_payments", partitions=2)
    client.host(Order, "shop_orders", partitions=2)

    item = f"lamp-{uuid.uuid4()}"
    client.actor("shop_stock", item).ask(Restock(10))
    orders = {
        f"{item}-1": Place(item, 2, "flaky"),
        f"{item}-2": Place(item, 3, "declined"),
        f"{item}-3": Place(item, 4, "pending", payment_timeout_s=1),
        f"{item}-4": Place(item, 50, "valid"),
    }
    for key, order in orders.items():
        client.actor("shop_orders", key).tell(order)

    finished = "SELECT step, reason FROM shop_orders_state WHERE actor_id = %s AND step IN ('confirmed', 'cancelled')"
    for key in orders:
        print(*filter(None, wait_for(client, finished, key).values()), sep=": ")
        # → confirmed
        # → cancelled: card declined
        # → cancelled: timed out while paying
        # → cancelled: out of stock

    settled = "SELECT available FROM shop_stock_state WHERE actor_id = %s AND reserved::TEXT = '{}'"
    print(wait_for(client, settled, item))  # → {'available': 8}
    refunded = "SELECT status FROM shop_payments_state WHERE actor_id = %s AND status = 'void'"
    print(wait_for(client, refunded, f"{item}-3"))  # → {'status': 'void'}
