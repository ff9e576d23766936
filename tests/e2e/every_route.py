"""A valid request or more for every route of the server, to be made odd (test_mutated_requests.py).
They ask a collection that has something of everything: reads about the points up to 8, so that what
writes do to the others does not spoil them.

An operation with a schema needs no entry here: `requests_of` makes its request from what
GET /v1/operations shows. The tables hold the requests that a schema cannot yield."""

import re

COLLECTION = {
    "vectors": {
        "": {"size": 3, "distance": "Cosine"},
        "m": {"size": 2, "distance": "Dot", "multivector_config": {"comparator": "max_sim"}},
        "b": {"size": 2, "distance": "Euclid", "datatype": "uint8"},
    },
    "sparse_vectors": {"s": {"modifier": "idf"}},
    "shard_number": 2,
}
FIELDS = {
    "k": {"type": "keyword", "is_tenant": True}, "i": "integer", "f": "float", "b": "bool",
    "g": "geo", "d": "datetime", "u": "uuid",
    "t": {"type": "text", "phrase_matching": True, "scoring": {"type": "bm25"}},
}


def vectors(i):
    return {"": [i, 1, 2], "m": [[i, 1], [2, i]], "b": [i, 2 * i],
            "s": {"indices": [i, i + 1, 77], "values": [1, 0.5, i + 1]}}


def payload(i):
    return {"k": f"k{i % 3}", "i": i, "f": i / 4, "b": i % 2 == 0, "g": {"lon": i, "lat": -i},
            "d": f"2024-03-{i + 1:02}T10:00:00Z", "u": f"550e8400-e29b-41d4-a716-44665544{i:04}",
            "t": f"the quick fox {i} and dogs", "o": {"a": [i, {"b": i}]}, "n": None, "l": []}


POINTS = [{"id": i, "vector": vectors(i), "payload": payload(i)} for i in range(1, 16)]
POINT = {"id": 10, "vector": vectors(9), "payload": payload(9)}

FILTER = {
    "must": [
        {"key": "k", "match": {"any": ["k0", "k1"]}},
        {"key": "i", "range": {"gte": 1, "lt": 12.5}},
        {"key": "d", "range": {"gte": "2024-03-01", "lt": "2025-01-01T00:00:00Z"}},
        {"should": [{"key": "t", "match": {"text": "quick dogs"}},
                    {"key": "t", "match": {"phrase": "quick fox"}},
                    {"key": "t", "match": {"text_any": "cat fox"}}]},
    ],
    "must_not": [{"key": "u", "match": {"value": "550e8400-e29b-41d4-a716-446655440000"}},
                 {"is_null": {"key": "f"}}, {"is_empty": {"key": "g"}}, {"has_id": [14, 99]}],
    "should": [{"key": "g", "geo_radius": {"center": {"lon": 3, "lat": -3}, "radius": 1e6}},
               {"key": "g", "geo_bounding_box": {"top_left": {"lon": 0, "lat": 20},
                                                 "bottom_right": {"lon": 20, "lat": -20}}},
               {"key": "g", "geo_polygon": {"exterior": {"points": [
                   {"lon": 0, "lat": 0}, {"lon": 9, "lat": 0}, {"lon": 9, "lat": -9},
                   {"lon": 0, "lat": 0}]}, "interiors": []}},
               {"key": "o.a", "values_count": {"gte": 1}},
               {"nested": {"key": "o.a",
                           "filter": {"must": [{"key": "b", "match": {"value": 3}}]}}},
               {"has_vector": "s"}, {"slice": {"total": 2, "index": 0}}],
    "min_should": {"conditions": [{"key": "b", "match": {"value": True}},
                                  {"key": "i", "match": {"except": [1, 2]}}], "min_count": 1},
}
FEW = {"must": [{"should": FILTER}, {"has_id": [13, 14]}]}
WHAT = {"with_payload": {"include": ["k", "o.a[].b"]}, "with_vector": ["", "s"]}
PARAMS = {"hnsw_ef": 64, "nprobe": 8, "exact": False, "indexed_only": False,
          "quantization": {"ignore": False, "rescore": True, "oversampling": 2.0}}
SPARSE = {"indices": [3, 77], "values": [1, 2]}
FORMULA = {"formula": {"sum": [
    "$score", {"mult": [0.5, {"key": "k", "match": {"value": "k1"}}]},
    {"div": {"left": "i", "right": 2, "by_zero_default": 1}}, {"neg": {"abs": "f"}},
    {"pow": {"base": 2, "exponent": 0.5}}, {"sqrt": 4}, {"exp": 1}, {"ln": 3}, {"log10": 5},
    {"geo_distance": {"origin": {"lon": 1, "lat": 1}, "to": "g"}},
    {"exp_decay": {"x": {"datetime_key": "d"}, "target": {"datetime": "2024-03-05T00:00:00Z"},
                   "scale": 86400, "midpoint": 0.5}},
    {"gauss_decay": {"x": "i", "target": 3, "scale": 2}}, {"lin_decay": {"x": "i"}}]},
    "defaults": {"i": 1, "f": 0, "d": "2024-03-05T00:00:00Z", "g": {"lon": 1, "lat": 1}}}
QUERIES = [
    {"query": [1, 2, 3], "filter": FILTER, "params": PARAMS, "limit": 5, "offset": 1,
     "score_threshold": 0.1, **WHAT},
    {"query": 3, "using": "m", "limit": 3}, {"query": [[1, 2], [3, 4]], "using": "m"},
    {"query": SPARSE, "using": "s"}, {"query": {"nearest": [5, 6]}, "using": "b"},
    {"query": {"nearest": [1, 2, 3], "mmr": {"diversity": 0.5, "candidates_limit": 9}}, "limit": 4},
    {"query": {"recommend": {"positive": [1, [1, 2, 3]], "negative": [2],
                             "strategy": "best_score"}}},
    {"query": {"recommend": {"positive": [SPARSE], "negative": [4], "strategy": "sum_scores"}},
     "using": "s"},
    {"query": {"discover": {"target": 1, "context": [{"positive": 2, "negative": [3, 2, 1]}]}}},
    {"query": {"context": [{"positive": 2, "negative": 3}]}},
    {"query": {"order_by": {"key": "i", "direction": "desc", "start_from": 9}}, "limit": 4},
    {"query": {"sample": "random"}, "limit": 4, "filter": {"must": []}},
    {"prefetch": [{"query": [1, 2, 3], "limit": 9, "filter": FILTER},
                  {"query": SPARSE, "using": "s", "limit": 9},
                  {"prefetch": {"query": 1, "using": "b"}, "query": [[1, 1]], "using": "m"}],
     "query": {"rrf": {"k": 3, "weights": [1, 2, 0.5]}}, "limit": 5},
    {"prefetch": [{"query": [1, 2, 3]}, {"query": 4}], "query": {"fusion": "dbsf"}},
    {"prefetch": {"query": [1, 2, 3], "limit": 9}, "query": FORMULA},
    {"query": {"text": "quick dogs"}, "using": "t"},
    {"query": {"relevance_feedback": {
        "target": [1, 2, 3], "feedback": [{"example": 1, "score": 0.9}, {"example": 2, "score": 0}],
        "strategy": {"naive": {"a": 0.1, "b": 0.2, "c": 0.3}}}}},
    {"query": {"text": "quick dogs", "model": "qdrant/bm25", "options": {"language": "english"}},
     "using": "s"},
    {"query": 2, "lookup_from": {"collection": "victim", "vector": "b"}, "using": "b"},
]
GROUPS = {"group_by": "k", "group_size": 2, "limit": 3,
          "with_lookup": {"collection": "victim", "with_payload": ["i"], "with_vectors": False}}
RECOMMEND = {"positive": [1, [1, 2, 3]], "negative": [2], "strategy": "average_vector", "limit": 3,
             "filter": FILTER, **WHAT}
DISCOVER = {"target": [1, 2, 3], "context": [{"positive": 1, "negative": 2}], "limit": 3}
UPDATES = [
    {"upsert": {"points": [POINT]}}, {"delete": {"points": [9]}},
    {"set_payload": {"payload": {"x": 1}, "points": [10], "key": "o"}},
    {"overwrite_payload": {"payload": {"x": 1}, "filter": FEW}},
    {"delete_payload": {"keys": ["o.a"], "points": [11]}}, {"clear_payload": {"points": [12]}},
    {"update_vectors": {"points": [{"id": 13, "vector": {"b": [1, 2]}}]}},
    {"delete_vectors": {"points": [14], "vector": ["m"]}},
]
CREATE = {
    **COLLECTION, "replication_factor": 1, "write_consistency_factor": 1, "on_disk_payload": True,
    "hnsw_config": {"m": 8, "ef_construct": 40, "full_scan_threshold": 100, "payload_m": 8},
    "optimizers_config": {"deleted_threshold": 0.3, "indexing_threshold": 1000},
    "wal_config": {"wal_capacity_mb": 32, "wal_segments_ahead": 0},
    "quantization_config": {"scalar": {"type": "int8", "quantile": 0.99, "always_ram": True}},
    "strict_mode_config": {"enabled": True, "max_query_limit": 100, "read_rate_limit": 1000,
                           "sparse_config": {"s": {"max_length": 9}}},
    "metadata": {"a": 1}, "shoal": {"index": "auto", "ef": 64, "recall_target": 0.9},
}
PATCH = {
    "vectors": {"": {"hnsw_config": {"m": 4}, "on_disk": True},
                "m": {"distance": "Euclid", "datatype": "float16"}},
    "hnsw_config": {"ef_construct": 9},
    "optimizers_config": {"indexing_threshold": 10}, "params": {"read_fan_out_factor": 1},
    "quantization_config": {"binary": {"always_ram": True}}, "metadata": {"b": None},
    "sparse_vectors": {"s": {"index": {"full_scan_threshold": 9}}},
    "strict_mode_config": {"enabled": False, "max_query_limit": 9},
}
MANY = {"documents": [{"id": "a", "text": "One sentence. And another.", "title": "A", "hash": "h",
                       "type": "text/plain", "metadata": {"a": 1}},
                      {"id": "b", "text": "# Head\n\nWords under it.", "type": "text/markdown"}]}
CHAT = {"messages": [{"role": "system", "content": "Be brief."},
                     {"role": "user", "content": [{"type": "text", "text": "Name a colour."}]}],
        "max_tokens": 2, "temperature": 0.5, "top_p": 0.9, "seed": 1, "stop": ["."], "n": 1,
        "stream": False, "response_format": {"type": "text"}, "user": "u"}

FORM = ('--line\r\nContent-Disposition: form-data; name="snapshot"; filename="s"\r\n'
        "Content-Type: application/octet-stream\r\n\r\n$FILE\r\n--line--\r\n")
PDF = ("%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n"
       "2 0 obj <</Type/Pages/Count 1/Kids[3 0 R]>> endobj\n"
       "3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 400 20]/Contents 4 0 R/Resources<</Font"
       "<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj\n"
       "4 0 obj <</Length 37>> stream\nBT /F 9 Tf 9 9 Td (One page.) Tj ET\nendstream endobj\n"
       "trailer <</Root 1 0 R>>\n")

C = "/collections/victim"
SHARD = "/collections/single/shards/0"
# By method and path as in GET /v1/operations: the target, and bodies (None: without one;
# text: a form). $NAME is a snapshot of the collection, in $FOLDER; $FILE is its bytes; $SINGLE and
# $ITS_FILE are the same of a collection of one shard; $WHOLE is one of all;
# $BACKUP is a backup; $KEY a key of the tenant "ada"; $LOAN
# what is open at the limiter.
REQUESTS = {
    "GET /": ("/", None), "GET /healthz": ("/healthz", None), "GET /livez": ("/livez", None),
    "GET /readyz": ("/readyz", None), "GET /metrics": ("/metrics", None),
    "GET /dashboard": ("/dashboard", None), "GET /dashboard/{name}": ("/dashboard/main.js", None),
    "GET /telemetry": ("/telemetry?details_level=3", None),
    "POST /v1/cluster": ("/v1/cluster?timeout=9", {"rebalance": {}, "dry_run": True},
                         {"cancel": {}}),
    "POST /mcp": ("/mcp?write=true", *[
        {"jsonrpc": "2.0", "id": 1, "method": method, "params": params} for method, params in [
            ("initialize", {"protocolVersion": "2025-11-25", "capabilities": {}}),
            ("tools/list", {}), ("tools/call", {"name": "list_collections"}),
            ("tools/call", {"name": "list_documents", "arguments": {
                "collection": "victim", "limit": 5, "filter": FEW}})]]),
    "GET /collections": ("/collections?timeout=9", None),
    "GET /collections/{c}": (C, None), "GET /collections/{c}/exists": (f"{C}/exists", None),
    "PUT /collections/{c}": ("/collections/made?timeout=9", CREATE),
    "DELETE /collections/{c}": ("/collections/made?timeout=9", None),
    "PATCH /collections/{c}": (f"{C}?timeout=9", PATCH),
    "PUT /collections/{c}/index": (f"{C}/index?wait=true", *[
        {"field_name": f"o.{name}", "field_schema": schema} for name, schema in FIELDS.items()]),
    "DELETE /collections/{c}/index/{field}": (f"{C}/index/o.k?wait=true", None),
    "PUT /collections/{c}/vectors/{name}": (
        f"{C}/vectors/new?wait=true", {"dense": {"size": 2, "distance": "Dot"}}),
    "DELETE /collections/{c}/vectors/{name}": (f"{C}/vectors/new?wait=true", None),
    "GET /aliases": ("/aliases", None), "GET /collections/{c}/aliases": (f"{C}/aliases", None),
    "POST /collections/aliases": ("/collections/aliases?timeout=9", {"actions": [
        {"create_alias": {"collection_name": "victim", "alias_name": "one"}},
        {"rename_alias": {"old_alias_name": "one", "new_alias_name": "two"}},
        {"delete_alias": {"alias_name": "two"}}]}),

    "PUT /collections/{c}/points": (
        f"{C}/points?wait=true&ordering=strong&timeout=9",
        {"points": [POINT, {"id": "550e8400e29b41d4a716446655440000", "vector": {}}],
         "update_mode": "upsert", "update_filter": FILTER},
        {"batch": {"ids": [11, 12],
                   "vectors": {"": [[1, 2, 3], [3, 4, 5]], "m": [[[1, 2]], [[1, 1]]]},
                   "payloads": [{"a": 1}, None]}},
        {"points": [{"id": 13, "vector": {"s": {"text": "a fox", "model": "qdrant/bm25"}}}]}),
    "POST /collections/{c}/points/delete": (f"{C}/points/delete?wait=true", {"points": [9, 99]},
                                            {"filter": FEW}),
    "POST /collections/{c}/points/payload": (
        f"{C}/points/payload?wait=true", {"payload": {"a": [1, {"b": None}]}, "points": [10, 11]},
        {"payload": {"i": None}, "filter": FEW, "key": "o.a[0]"}),
    "PUT /collections/{c}/points/payload": (f"{C}/points/payload?wait=true",
                                            {"payload": payload(3), "points": [10, 11]}),
    "POST /collections/{c}/points/payload/delete": (
        f"{C}/points/payload/delete?wait=true", {"keys": ["k", "o.a[].b"], "points": [12]}),
    "POST /collections/{c}/points/payload/clear": (
        f"{C}/points/payload/clear?wait=true", {"points": [11]}, {"filter": FEW}),
    "POST /collections/{c}/points/batch": (f"{C}/points/batch?wait=true", {"operations": UPDATES}),
    "PUT /collections/{c}/points/vectors": (f"{C}/points/vectors?wait=true",
                                            {"points": [{"id": 15, "vector": vectors(3)}]}),
    "POST /collections/{c}/points/vectors/delete": (f"{C}/points/vectors/delete?wait=true",
                                                    {"points": [15], "vector": ["", "s"]}),
    "POST /collections/{c}/points": (f"{C}/points?consistency=majority",
                                     {"ids": [1, 99, 2, 1], **WHAT}),
    "GET /collections/{c}/points/{id}": (f"{C}/points/3", None),
    "POST /collections/{c}/points/scroll": (
        f"{C}/points/scroll", {"filter": FILTER, "limit": 5, "offset": 2, **WHAT},
        {"order_by": {"key": "d", "direction": "desc", "start_from": "2024-03-09"}, "limit": 5}),
    "POST /collections/{c}/points/count": (f"{C}/points/count", {"filter": FILTER, "exact": True}),

    "POST /collections/{c}/points/query": (f"{C}/points/query?trace=true", *QUERIES),
    "POST /collections/{c}/points/query/batch": (f"{C}/points/query/batch", {"searches": QUERIES}),
    "POST /collections/{c}/points/search": (
        f"{C}/points/search", {"vector": [1, 2, 3], "top": 3, "filter": FILTER, **WHAT},
        {"vector": {"name": "s", "vector": SPARSE}, "limit": 3, "score_threshold": 0.0}),
    "POST /collections/{c}/points/search/batch": (
        f"{C}/points/search/batch", {"searches": [{"vector": [1, 2, 3], "limit": 3}] * 3}),
    "POST /collections/{c}/points/query/groups": (
        f"{C}/points/query/groups", {"query": [1, 2, 3], "filter": FILTER, **GROUPS},
        {"query": SPARSE, "using": "s", "group_by": "i"}),
    "POST /collections/{c}/points/search/groups": (f"{C}/points/search/groups",
                                                   {"vector": [1, 2, 3], **GROUPS}),
    "POST /collections/{c}/points/search/matrix/pairs": (
        f"{C}/points/search/matrix/pairs",
        {"sample": 5, "limit": 2, "filter": FILTER, "using": ""}),
    "POST /collections/{c}/points/search/matrix/offsets": (
        f"{C}/points/search/matrix/offsets", {"sample": 5, "limit": 2, "using": "b"}),
    "POST /collections/{c}/points/recommend": (f"{C}/points/recommend", RECOMMEND),
    "POST /collections/{c}/points/recommend/batch": (f"{C}/points/recommend/batch",
                                                     {"searches": [RECOMMEND, RECOMMEND]}),
    "POST /collections/{c}/points/recommend/groups": (
        f"{C}/points/recommend/groups", {"positive": [1], "negative": [2], **GROUPS}),
    "POST /collections/{c}/points/discover": (f"{C}/points/discover", DISCOVER),
    "POST /collections/{c}/points/discover/batch": (f"{C}/points/discover/batch",
                                                    {"searches": [DISCOVER] * 2}),
    "POST /collections/{c}/facet": (f"{C}/facet", {"key": "k", "limit": 5, "filter": FILTER,
                                                   "exact": True}),

    "GET /snapshots": ("/snapshots", None), "POST /snapshots": ("/snapshots?wait=true", None),
    "GET /snapshots/{s}": ("/snapshots/$WHOLE", None),
    "DELETE /snapshots/{s}": ("/snapshots/$WHOLE", None),
    "GET /collections/{c}/snapshots": (f"{C}/snapshots", None),
    "POST /collections/{c}/snapshots": (f"{C}/snapshots?wait=true", None),
    "PUT /collections/{c}/snapshots/recover": (
        f"{C}/snapshots/recover?wait=true", {"location": "file://$FOLDER/$NAME", "api_key": None,
                                             "priority": "snapshot", "checksum": None}),
    "POST /collections/{c}/snapshots/upload": (f"{C}/snapshots/upload?wait=true&priority=snapshot",
                                               FORM),
    "GET /collections/{c}/snapshots/{s}": (f"{C}/snapshots/$NAME", None),
    "DELETE /collections/{c}/snapshots/{s}": (f"{C}/snapshots/$NAME", None),
    "GET /collections/{c}/shards/{s}/snapshot": (f"{SHARD}/snapshot", None),
    "GET /collections/{c}/shards/{s}/snapshots": (f"{SHARD}/snapshots", None),
    "POST /collections/{c}/shards/{s}/snapshots": (f"{SHARD}/snapshots?wait=true", None),
    "PUT /collections/{c}/shards/{s}/snapshots/recover": (
        f"{SHARD}/snapshots/recover?wait=true", {"location": "file://$FOLDER/../single/$SINGLE"}),
    "POST /collections/{c}/shards/{s}/snapshots/upload": (f"{SHARD}/snapshots/upload?wait=true",
                                                          FORM.replace("$FILE", "$ITS_FILE")),
    "GET /collections/{c}/shards/{s}/snapshots/{n}": (f"{SHARD}/snapshots/$SINGLE", None),
    "DELETE /collections/{c}/shards/{s}/snapshots/{n}": (f"{SHARD}/snapshots/$SINGLE", None),
    "POST /v1/snapshots": ("/v1/snapshots", {"collection": "single"}),
    "POST /v1/snapshots/{s}/restore": ("/v1/snapshots/$BACKUP/restore", {"collection": "single"}),
    "DELETE /v1/snapshots/{s}": ("/v1/snapshots/$BACKUP", None),
    "GET /cluster": ("/cluster", None), "GET /collections/{c}/cluster": (f"{C}/cluster", None),
    "POST /collections/{c}/cluster": (
        "/collections/keyed/cluster",
        {"create_sharding_key": {"shard_key": "a", "shards_number": 1}}),
    "GET /collections/{c}/shards": ("/collections/keyed/shards", None),
    "PUT /collections/{c}/shards": ("/collections/keyed/shards",
                                    {"shard_key": "b", "shards_number": 1}),
    "POST /collections/{c}/shards/delete": ("/collections/keyed/shards/delete",
                                            {"shard_key": "b"}),

    "POST /v1/limits/check": ("/v1/limits/check", {
        "key": "someone", "limits": "a=requests:5/s,burst=9; c=concurrent_requests:3",
        "cost": {"requests": 1, "concurrent_requests": 1}, "reserve": True, "refuse": True}),
    "POST /v1/limits/settle": ("/v1/limits/settle", {"reservation": "$LOAN",
                                                     "used": {"requests": 1}}),

    "POST /v1/collections/{c}/sql": ("/v1" + C + "/sql", {"query": "SELECT 1", "limit": 2}),
    "POST /v1/collections/{c}/embedder": ("/v1" + C + "/embedder", {"action": "cancel"}),
    "PUT /v1/collections/{c}/sources/{name}": ("/v1" + C + "/sources/s", {
        "address": "$FOLDER", "exclude": ["*"], "mirror": False, "interval_seconds": 60,
        "readers": [{"path": "a/", "readers": ["user:a"]}]}),
    "POST /v1/collections/{c}/sources/{name}/sync": (
        "/v1" + C + "/sources/s/sync?timeout=9", {"until": "words", "wait_ms": 5, "rescan": True}),
    "POST /v1/collections/{c}/publish": ("/v1" + C + "/publish?timeout=9", {
        "address": "s3://bucket/p", "force": True, "grace_s": 5, "environment": ["AWS_REGION=r"]}),
    "PUT /v1/publications/{name}": ("/v1/publications/p", {
        "address": "s3://bucket/p", "every_s": 5, "max_age_s": 60}),
    "DELETE /v1/publications/{name}": ("/v1/publications/p", None),
    "POST /v1/publications/withdraw": ("/v1/publications/withdraw", {"address": "s3://bucket/p"}),
    "DELETE /v1/collections/{c}/sources/{name}": ("/v1" + C + "/sources/s", None),
    "GET /v1/tenants": ("/v1/tenants?limit=2&offset=a", None),
    "PUT /v1/tenants/{t}": ("/v1/tenants/made", {"limits": "search=requests:5/s", "parent": "ada"}),
    "PATCH /v1/tenants/{t}": ("/v1/tenants/made", {"limits": "", "parent": "", "weight": 3}),
    "POST /v1/tenants/{t}/keys": ("/v1/tenants/ada/keys", {
        "access": "read", "collections": ["victim", "d*"], "all_points": True, "limits": "",
        "expires_in_s": 60}),
    "DELETE /v1/tenants/{t}": ("/v1/tenants/made", None),
    "POST /v1/tenants/{t}/erase": ("/v1/tenants/made/erase", {"from_disks": False}),

    "GET /collections/{c}/optimizations": (f"{C}/optimizations", None),
    "GET /issues": ("/issues", None), "DELETE /issues": ("/issues", None),
    "GET /cluster/telemetry": ("/cluster/telemetry", None),
    "GET /cluster/settings/shared_indexing": ("/cluster/settings/shared_indexing", None),
    "PUT /cluster/settings/shared_indexing": ("/cluster/settings/shared_indexing",
                                              {"enabled": False}),
    "GET /quotas": ("/quotas", None), "PUT /quotas": ("/quotas", {"a": 1}),
}
STORE = "/v1/vector_stores/$STORE"
UPLOAD = ('--line\r\nContent-Disposition: form-data; name="purpose"\r\n\r\nassistants\r\n'
          '--line\r\nContent-Disposition: form-data; name="file"; filename="a.txt"\r\n\r\n'
          "One sentence.\r\n--line--\r\n")
STORE_FILE = {"file_id": "$UPLOAD", "attributes": {"a": 1}, "chunking_strategy": {
    "type": "static", "static": {"max_chunk_size_tokens": 100, "chunk_overlap_tokens": 9}}}
# These want models; $MODEL is one. The vector store $STORE has the file $UPLOAD in its batch
# $BATCH, and $RESPONSE is stored.
MODEL_REQUESTS = {
    "PUT /v1/collections/{c}": ("/v1/collections/made?timeout=9", {"shard_number": 1},
                                {"chunk_words": 150, "if_missing": True}),
    "PATCH /v1/collections/{c}": ("/v1/collections/docs", {"metadata": {"a": 1}}),
    "DELETE /v1/collections/{c}": ("/v1/collections/made?timeout=9", None),
    "POST /v1/collections/{c}/documents": ("/v1/collections/docs/documents",
                                           {**MANY, "create": {"chunk_words": 20}}),
    "PUT /v1/collections/{c}/documents/{id}": ("/v1/collections/docs/documents/one",
                                               {"text": "One sentence.", "defer": False}),
    "PATCH /v1/collections/{c}/documents/{id}": ("/v1/collections/docs/documents/b",
                                                 {"metadata": {"n": 3}}),
    "DELETE /v1/collections/{c}/documents/{id}": ("/v1/collections/docs/documents/one", None),
    "GET /v1/collections/{c}/search": ("/v1/collections/docs/search?text=one&limit=2", None),
    "PUT /v1/collections/{c}/documents": ("/v1/collections/docs/documents", MANY),
    "POST /v1/collections/{c}/documents/check": (
        "/v1/collections/docs/documents/check", {"documents": [{"id": "a", "hash": "h"}]}),
    "GET /v1/collections/{c}/documents": ("/v1/collections/docs/documents?limit=2", None),
    "POST /v1/collections/{c}/documents/list": (
        "/v1/collections/docs/documents/list", {"limit": 2, "filter": {"must": [
            {"key": "document", "match": {"value": "a"}}]}}),
    "GET /v1/collections/{c}/documents/{id}": ("/v1/collections/docs/documents/b?offset=0", None),
    "POST /v1/collections/{c}/documents/show": (
        "/v1/collections/docs/documents/show", {"document": "b", "offset": 0}),
    "POST /v1/collections/{c}/outline": ("/v1/collections/docs/outline", {"document": "b"}),
    "POST /v1/collections/{c}/read": ("/v1/collections/docs/read", {
        "document": "b", "begin": 1, "end": 3, "expand": "section", "format": "blocks",
        "max_bytes": 100}),
    "POST /v1/collections/{c}/documents/readers": (
        "/v1/collections/docs/documents/readers", {"documents": ["b"], "readers": "everybody"}),
    "POST /v1/collections/{c}/documents/metadata": (
        "/v1/collections/docs/documents/metadata",
        {"documents": ["b"], "metadata": {"n": 1, "m": None}, "replace": False}),
    "POST /v1/collections/{c}/documents/update": (
        "/v1/collections/docs/documents/update",
        {"documents": [{"id": "b", "metadata": {"n": 2}, "expires_at": "never"}]}),
    "POST /v1/collections/{c}/documents/mirror": (
        "/v1/collections/docs/documents/mirror",
        {"set": "s", "documents": [{"id": "s/1", "text": "A record."}], "keep": ["s/2"],
         "from": "s", "before": "t", "more": False}),
    "POST /v1/collections/{c}/documents/select": (
        "/v1/collections/docs/documents/select",
        {"entries": [{"path": "a/b.txt", "data": "eA=="}, {"path": "a/c/"}],
         "ignore_files": [{"path": ".gitignore", "data": "Yw=="}]}),
    "POST /v1/collections/{c}/documents/delete": ("/v1/collections/docs/documents/delete",
                                                  {"documents": ["a", "c"]}),
    "POST /v1/collections/{c}/documents/erase": ("/v1/collections/docs/documents/erase",
                                                 {"documents": ["c"]}),
    "POST /v1/collections/{c}/points/erase": ("/v1/collections/docs/points/erase",
                                              {"points": [4711]}),
    "PUT /v1/collections/{c}/files/{id}": ("/v1/collections/docs/files/a.pdf?timeout=20", PDF),
    "GET /v1/collections/{c}/files/{id}": ("/v1/collections/docs/files/a.pdf", None),
    "GET /v1/collections/{c}/files/{id}/pages/{page}": (
        "/v1/collections/docs/files/a.pdf/pages/1", None),
    "DELETE /v1/collections/{c}/files/{id}": ("/v1/collections/docs/files/a.pdf", None),
    "POST /v1/collections/{c}/search": (
        "/v1/collections/docs/search", {"text": "a sentence", "limit": 2, "rerank": True,
                                        "filter": {"must": [{"key": "document",
                                                             "match": {"value": "a"}}]}}),
    "POST /v1/collections/{c}/context": (
        "/v1/collections/docs/context", {"text": "a sentence", "max_tokens": 200, "limit": 2}),
    "POST /v1/collections/{c}/ask": (
        "/v1/collections/docs/ask?timeout=20",
        {"question": "What is under it?", "limit": 2, "max_tokens": 3, "temperature": 0.1,
         "seed": 3, "stream": False, "filter": {}}),
    "POST /v1/chat/completions": ("/v1/chat/completions?timeout=20", CHAT),
    "POST /v1/embeddings": ("/v1/embeddings", {"input": ["a b", "c"], "encoding_format": "base64",
                                               "user": "u"}, {"input": "one"}),
    # Each answer has two reasons to end soon, because a change may remove one.
    "POST /v1/completions": ("/v1/completions", {"prompt": ["One"], "max_tokens": 1, "stop": " ",
                                                 "logprobs": 1, "logit_bias": {"9": 1},
                                                 "stream": True}),
    "POST /v1/responses": ("/v1/responses", {
        "instructions": "Be brief.", "input": [{"role": "user", "content": "Name a colour."}],
        "max_output_tokens": 1, "stop": " ", "text": {"format": {"type": "text"}}, "stream": True}),
    "POST /v1/rerank": ("/v1/rerank", {"query": "Who?", "documents": ["a", {"text": "b"}],
                                       "top_n": 1, "return_documents": True}),
    "POST /v2/rerank": ("/v2/rerank", {"query": "Who?", "documents": ["a"]}),
    "POST /api/chat": ("/api/chat", {"messages": CHAT["messages"],
                                     "options": {"num_predict": 1, "stop": [" "]}}),
    "POST /api/generate": ("/api/generate", {"system": "Be brief.", "prompt": "Name a colour.",
                                             "stream": False,
                                             "options": {"num_predict": 1, "stop": [" "]}}),
    "POST /api/embed": ("/api/embed", {"input": ["a b", "c"]}),
    "POST /api/embeddings": ("/api/embeddings", {"prompt": "a b"}),
    "POST /api/show": ("/api/show", {"model": "$MODEL:latest"}),
    "GET /v1/models": ("/v1/models", None), "GET /v1/models/{m}": ("/v1/models/$MODEL", None),
    "GET /v1/responses/{id}": ("/v1/responses/$RESPONSE?include[]=file_search_call.results", None),
    "DELETE /v1/responses/{id}": ("/v1/responses/$RESPONSE", None),
    "POST /v1/files": ("/v1/files", UPLOAD), "GET /v1/files": ("/v1/files?limit=2", None),
    "GET /v1/files/{id}": ("/v1/files/$UPLOAD", None),
    "GET /v1/files/{id}/content": ("/v1/files/$UPLOAD/content", None),
    "POST /v1/vector_stores": ("/v1/vector_stores", {"name": "a", "file_ids": ["$UPLOAD"]}),
    "GET /v1/vector_stores": ("/v1/vector_stores?order=asc&after=$STORE", None),
    "GET /v1/vector_stores/{v}": (STORE, None),
    "POST /v1/vector_stores/{v}": (STORE, {
        "metadata": {"a": "b"}, "expires_after": {"anchor": "last_active_at", "days": 1}}),
    "POST /v1/vector_stores/{v}/search": (f"{STORE}/search", {
        "query": ["one"], "max_num_results": 2, "ranking_options": {"ranker": "none"},
        "filters": {"type": "or", "filters": [{"type": "nin", "key": "a", "value": [2, "b"]}]}}),
    "GET /v1/vector_stores/{v}/file_batches/{b}": (f"{STORE}/file_batches/$BATCH", None),
    "GET /v1/vector_stores/{v}/file_batches/{b}/files": (
        f"{STORE}/file_batches/$BATCH/files", None),
    "POST /v1/vector_stores/{v}/file_batches/{b}/cancel": (
        f"{STORE}/file_batches/$BATCH/cancel", None),
    "POST /v1/vector_stores/{v}/file_batches": (f"{STORE}/file_batches", {"files": [STORE_FILE]}),
    "POST /v1/vector_stores/{v}/files": (f"{STORE}/files", STORE_FILE),
    "GET /v1/vector_stores/{v}/files": (f"{STORE}/files?filter=completed", None),
    "GET /v1/vector_stores/{v}/files/{id}": (f"{STORE}/files/$UPLOAD", None),
    "GET /v1/vector_stores/{v}/files/{id}/content": (f"{STORE}/files/$UPLOAD/content", None),
    "POST /v1/vector_stores/{v}/files/{id}": (f"{STORE}/files/$UPLOAD", {"attributes": {"b": "c"}}),
    "DELETE /v1/vector_stores/{v}/files/{id}": (f"{STORE}/files/$UPLOAD", None),
    "DELETE /v1/vector_stores/{v}": (STORE, None),
    "DELETE /v1/files/{id}": ("/v1/files/$UPLOAD", None),
}

# What stands for the parts in braces, and for the options, in a request that is made from a schema.
PARTS = {"{c}": "victim", "{t}": "ada", "{k}": "$KEY", "{s}": "$BACKUP", "{m}": "some-model"}
OPTIONS = {"timeout": 9, "limit": 5}


def example_of(schema):
    """Returns a value that fits. An object gets its required members, and those whose schema says
    exactly which values are valid."""
    if "enum" in schema:
        return schema["enum"][0]
    kinds = schema.get("type", "string")
    kind = kinds if isinstance(kinds, str) else kinds[0]
    if kind == "object":
        return {name: example_of(member) for name, member in schema.get("properties", {}).items()
                if name in schema.get("required", ()) or "enum" in member
                or member.get("type") in ("integer", "number", "boolean")}
    if kind == "array":
        return [example_of(schema.get("items", {}))]
    if kind in ("integer", "number"):
        return min(max(5, schema.get("minimum", 5)), schema.get("maximum", 5))
    return False if kind == "boolean" else "victim"


def requests_of(operations):
    """Returns REQUESTS, and a request for each operation with a schema that no table names.
    `operations` is the list of GET /v1/operations."""
    requests = dict(REQUESTS)
    for o in operations:
        name = f"{o['method']} {o['path']}"
        if "reply" in o and name not in REQUESTS and name not in MODEL_REQUESTS:
            path = re.sub(r"\{\w+\}", lambda part: PARTS[part[0]], o["path"])
            query = "&".join(f"{k}={v}" for k, v in OPTIONS.items() if k in o["options"])
            requests[name] = (f"{path}?{query}" if query else path,
                              example_of(o["request"]) if "request" in o else None)
    return requests
