"""Databases and their collections."""

from __future__ import annotations

import os
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from ctypes import c_void_p
from typing import Any, Self
from urllib.parse import quote

from . import _embedding, _publication
from ._acting import ActingConnection
from ._address import url_of
from ._answers import _explained
from ._connection import Connection
from ._erasure import DocumentErasure, TenantErasure
from ._evaluation import CollectionEvaluation
from ._library import text
from ._mirror import DocumentMirror
from ._opening import connect
from ._points import PointMethods
from ._reading import DocumentReading
from ._rollouts import EmbedderChanges, Rollouts
from ._temporary import TEMPORARY
from .embedder import AnyEmbedder, Chosen
from .errors import InvalidRequest, NotFound
from .results import Snapshot, Snapshots

DEFAULT_COLLECTION = "documents"
_NO_TENANT: Any = ...
_NOWHERE: Any = ...


class Collection(
    EmbedderChanges,
    DocumentErasure,
    DocumentMirror,
    DocumentReading,
    CollectionEvaluation,
    PointMethods,
):
    """A collection of documents, or of vectors. It is made when something is stored in it."""

    def __init__(self, connection: Connection, name: str, embedder: Chosen = None) -> None:
        self._connection = connection
        self.name = name
        #: What this handle embeds with. None: what the collection has, or the server's default.
        self.embedder = embedder

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"

    def _connected(self) -> Connection:
        """The connection for the next request. A folder first looks for changes."""
        return self._connection

    def _call(
        self, method: str, rest: str, body: object | None = None, embedder: Chosen = None
    ) -> Any:
        """A request below the collection's path. One that stores texts names the embedder."""
        connection = self._connected()
        root = "" if rest == "" or rest.startswith("/points") else "/v1"  # "": Qdrant's API
        path = f"{root}/collections/{quote(self.name, safe='')}{rest}"
        with _explained(connection, of_points=not root):
            return _embedding.call(connection, embedder, method, path, body)

    def _read[T](self, kind: Hashable, call: Callable[[c_void_p], T]) -> T:
        """Runs a read of points, as ``Connection.read`` does."""
        connection = self._connected()
        try:
            return connection.read((self.name, kind), call)
        except NotFound:
            with _explained(connection, of_points=True):
                raise

    def create_index(self, key: str, type: str = "keyword", *, is_tenant: bool = False) -> None:
        """Indexes a field of the payload, which makes filters on it faster. It may be repeated.

        :param key: such as ``tenant``, or ``metadata.status`` for a field of documents' metadata.
        :param type: keyword, integer, float, bool, datetime, uuid, geo or text.
        :param is_tenant: the field names the tenant, and most searches are for one tenant.
        """
        schema = {"type": type, **({"is_tenant": True} if is_tenant else {})}
        path = f"/collections/{quote(self.name, safe='')}/index?wait=true"
        self._connected().call("PUT", path, {"field_name": key, "field_schema": schema})

    def info(self) -> dict[str, Any]:
        """Settings and state, as the HTTP API gives them."""
        return dict(self._call("GET", ""))

    def publish(
        self,
        address: str | os.PathLike[str],
        *,
        force: bool = False,
        grace: float | None = None,
        key_file: str | os.PathLike[str] | None = None,
    ) -> dict[str, Any]:
        """Writes the collection to a directory or to ``s3://BUCKET/PREFIX``, and later only what
        has changed. :func:`open` reads it from there, or from a web server that has the directory.

        Whoever can read the place reads all of it, so a collection with readers, tenants or zones
        is refused. A server writes to its own machine, within its ``--publication-roots``.

        :param force: also publishes one that is ``local_only``, or not yet embedded or complete.
        :param grace: the seconds for which replaced objects stay; by default an hour.
        :param key_file: has the key under which it is encrypted, and which its readers then need.
        """
        body = _publication.request_of(address, force, grace, _publication.keys_in(key_file))
        return dict(self._call("POST", "/publish", body))


class Database(Collection, Rollouts, TenantErasure):
    """A database that is open, with its collections: ``db["notes"].search("...")``.

    Its own methods for documents and points are those of the collection ``documents``.
    """

    def __init__(self, connection: Connection, url: str, embedder: Chosen = None) -> None:
        super().__init__(connection, DEFAULT_COLLECTION, embedder)
        self.url = url

    def __repr__(self) -> str:
        return f"<Database {self.url}>"

    def __iter__(self) -> Iterator[str]:
        """The names of the collections, so that ``"notes" in db`` tells whether there is one."""
        return iter(self.collections())

    def __getitem__(self, name: str) -> Collection:
        return self.collection(name)

    def collection(self, name: str, *, embedder: AnyEmbedder | None = None) -> Collection:
        """As ``db[name]``, but with another ``embedder`` than the database's. It sends nothing."""
        chosen = self.embedder if embedder is None else _embedding.chosen(embedder, self.url)
        return Collection(self._connection, name, chosen)

    def acting_for(
        self, *, tenant: str = _NO_TENANT, user: str | None = None, groups: Iterable[str] = ()
    ) -> Database:
        """This database for one of your users: it may do what both your key and the user may.

        It sees the documents that have no readers, or list the user or one of the groups. It cannot
        manage collections or the server. It shares the connection, sends nothing until it is used,
        and need not be closed, so make one for each request.

        :param tenant: confines it to this tenant's points and documents, also when it writes.
            Use it for a user's own memory. Without it the handle reaches what has no tenant,
            which all such handles share, so None is refused.
        :param user: a name as in ``readers``, without ``user:``. It makes nothing private: other
            users read and delete what this one stores without ``readers``.
        :param groups: names as in ``readers``, without ``group:``. Like users, they span tenants.
        """
        if tenant is None:
            raise InvalidRequest(
                "tenant is None; leave the argument out only for the documents that have no tenant"
            )
        named = None if tenant is _NO_TENANT else tenant
        acting = ActingConnection(self._connection, named, user, groups)
        return Database(acting, self.url, self.embedder)

    def collections(self) -> list[str]:
        """The names of all collections."""
        found = self._connection.call("GET", "/collections")["collections"]
        return sorted(c["name"] for c in found)

    def create(
        self,
        name: str,
        *,
        dim: int | None = None,
        distance: str = "Cosine",
        shards: int | None = None,
        settings: Mapping[str, Any] | None = None,
        embedder: AnyEmbedder | None = None,
        local_only: bool = False,
        chunk_words: int | None = None,
        exist_ok: bool = False,
    ) -> Collection:
        """Makes a collection: for vectors of ``dim`` components, or for documents.

        :param distance: ``Cosine``, ``Dot``, ``Euclid`` or ``Manhattan``.
        :param shards: by default 1.
        :param settings: more of them, as in the HTTP API: ``{"hnsw_config": {"m": 32}}``
        :param embedder: what makes the vectors of its documents, as for :func:`open`.
        :param local_only: none of its texts, and no question to it, ever goes to a provider.
        :param chunk_words: the size of its documents' passages, from 16 to 4,096; by default 150.
        :param exist_ok: accepts a collection that is there, if it has the settings that are given.
            With others it raises :class:`AlreadyExists` all the same.
        """
        body: dict[str, Any] = {} if shards is None else {"shard_number": shards}
        body |= settings or {}
        body |= {} if chunk_words is None else {"chunk_words": chunk_words}
        body |= {"local_only": True} if local_only else {}
        body |= {"if_missing": True} if exist_ok else {}
        in_settings = body.pop("embedder", None)
        embedder = in_settings if embedder is None else embedder
        made = self.collection(name, embedder=embedder)
        using = None if embedder is None and dim is not None else made.embedder
        if isinstance(using, str):
            # The handle goes on following the collection, which may change its model.
            body["embedder"], made.embedder, using = using, None, None
        if dim is not None:
            if using is not None:
                raise InvalidRequest("dim is for points; write shoal.Embedder(function, dim=...)")
            body = {"vectors": {"size": dim, "distance": distance}, **body}
        root = "/v1" if dim is None or exist_ok else ""  # shoal-core has only Qdrant's route.
        path = f"{root}/collections/{quote(name, safe='')}"
        _embedding.call(self._connection, using, "PUT", path, body)
        return made

    def drop(self, name: str) -> None:
        """Removes a collection with all that is in it."""
        if self._connection.call("DELETE", f"/collections/{quote(name, safe='')}") is not True:
            raise NotFound(f"there is no collection {name}")

    def snapshot(self, collection: str | None = None, *, partial: bool = False) -> Snapshot:
        """Keeps all collections, or one, as they are now. Only what earlier snapshots do not have
        is stored: by a server where its ``--backup-to`` says; of a directory in its folder
        ``backups``, or where the variable ``SHOALD_BACKUP_TO`` says.

        :param partial: a snapshot of all goes on without the collections that cannot be saved, and
            names them in ``missing``. By default it fails.
        """
        made = self._connection.answer("shoal_snapshot_create", text(collection), partial)
        return Snapshots.of([made])[0]

    def verify_snapshots(self) -> dict[str, Any]:
        """Reads all snapshots back, and repairs what it can. ``sound`` in the report is false if
        ``damaged`` or ``faults`` lists anything."""
        return dict(self._connection.answer("shoal_snapshot_verify"))

    def rotate_master_key(self) -> str:
        """Reads the master keys again, and puts the encrypted stores under the first, whose id it
        returns. No data are sent."""
        return str(self._connection.call("POST", "/v1/snapshots/rotate-key")["master_key_id"])

    def snapshots(self) -> Snapshots:
        """All that are kept."""
        return Snapshots.of(self._connection.call("GET", "/v1/snapshots"))

    def restore(self, snapshot: str = "latest", collection: str | None = None) -> None:
        """Brings back all collections of a snapshot, or one, as they were."""
        self._connection.run("shoal_snapshot_restore", snapshot.encode(), text(collection))

    def drop_snapshot(self, snapshot: str) -> None:
        """Removes a snapshot."""
        self._connection.run("shoal_snapshot_delete", snapshot.encode())

    def status(self) -> dict[str, Any]:
        """The server, its nodes, models and collections."""
        return dict(self._connection.call("GET", "/v1/status"))

    def call(self, method: str, path: str, body: object | None = None) -> Any:
        """Any request of the HTTP API, and its ``result``: ``db.call("GET", "/collections")``"""
        return self._connection.call(method, path, body)

    def close(self) -> None:
        """Closes the database. A program that ends without it loses nothing.

        A temporary database is deleted in either case."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def open(
    where: str | os.PathLike[str] = _NOWHERE,
    *,
    embedder: AnyEmbedder | None = None,
    timeout: float = 60,
    api_key: str | None = None,
    providers: str | Sequence[str] | None = None,
    local_models: bool = True,
    model: str | None = None,
    shared: bool = False,
    key_file: str | os.PathLike[str] | None = None,
) -> Database:
    """Opens a database.

    :param where: a directory (``"./data"``), which is made if it is not there and which no other
        process uses; or a server: ``"http://HOST:PORT"``, or ``"shoal://HOST:PORT"`` of its
        ``--nng`` address, which is faster. A process may open its directory any number of times.
        Or a publication, which can only be read: its directory, ``"s3://BUCKET/PREFIX"`` or URL.
        Without it the database is temporary: it is new, and is deleted when it is closed.
    :param embedder: what makes the vectors of documents and queries: a function from a list of
        texts to vectors, an :class:`Embedder`, LangChain's ``Embeddings``, or the name of a model.
        With False, documents are found by their words alone. A new collection records it, and one
        that has another refuses it. By default each has its own, and a new one the default model.
    :param timeout: seconds until a request fails.
    :param api_key: of a server.
    :param providers: servers with OpenAI's API whose models a directory may use, each as
        ``shoald --provider`` takes it: ``"http://localhost:11434,generator=llama3.2"``.
    :param local_models: with ``False`` a directory fetches and runs no model of its own.
    :param model: a directory's language model, as ``shoald --model`` takes it.
    :param shared: other processes may open the directory too, with the same arguments. They share
        one server, which runs in the background until the last of them has closed it.
    :param key_file: has the key of an encrypted publication. A plain one is then refused.
    """
    if where is None:  # as from a variable of the environment that is not set
        raise InvalidRequest("where is None; for a temporary database, leave the argument out")
    url = url_of(TEMPORARY if where is _NOWHERE else where)
    chosen = _embedding.chosen(embedder, url)
    keys = _publication.keys_in(key_file)
    connection = connect(url, timeout, api_key, providers, local_models, model, shared, keys)
    return Database(connection, url, chosen)
