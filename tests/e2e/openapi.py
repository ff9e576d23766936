"""Holds requests and replies to a server's /openapi.json, as strictly as schemas.py does."""

import json
import re

from schemas import faults

JSON = "application/json"
# The server accepts these, but a schema cannot say "this key or its other name is required".
OTHER_NAMES = {"top": "limit"}


def link(document, value):
    """Returns the value with each reference replaced by its target, which may make cycles."""
    if isinstance(value, list):
        return [link(document, item) for item in value]
    if not isinstance(value, dict):
        return value
    if "$ref" in value:
        _, components, kind, name = value["$ref"].split("/")
        return document[components][kind][name]
    value.update({key: link(document, member) for key, member in value.items()})
    return value


def whole(schema):
    """Joins the parts of a reply in an envelope, so that a member that none has is a fault."""
    parts = schema.get("allOf")
    return schema if parts is None else {
        "type": "object",
        "properties": {name: one for part in parts for name, one in part["properties"].items()},
        "required": [name for part in parts for name in part["required"]]}


def as_described(body):
    """A null counts as not given."""
    if not isinstance(body, dict):
        return body
    return {OTHER_NAMES.get(key, key): value for key, value in body.items() if value is not None}


def shape(name):
    """Leaves out the names in a path's braces, which /v1/operations has shorter."""
    return re.sub(r"\{\w+\}", "{}", name)


class OpenApi:
    """Operations are named by method and path: "GET /collections/{c}"."""

    def __init__(self, server, **more):
        document = server.ok("GET", "/openapi.json", **more)
        self.document = link(document, document)
        self.operations = {shape(f"{method.upper()} {path}"): operation
                           for path, methods in self.document["paths"].items()
                           for method, operation in methods.items()}

    def request_faults(self, name, body):
        content = self.operations[shape(name)].get("requestBody", {}).get("content", {})
        if JSON not in content:
            return [f"{name} takes no JSON"]
        return faults(content[JSON]["schema"], as_described(body))

    def reply_faults(self, name, status, fields, reply):
        """`fields` and `reply` are what Shoald.call gives."""
        media = fields.get("Content-Type", "").partition(";")[0]
        response = self.operations[shape(name)]["responses"].get(str(status), {})
        content = response.get("content", {})
        if "*/*" in content or (response and not content and not media and reply == ""):
            return []
        if media not in content:
            return [f"{name} has no reply {status} of the type {media}"]
        schema = content[media]["schema"]
        if media == JSON:
            return faults(whole(schema), reply)
        if media not in ("text/event-stream", "application/x-ndjson"):
            return []
        schema = schema.get("properties", {}).get("data", {}).get("contentSchema", schema)
        lines = reply.split("\n") if isinstance(reply, str) else [json.dumps(reply)]
        events = [line.removeprefix("data: ") for line in lines]
        return [fault for event in events if event.startswith("{")
                for fault in faults(schema, json.loads(event))]
