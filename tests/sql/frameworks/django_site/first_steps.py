"""The first steps of Django. The variables PGHOST, PGPORT, PGUSER and PGDATABASE name the server.

It runs twice in one folder, where it keeps its migrations: with LIBRARY_VERSION=1, and then with 2.
"""

import datetime
import os
import pathlib
import re
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import DatabaseError, connection, transaction
from django.db.models import Count, F, Sum
from django.test import Client

APPS = ["admin", "auth", "contenttypes", "sessions", "messages"]
PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
pathlib.Path("library_migrations").mkdir(exist_ok=True)
pathlib.Path("library_migrations/__init__.py").touch()
sys.path.append(os.getcwd())
settings.configure(
    SECRET_KEY="only for this test",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF="library.urls",
    STATIC_URL="static/",
    TIME_ZONE="Europe/Berlin",
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    MIGRATION_MODULES={"library": "library_migrations"},
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    INSTALLED_APPS=[*(f"django.contrib.{app}" for app in APPS), "library"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {"context_processors": PROCESSORS},
        }
    ],
)
django.setup()

from django.contrib.admin.models import LogEntry  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402
from library.models import IS_LATER, Author, Book, Tag  # noqa: E402

DAY = datetime.datetime(2020, 2, 29, 23, 30, tzinfo=datetime.UTC)


def refused(action) -> None:
    try:
        with transaction.atomic():
            action()
    except DatabaseError as error:
        print("refused:", error.__cause__.sqlstate)


def use_models() -> None:
    ann = Author.objects.create(name="Ann", email="ann@example.org")
    logs = ann.book_set.create(title="Logs", price="12.50", details={"pages": 320, "in": ["en"]}, published=DAY)
    Book.objects.bulk_create([Book(title=title, author=ann, price=30, published=DAY) for title in ["Tables", "Keys"]])
    logs.tags.add(Tag.objects.create(name="data"), Tag.objects.get_or_create(name="new")[0])
    refused(lambda: Author.objects.create(name="Twin", email=ann.email))
    refused(lambda: Book.objects.create(title="Orphan", author_id=99, price=1, published=DAY))
    print(list(Book.objects.order_by("title").values()))
    print(Book.objects.filter(details__pages__gt=300), Book.objects.filter(details__contains={"in": ["en"]}))
    print(Book.objects.filter(details__has_key="pages", tags__name="new", title__icontains="LOG"))
    print(Book.objects.filter(published__year=2020, published__month=3).count())
    print(list(Author.objects.annotate(books=Count("book"), worth=Sum("book__price")).values()))
    with transaction.atomic():
        locked = Book.objects.select_for_update().get(title="Logs")
        locked.price = F("price") + 1
        locked.save()
        refused(lambda: Author.objects.create(name="Twin", email=ann.email))
        Author.objects.update_or_create(email="bob@example.org", defaults={"name": "Bob"})
    print(Author.objects.order_by("name"), Book.objects.filter(title="Keys").delete())


def use_admin() -> None:
    User.objects.create_superuser("admin", "admin@example.org", "secret")
    client = Client()
    print(client.post("/admin/login/", {"username": "admin", "password": "secret"}).status_code)
    author = Author.objects.get(name="Bob").pk
    form = {"title": "Forms", "author": author, "price": "5", "details": "{}", "stock": 2, "tags": [1]}
    form |= {"published_0": "2021-01-01", "published_1": "10:00"}
    print(client.post("/admin/library/book/add/", form).status_code)
    book = f"/admin/library/book/{Book.objects.get(title='Forms').pk}"
    print(client.post(f"{book}/change/", form | {"price": "6", "tags": [2]}).status_code)
    for page in ["", "auth/user/", "auth/user/1/change/", "library/book/", "library/book/?q=log"]:
        answer = client.get(f"/admin/{page}")
        print(page, answer.status_code, re.findall(r'/change/[^>]*>([^<]+)</a>', answer.text))
    print(client.get(f"{book}/history/").status_code, client.post(f"{book}/delete/", {"post": "yes"}).status_code)
    print([entry.get_change_message() for entry in LogEntry.objects.order_by("id")])
    print(client.post("/admin/logout/").status_code)


call_command("makemigrations", "library", name="step", verbosity=0)
call_command("migrate")
if not IS_LATER:
    use_models()
else:
    call_command("migrate")
    refused(lambda: Book.objects.update(stock=-1))
    print(list(Book.objects.order_by("title").values_list("title", "price", "stock")))
    use_admin()
    call_command("inspectdb", "library_author", "library_book", "library_book_tags")
    print(Author.objects.get(name="Ann").delete())
    call_command("flush", interactive=False)
    print(Author.objects.count(), User.objects.count())
    call_command("migrate", "library", "zero")
    print(connection.introspection.table_names())
    print("done")
