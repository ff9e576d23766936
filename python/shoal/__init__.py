"""Shoal: a vector database that answers questions from your documents::

    import shoal

    db = shoal.open("./data")
    db.ingest("docs/")
    print(db.ask("When does the harbour open?"))

:func:`open` takes a directory or the address of a server. :func:`open_folder` asks files where they
lie. ``shoal.aio`` is the same for asyncio.
"""

from __future__ import annotations

from ._answers import AnswerStream
from ._evaluation import Change, Evaluation, Metric
from ._library import lib as _lib
from .database import Collection, Database, open
from .embedder import Embedder
from .errors import (
    AlreadyExists,
    Canceled,
    Denied,
    Error,
    InvalidRequest,
    NotFound,
    RateLimited,
    TimedOut,
    Unavailable,
    VersionMismatch,
)
from .folder import Folder, open_folder
from .results import (
    Annotation,
    Answer,
    CitationCheck,
    CitationStatus,
    Context,
    Document,
    Documents,
    Ingested,
    Mirrored,
    Line,
    Lines,
    Outline,
    Passage,
    Passages,
    Point,
    Points,
    Progress,
    Rows,
    Section,
    Sentence,
    Snapshot,
    Snapshots,
    Uploaded,
)

__version__: str = _lib.shoal_version().decode().split()[-1]

__all__ = [
    "AlreadyExists",
    "Annotation",
    "Answer",
    "AnswerStream",
    "Canceled",
    "Change",
    "CitationCheck",
    "CitationStatus",
    "Collection",
    "Context",
    "Database",
    "Denied",
    "Document",
    "Documents",
    "Embedder",
    "Error",
    "Evaluation",
    "Folder",
    "Ingested",
    "Metric",
    "Mirrored",
    "InvalidRequest",
    "NotFound",
    "Line",
    "Lines",
    "Outline",
    "Passage",
    "Passages",
    "Point",
    "Points",
    "Progress",
    "RateLimited",
    "Rows",
    "Section",
    "Sentence",
    "Snapshot",
    "Snapshots",
    "TimedOut",
    "Unavailable",
    "Uploaded",
    "VersionMismatch",
    "open",
    "open_folder",
]
