"""Holds values to the JSON Schemas of GET /v1/operations.

It is stricter than the standard in two ways. An object may have no member that its schema lacks,
and a keyword that is not checked here is refused.
"""

import json

KINDS = {"object": dict, "array": list, "string": str, "boolean": bool, "null": type(None),
         "integer": int, "number": (int, float)}
KEYWORDS = {"type", "properties", "required", "items", "enum", "const", "anyOf", "oneOf", "minimum",
            "maximum", "format", "description", "additionalProperties", "maxItems",
            "maxProperties"}


def is_of(kind, value):
    return isinstance(value, KINDS[kind]) and (kind == "boolean" or not isinstance(value, bool))


def object_faults(schema, value, at):
    found = [f"{at}.{name} is missing" for name in schema.get("required", ()) if name not in value]
    others = schema.get("additionalProperties", False if "properties" in schema else {})
    for name, member in value.items():
        own = schema.get("properties", {}).get(name, {} if others is True else others)
        found += [f"{at}.{name} is not described"] if own is False else faults(own, member,
                                                                               f"{at}.{name}")
    return found


def faults(schema, value, at="$"):
    """Returns a sentence for each way in which the value does not fit."""
    assert schema.keys() <= KEYWORDS, schema
    kinds = schema.get("type", list(KINDS))
    if not any(is_of(kind, value) for kind in ([kinds] if isinstance(kinds, str) else kinds)):
        return [f"{at} is not of the type {kinds}: {value!r}"]
    if value not in schema.get("enum", [schema.get("const", value)]):
        return [f"{at} is none of its words: {value!r}"]
    for keyword in schema.keys() & {"anyOf", "oneOf"}:
        each = [faults(one, value, at) for one in schema[keyword]]
        if [] not in each or (keyword == "oneOf" and each.count([]) > 1):
            return [f"{at} does not fit {keyword}: {each}"]
    most = schema.get("maxProperties" if isinstance(value, dict) else "maxItems")
    if isinstance(value, (dict, list)) and most is not None and len(value) > most:
        return [f"{at} is too long: {value!r}"]
    if isinstance(value, dict):
        return object_faults(schema, value, at)
    if isinstance(value, list):
        return [fault for i, item in enumerate(value)
                for fault in faults(schema.get("items", {}), item, f"{at}[{i}]")]
    if is_of("number", value) and not schema.get("minimum", value) <= value <= schema.get("maximum",
                                                                                         value):
        return [f"{at} is out of its range: {value}"]
    return []


def reply_faults(operation, reply):
    """The reply is what came over HTTP: an object, or the text of a stream of events."""
    if isinstance(reply, str):
        lines = [line.removeprefix("data: ") for line in reply.split("\n")]
        events = [json.loads(line) for line in lines if line.startswith("{")]
        return [fault for event in events for fault in faults(operation["event"], event)]
    if "result" not in reply or "jsonrpc" in reply:  # Model servers and MCP have no envelope.
        return faults(operation["reply"], reply)
    beside = {name: value for name, value in reply.items()
              if name not in ("result", "status", "time", "coverage", "warning")}
    return faults(operation["reply"], reply["result"]) + faults(
        operation.get("beside_result", {"properties": {}}), beside)
