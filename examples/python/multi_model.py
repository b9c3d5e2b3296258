"""Queries a table in SQL, a graph in Cypher, and facts in SPARQL."""

from datetime import UTC, datetime

import dlog

with dlog.connect() as client:
    client.write("logins", [{"user_id": "123", "timestamp": datetime.now(UTC)}] * 2)
    counts = client.query_sql("""
        SELECT user_id, count(*) AS event_count
        FROM logins
        WHERE timestamp > now() - INTERVAL '1 hour'
        GROUP BY user_id""")
    print(counts.rows())  # → [{'user_id': '123', 'event_count': 2}]

    client.execute("CREATE GRAPH IF NOT EXISTS graph")  # The default of query_cypher.
    client.query_cypher("MERGE (:User {id: '123'})-[:FOLLOWS]->(:User {id: '456', name: 'Bob'})")
    friends = client.query_cypher("MATCH (u:User {id: $id})-[:FOLLOWS]->(friend) RETURN friend.name", {"id": "123"})
    print(friends.rows())  # → [{'friend.name': 'Bob'}]

    client.transact([dlog.Fact.add("http://example.org/entity/123", "name", "Alice")])
    entities = client.query_sparql("""
        SELECT ?predicate ?object
        WHERE {
            ?subject ?predicate ?object .
            FILTER (?subject = <http://example.org/entity/123>)
        }""")
    print(entities.rows())  # → [{'predicate': Term('<name>'), 'object': 'Alice'}]
