"""The first steps of SQLAlchemy and Alembic. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.

It keeps its migrations in the current folder.
"""

import contextlib
import datetime
import decimal
import pathlib
import sys

import sqlalchemy as sa
from alembic import command
from alembic.config import Config
from sqlalchemy.dialects import postgresql
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship, selectinload

ENVIRONMENT = """
from alembic import context

with context.config.attributes["engine"].connect() as connection:
    context.configure(connection, target_metadata=context.config.attributes["metadata"], compare_server_default=True)
    with context.begin_transaction():
        context.run_migrations()
"""


class Base(DeclarativeBase):
    pass


class Author(Base):
    __tablename__ = "author"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str] = mapped_column(sa.String(100), index=True)
    email: Mapped[str | None] = mapped_column(unique=True, comment="Where to write to")
    joined: Mapped[datetime.datetime] = mapped_column(sa.DateTime(timezone=True), server_default=sa.func.now())
    books: Mapped[list["Book"]] = relationship(cascade="all, delete-orphan", order_by="Book.title")


class Book(Base):
    __tablename__ = "book"
    __table_args__ = (sa.CheckConstraint("price > 0", name="has_price"),)
    id: Mapped[int] = mapped_column(sa.BigInteger, sa.Identity(), primary_key=True)
    title: Mapped[str] = mapped_column(sa.Text)
    price: Mapped[decimal.Decimal] = mapped_column(sa.Numeric(8, 2))
    cover: Mapped[str] = mapped_column(sa.Enum("soft", "hard", name="cover"), server_default="soft")
    details: Mapped[dict | None] = mapped_column(postgresql.JSONB)
    author_id: Mapped[int] = mapped_column(sa.ForeignKey("author.id", ondelete="CASCADE"))


engine = sa.create_engine("postgresql+psycopg://")
config = Config("alembic.ini", attributes={"engine": engine, "metadata": Base.metadata})


def migrate(revision: str) -> None:
    """`check` fails if the database differs from the models."""
    with contextlib.redirect_stdout(sys.stderr):  # It names the files that it writes.
        command.revision(config, autogenerate=True, rev_id=revision)
    command.upgrade(config, "head")
    command.check(config)
    command.current(config)


def refused(session: Session, row: Base) -> None:
    try:
        with session.begin_nested():
            session.add(row)
    except sa.exc.IntegrityError as error:
        print("refused:", error.orig.sqlstate, error.orig.diag.constraint_name)


def use_models(session: Session) -> None:
    books = [Book(title="Logs", price=12.5, details={"pages": 320}), Book(title="Tables", price=30, cover="hard")]
    session.add_all([ann := Author(name="Ann", email="ann@example.org", books=books), Author(name="Bob")])
    session.commit()
    refused(session, Author(name="Twin", email=ann.email))
    refused(session, Book(title="Orphan", price=1, author_id=99))
    refused(session, Book(title="Free", price=0, author_id=ann.id))
    session.scalars(sa.select(Book).where(Book.details["pages"].as_integer() > 300).with_for_update()).one().price += 1
    upsert = postgresql.insert(Author).values(name="Anne", email=ann.email)
    session.execute(upsert.on_conflict_do_update(index_elements=["email"], set_={"name": upsert.excluded.name}))
    session.commit()
    for author in session.scalars(sa.select(Author).options(selectinload(Author.books)).order_by(Author.name)):
        print(author.id, author.name, [(book.id, book.title, book.price, book.details) for book in author.books])
    print(session.execute(sa.select(Author.name, sa.func.sum(Book.price)).join(Book).group_by(Author.name)).all())
    print(session.scalars(sa.select(Book.cover).where(Book.cover >= "soft").order_by(Book.cover)).all())
    session.delete(books[1])
    session.commit()


with contextlib.redirect_stdout(sys.stderr):
    command.init(config, "migrations")
pathlib.Path("migrations/env.py").write_text(ENVIRONMENT)
config = Config("alembic.ini", attributes=config.attributes)
migrate("first")
with Session(engine) as session:
    use_models(session)

Book.stock = mapped_column(sa.Integer, nullable=False, server_default="0")
Book.__table__.append_constraint(sa.UniqueConstraint("author_id", "title", name="one_title"))
Author.__table__.c.name.type = sa.String(200)
migrate("second")
with Session(engine) as session:
    print(session.execute(sa.select(Book.title, Book.stock)).all())
    session.execute(sa.delete(Author))
    print(session.scalar(sa.select(sa.func.count(Book.id))))
    session.commit()

inspector = sa.inspect(engine)
for table in sorted(inspector.get_table_names()):
    print(table, inspector.get_pk_constraint(table), inspector.get_foreign_keys(table), inspector.get_indexes(table))
    print(*inspector.get_columns(table), sep="\n")
command.downgrade(config, "base")
print(sa.inspect(engine).get_table_names())
print("done")
