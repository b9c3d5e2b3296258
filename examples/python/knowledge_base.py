"""Stores facts about an entity, and reads its earlier states and its history."""

from datetime import UTC, datetime

import dlog
from dlog import Fact

with dlog.connect() as client:
    client.transact(
        [
            Fact.set("user:123", "name", "Alice"),
            Fact.add("user:123", "email", "alice@example.com"),
            Fact.add("user:123", "friends", dlog.entity("user:456")),
        ]
    )
    before = datetime.now(UTC)
    client.transact([Fact.set("user:123", "name", "Alicia")])
    after = datetime.now(UTC)

    for moment in before, after:
        print({fact.attribute: fact.value for fact in client.entity_at("user:123", moment)})
    # → {'email': 'alice@example.com', 'friends': Term('<user:456>'), 'name': 'Alice'}
    # → {'email': 'alice@example.com', 'friends': Term('<user:456>'), 'name': 'Alicia'}

    print([fact.value for fact in client.history("user:123", "name") if not fact.removed])  # → ['Alice', 'Alicia']
