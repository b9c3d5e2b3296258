"""The answers of Nexmark's queries in plain Python. Every engine has to write these rows."""

import collections
import dataclasses
import statistics
from collections.abc import Callable, Iterable

from events import Auction, Events

WINDOW_MS = 10_000
SLIDE_MS = 2_000


def grouped(pairs: Iterable[tuple]) -> dict:
    groups = collections.defaultdict(list)
    for key, value in pairs:
        groups[key].append(value)
    return groups


def winning_prices(events: Events) -> dict[Auction, int]:
    auctions = {auction.id: auction for auction in events.auction}
    prices = grouped(
        (bid.auction, bid.price) for bid in events.bid
        if (auction := auctions.get(bid.auction)) and auction.date_time <= bid.date_time <= auction.expires
    )
    return {auctions[auction]: max(offered) for auction, offered in prices.items()}


def q0(events: Events) -> Iterable[tuple]:
    return events.bid


def q1(events: Events) -> Iterable[tuple]:
    return ((bid.auction, bid.bidder, bid.price * 908 / 1000, bid.date_time, bid.extra) for bid in events.bid)


def q2(events: Events) -> Iterable[tuple]:
    return ((bid.auction, bid.price) for bid in events.bid if bid.auction % 123 == 0)


def q3(events: Events) -> Iterable[tuple]:
    local = {person.id: person for person in events.person if person.state in ("OR", "ID", "CA")}
    for auction in events.auction:
        if auction.category == 10 and (seller := local.get(auction.seller)):
            yield seller.name, seller.city, seller.state, auction.id


def q4(events: Events) -> Iterable[tuple]:
    categories = grouped((auction.category, price) for auction, price in winning_prices(events).items())
    return ((category, statistics.fmean(prices)) for category, prices in categories.items())


def q5(events: Events) -> Iterable[tuple]:
    windows = collections.defaultdict(collections.Counter)
    for slide, auctions in grouped((bid.date_time // SLIDE_MS, bid.auction) for bid in events.bid).items():
        for back in range(WINDOW_MS // SLIDE_MS):
            windows[slide - back].update(auctions)
    for counts in windows.values():
        most = max(counts.values())
        yield from ((auction, bids) for auction, bids in counts.items() if bids == most)


def q6(events: Events) -> Iterable[tuple]:
    sellers = grouped((sold.seller, (sold.expires, sold.id, price)) for sold, price in winning_prices(events).items())
    return ((seller, statistics.fmean(sale[2] for sale in sorted(sales)[-10:])) for seller, sales in sellers.items())


def q7(events: Events) -> Iterable[tuple]:
    for bids in grouped((bid.date_time // WINDOW_MS, bid) for bid in events.bid).values():
        highest = max(bid.price for bid in bids)
        yield from (bid for bid in bids if bid.price == highest)


def q8(events: Events) -> Iterable[tuple]:
    sellers = {(auction.seller, auction.date_time // WINDOW_MS) for auction in events.auction}
    return ((new.id, new.name) for new in events.person if (new.id, new.date_time // WINDOW_MS) in sellers)


@dataclasses.dataclass(frozen=True)
class Query:
    answer: Callable[[Events], Iterable[tuple]]
    inputs: str  # The topics that it reads.
    columns: str  # The members that are compared. The engines write the start of a window in different forms.


QUERIES = {
    "q0": Query(q0, "bid", "auction bidder price date_time extra"),
    "q1": Query(q1, "bid", "auction bidder price date_time extra"),
    "q2": Query(q2, "bid", "auction price"),
    "q3": Query(q3, "auction person", "name city state id"),
    "q4": Query(q4, "auction bid", "category price"),
    "q5": Query(q5, "bid", "auction bids"),
    "q6": Query(q6, "auction bid", "seller price"),
    "q7": Query(q7, "bid", "auction bidder price date_time extra"),
    "q8": Query(q8, "auction person", "id name"),
}


def digest(rows: Iterable[tuple]) -> tuple[int, int]:
    """The number of rows, and a hash of them that ignores their order. Fractions are rounded to three digits."""
    hashes = [hash(tuple([round(cell, 3) if type(cell) is float else cell for cell in row])) for row in rows]
    return len(hashes), sum(hashes)
