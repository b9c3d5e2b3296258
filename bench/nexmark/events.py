"""Generates Nexmark's people, auctions and bids, with the proportions and the skew of Apache Beam's generator."""

import collections
import random
import string

Person = collections.namedtuple("Person", "id name email credit_card city state date_time extra")
Auction = collections.namedtuple(
    "Auction", "id item_name description initial_bid reserve date_time expires seller category extra"
)
Bid = collections.namedtuple("Bid", "auction bidder price date_time extra")
Events = collections.namedtuple("Events", "person auction bid")  # Each is the list of a topic's rows.

START_MS = 1_767_225_600_000
EVENTS_PER_MS = 10
FIRST_ID = 1000
ACTIVE_PEOPLE = 1000
OPEN_AUCTIONS = 100
AUCTION_MS_MAX = 2 * OPEN_AUCTIONS * 50 // 3 // EVENTS_PER_MS
ID_LEAD = 10  # An event may name a person or an auction that comes a little later.
HOT_IDS_APART = 100
STATES = ["AZ", "CA", "ID", "OR", "WA", "WY"]
CITIES = ["Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent"]
FIRST_NAMES = ["Peter", "Paul", "Luke", "John", "Saul", "Vicky", "Kate", "Julie", "Sarah", "Deiter", "Walter"]
LAST_NAMES = ["Shultz", "Abrams", "Spencer", "White", "Bartels", "Walton", "Smith", "Jones", "Noris"]


def generate(count: int, seed: int) -> Events:
    """Of 50 events, 1 is a person, 3 are auctions and 46 are bids. Their fields have about 200, 500 and 100 bytes."""
    chance = random.Random(seed)
    letters = "".join(chance.choices(string.ascii_lowercase, k=1 << 20))
    people, auctions, bids = events = Events([], [], [])

    def below(limit: int) -> int:
        return int(chance.random() * limit)

    def text(length: int) -> str:
        start = below(len(letters) - 2 * length)
        return letters[start : start + length * 4 // 5 + below(length * 2 // 5 + 1)]

    def price() -> int:
        return round(10 ** (chance.random() * 6) * 100)

    def some_id(rows: list, recent: int, hot_share: float, hot_offset: int = 0) -> int:
        if chance.random() < hot_share:
            return FIRST_ID + (len(rows) - 1) // HOT_IDS_APART * HOT_IDS_APART + hot_offset
        recent = min(recent, len(rows))
        return FIRST_ID + len(rows) - recent + below(recent + ID_LEAD)

    for number in range(count):
        now = START_MS + number // EVENTS_PER_MS
        if number % 50 == 0:
            name = f"{chance.choice(FIRST_NAMES)} {chance.choice(LAST_NAMES)}"
            card = " ".join(f"{below(10_000):04}" for _ in range(4))
            email, city, state = f"{text(7)}@{text(5)}.com", chance.choice(CITIES), chance.choice(STATES)
            people.append(Person(FIRST_ID + len(people), name, email, card, city, state, now, text(130)))
        elif number % 50 <= 3:
            initial, expires = price(), now + 1 + below(AUCTION_MS_MAX)
            auctions.append(Auction(
                FIRST_ID + len(auctions), text(12), text(50), initial, initial + price(), now, expires,
                some_id(people, ACTIVE_PEOPLE, 0.75), 10 + below(5), text(390),
            ))
        else:
            auction, bidder = some_id(auctions, OPEN_AUCTIONS, 0.5), some_id(people, ACTIVE_PEOPLE, 0.75, 1)
            bids.append(Bid(auction, bidder, price(), now, text(68)))
    return events
