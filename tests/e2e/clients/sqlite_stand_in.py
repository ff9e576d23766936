"""A plugin of pytest that gives LangGraph's tests of its SQLite store a ShoalStore instead."""

import contextlib

import langgraph.store.sqlite
import langgraph.store.sqlite.aio
import shoal
from shoal.langgraph import ShoalStore


@contextlib.contextmanager
def opened(kind, index, ttl):
    """That store calls the fields of an index `text_fields`, and by default prolongs nothing."""
    ttl = {"refresh_on_read": False, **(ttl or {})}
    with shoal.open(embedder=False) as db:
        yield kind(db, index=index and {**index, "fields": index.get("text_fields")}, ttl=ttl)


class Store(ShoalStore):
    @classmethod
    def from_conn_string(cls, _, *, index=None, ttl=None):
        return opened(cls, index, ttl)

    def sweep_ttl(self):
        """Shoal hides and deletes by itself what has expired."""

    start_ttl_sweeper = stop_ttl_sweeper = sweep_ttl


class AsyncStore(ShoalStore):
    @classmethod
    @contextlib.asynccontextmanager
    async def from_conn_string(cls, _, *, index=None, ttl=None):
        with opened(cls, index, ttl) as store:
            yield store

    async def setup(self):
        super().setup()

    async def sweep_ttl(self):
        """As above."""

    start_ttl_sweeper = stop_ttl_sweeper = sweep_ttl


langgraph.store.sqlite.SqliteStore = Store
langgraph.store.sqlite.AsyncSqliteStore = langgraph.store.sqlite.aio.AsyncSqliteStore = AsyncStore
