"""The caller's own embedder: a function from texts to vectors, with the name that collections
record."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Literal, Protocol

from ._arrays import Matrix
from .errors import InvalidRequest

#: The name of a function that has none.
ANONYMOUS = "<lambda>"

#: It gives a vector for each text, as lists or as an array. In ``shoal.aio`` it may be async.
type Embed = Callable[[list[str]], Any]


class Embeddings(Protocol):
    """What LangChain calls so."""

    def embed_documents(self, texts: list[str], /) -> Any: ...

    def embed_query(self, text: str, /) -> Any: ...


def _model_of(members: Callable[[str], object]) -> str:
    names = map(members, ("model_name", "model"))
    return next((f"/{name}" for name in names if isinstance(name, str) and name), "")


def _name_of(function: object) -> str:
    """The module is left out, since it changes when a script is imported or a function moved."""
    if isinstance(function, functools.partial):
        return _name_of(function.func) + _model_of(function.keywords.get)
    if inspect.ismethod(function):
        return _name_of(function.__self__)
    if isinstance(name := getattr(function, "__name__", None), str):
        return name
    if isinstance(name := getattr(function, "name", None), str) and name:
        return name
    return type(function).__name__ + _model_of(lambda member: getattr(function, member, None))


class Embedder:
    """A function that makes vectors, and its name::

        db = shoal.open("./data", embedder=shoal.Embedder(model.encode, name="minilm-v2"))

    A collection records the name and the dimension, and refuses others.

    :param function: takes a list of texts, and gives a vector for each. An object with LangChain's
        ``embed_documents`` and ``embed_query`` will do. Without it, each text and query must come
        with its vector.
    :param name: change it whenever the vectors change. By default it is that of the function. An
        object, or a method of one, has its ``name``, or else its class and its ``model_name`` or
        ``model``.
    :param query: takes one text and gives its vector, if queries are embedded in another way.
    :param dim: the length of the vectors. Without it, ``create`` embeds one word to learn it.
    """

    def __init__(
        self,
        function: Embed | Embeddings | None = None,
        *,
        name: str | None = None,
        query: Callable[[str], Any] | None = None,
        dim: int | None = None,
    ) -> None:
        if function is None and (name is None or dim is None):
            raise InvalidRequest("an embedder without a function needs a name and a dim")
        if function is None or callable(function):
            self.function, self._query = function, query
        elif hasattr(function, "embed_documents") and hasattr(function, "embed_query"):
            self.function, self._query = function.embed_documents, query or function.embed_query
        else:
            raise InvalidRequest(
                f"{function!r:.40} is no embedder: give a function from a list of texts to "
                "vectors, the name of a model, or False for words alone"
            )
        if name is not None and (not isinstance(name, str) or not name or "\0" in name):
            raise InvalidRequest(f"an embedder is named by a text, not by {name!r}")
        if dim is not None and not (isinstance(dim, int) and 0 < dim < 1 << 32):
            raise InvalidRequest(f"dim is {dim!r}, and not the length of a vector")
        self.name = _name_of(function) if name is None else name
        self.dim = dim

    def __repr__(self) -> str:
        return f"<Embedder {self.name}>"

    def embed_documents(self, texts: Sequence[str]) -> list[list[float]]:
        """The vectors of passages, as they are stored."""
        return self._of_passages(list(texts)).to_lists()

    def embed_query(self, text: str) -> list[float]:
        """The vector of a query."""
        return self._of_query(text).to_lists()[0]

    def _of_passages(self, texts: list[str]) -> Matrix:
        if self.function is None:
            raise InvalidRequest(f"the embedder {self.name} has no function, so give the vectors")
        return self._checked(len(texts), self.function(texts))

    def _of_query(self, text: str) -> Matrix:
        if self._query is None:
            return self._of_passages([text])
        return self._checked(1, self._query(text))

    def _checked(self, count: int, result: Any) -> Matrix:
        if inspect.isawaitable(result):
            from ._awaiting import result_of  # Importing asyncio takes as long as a small test.

            result = result_of(result)
        if isinstance(result, Iterator):  # Its own errors must not be taken for ours.
            result = list(result)
        try:
            rows = Matrix(result)
        except InvalidRequest as error:
            raise InvalidRequest(f"the embedder {self.name}: {error}") from None
        if rows.len != count:
            raise InvalidRequest(f"the embedder {self.name} gave {rows.len} vectors, not {count}")
        if count > 0 and (rows.dim == 0 or rows.dim != (self.dim or rows.dim)):
            wanted = "" if self.dim is None else f", not {self.dim}"
            raise InvalidRequest(f"the embedder {self.name} gave {rows.dim} dimensions{wanted}")
        return rows


#: What a user may give: also a model of the server by its name, or False for words alone.
type AnyEmbedder = Embedder | Embed | Embeddings | str | Literal[False]
#: What a collection's handle keeps. None leaves it to the collection, or to the server's default.
type Chosen = Embedder | str | Literal[False] | None
