#!/usr/bin/env python3
"""Writes docs/reference/api-reference.md from the OpenAPI document of a server that it starts.

    scripts/api_reference.py build/bin/shoald

tests/e2e/test_openapi.py fails until the page is current.
"""

from __future__ import annotations

import http.client
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]

PAGE = Path(__file__).resolve().parents[1] / "docs/reference/api-reference.md"
HEAD = """\
# API reference

<!-- scripts/api_reference.py makes this page from /openapi.json. Change the code, and run that. -->

This page lists every operation of the [HTTP API](http-api.md) with its schemas.
A server describes the same at `/openapi.json`. [Errors](http-api.md#errors) are not
listed here.

- *Right* is the [access](../access.md#tenants-and-their-keys) that a key needs. `read_collection`
  is `read` with `all_points`, and `index` is `manage` or a JWT with `rw`.
- *Reply* is the `result` inside an [Envelope](#envelope), unless it says "bare".
- A field that "has no effect" is accepted so that clients of other servers work. If it is a setting
  of a collection, it is also stored and shown.
"""
STREAMS = ("text/event-stream", "application/x-ndjson")


def table(head: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|" + "---|" * len(head), *lines[1:]])


def name_of(reference: Json) -> str:
    return str(reference["$ref"]).rpartition("/")[2]


def choices(schema: Json) -> list[Json]:
    return [*schema.get("anyOf", ()), *schema.get("oneOf", ())]


def bounds(schema: Json) -> str:
    least, most = schema.get("minimum"), schema.get("maximum")
    return (f" from {least}" if least is not None else "") + (f" to {most}" if most else "")


def kind_of(kind: str, schema: Json) -> str:
    """Words one of the values of "type"."""
    values = schema.get("additionalProperties")
    if 0 in (schema.get("maxItems"), schema.get("maxProperties")):
        return "`[]`" if kind == "array" else "`{}`"
    if kind == "array" and "items" in schema:
        return f"array of {grouped(schema['items'])}"
    if kind == "object" and isinstance(values, dict):
        return f"map of {grouped(values)}"
    if kind == "string" and "format" in schema:
        return str(schema["format"])
    return kind + (bounds(schema) if kind in ("integer", "number") else "")


def type_of(schema: Json) -> str:
    if "$ref" in schema:
        return f"[{name_of(schema)}](#{name_of(schema).lower()})"
    if "enum" in schema or "const" in schema:
        values = schema.get("enum", [schema.get("const")])
        return ", ".join(f"`{json.dumps(value)}`" for value in values)
    kinds = schema.get("type", [])
    words = [type_of(one) for one in choices(schema)] or [
        kind_of(kind, schema) for kind in ([kinds] if isinstance(kinds, str) else kinds)]
    return " or ".join(dict.fromkeys(words)) or "any"


def grouped(schema: Json) -> str:
    text = type_of(schema)
    return f"({text})" if " or " in text else text


def fields(schema: Json, path: str = "") -> Iterator[list[str]]:
    """Yields a row for each field, and for those of objects within that are no components."""
    for name, member in schema.get("properties", {}).items():
        place = f"{path}.{name}" if path else name
        required = ", required" if name in schema.get("required", ()) else ""
        yield [f"`{place}`", type_of(member) + required, member.get("description", "")]
        yield from fields(member, place)
    for one in choices(schema):
        yield from fields(one, path)
    if "items" in schema:
        yield from fields(schema["items"], f"{path}[]")
    if isinstance(schema.get("additionalProperties"), dict):
        yield from fields(schema["additionalProperties"], f"{path}.*")


def body_of(operation: Json) -> str:
    content = operation.get("requestBody", {}).get("content", {})
    return ", ".join(type_of(about["schema"]) if media == "application/json" else f"`{media}`"
                     for media, about in content.items())


def reply_of(operation: Json) -> str:
    words = []
    for media, about in operation["responses"].get("200", {}).get("content", {}).items():
        schema = about["schema"]
        if "allOf" in schema:
            beside = dict(schema["allOf"][1]["properties"])
            words.append(type_of(beside.pop("result")))
            words += [f"beside it `{name}`: {type_of(one)}" for name, one in beside.items()]
        elif media in STREAMS and schema.get("type") != "string":
            event = schema.get("properties", {}).get("data", {}).get("contentSchema", schema)
            words.append(f"or a stream of {grouped(event)}")
        else:
            words.append(f"bare {type_of(schema)}" if media == "application/json" else f"`{media}`")
    return "; ".join(words)


def operation_row(method: str, path: str, operation: Json) -> list[str]:
    does = " ".join(operation[key] for key in ("summary", "description") if key in operation)
    arguments = [f"`{name_of(one)}`" for one in operation["parameters"] if "$ref" in one]
    arguments += [f"`{one['name']}`" for one in operation["parameters"] if one.get("in") == "query"]
    return [f"`{method.upper()} {path}`<br>`{operation['operationId']}`", does,
            operation["x-right"], ", ".join(arguments), body_of(operation), reply_of(operation)]


def operations(document: Json) -> Iterator[str]:
    for tag in document["tags"]:
        rows = [operation_row(method, path, operation)
                for path, methods in document["paths"].items()
                for method, operation in methods.items() if tag["name"] in operation["tags"]]
        yield from (f"## {tag['name']}", tag["description"],
                    table(["request, name", "does", "right", "parameters", "body", "reply"], rows))


def parameters(document: Json) -> Iterator[str]:
    in_paths = {(one["name"], one["description"]): one
                for methods in document["paths"].values() for operation in methods.values()
                for one in operation["parameters"] if "$ref" not in one}.values()
    rows = [[f"`{one['name']}`", one["in"], type_of(one["schema"]), one["description"]]
            for one in (*in_paths, *document["components"]["parameters"].values())]
    yield from ("## Parameters", table(["name", "in", "type", "meaning"], rows))


def schemas(document: Json) -> Iterator[str]:
    yield "## Schemas"
    for name, schema in sorted(document["components"]["schemas"].items()):
        yield f"### {name}"
        if "description" in schema:
            yield schema["description"]
        if "properties" not in schema:
            yield f"Type: {type_of(schema)}."
        rows = list(fields(schema))
        if rows:
            yield table(["field", "type", "meaning"], rows)


def page_of(document: Json) -> str:
    parts = [*operations(document), *parameters(document), *schemas(document)]
    return HEAD + "\n" + "\n\n".join(parts) + "\n"


def document_of(shoald: str) -> Any:
    with tempfile.TemporaryDirectory() as data, subprocess.Popen(
            [shoald, "--data", data, "--roles", "gateway,node,catalog", "--log-level", "error",
             "--http", "127.0.0.1:0", "--nng", "tcp://127.0.0.1:0"],
            stdout=subprocess.PIPE, text=True) as server:
        try:
            ready = server.stdout.readline() if server.stdout else ""
            if not ready.startswith("shoald ready"):
                sys.exit(f"{shoald} did not start")
            connection = http.client.HTTPConnection(ready.partition(" http=")[2].split()[0])
            connection.request("GET", "/openapi.json")
            return json.load(connection.getresponse())
        finally:
            server.terminate()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    PAGE.write_text(page_of(document_of(sys.argv[1])))
