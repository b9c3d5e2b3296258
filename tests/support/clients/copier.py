"""Copies a topic into another exactly once, on confluent-kafka: copier.py BOOTSTRAP FROM TO GROUP TRANSACTIONAL_ID

Aborts every fifth transaction and reads its input again. Runs until it is stopped; ends with an error where the client
says that it cannot go on, to be started anew.
"""

import sys

import confluent_kafka


def committed(consumer: confluent_kafka.Consumer, places: list) -> list:
    """Never returns a logical offset. librdkafka's timer for its lookup can fire after a later seek, and undo that."""
    found = consumer.committed(places, 20)
    for place in found:
        place.offset = max(place.offset, 0)
    return found


def main(bootstrap: str, source: str, target: str, group: str, name: str) -> None:
    shared = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 200}
    consumer = confluent_kafka.Consumer({
        **shared, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
        "isolation.level": "read_committed", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500,
    })
    producer = confluent_kafka.Producer({**shared, "transactional.id": name, "linger.ms": 0})
    producer.init_transactions(60)
    consumer.subscribe([source], on_assign=lambda _, places: consumer.assign(committed(consumer, places)))
    number = 0
    while True:
        messages = [one for one in consumer.consume(40, 0.2) if one.error() is None]
        if not messages:
            continue
        number += 1
        producer.begin_transaction()
        for message in messages:
            producer.produce(target, message.value(), message.key())
        if number % 5 == 0:
            producer.abort_transaction(60)
            for place in committed(consumer, consumer.assignment()):
                consumer.seek(place)
            continue
        places = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(
            [place for place in places if place.offset >= 0], consumer.consumer_group_metadata(), 60
        )
        producer.commit_transaction(60)


if __name__ == "__main__":
    main(*sys.argv[1:])
