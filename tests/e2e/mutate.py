"""Valid JSON made odd: one to three places of a body are given another value, another key, the same
key twice, or nothing. A tree of Python's own cannot hold all of that, so an object is a list of its
members here, and what no encoder would write is Raw."""

import copy
import json

KINDS = ["replace", "replace", "replace", "drop", "repeat", "rename", "swap", "wrap", "empty"]
# What other JSON parsers have stumbled over, and numbers next to where types end.
SCALARS = [
    None, True, False, 0, -1, 1, 2, 3, 255, 256, 65535, 65536, 65537, 2**31 - 1, 2**31, 2**32 - 1,
    2**32, 2**53 + 1, 2**63 - 1, 2**63, 2**64 - 1, 2**64, -(2**31), -(2**63), -(2**63) - 1, 10**25,
    0.5, -0.0, 1e-45, 1e-320, 1e18, 1.1e18, 3.5e38, 1e308, -1e308, "", " ", "a", "n", "0", "-1",
    "null", "a.b", "a[]", "a[0].b", "a[", '"', "\\", "%00", "../..", "\0", "\x1f", "\x7f", "\ud800",
    "\ufeff", "\u202e", "\U0001f9ff", "e\u0301" * 50, "x" * 300, "y" * 70_000, str(2**64),
    "550e8400-e29b-41d4-a716-446655440000", "2024-02-30", "9999-12-31T23:59:59.999999999Z",
]
BYTES_MAX = 8 << 20  # what was made long three times is refused for its length alone


class Raw(str):
    """Text that goes out as it is."""


RAW = [Raw(t) for t in ("1e999", "-1e999", "NaN", "01", "1.", "+1", "'a'", '"\\ud800"', '"\\u0000"',
                        "[1,]", "{,}", "1" * 400, "0." + "0" * 400 + "1", "[" * 600 + "]" * 600)]


class Members(list):
    """An object: its (key, value) pairs, in order, keys perhaps twice."""


def tree(value):
    if isinstance(value, dict):
        return Members((k, tree(v)) for k, v in value.items())
    return [tree(v) for v in value] if isinstance(value, list) else value


def text(value):
    if isinstance(value, Raw):
        return value
    if type(value) is int:  # There may be millions, and the encoder takes ten times as long.
        return str(value)
    if isinstance(value, Members):
        return "{" + ",".join(f"{json.dumps(k)}:{text(v)}" for k, v in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(text, value)) + "]"
    # Half of the strings as they are, where UTF-8 can hold them.
    plain = isinstance(value, str) and len(value) % 2 == 0 and "\ud800" not in value
    return json.dumps(value, ensure_ascii=not plain)


def items(value):
    """Places of a tree: (the list that holds it, its number there)."""
    found = []
    for i, child in enumerate(value if isinstance(value, list) else []):
        found.append((value, i))
        found += items(child[1] if isinstance(value, Members) else child)
    return found


def strange(r, whole):
    """Another value: a scalar, something that is no JSON, or a part of the same body."""
    chance = r.random()
    if chance < 0.65:
        return r.choice(SCALARS)
    if chance < 0.7:
        return r.choice(RAW)
    if chance < 0.8:
        return r.choice([[], Members(), [[]], [Members()], Members([("", None)]), [1] * 70_000])
    if chance < 0.85:
        return [r.choice(SCALARS)] * r.choice([2, 100])
    holder, i = r.choice(items(whole) or [([None], 0)])
    return copy.deepcopy(holder[i][1] if isinstance(holder, Members) else holder[i])


def change(r, whole, holder, i):
    how = r.choice(KINDS)
    in_object = isinstance(holder, Members)
    key, value = holder[i] if in_object else (None, holder[i])
    if how == "drop":
        del holder[i]
        return
    if how == "repeat":
        again = (key, strange(r, whole)) if in_object else value
        holder[i:i] = [again] * r.choice([1, 1, 1, 70])
        return
    if how == "rename" and in_object:
        key = r.choice(["", key.upper(), key + "\0", "x" * 1000, r.choice(holder)[0]])
    elif how == "swap":
        j = r.randrange(len(holder))
        holder[i], holder[j] = holder[j], holder[i]
        return
    elif how == "wrap":
        value = r.choice([[value], [value] * 3, Members([("a", value)])])
    elif how == "empty" and isinstance(value, list):
        value = type(value)()
    else:
        value = strange(r, whole)
    holder[i] = (key, value) if in_object else value


def unchanged(body):
    return body if isinstance(body, str) else text(tree(body))


def mutated(r, body):
    """The text of a body that was valid: JSON, or text that loses or repeats a piece."""
    if isinstance(body, str):
        at, n = r.randrange(len(body)), r.randrange(20)
        return body[:at] + r.choice(["", 2 * body[at:at + n]]) + body[at + n:]
    whole = [tree(body)]
    for _ in range(r.choice([0, 1, 1, 1, 2, 3])):
        places = items(whole)
        change(r, whole, *r.choice(places if len(places) < 2 or r.random() < 0.02 else places[1:]))
        if not whole:
            return ""
    made = text(whole[0])
    return made if len(made) < BYTES_MAX else unchanged(body)
