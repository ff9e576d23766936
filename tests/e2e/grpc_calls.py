"""A bare client of gRPC, and a valid request for each of Qdrant's calls, in the text format of
Protocol Buffers. They ask the collection of every_route.py."""

from __future__ import annotations

import importlib.util
import pathlib
import sys
from typing import Any

import grpc
from google.protobuf import message_factory, text_format
from shoald import Shoald, scaled


def load_messages() -> Any:
    """Imports qdrant_client.grpc without the rest of the client, which takes two seconds."""
    folder = pathlib.Path(importlib.util.find_spec("qdrant_client").origin).parent / "grpc"
    spec = importlib.util.spec_from_file_location("qdrant_messages", folder / "__init__.py")
    sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sys.modules[spec.name])
    return sys.modules[spec.name]


pb = load_messages()
METHODS = {f"{service}/{method.name}": method
           for service in ("Qdrant", "Collections", "Points", "Snapshots")
           for method in pb.PointId.DESCRIPTOR.file.pool.FindServiceByName(
               f"qdrant.{service}").methods}


def request_of(call: str, text: str) -> Any:
    return text_format.Parse(text, message_factory.GetMessageClass(METHODS[call].input_type)())


class Grpc:
    """One connection. `ca` is the file of the CA, for TLS."""

    def __init__(self, server: Shoald, key: str | None = None, ca: pathlib.Path | None = None,
                 **options: object) -> None:
        address = server.nng.split("://")[1]
        listed = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0),
                  *((f"grpc.{name}", value) for name, value in options.items())]
        self.channel = grpc.insecure_channel(address, listed) if ca is None else \
            grpc.secure_channel(address, grpc.ssl_channel_credentials(ca.read_bytes()), listed)
        self.metadata = [] if key is None else [("api-key", key)]
        self.trailers: dict[str, str] = {}
        self.details = ""

    def close(self) -> None:
        self.channel.close()

    def send(self, path: str, message: bytes, **more: Any) -> tuple[str, bytes | None]:
        """Returns the name of the status, and the reply."""
        more = {"metadata": self.metadata, "timeout": scaled(60), **more}
        try:
            reply, ended = self.channel.unary_unary(path).with_call(message, **more)
        except grpc.RpcError as error:
            reply, ended = None, error
        self.trailers = dict(ended.trailing_metadata() or ())
        self.details = ended.details()
        return ended.code().name, reply

    def call(self, call: str, request: Any = "", **more: Any) -> tuple[str, Any]:
        """The request is a message, or its text."""
        message = request_of(call, request) if isinstance(request, str) else request
        status, reply = self.send(f"/qdrant.{call}", message.SerializeToString(), **more)
        kind = message_factory.GetMessageClass(METHODS[call].output_type)
        return status, None if reply is None else kind.FromString(reply)

    def ok(self, call: str, request: Any = "", **more: Any) -> Any:
        status, reply = self.call(call, request, **more)
        assert status == "OK", f"{call}: {status} {self.details}"
        return reply


C = 'collection_name: "victim"'
FILTER = """filter {
    must { field { key: "k" match { keywords { strings: ["k0", "k1"] } } } }
    must { field { key: "d" datetime_range { gte { seconds: 1709337600 } } } }
    must_not { has_id { has_id { num: 7 } } } }"""
REST_FILTER = {"must": [{"key": "k", "match": {"any": ["k0", "k1"]}},
                        {"key": "d", "range": {"gte": "2024-03-02T00:00:00Z"}}],
               "must_not": [{"has_id": [7]}]}
WHAT = "with_payload { enable: true } with_vectors { enable: true }"
GROUPS = 'group_by: "k" group_size: 2 with_lookup { collection: "victim" }'
REST_GROUPS = {"group_by": "k", "group_size": 2, "with_lookup": "victim"}
SEARCH = f"vector: [3, 1, 2] {FILTER} limit: 4 {WHAT}"
REST_SEARCH = {"vector": [3, 1, 2], "filter": REST_FILTER, "limit": 4}
RECOMMEND = f"""positive {{ num: 1 }} positive_vectors {{ data: [4, 0, 1] }} negative {{ num: 8 }}
    strategy: BestScore lookup_from {{ {C} }} {FILTER} limit: 4 {WHAT}"""
REST_RECOMMEND = {"positive": [1, [4, 0, 1]], "negative": [8], "strategy": "best_score",
                  "lookup_from": {"collection": "victim"}, "filter": REST_FILTER, "limit": 4}
DISCOVER = f"""target {{ single {{ id {{ num: 2 }} }} }} limit: 4 {WHAT} context {{
    positive {{ id {{ num: 3 }} }} negative {{ vector {{ dense {{ data: [9, 1, 1] }} }} }} }}"""
REST_DISCOVER = {"target": 2, "context": [{"positive": 3, "negative": [9, 1, 1]}], "limit": 4}
QUERY = f"query {{ nearest {{ id {{ num: 2 }} }} }} {FILTER} limit: 4 {WHAT}"
REST_QUERY = {"query": 2, "filter": REST_FILTER, "limit": 4}
MATRIX = "filter { must { has_id { has_id { num: 2 } has_id { num: 5 } } } }"
REST_MATRIX = {"filter": {"must": [{"has_id": [2, 5]}]}}

# Each read of points, with the path below the collection and the body that ask the same over REST.
READS: dict[str, tuple[str, str, object]] = {
    "Points/Get": (f"ids {{ num: 3 }} ids {{ num: 1 }} {WHAT}", "points", {"ids": [3, 1]}),
    "Points/Scroll": (f"{FILTER} offset {{ num: 4 }} limit: 3 {WHAT}", "points/scroll",
                      {"filter": REST_FILTER, "offset": 4, "limit": 3}),
    "Points/Count": (f"{FILTER} exact: true read_consistency {{ type: Majority }} timeout: 30",
                     "points/count", {"filter": REST_FILTER, "exact": True}),
    "Points/Facet": (f'key: "k" {FILTER}', "facet", {"key": "k", "filter": REST_FILTER}),
    "Points/Search": (SEARCH, "points/search", REST_SEARCH),
    "Points/SearchBatch": (
        f"""search_points {{ {SEARCH} }} search_points {{
            vector_name: "s" vector: [1, 2] sparse_indices {{ data: [3, 77] }} limit: 2 }}""",
        "points/search/batch",
        {"searches": [REST_SEARCH, {"limit": 2, "vector": {
            "name": "s", "vector": {"indices": [3, 77], "values": [1, 2]}}}]}),
    "Points/SearchGroups": (f"{SEARCH} {GROUPS}", "points/search/groups",
                            {**REST_SEARCH, **REST_GROUPS}),
    "Points/Recommend": (RECOMMEND, "points/recommend", REST_RECOMMEND),
    "Points/RecommendBatch": (f"recommend_points {{ {RECOMMEND} }}", "points/recommend/batch",
                              {"searches": [REST_RECOMMEND]}),
    "Points/RecommendGroups": (f"{RECOMMEND} {GROUPS}", "points/recommend/groups",
                               {**REST_RECOMMEND, **REST_GROUPS}),
    "Points/Discover": (DISCOVER, "points/discover", REST_DISCOVER),
    "Points/DiscoverBatch": (f"discover_points {{ {DISCOVER} }}", "points/discover/batch",
                             {"searches": [REST_DISCOVER]}),
    "Points/Query": (QUERY, "points/query", REST_QUERY),
    "Points/QueryBatch": (f"query_points {{ {QUERY} }}", "points/query/batch",
                          {"searches": [REST_QUERY]}),
    "Points/QueryGroups": (f"{QUERY} {GROUPS}", "points/query/groups",
                           {**REST_QUERY, **REST_GROUPS}),
    "Points/SearchMatrixPairs": (MATRIX, "points/search/matrix/pairs", REST_MATRIX),
    "Points/SearchMatrixOffsets": (MATRIX, "points/search/matrix/offsets", REST_MATRIX),
}

IDS = "points { ids { num: 11 } ids { num: 12 } }"
PAYLOAD = 'payload { key: "x" value { list_value { values { integer_value: -1 } } } }'
VECTORS = "id { num: 10 } vectors { vector { dense { data: [1, 2, 3] } } }"
W = f"{C} wait: true"
# In this order all of them succeed on one node.
REQUESTS: dict[str, str] = {
    **{call: f"{C} {text}" for call, (text, _, _) in READS.items()},
    "Points/Upsert": f"{W} ordering {{ type: Strong }} points {{ {VECTORS} {PAYLOAD} }}",
    "Points/UpdateVectors": f"{W} points {{ {VECTORS} }}",
    "Points/DeleteVectors": f'{W} points_selector {{ {IDS} }} vectors {{ names: "m" }}',
    "Points/SetPayload": f'{W} points_selector {{ {IDS} }} {PAYLOAD} key: "o"',
    "Points/OverwritePayload": f"{W} points_selector {{ {IDS} }} {PAYLOAD}",
    "Points/DeletePayload": f'{W} points_selector {{ {FILTER} }} keys: "f"',
    "Points/ClearPayload": f"{W} points {{ {IDS} }}",
    "Points/UpdateBatch": f"""{W} operations {{ upsert {{ points {{ {VECTORS} }} }} }}
        operations {{ clear_payload_deprecated {{ {IDS} }} }}
        operations {{ delete_deprecated {{ {IDS} }} }}""",
    "Points/Delete": f"{W} points {{ {IDS} }}",
    "Points/CreateFieldIndex": f'{W} field_name: "new" field_type: FieldTypeInteger',
    "Points/DeleteFieldIndex": f'{W} field_name: "new"',
    "Points/CreateVectorName": f'{W} vector_name: "v" dense_config {{ size: 2 distance: Dot }}',
    "Points/DeleteVectorName": f'{W} vector_name: "v"',
    "Qdrant/HealthCheck": "",
    "Collections/Get": C,
    "Collections/List": "",
    "Collections/CollectionExists": C,
    "Collections/CollectionClusterInfo": C,
    "Collections/Update": f"{C} optimizers_config {{ indexing_threshold: 5000 }}",
    "Collections/UpdateAliases": f'actions {{ create_alias {{ {C} alias_name: "other" }} }}',
    "Collections/ListCollectionAliases": C,
    "Collections/ListAliases": "",
    "Snapshots/Create": C,
    "Snapshots/List": C,
    "Snapshots/Delete": f'{C} snapshot_name: "SNAPSHOT"',
    "Snapshots/CreateFull": "",
    "Snapshots/ListFull": "",
    "Snapshots/DeleteFull": 'snapshot_name: "SNAPSHOT"',
    "Collections/Create": """collection_name: "keyed" sharding_method: Custom
        vectors_config { params { size: 2 distance: Dot } }""",
    "Collections/CreateShardKey": 'collection_name: "keyed" request { shard_key { number: 7 } }',
    "Collections/UpdateCollectionClusterSetup":
        'collection_name: "keyed" create_shard_key { shard_key { keyword: "eu" } }',
    "Collections/ListShardKeys": 'collection_name: "keyed"',
    "Collections/DeleteShardKey": 'collection_name: "keyed" request { shard_key { number: 7 } }',
    "Collections/Delete": 'collection_name: "keyed"',
}
