"""Composes a lazy query over three tables. The node sends only the columns and rows that the plan needs."""

import dlog
import polars as pl

with dlog.connect() as client:
    if "customers" not in client.admin.topics():
        with client.sql_transaction() as transaction:
            people = pl.DataFrame({"id": [1, 2], "name": ["Alice", "Bob"], "age": [34, 19]})
            transaction.write("customers", people, key="id")
            transaction.write("products", [{"id": 7, "title": "Lamp"}], key="id")
            transaction.write("purchases", pl.DataFrame({"customer_id": [1, 2], "product_id": 7, "amount": [40, 45]}))

    query = (
        client.scan("customers")
        .filter(pl.col("age") > 25)
        .join(client.scan("purchases"), left_on="id", right_on="customer_id")
        .join(client.scan("products"), left_on="product_id", right_on="id")
        .select("name", "amount", "title")
    )
    print(query.explain())  # The optimized plan has the filter in the scan. → ...SELECTION: ...col("age")...
    print(query.collect().rows())  # → [('Alice', 40, 'Lamp')]
