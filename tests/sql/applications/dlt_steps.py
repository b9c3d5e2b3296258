"""dlt loads nested documents with parallel workers: each write disposition, schema evolution and restored state."""

import datetime
import decimal
import shutil

import dlt
from application_steps import URL, main, show
from waiting import PATIENCE_S


def load(day: int, customers: list[dict], **options) -> None:
    @dlt.resource(primary_key="id", write_disposition="merge")
    def merged():
        yield customers

    @dlt.resource(primary_key="id", write_disposition={"disposition": "merge", "strategy": "upsert"})
    def upserted():
        yield customers

    @dlt.resource(write_disposition={"disposition": "merge", "strategy": "scd2"})
    def versions():
        yield [{"id": customer["id"], "name": customer["name"]} for customer in customers]

    @dlt.resource(write_disposition="replace", columns={"details": {"data_type": "json"}})
    def replaced():
        yield {"day": datetime.date(2026, 1, day), "details": {"day": [day]}, "price": decimal.Decimal("1.25") * day,
               "image": b"a" * day, "ratio": day / 4, "is_open": True, "opens": datetime.time(day, 30)}

    @dlt.resource
    def events(at=dlt.sources.incremental("at")):
        yield [{"at": datetime.datetime(2026, 1, number, tzinfo=datetime.UTC)} for number in range(1, day + 1)]

    # Without its local files, the pipeline must restore its schema and its incremental state from the database.
    shutil.rmtree("pipelines", ignore_errors=True)
    destination = dlt.destinations.postgres(URL.replace("@", ":unused@") + f"?connect_timeout={PATIENCE_S}")
    pipeline = dlt.pipeline("shop", "pipelines", destination=destination, dataset_name="shop")
    pipeline.run([merged, upserted, versions, replaced, events], **options).raise_on_failed_jobs()
    print(sorted(pipeline.dataset().row_counts().fetchall()))
    show(
        *(f"SELECT c.id, c.name, c.address__city, t.value FROM shop.{name} c "
          f"LEFT JOIN shop.{name}__tags t ON t._dlt_parent_id = c._dlt_id ORDER BY 1, 4"
          for name in ("merged", "upserted")),
        "SELECT id, name, _dlt_valid_to IS NULL AS is_current FROM shop.versions ORDER BY 1, 2",
        "SELECT day, details, price, image, ratio, is_open, opens FROM shop.replaced",
        "SELECT at FROM shop.events ORDER BY 1",
        "SELECT table_name, column_name, data_type, is_nullable FROM information_schema.columns "
        "WHERE table_schema = 'shop' ORDER BY table_name, ordinal_position",
    )


def customer(id: int, name: str, *tags: str, **more) -> dict:
    return {"id": id, "name": name, "address": {"city": f"{name}'s town"}, "tags": list(tags), **more}


def first() -> None:
    load(1, [customer(1, "Ann", "new", "rich"), customer(2, "Bo", "new")])
    load(2, [customer(2, "Bob", "old", age=40), customer(3, "Cy")], loader_file_format="csv")


def again() -> None:
    dlt.config["destination.replace_strategy"] = "staging-optimized"
    load(3, [customer(1, "Anna", "old", age="unknown")])
    load(4, [customer(4, "Di", "new")], refresh="drop_sources")


main(first=first, again=again)
