"""The method that evaluates a collection, and its result.

libshoal reads the queries, judges and compares (client/eval/call.h). It has each request sent by a
callback on the caller's thread, so a request goes as that of ``search`` or ``ask`` does: with the
handle's embedder and user, and so that Ctrl-C ends it.
"""

from __future__ import annotations

import ctypes
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from ctypes import CFUNCTYPE, byref, c_char_p, c_size_t, c_uint32, c_void_p
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypedDict, Unpack

from ._answers import AnswerStream, _question_of
from ._arrays import to_json
from ._documents import ShardKey, _key
from ._library import Why, check, lib
from ._searching import DocumentSearch, Effort, Recency, _request, _shown
from ._verbs import Filter
from .errors import InvalidRequest
from .results import Table

if TYPE_CHECKING:
    from .aio import AsyncCollection
    from .database import Collection

type File = str | os.PathLike[str]
type Measure = Literal["search", "context", "answers"]

CUTOFF_MAX = 1000


class EvalSettings(TypedDict, total=False):
    """The parameters of ``search``, ``context`` and ``ask`` that a side of an evaluation has."""

    embedder: str | None
    filter: Filter | None
    shard_key: ShardKey | None
    weights: Mapping[str, float] | None
    rerank: bool | None
    rerank_depth: int | None
    recency: Recency | None
    max_tokens: int | None
    limit: int | None
    show_metadata: Sequence[str] | None
    effort: Effort | None
    instructions: str | None
    model: str | None


class EvalVersus(EvalSettings, total=False):
    """What differs on the second side."""

    collection: Collection | AsyncCollection


class EvalProgress(NamedTuple):
    """How many queries are done."""

    done: int
    total: int


@dataclass(frozen=True)
class Metric:
    """A mean over so many ``queries``. The other fields are those of a comparison, and tell of the
    second side: its mean, what that is above the first's, and how many queries it serves better."""

    mean: float
    queries: int
    versus: float | None = None
    difference: float | None = None
    #: The difference lies within it, with a confidence of 95 %. A single query gives none.
    interval: tuple[float, float] | None = None
    better: int | None = None
    worse: int | None = None
    verdict: Literal["better", "worse", "undecided", "same"] | None = None


def _metric(figures: dict[str, Any]) -> Metric:
    interval: Any = tuple(figures.get("interval", ())) or None
    return Metric(**figures | {"interval": interval})


@dataclass(frozen=True)
class Change:
    """A query whose ``score`` by a metric has become ``versus`` on the second side."""

    question: str
    measure: Measure
    metric: str
    score: float
    versus: float
    line: int
    set: str
    id: Any = None

    def __str__(self) -> str:
        scores = f"{self.score:.3f} -> {self.versus:.3f}"
        return f"{self.measure} {self.metric} {scores}  {self.question}"


class Changes(Table[Change]):
    """The queries that have changed: by measure, and then the worst first."""

    def __repr__(self) -> str:
        return super().__repr__() if self else "no query has changed"


class Evaluation:
    """What ``eval`` has measured. It prints as the tables of ``shoal eval``."""

    def __init__(self, report: dict[str, Any], text: str) -> None:
        def metrics(measure: Measure) -> dict[str, Metric]:
            return {name: _metric(m) for name, m in report["metrics"].get(measure, {}).items()}

        #: ``ndcg``, ``recall``, ``mrr`` and ``seconds``; empty if searches were not measured.
        self.search = metrics("search")
        #: ``recall``, ``has_answer``, ``precision`` and ``tokens``.
        self.context = metrics("context")
        #: ``right``, ``refused``, ``wrong`` and ``seconds``.
        self.answers = metrics("answers")
        self.changed = Changes(Change(**change) for change in report["changed"])
        #: What was left out, missing or there twice.
        self.notes: tuple[str, ...] = tuple(report["notes"])
        #: Everything, with each query's scores and documents, as ``shoal eval --json`` prints it.
        self.report = report
        self._text = text

    def __repr__(self) -> str:
        notes = "".join(f"\nNote: {note}" for note in self.notes)
        return (self._text + notes).rstrip("\n")


_Send = CFUNCTYPE(c_void_p, c_size_t, c_char_p, c_char_p)
_Progress = CFUNCTYPE(None, c_size_t, c_size_t)


class _Side(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("settings", c_char_p)]


class _Eval(ctypes.Structure):
    _fields_ = [
        ("questions", c_char_p),
        ("questions_len", c_size_t),
        ("judgments", c_char_p),
        ("judgments_len", c_size_t),
        ("measures", c_char_p),
        ("cutoff", c_uint32),
        ("sides", _Side * 2),
        ("send", _Send),
        ("progress", _Progress),
    ]


class _Sender:
    """The callbacks of one run. An exception cannot pass through C, so it is kept here."""

    def __init__(
        self, sides: list[DocumentSearch], progress: Callable[[EvalProgress], object] | None
    ) -> None:
        self._sides, self._progress = sides, progress
        self._reply = ctypes.create_string_buffer(0)
        self.error: BaseException | None = None

    def send(self, side: int, route: bytes, body: bytes) -> int | None:
        try:
            if self.error is None:
                result = _post(self._sides[side], route.decode(), json.loads(body))
                self._reply = ctypes.create_string_buffer(to_json(result))
                return ctypes.addressof(self._reply)
        except BaseException as error:  # noqa: BLE001 - eval raises it
            self.error = error
        return None

    def tell(self, done: int, total: int) -> None:
        try:
            if self._progress is not None:
                self._progress(EvalProgress(done, total))
        except BaseException as error:  # noqa: BLE001 - eval raises it
            self.error = error


def _post(side: DocumentSearch, route: str, body: dict[str, Any]) -> Any:
    if route != "documents/list":
        text = _question_of(body) if route == "ask" else body["text"]
        body = {**side._query(text, None, body.get("weights")), **body}
    if route != "ask":
        return side._call("POST", f"/{route}", body)
    # The timeout of a stream holds for a silence, and not for the whole answer of a slow model.
    with AnswerStream(lambda: (side._connected(), side.name), body) as stream:
        for _ in stream:
            pass
        return {k: v for event in stream._told if event["type"] != "step" for k, v in event.items()}


def _side(collection: DocumentSearch, settings: Mapping[str, Any]) -> _Side:
    if unknown := sorted(settings.keys() - EvalSettings.__optional_keys__):
        raise TypeError(f"eval has no setting {', '.join(unknown)}")
    if not isinstance(settings.get("embedder"), str | None):
        raise InvalidRequest(
            "embedder names the collection's embedder or its standby; compare one of your own by "
            'versus=db.collection("name", embedder=...)'
        )
    rest = dict(settings)
    members = _key(rest.pop("shard_key", None)) | _shown(rest.pop("show_metadata", None))
    tuning = [rest.pop(name, None) for name in ("filter", "weights", "rerank_depth", "recency")]
    return _Side(collection.name.encode(), to_json(_request(*tuning, **rest) | members))


def _working(collection: object) -> DocumentSearch:
    """A collection of shoal.aio has the one that does its work."""
    working = getattr(collection, "_of", collection)
    if not isinstance(working, DocumentSearch):
        raise InvalidRequest('versus is a collection, as in db["name"], or a dict of settings')
    return working


def _queries(queries: File | Iterable[Mapping[str, Any]]) -> bytes:
    if isinstance(queries, str | os.PathLike):
        return Path(queries).read_bytes()
    if isinstance(queries, Mapping) or hasattr(queries, "columns"):
        raise InvalidRequest('give the queries as a list of {"question": .., "documents": ..}')
    return to_json(list(queries))


def _judgments(judgments: File | Mapping[Any, Mapping[Any, int]]) -> bytes:
    if not isinstance(judgments, Mapping):
        return Path(judgments).read_bytes()
    rows = [(q, d, grade) for q, grades in judgments.items() for d, grade in grades.items()]
    lines = ["query\tdocument\tgrade", *("\t".join(map(str, row)) for row in rows)]
    if any(line.count("\t") != 2 or "\n" in line for line in lines):
        raise InvalidRequest('an id has a tab or a line break; name it in a query\'s "documents"')
    return "\n".join(lines).encode()


def _take_text(pointer: c_void_p) -> str:
    try:
        return ctypes.string_at(pointer).decode(errors="replace") if pointer else ""
    finally:
        lib.shoal_text_free(pointer)


class CollectionEvaluation(DocumentSearch):
    """Adds this method to the searches of a collection."""

    def eval(
        self,
        /,
        queries: File | Iterable[Mapping[str, Any]],
        *,
        judgments: File | Mapping[Any, Mapping[Any, int]] | None = None,
        versus: EvalVersus | Collection | AsyncCollection | None = None,
        measure: Measure | Sequence[Measure] | None = None,
        cutoff: int | None = None,
        progress: Callable[[EvalProgress], object] | None = None,
        **settings: Unpack[EvalSettings],
    ) -> Evaluation:
        """Measures searches, contexts or answers by what is known to be right::

            docs.eval([{"question": "Who?", "documents": ["team"]}], versus={"rerank": False})

        :param queries: a file as for ``shoal eval``, such as BEIR's ``queries.jsonl``, or its lines
            as mappings.
        :param judgments: a file of BEIR or TREC, or ``{query_id: {document_id: grade}}``.
        :param versus: a second side to compare with: another collection, or a mapping with the
            settings that differ, and perhaps a ``collection``.
        :param measure: by default searches for queries that have only ``documents``, and answers
            for those with ``answers``.
        :param cutoff: how many documents count in nDCG, recall and MRR; 10 by default.
        :param settings: parameters of ``search``, ``context`` and ``ask``. ``embedder`` may name
            the collection's standby.
        """
        if cutoff is not None and not 1 <= cutoff <= CUTOFF_MAX:
            raise InvalidRequest(f"cutoff must be from 1 to {CUTOFF_MAX}")
        sides: list[tuple[DocumentSearch, Mapping[str, Any]]] = [(self, settings)]
        if versus is not None:
            changes = dict(versus) if isinstance(versus, Mapping) else {"collection": versus}
            sides.append((_working(changes.pop("collection", self)), {**settings, **changes}))
        sender = _Sender([collection for collection, _ in sides], progress)
        asked = _queries(queries)
        judged = None if judgments is None else _judgments(judgments)
        names = measure if measure is None or isinstance(measure, str) else ",".join(measure)
        what = _Eval(
            questions=asked,
            questions_len=len(asked),
            judgments=judged,
            judgments_len=len(judged or b""),
            measures=None if names is None else names.encode(),
            cutoff=cutoff or 0,
            sides=(_Side * 2)(*(_side(*side) for side in sides)),
            send=_Send(sender.send),
            progress=_Progress(sender.tell),
        )
        report_at, text_at, why = c_void_p(), c_void_p(), Why()
        status = lib.shoal_eval(byref(what), byref(report_at), byref(text_at), why)
        report, text = _take_text(report_at), _take_text(text_at)
        if sender.error is not None:
            raise sender.error
        if status != 0 and text:
            raise InvalidRequest(text.rstrip())
        check(status, why)
        return Evaluation(json.loads(report), text)
