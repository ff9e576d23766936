#!/usr/bin/env python3
"""Makes the tables of schema.h from Qdrant's .proto files and dialect.py.

    make_schema.py PROTO_DIRECTORY OUTPUT.c

It reads as much of proto3 as those files use, and fails on anything else. It also fails if a call
has no operation, or if the dialect names what the files lack.
"""

from __future__ import annotations

import fnmatch
import json
import re
import sys
from collections import deque
from dataclasses import dataclass, field
from pathlib import Path

import dialect

SCALARS = ("bool", "int64", "uint32", "uint64", "float", "double", "string")
TIMESTAMP = "message google.protobuf.Timestamp { int64 seconds = 1; int64 nanos = 2; }"


@dataclass
class Field:
    name: str
    number: int
    type: str
    oneof: int = 0
    flags: set[str] = field(default_factory=set)
    key: str = ""
    partner: int = 0


@dataclass
class Schema:
    messages: dict[str, list[Field]] = field(default_factory=dict)
    enums: dict[str, dict[int, str]] = field(default_factory=dict)
    calls: dict[str, tuple[str, str]] = field(default_factory=dict)  # request and reply


class Parser:
    def __init__(self, text: str, schema: Schema) -> None:
        text = re.sub(r"//[^\n]*|/\*.*?\*/", "", text, flags=re.DOTALL)
        self.tokens: deque[str] = deque(re.findall(r'"[^"]*"|[\w.]+|\S', text))
        self.schema = schema

    def next(self) -> str:
        return self.tokens.popleft()

    def until(self, end: str) -> list[str]:
        """Takes the tokens before `end`, and drops that."""
        return list(iter(self.next, end))

    def name_of_block(self) -> str:
        (name,) = self.until("{")
        return name

    def read_file(self) -> None:
        while self.tokens:
            word = self.next()
            if word in ("syntax", "package", "import", "option"):
                self.until(";")
            elif word == "service":
                self.read_service(self.name_of_block())
            else:
                {"message": self.read_message, "enum": self.read_enum}[word](self.name_of_block())

    def read_service(self, service: str) -> None:
        while self.next() == "rpc":
            name, _, request, _, _, _, reply, _ = self.until("{")
            self.until("}")
            self.schema.calls[f"{service}/{name}"] = (request, reply)

    def read_enum(self, name: str) -> None:
        values = self.schema.enums[name] = {}
        while (word := self.next()) != "}":
            values[int(self.until(";")[1])] = word

    def read_message(self, name: str) -> None:
        self.schema.messages[name] = []
        oneofs = 0
        while (word := self.next()) != "}":
            if word in ("message", "enum"):
                read = self.read_message if word == "message" else self.read_enum
                read(f"{name}.{self.name_of_block()}")
            elif word == "oneof":
                self.name_of_block()
                oneofs += 1
                while (word := self.next()) != "}":
                    self.add_field(name, ["optional", word, *self.until(";")]).oneof = oneofs
            elif word == "reserved":
                self.until(";")
            else:
                self.add_field(name, [word, *self.until(";")])

    def add_field(self, message: str, words: list[str]) -> Field:
        *kind, name = words[:words.index("=")]
        added = Field(name, int(words[words.index("=") + 1]), kind[-1], key=name)
        if kind[:4] == ["map", "<", "string", ","]:
            added.type, added.flags = f"{message}.{name}", {"REPEATED", "MAP"}
            self.schema.messages[added.type] = [Field("key", 1, "string", key="key"),
                                                Field("value", 2, kind[4], key="value")]
        elif kind[:-1] in ([], ["optional"], ["repeated"]):
            added.flags = {label.upper() for label in kind[:-1]}
        else:
            raise ValueError(f"{message}: cannot read the field {' '.join(words)}")
        self.schema.messages[message].append(added)
        return added


def read_schema(directory: Path) -> Schema:
    schema = Schema()
    for text in [TIMESTAMP, *(p.read_text("utf-8") for p in sorted(directory.glob("*.proto")))]:
        Parser(text, schema).read_file()
    for message, line in dialect.RETIRED.items():
        Parser("", schema).add_field(message, line.split())
    for message, fields in schema.messages.items():
        scopes = message.split(".")
        for one in fields:
            inner_first = (".".join([*scopes[:n], one.type]) for n in range(len(scopes), -1, -1))
            one.type = next(name for name in inner_first
                            if name in (*SCALARS, *schema.messages, *schema.enums))
    return schema


def find_fields(schema: Schema, pattern: str) -> list[tuple[str, Field]]:
    message, name = pattern.rsplit(".", 1)
    found = [(owner, one) for owner in fnmatch.filter(schema.messages, message)
             for one in schema.messages[owner] if name in ("*", one.name)]
    if not found:
        raise ValueError(f"the dialect names {pattern}, which the .proto files lack")
    return found


def apply_dialect(schema: Schema) -> None:
    for pattern, key in dialect.KEYS.items():
        for _, one in find_fields(schema, pattern):
            one.key = key
    for flag, patterns in dialect.FLAGS.items():
        for pattern in patterns.split():
            for _, one in find_fields(schema, pattern):
                one.flags.add(flag)
    for pattern, partner in dialect.PARTNERS.items():
        for owner, one in find_fields(schema, pattern):
            one.partner = find_fields(schema, f"{owner}.{partner}")[0][1].number
    for call, (request, _) in schema.calls.items():
        for name in dialect.CALLS[call].split()[1:]:
            find_fields(schema, f"{request}.{name}")[0][1].flags.add("NAME")
        for one in schema.messages[request]:
            if one.name in dialect.ARGUMENTS:
                one.flags.add("ARGUMENT")
    for message in [*" ".join(dialect.FORMS.values()).split(), *dialect.TAGS, *dialect.LITERALS]:
        if message not in schema.messages:
            raise ValueError(f"the dialect names {message}, which the .proto files lack")


def word_of(enum: str, value: str) -> str | None:
    if f"{enum}.{value}" in dialect.WORDS or "Unknown" in value:
        return dialect.WORDS.get(f"{enum}.{value}")
    if enum in dialect.CAPITALISED:
        return value
    value = value.removeprefix(dialect.PREFIXES.get(enum, ""))
    return re.sub(r"(?<=[a-z])(?=[A-Z])", "_", value).lower()


def c_string(text: str | None) -> str:
    return "NULL" if text is None else json.dumps(text)


def c_field(schema: Schema, one: Field) -> str:
    flags = " | ".join(f"PROTO_{flag}" for flag in sorted(one.flags)) or "0"
    if one.type in schema.messages:
        kind = f"PROTO_MESSAGE, .message = &messages[{list(schema.messages).index(one.type)}]"
    elif one.type in schema.enums:
        kind = f"PROTO_ENUM, .words = &enums[{list(schema.enums).index(one.type)}]"
    else:
        kind = f"PROTO_{one.type.upper()}"
    return (f'{{ .name = "{one.name}", .key = {{ "{one.key}", {len(one.key)} }}, '
            f".number = {one.number}, .partner = {one.partner}, .oneof = {one.oneof}, "
            f".flags = {flags}, .type = {kind} }},")


def c_tables(schema: Schema) -> list[str]:
    forms = {name: form for form, names in dialect.FORMS.items() for name in names.split()}
    longest = max(map(len, schema.messages.values()))
    lines = ["/* Made by make_schema.py from the .proto files of Qdrant (Apache License 2.0). */",
             '#include "server/front/grpc/schema.h"',
             f'_Static_assert({longest} <= PROTO_FIELDS_MAX, "a message has too many fields");',
             f"static const struct proto_message messages[{len(schema.messages)}];",
             "static const struct proto_enum enums[] = {"]
    for name, values in schema.enums.items():
        words = ", ".join(c_string(word_of(name, values[n])) for n in range(len(values)))
        lines.append(f"{{ (const char *const[]){{ {words} }}, {len(values)} }},")
    lines += ["};", "static const struct proto_field fields[] = {"]
    lines += [c_field(schema, one) for fields in schema.messages.values() for one in fields]
    lines += ["};", "static const struct proto_message messages[] = {"]
    first = 0
    for name, fields in schema.messages.items():
        lines.append(f"{{ .fields = fields + {first}, .fields_len = {len(fields)}, "
                     f".form = PROTO_{forms.get(name, 'PLAIN')}, "
                     f".tag = {c_string(dialect.TAGS.get(name))}, "
                     f".literal = {c_string(dialect.LITERALS.get(name))} }}, /* {name} */")
        first += len(fields)
    lines += ["};", "const struct grpc_method grpc_methods[] = {"]
    for call, pair in schema.calls.items():
        request, reply = (f"&messages[{list(schema.messages).index(name)}]" for name in pair)
        operation = dialect.CALLS[call].split()[0]
        is_typed = json.dumps(call.removeprefix("Points/") in dialect.TYPED.split())
        lines.append(f'{{ "/qdrant.{call}", "{operation}", {request}, {reply}, {is_typed} }},')
    return [*lines, "};", f"const size_t grpc_methods_len = {len(schema.calls)};", ""]


def main() -> None:
    directory, output = sys.argv[1:]
    schema = read_schema(Path(directory))
    apply_dialect(schema)
    Path(output).write_text("\n".join(c_tables(schema)), "utf-8")


if __name__ == "__main__":
    main()
