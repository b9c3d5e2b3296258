"""Reactive streams: the rules of the specification, backpressure from a mailbox, and stages."""

import itertools
import operator
import queue

import dlog
import pytest
from dlog.actors import create_type, stages
from dlog.actors.reactive import IterablePublisher, MailboxSubscriber, TopicPublisher, TopicSubscriber
from dlog.actors.stages import Current, Item
from waiting import PATIENCE_S, eventually


class Probe:
    """A subscriber that requests nothing by itself, and queues its signals."""

    def __init__(self, publisher):
        self.signals = queue.SimpleQueue()
        self.on_subscribe = self.on_next = self.on_error = self.signals.put
        publisher.subscribe(self)
        self.subscription = self.next()

    def on_complete(self):
        self.signals.put("complete")

    def next(self):
        return self.signals.get(timeout=PATIENCE_S)

    def take(self, count):
        self.subscription.request(count)
        return [self.next() for _ in range(count)]

    def assert_nothing_more_was_sent(self):
        self.subscription.request(0)
        assert "§3.9" in str(self.next())


def test_a_publisher_sends_only_what_was_requested():
    numbers = itertools.count()
    probe = Probe(IterablePublisher(numbers))
    assert probe.take(2) + probe.take(1) == [0, 1, 2]
    probe.assert_nothing_more_was_sent()
    assert next(numbers) == 3


def test_a_publisher_completes_or_fails_after_its_items():
    assert Probe(IterablePublisher([1, 2])).take(3) == [1, 2, "complete"]
    first, error = Probe(IterablePublisher(1 // each for each in (1, 0))).take(2)
    assert first == 1 and isinstance(error, ZeroDivisionError)


def test_a_request_from_on_next_does_not_recurse_and_cancel_stops_the_items():
    class OneByOne(Probe):
        def __init__(self):
            self.signals, self.seen = queue.SimpleQueue(), 0

        def on_subscribe(self, subscription):
            self.subscription = subscription
            subscription.request(2**70)

        def on_next(self, item):
            self.seen += 1
            self.subscription.request(1)
            if self.seen == 3000:
                self.subscription.cancel()

        def __del__(self):  # The publisher drops a subscriber that has cancelled (§3.13).
            self.signals.put(self.seen)

    subscriber = OneByOne()
    signals = subscriber.signals
    IterablePublisher(itertools.count()).subscribe(subscriber)
    del subscriber
    assert signals.get(timeout=PATIENCE_S) == 3000


def fill(client, topic, values):
    client.admin.create_topic(topic, partitions=1, exist_ok=True)
    with client.producer() as producer:
        for value in values:
            producer.send(topic, str(value))


def test_a_topic_is_paused_without_demand_and_resumes_without_a_gap(client, name):
    fill(client, name, range(10))
    probe = Probe(TopicPublisher(client, name))
    records = probe.take(3)
    eventually(lambda: probe.subscription._paused, "the consumer is paused")
    records += probe.take(4)
    assert [int(record.value()) for record in records] == list(range(7))
    probe.assert_nothing_more_was_sent()


@pytest.mark.full
def test_a_failed_subscriber_commits_only_what_it_has_written(client, name):
    def copy(convert):
        sink = TopicSubscriber(client, f"{name}_copy", convert, window=1)
        TopicPublisher(client, name, group=name).subscribe(sink)
        return sink

    fill(client, name, [1, 2, "three", 4])
    fill(client, f"{name}_copy", [])
    with pytest.raises(ValueError, match="three"):
        copy(lambda record: (None, str(int(record.value())))).wait(PATIENCE_S)
    eventually(lambda: client.admin.group_offsets(name), equals={(name, 0): 2})
    sink = copy(lambda record: (None, record.value()))
    eventually(lambda: client.admin.group_offsets(name), equals={(name, 0): 4})
    assert sink.close() == 2
    assert [record.value() for record in client.consume(f"{name}_copy")] == [b"1", b"2", b"three", b"4"]


@pytest.mark.full
def test_a_paused_subscriber_stays_in_its_group_and_misses_nothing_after_a_rebalance(client, name):
    def members():
        return client.admin.kafka.describe_consumer_groups([name])[name].result().members

    fill(client, name, range(10))
    first = Probe(TopicPublisher(client, name, group=name))
    first.subscription.acknowledge(first.take(5)[:3])
    eventually(lambda: first.subscription._paused, "the consumer is paused")
    second = Probe(TopicPublisher(client, name, group=name))
    eventually(lambda: sorted(len(each.assignment.topic_partitions) for each in members()), equals=[0, 1])
    second.subscription.cancel()
    eventually(lambda: [len(each.assignment.topic_partitions) for each in members()], equals=[1])
    values = []
    while 9 not in values:
        values.append(int(first.take(1)[0].value()))
    assert values[0] in (3, 5) and values == list(range(values[0], 10))
    first.assert_nothing_more_was_sent()


def test_a_missing_topic_or_type_is_an_error(client, name):
    assert isinstance(Probe(TopicPublisher(client, name)).next(), dlog.NotFoundError)
    with pytest.raises(dlog.NotFoundError):
        MailboxSubscriber(client, name, lambda item: item)


def test_demand_follows_the_lag_of_a_mailbox(client, name):
    create_type(client, name, 1)
    sink = MailboxSubscriber(client, name, lambda number: ("sum", Item(number)), max_lag=10)
    IterablePublisher(range(35)).subscribe(sink)
    eventually(lambda: client.admin.offsets(name)[0], until=lambda end: end >= 10)
    with pytest.raises(TimeoutError):
        sink.wait(0.3)
    assert client.admin.offsets(name) == {0: 10}
    with client.host(stages.fold(operator.add, 0), name):
        assert sink.wait(PATIENCE_S) == 35
        assert client.actor(name, "sum").ask(Current()) == sum(range(35))


@pytest.mark.full
def test_stages_count_each_item_once_while_their_hosts_are_replaced(client, name):
    classes = {
        f"{name}_lists": stages.fold(lambda seen, value: [*seen, value], []),
        f"{name}_shares": stages.map(lambda n: 6000 // n, to=f"{name}_lists", key=lambda n: str(n % 3)),
        f"{name}_even": stages.filter(lambda n: n % 2 == 0, to=f"{name}_shares"),
    }
    for each in classes:
        create_type(client, each, 2)
    # With a lag of 3, the markers of earlier stages would stall the source if they counted as messages.
    sink = MailboxSubscriber(client, f"{name}_even", lambda n: ("k", Item(n)), max_lag=3, downstream=list(classes)[:2])
    IterablePublisher(range(60)).subscribe(sink)
    for goal in (20, 40, 60):
        hosts = [client.host(kind, each) for each, kind in classes.items()]
        eventually(lambda: sum(client.admin.offsets(f"{name}_even").values()), until=lambda end, goal=goal: end >= goal)
        if goal == 60:
            for key in range(3):
                expected = [6000 // n for n in range(2, 60, 2) if n % 3 == key]
                eventually(lambda key=key: client.actor(f"{name}_lists", str(key)).ask(Current()), equals=expected)
        for host in hosts:
            host.close()
    assert [record.value() for record in client.consume(f"{name}_shares.dead")] == [b'{"Item":{"value":0}}']
