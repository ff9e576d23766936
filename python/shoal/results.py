"""What calls give: lists that show as tables in a notebook and turn into data frames."""

from __future__ import annotations

import html
import json
import textwrap
import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields
from typing import TYPE_CHECKING, Any, Callable, TypeVar, Union

from .errors import InvalidRequest

if TYPE_CHECKING:
    import numpy
    import pandas
    import polars
    from numpy.typing import NDArray

T = TypeVar("T")
#: A point's id: a whole number, or a UUID as text.
PointId = Union[int, str]

CELL_CHARACTERS = 200


def _cell(value: object) -> str:
    shown = f"{value:.3f}" if isinstance(value, float) else "" if value is None else str(value)
    if len(shown) > CELL_CHARACTERS:
        shown = shown[:CELL_CHARACTERS] + "…"
    return html.escape(shown)


def _table(rows: Iterable[Mapping[str, object]]) -> str:
    rows = list(rows)
    names = list(dict.fromkeys(name for row in rows for name in row))
    names = [n for n in names if any(row.get(n) not in (None, "") for row in rows)]
    head = "".join(f"<th>{html.escape(name)}</th>" for name in names)
    body = "".join(
        "<tr>" + "".join(f"<td>{_cell(row.get(name))}</td>" for name in names) + "</tr>"
        for row in rows
    )
    return f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>"


class Table(list[T]):
    """A list of results."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and list(self) == list(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def rows(self) -> list[dict[str, Any]]:
        """Each result as a dictionary."""
        return [dict(vars(item)) for item in self]

    def to_pandas(self) -> pandas.DataFrame:
        """A data frame with a row for each result. Needs pandas."""
        import pandas

        return pandas.DataFrame(self.rows())

    def to_polars(self) -> polars.DataFrame:
        """The same for polars."""
        import polars

        return polars.DataFrame(self.rows())

    def __repr__(self) -> str:
        return "\n".join(map(str, self)) or "nothing found"

    def _repr_html_(self) -> str:
        return _table(self.rows()) if self else "nothing found"


def _known(kind: Callable[..., T], values: Mapping[str, Any]) -> T:
    """Of what a server tells only what this version knows."""
    names = {f.name for f in fields(kind)}  # type: ignore[arg-type]
    return kind(**{name: value for name, value in values.items() if name in names})


def has_every_shard(result: Mapping[str, Any]) -> bool:
    """Whether a result of the HTTP API is complete, by its ``coverage``."""
    return not result.get("coverage", {}).get("shards_missing")


# --- documents ----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Passage:
    """A piece of a document."""

    document: str
    text: str = ""
    #: From 0 to 1: how likely it answers the question.
    relevance: float = 0.0
    title: str = ""
    section: str = ""
    page: int | None = None
    line: int | None = None
    #: The address of the file.
    source: str | None = None
    #: What of it an answer says, if it is cited.
    quote: str | None = None
    #: By which an answer refers to it: [1].
    number: int = 0
    #: Of the point that it is stored as.
    id: str = ""
    #: The cosine of its vector and the question's.
    score: float = 0.0
    #: OCR has read it from a picture, so letters may be wrong.
    ocr: bool = False
    #: Where it stands in a PDF file: ``page``, and ``left``, ``top``, ``right`` and ``bottom``
    #: from 0 to 1.
    boxes: Sequence[Mapping[str, float]] = field(default=(), hash=False, repr=False)
    #: It is among the citations only to keep their numbers in a row.
    uncited: bool = False
    #: Its bytes in the document's plain text.
    begin: int | None = None
    end: int | None = None
    #: The tenant that has stored the document, if the caller sees all points.
    tenant: str | None = None
    #: The document's metadata.
    metadata: Mapping[str, Any] = field(default_factory=dict, hash=False)
    #: They are over 64 KiB, and so are only in the list of documents.
    metadata_omitted: bool = field(default=False, repr=False)
    #: With ``recency``, the factor that its age gives it.
    boost: float | None = field(default=None, repr=False)
    #: In an answer or a context, the version of the document that had this text.
    version: int | None = field(default=None, repr=False)
    #: By this opaque text ``check_citations`` tells whether the passage still stands.
    digest: str | None = field(default=None, repr=False)

    @property
    def place(self) -> str:
        """``notes/rules.pdf, page 3``"""
        if self.page is not None:
            return f"{self.document}, page {self.page}" + (" (OCR)" if self.ocr else "")
        return self.document if self.line is None else f"{self.document}, line {self.line}"

    def __str__(self) -> str:
        return f"{self.relevance:4.0%}  {self.place}: {' '.join(self.text.split())[:100]}"


class Passages(Table[Passage]):
    """Passages, the best first."""

    #: False if a search with ``partial=True`` lacks a shard: there may be better ones.
    is_complete: bool = True

    @classmethod
    def of(cls, answer: Iterable[Mapping[str, Any]]) -> Passages:
        return cls(_known(Passage, p) for p in answer)


@dataclass(frozen=True)
class Context:
    """Numbered passages for a prompt. ``str()`` gives their text."""

    text: str
    #: The source of each number: [1] in the text is the first.
    passages: Passages
    #: The estimated size of the text.
    tokens: int
    #: So many further hits have found no room.
    left_out: int = 0
    #: The first passage alone exceeds the budget, so only a part of it is given.
    cut: bool = False
    #: False if it was made with ``partial=True``, and lacks a shard.
    is_complete: bool = True

    @classmethod
    def of(cls, result: Mapping[str, Any]) -> Context:
        passages = Passages.of(result["passages"])
        return _known(cls, {**result, "passages": passages, "is_complete": has_every_shard(result)})

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class Line:
    """A line of a document that ``grep`` has found. Its fields are those of the HTTP API."""

    document: str
    text: str
    line: int | None = None
    page: int | None = None
    tenant: str | None = None
    truncated: bool = False
    approximate: bool = False

    def __str__(self) -> str:
        place = f"page {self.page}" if self.page else self.line or ""
        return f"{self.document}:{place}:{self.text}"


class Lines(Table[Line]):
    """Lines. Those of a document stand together and in order."""

    @classmethod
    def of(cls, answer: Iterable[Mapping[str, Any]]) -> Lines:
        return cls(_known(Line, line) for line in answer)


@dataclass(frozen=True)
class Section:
    """An entry of an outline, which ``read`` takes. Its fields are those of the HTTP API."""

    document: str
    kind: str
    name: str
    begin: int
    end: int
    level: int | None = None
    rows: int | None = None
    page: int | None = None
    last_page: int | None = None
    line: int | None = None
    last_line: int | None = None
    tenant: str | None = None

    def __str__(self) -> str:
        return f"{'  ' * ((self.level or 1) - 1)}{self.name or self.kind}"


class Outline(Table[Section]):
    """The headings, definitions and tables of a document, in reading order."""

    @classmethod
    def of(cls, answer: Iterable[Mapping[str, Any]]) -> Outline:
        return cls(_known(Section, entry) for entry in answer)


class Rows(Table[tuple[Any, ...]]):
    """The result of a query in SQL. Each row is a tuple in the order of ``columns``."""

    def __init__(self, columns: Sequence[str], rows: Iterable[Any], truncated: bool) -> None:
        super().__init__(map(tuple, rows))
        self.columns = columns
        #: The query has more rows than these.
        self.truncated = truncated

    def rows(self) -> list[dict[str, Any]]:
        """Each row as a dictionary. A name that comes again gets its column's number."""
        names = [f"{n}:{i}" if n in self.columns[:i] else n for i, n in enumerate(self.columns)]
        return [{name: row[i] for i, name in enumerate(names)} for row in self]


@dataclass(frozen=True)
class Sentence:
    """A sentence of an answer, as the answer check has judged it. Its fields are those of the HTTP
    API."""

    text: str
    #: The ``number`` of the citation that supports it.
    passage: int | None = None
    supported: bool = False
    support: float = 0.0
    quote: str = ""
    #: "supported", "calculated", "unsupported" or "contradicted".
    mark: str | None = None
    not_checked: bool = False
    calculation: str | None = None
    cells: Sequence[Mapping[str, Any]] = field(default=(), hash=False)


@dataclass(frozen=True)
class Annotation:
    """A citation or a doubt about ``answer.text[start_index:end_index]``."""

    #: "citation" or "mark".
    type: str
    start_index: int
    end_index: int
    #: Of a citation: the ``number`` of its passage.
    number: int | None = None
    #: Of a mark: "unsupported", "contradicted" or "not_checked".
    mark: str | None = None


@dataclass(frozen=True, repr=False)
class Answer:
    """An answer from documents. ``print()`` shows it with its citations and sources."""

    question: str
    text: str
    #: The passages that it stands on, each with its ``quote``. [1] in the text is the first.
    citations: Passages
    #: All that was found.
    passages: Passages
    #: No answer was found with enough confidence. The sources may still have it.
    abstained: bool = False
    #: What makes the answer less than it seems: files that are still being stored, for example.
    notes: tuple[str, ...] = ()
    #: The language model that was asked, and the name of its worker or provider.
    model: str | None = None
    place: str | None = None
    #: That model has written the text. Otherwise it is taken from the documents.
    generated: bool = False
    #: "verified", "unverified", "conflicting" or "no_answer".
    verdict: str = "no_answer"
    #: How likely it is that the answer is right, from 0 to 1.
    confidence: float = 0.0
    #: The step that gave the answer, such as "read" or "compute".
    step: str = ""
    #: With ``trace=True``, each step that was taken: its "step", "detail" and "ms".
    trace: tuple[Mapping[str, Any], ...] = ()
    #: The three best hits, with or without an answer. The ``quote`` of each is an excerpt.
    sources: Passages = field(default_factory=lambda: Passages(()))
    sentences: tuple[Sentence, ...] = ()
    #: How many tokens the language model has read, and how many it has generated.
    prompt_tokens: int = 0
    tokens: int = 0
    #: The total cost of the models, if they have prices.
    cost: float | None = None
    #: The citations and marks, by their places in the text.
    annotations: tuple[Annotation, ...] = ()
    #: False if it was asked with ``partial=True``, and lacks a shard.
    is_complete: bool = True

    @classmethod
    def of(cls, question: str, events: Iterable[Mapping[str, Any]]) -> Answer:
        told: dict[str, Any] = {}
        for event in events:
            told.update(event)
        return cls(
            question=question,
            text=told.get("answer", ""),
            citations=Passages.of(told.get("citations", ())),
            passages=Passages.of(told.get("passages", ())),
            abstained=told.get("abstained", False),
            notes=tuple(told.get("notes", ())),
            model=told.get("model"),
            place=told.get("place"),
            generated=told.get("generated", False),
            verdict=told.get("verdict", "no_answer"),
            confidence=told.get("confidence", 0.0),
            step=told.get("step", ""),
            trace=tuple(told.get("trace", ())),
            sources=Passages.of(told.get("sources", ())),
            sentences=tuple(_known(Sentence, s) for s in told.get("sentences", ())),
            prompt_tokens=told.get("timings", {}).get("prompt_tokens", 0),
            tokens=told.get("timings", {}).get("tokens", 0),
            cost=told.get("cost"),
            annotations=tuple(_known(Annotation, a) for a in told.get("annotations", ())),
            is_complete=has_every_shard(told),
        )

    def to_dict(self) -> dict[str, Any]:
        """All fields, as the dictionaries, lists and values that JSON has."""
        return dict(json.loads(self.to_json()))

    def to_json(self) -> str:
        """All fields, as a JSON object."""
        return json.dumps(asdict(self))

    def _is_small_talk(self) -> bool:
        """A model's reply that states nothing about the documents has no use for sources."""
        return self.generated and not (self.sentences or self.citations or self.abstained)

    def _warnings(self) -> list[str]:
        said = {"unverified": "(not verified)", "conflicting": "(the documents disagree)"}
        return [said[self.verdict]] if self.verdict in said else []

    def __str__(self) -> str:
        if self._is_small_talk():
            return self.text
        used = (c for c in self.citations if not c.uncited)
        cited = (f'[{c.number}] {c.place}\n    "{c.quote or ""}"' for c in used)
        lines = [self.text, *self._warnings(), *(["", *cited] if self.citations else [])]
        hits = [f"- {s.place}\n{textwrap.indent(s.quote or '', '    ')}" for s in self.sources]
        return "\n".join(lines + (["", "Sources:", *hits] if hits else []))

    __repr__ = __str__

    def _repr_html_(self) -> str:
        if self._is_small_talk():
            return "<p>" + html.escape(self.text).replace("\n", "<br>") + "</p>"
        shown = html.escape("\n".join([self.text, *self._warnings()])).replace("\n", "<br>")
        hits = "<p>Sources:</p>" + _quotes_html("ul", self.sources) if self.sources else ""
        return f"<p>{shown}</p>" + _quotes_html("ol", self.citations) + hits


@dataclass(frozen=True)
class CitationStatus:
    """What has become of a cited passage."""

    #: "stands", "changed" or "gone"; "unknown" if the citation has no digest.
    state: str
    #: The version that its document has now.
    version: int | None = None
    #: These tell where a passage that stands is now, as in :class:`Passage`.
    id: str | None = None
    begin: int | None = None
    end: int | None = None
    page: int | None = None
    line: int | None = None
    boxes: Sequence[Mapping[str, float]] = field(default=(), hash=False, repr=False)


@dataclass(frozen=True)
class CitationCheck:
    """Whether the citations of an earlier answer still stand."""

    #: A passage that the answer cites has changed or is gone.
    stale: bool
    #: The status of each citation, in their order.
    citations: Table[CitationStatus]

    @classmethod
    def of(cls, result: Mapping[str, Any]) -> CitationCheck:
        return cls(result["stale"], Table(_known(CitationStatus, c) for c in result["citations"]))


def _quotes_html(tag: str, passages: Passages) -> str:
    items = "".join(
        f"<li>{_place_html(p)}<br><small>{html.escape(p.quote or '')}</small></li>"
        for p in passages
    )
    return f"<{tag}>{items}</{tag}>" if items else ""


def _place_html(passage: Passage) -> str:
    shown = html.escape(passage.place)
    if not (passage.source or "").startswith(("http://", "https://", "file://")):
        return shown
    return f'<a href="{html.escape(passage.source or "")}">{shown}</a>'


@dataclass(frozen=True)
class Document:
    """A document that is stored."""

    id: str
    title: str = ""
    chunks: int = 0
    #: False while its parts are still being stored.
    whole: bool = True
    size: int | None = None
    #: When it was stored.
    stored: str | None = None
    source: str | None = None
    metadata: Mapping[str, Any] | None = None
    #: What was not read of its file.
    warnings: Sequence[str] = ()
    #: None: everybody may read it.
    readers: Sequence[str] | None = None
    #: The text that was stored, or the plain text of a file. None: it was not asked for.
    text: str | None = None
    #: Each change gives it a higher one.
    version: int = 1
    #: These three are texts of RFC 3339.
    created: str | None = None
    updated: str | None = None
    expires_at: str | None = None
    #: The mirrored set that it belongs to.
    set: str | None = None

    def __str__(self) -> str:
        return "\n    warning: ".join([f"{self.id}  {self.title}", *self.warnings])


class Documents(Table[Document]):
    """Documents of a collection."""

    #: The ``offset`` that lists those behind the limit. None: there are no more.
    next_offset: int | str | None = None

    @classmethod
    def of(cls, answer: Iterable[Mapping[str, Any]]) -> Documents:
        return cls(_known(Document, d) for d in answer)


@dataclass(frozen=True)
class Progress:
    """How far documents are stored."""

    #: Bytes of text that are stored, and an estimate of all.
    done: int
    total: int
    files_done: int
    files_total: int

    @property
    def fraction(self) -> float:
        """From 0 to 1."""
        return self.done / self.total if self.total else float(self.files_done == self.files_total)


@dataclass(frozen=True)
class Uploaded:
    """A document that ``upload`` has stored."""

    id: str
    chunks: int
    #: What was not read of its file.
    warnings: Sequence[str] = ()


@dataclass(frozen=True)
class Mirrored:
    """What ``mirror`` has made of the records, and of the set's other documents."""

    added: int
    replaced: int
    unchanged: int
    deleted: int
    #: Why files of a folder are not stored: their paths with the reasons.
    problems: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Ingested:
    """What became of the files."""

    stored: int
    chunks: int
    unchanged: int
    #: Without text.
    empty: int
    #: Found in a folder, and of a kind that is not read.
    left_out: int
    failed: int
    #: Stored, though their files are not there any more.
    gone: int
    removed: int
    #: Why files are not stored: their paths with the reasons.
    problems: Mapping[str, str] = field(default_factory=dict)
    #: What was not read of files that are stored: their paths with the warnings.
    warnings: Mapping[str, Sequence[str]] = field(default_factory=dict)
    #: What patterns have left out of the folders: a line for each ignore file's name or option.
    ignored: tuple[str, ...] = ()

    def __str__(self) -> str:
        more = ("empty", "left_out", "failed", "gone", "removed")
        told = [
            f"{getattr(self, name)} {name.replace('_', ' ')}"
            for name in more
            if getattr(self, name)
        ]
        said = [
            f"{self.stored} stored in {self.chunks} chunks",
            f"{self.unchanged} unchanged",
            *told,
        ]
        problems = [f"{p}: {why}" for p, why in self.problems.items()]
        warned = [f"{p}: warning: {w}" for p, texts in self.warnings.items() for w in texts]
        return "\n".join([", ".join(said), *problems, *warned, *self.ignored])


@dataclass(frozen=True)
class Snapshot:
    """A snapshot of collections."""

    name: str
    created: str = ""
    collections: Sequence[str] = ()
    bytes: int = 0
    #: False while it is being made, and when that has failed.
    whole: bool = True
    #: A server made it by itself.
    scheduled: bool = False
    #: ``complete``, ``partial``, ``damaged`` or ``unfinished``. Servers before 0.7.0 tell none.
    state: str = ""
    #: The collections that it could not save, each with ``name`` and ``reason``.
    missing: Sequence[Mapping[str, Any]] = ()
    #: The collections that cannot be restored from it.
    damaged: Sequence[str] = ()

    def __str__(self) -> str:
        state = self.state if self.whole else "unfinished"
        remark = "" if state in ("", "complete") else f"  ({state})"
        return f"{self.name}  {', '.join(self.collections)}{remark}"


class Snapshots(Table[Snapshot]):
    """Snapshots, the oldest first."""

    @classmethod
    def of(cls, answer: Iterable[Mapping[str, Any]]) -> Snapshots:
        return cls(_known(Snapshot, s) for s in answer)


# --- points -------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Point:
    """A point: an id with its payload and vector, if they were asked for."""

    id: PointId
    score: float = 0.0
    payload: Mapping[str, Any] | None = None
    vector: Sequence[float] | None = None

    def __str__(self) -> str:
        return f"{self.id}  {self.score:.3f}  {self.payload or ''}"


def _unpacked(vector: Any) -> Any:
    if type(vector) is bytes:
        return memoryview(vector).cast("f").tolist()
    if type(vector) is dict:
        return {name: _unpacked(inner) for name, inner in vector.items()}
    return vector


class _PackedVector:
    """A point of a result has the member ``_packed`` in the place of its vector, with dense vectors
    as the bytes of their floats. They become lists when ``vector`` is first read. Making these
    takes several times as long as reading the points, and ``Points.to_numpy`` does without."""

    def __get__(self, point: Point | None, _kind: object = None) -> Any:
        members = {} if point is None else vars(point)
        packed = members.get("_packed")  # Another thread may have been faster.
        vector = members.setdefault("vector", _unpacked(packed))
        members.pop("_packed", None)
        return vector


Point.vector = _PackedVector()  # type: ignore[assignment]


class Points(Table[Point]):
    """Points, the best first. In a data frame the payload's members are columns."""

    #: False if a search with ``partial=True`` lacks a shard: there may be better ones.
    is_complete: bool = True

    def rows(self, payload_prefix: str = "") -> list[dict[str, Any]]:
        """Each point as a dictionary.

        :param payload_prefix: goes before the names of the payload's members. Without one, a member
            called ``id`` or ``score`` takes that column, and the point's own is ``point.id`` or
            ``point.score``; one called ``vector`` yields to the vector, as ``payload.vector``.
        """
        rows, moved = self._rows(payload_prefix)
        if moved:
            warnings.warn(
                f"the payload has names of the point's own columns, so see {', '.join(moved)}; "
                'payload_prefix="payload." keeps them all apart',
                stacklevel=2,
            )
        return rows

    def _rows(self, prefix: str) -> tuple[list[dict[str, Any]], list[str]]:
        """Also returns the columns that had to move."""
        payloads = [{prefix + name: v for name, v in (p.payload or {}).items()} for p in self]
        taken = [name for name in ("id", "score") if any(name in payload for payload in payloads)]
        moved = dict.fromkeys(f"point.{name}" for name in taken)
        rows = []
        for p, payload in zip(self, payloads):
            row = {"id": p.id, "score": p.score, **payload}
            row.update({f"point.{name}": getattr(p, name) for name in taken})
            if p.vector is not None:
                if "vector" in payload:
                    row["payload.vector"], moved["payload.vector"] = payload["vector"], None
                row["vector"] = p.vector
            rows.append(row)
        return rows, list(moved)

    def to_pandas(self, payload_prefix: str = "") -> pandas.DataFrame:
        """A data frame of the :meth:`rows`. Needs pandas."""
        import pandas

        return pandas.DataFrame(self.rows(payload_prefix))

    def to_polars(self, payload_prefix: str = "") -> polars.DataFrame:
        """The same for polars."""
        import polars

        return polars.DataFrame(self.rows(payload_prefix))

    def to_numpy(self, using: str | None = None) -> NDArray[numpy.float32]:
        """The vectors as one array, a row for each point. Needs NumPy and ``with_vector=True``.

        :param using: the name of the vector, if points have several.
        """
        import numpy

        rows = []
        for point in self:
            vector = vars(point).get("_packed") or point.vector
            if isinstance(vector, dict):
                vector = vector.get(using or "")
            if type(vector) is not bytes:
                if vector is None or numpy.ndim(vector) != 1:
                    named = f" {using!r}" if using else " without a name"
                    raise InvalidRequest(
                        f"point {point.id} has no dense vector{named}; see with_vector and using"
                    )
                vector = numpy.asarray(vector, numpy.float32).tobytes()
            rows.append(vector)
        if len(set(map(len, rows))) > 1:
            raise InvalidRequest("the vectors differ in length")
        floats = numpy.frombuffer(bytearray().join(rows), numpy.float32)
        return floats.reshape(len(rows), -1 if rows else 0)

    def _repr_html_(self) -> str:
        return _table(self._rows("")[0]) if self else "nothing found"
