"""More of the table of test_bad_input.py: what is sent, and the status, the code and a part of the
sentence that come back."""


def rows(path, code_of, *cases, method="POST"):
    """Cases of one path: (body, status, text)."""
    return [(method, path, body, status, code_of[status], text) for body, status, text in cases]


WRONG = {400: "invalid_argument", 422: "validation_failed"}
MALFORMED = {400: "parse_failed"}

POINT = {"id": 7, "vector": [1, 1, 1, 1]}

BAD_REQUESTS = [
    *rows(
        "/points",
        MALFORMED,
        ({"points": [POINT], "update_mode": "insert"}, 400, "update_mode: must be upsert, insert"),
        ({"points": [POINT], "update_mode": ["upsert"]}, 400, "update_mode: must be a string"),
        ({"points": [POINT], "update_filter": []}, 400, "update_filter: "),
        ({"points": [POINT], "update_filter": {"x": []}}, 400, "update_filter: x: unknown key"),
        method="PUT",
    ),
    *rows(
        "/points",
        WRONG,
        ({"points": [POINT], "update_filter": {"must": {"key": "a"}}}, 422, "update_filter.must: "),
        ({"points": [{**POINT, "vector": [1]}], "update_mode": "update_only"}, 400, "expected dim"),
        method="PUT",
    ),
    *rows(
        "/points/vectors",
        MALFORMED,
        ({"points": [POINT], "update_filter": 7}, 400, "update_filter: "),
        method="PUT",
    ),
    *rows(
        "/points/scroll",
        WRONG,
        ({"order_by": "a"}, 400, "Wrong input: No range index for `order_by` key: `a`"),
        ({"order_by": "a", "offset": 1}, 400, "Wrong input: Cannot use an `offset` when using"),
        ({"order_by": "a", "limit": 0}, 422, "limit: value 0 invalid"),
    ),
    *rows(
        "/points/scroll",
        MALFORMED,
        ({"order_by": 1}, 400, "order_by: must be a path"),
        ({"order_by": "a."}, 400, "order_by: "),
        ({"order_by": {}}, 400, 'order_by: key "key" is missing'),
        ({"order_by": {"key": 3}}, 400, "order_by: key: must be a path"),
        ({"order_by": {"key": "a", "direction": "up"}}, 400, "direction: must be \"asc\" or"),
        ({"order_by": {"key": "a", "start_from": "soon"}}, 400, "start_from: must be a number"),
        ({"order_by": {"key": "a", "start_from": [1]}}, 400, "start_from: must be a number"),
    ),
    *rows(
        "/facet",
        WRONG,
        ({"key": "a"}, 400, "Wrong input: No appropriate index for faceting: `a`"),
        ({"key": "a", "limit": 0}, 422, "limit: value 0 invalid"),
    ),
    *rows(
        "/facet",
        MALFORMED,
        ({}, 400, 'key "key" is missing'),
        ({"key": ["a"]}, 400, "key: must be a path, not array"),
        ({"key": ""}, 400, "key: "),
        ({"key": "a", "exact": "yes"}, 400, "exact: must be true or false"),
        ({"key": "a", "filter": {"x": []}}, 400, "filter: "),
    ),
]
