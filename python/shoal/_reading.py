"""The methods that read a collection's documents by their structure, and its tables by SQL."""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import quote

from ._arrays import to_document_id
from ._lines import LineSearch
from .results import Line, Outline, Passage, Rows, Section

PAGE_BYTES = 256 << 10
PAGE_ENTRIES = 10_000

#: A document's id, or a place in one that another method has given.
Place = str | Passage | Section | Line


def _body(place: Place, asked: Mapping[str, Any]) -> dict[str, Any]:
    """What was asked for by name counts before the range of the place."""
    body = {key: value for key, value in asked.items() if value is not None}
    if not isinstance(place, (Passage, Section, Line)):
        return {"document": to_document_id(place), **body}
    if not body.keys() & {"section", "page", "last_page", "line", "last_line"}:
        keys = ("page", "line") if isinstance(place, Line) else ("begin", "end")
        body.update({key: getattr(place, key) for key in keys if getattr(place, key)})
    return {"document": place.document, "tenant": place.tenant, **body}


class DocumentReading(LineSearch):
    """These methods are those of a collection."""

    def _pages(self, route: str, body: dict[str, Any]) -> Iterator[Mapping[str, Any]]:
        tenant = body.pop("tenant", None)
        route += "" if tenant is None else f"?tenant={quote(tenant, safe='')}"
        while True:
            page = self._call("POST", route, body)
            for warning in page.get("warnings", ()):
                warnings.warn(warning, stacklevel=3)
            yield page
            body["offset"] = page.get("next_offset")
            if body["offset"] is None:
                return

    def outline(self, /, document: str, **scope: Any) -> Outline:
        """Lists a document's headings, definitions of code and tables.

        :param scope: ``filter``, ``shard_key`` and ``tenant``, here and in the next methods.
        """
        body = _body(document, {"limit": PAGE_ENTRIES, **scope})
        whose = {"document": body["document"], "tenant": body.get("tenant")}
        pages = self._pages("/outline", body)
        return Outline.of({**entry, **whose} for page in pages for entry in page["entries"])

    def read(self, /, place: Place, *, format: str = "markdown", **part: Any) -> str:
        """Gives a document, or a place that ``search``, ``grep`` or ``outline`` has found.

        :param format: "markdown" or "text".
        :param part: ``section``, ``page``, ``last_page``, ``line`` and ``last_line`` choose a part
            of the document. ``expand="block"`` or ``"section"`` gives what stands around it, too.
        """
        body = _body(place, {"max_bytes": PAGE_BYTES, **part, "format": format})
        pages = self._pages("/read", body)
        return ("\n" if format == "markdown" else "").join(page["text"] for page in pages)

    def blocks(self, /, place: Place, **part: Any) -> list[dict[str, Any]]:
        """Gives what :meth:`read` does, as the blocks of the HTTP API."""
        found: list[dict[str, Any]] = []
        body = _body(place, {"max_bytes": PAGE_BYTES, **part, "format": "blocks"})
        for page in self._pages("/read", body):
            for block in page["blocks"]:
                if "parent" in block:
                    block["parent"] += len(found)
            found += page["blocks"]
        return found

    def tables(self, /, **scope: Any) -> list[dict[str, Any]]:
        """Lists the tables of the documents, with their columns, types and examples."""
        return [table for page in self._pages("/tables", scope) for table in page["tables"]]

    def sql(self, /, query: str, *, limit: int = 100, **scope: Any) -> Rows:
        """Runs one ``SELECT`` over those tables. It warns if there are over ``limit`` rows."""
        found = next(self._pages("/sql", {"query": query, "limit": limit, **scope}))
        if found["truncated"]:
            warnings.warn(f"only the first {len(found['rows'])} rows are given", stacklevel=2)
        return Rows(found["columns"], found["rows"], found["truncated"])
