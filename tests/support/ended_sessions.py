"""Assertions about SQL sessions that the server ends."""

import contextlib

import psycopg
import pytest


@contextlib.contextmanager
def session_ends(connection: psycopg.Connection, error: type[psycopg.Error] = psycopg.OperationalError, **options):
    """Expects the block to raise `error` because the server ends the session. `options` are for `pytest.raises`."""
    with pytest.raises(error, **options):
        yield
    # After a TCP reset, libpq still counts the connection as open, and psycopg's `with` would try to commit.
    connection.close()
