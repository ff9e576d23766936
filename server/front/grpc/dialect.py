"""Where Qdrant's gRPC differs from its REST API. make_schema.py joins this to the .proto files.

Without an entry here, a message is a JSON object, a field is the member of its own name, and the
value of an enumeration is its name in snake case. schema.h explains the flags.
"""

from __future__ import annotations

# Each call with its operation, and the fields that fill the braces of the operation's path.
CALLS: dict[str, str] = {
    "Qdrant/HealthCheck": "get_root",
    "Collections/Get": "get_collection collection_name",
    "Collections/List": "list_collections",
    "Collections/Create": "create_collection collection_name",
    "Collections/Update": "update_collection collection_name",
    "Collections/Delete": "delete_collection collection_name",
    "Collections/UpdateAliases": "change_aliases",
    "Collections/ListCollectionAliases": "list_collection_aliases collection_name",
    "Collections/ListAliases": "list_aliases",
    "Collections/CollectionClusterInfo": "get_collection_cluster collection_name",
    "Collections/CollectionExists": "collection_exists collection_name",
    "Collections/UpdateCollectionClusterSetup": "change_collection_cluster collection_name",
    "Collections/CreateShardKey": "create_shard_key collection_name",
    "Collections/DeleteShardKey": "delete_shard_key collection_name",
    "Collections/ListShardKeys": "list_shard_keys collection_name",
    "Points/Upsert": "upsert_points collection_name",
    "Points/Delete": "delete_points collection_name",
    "Points/Get": "retrieve_points collection_name",
    "Points/UpdateVectors": "update_vectors collection_name",
    "Points/DeleteVectors": "delete_vectors collection_name",
    "Points/SetPayload": "set_payload collection_name",
    "Points/OverwritePayload": "overwrite_payload collection_name",
    "Points/DeletePayload": "delete_payload collection_name",
    "Points/ClearPayload": "clear_payload collection_name",
    "Points/CreateFieldIndex": "create_index collection_name",
    "Points/DeleteFieldIndex": "delete_index collection_name field_name",
    "Points/CreateVectorName": "create_vector collection_name vector_name",
    "Points/DeleteVectorName": "delete_vector collection_name vector_name",
    "Points/Search": "search_points collection_name",
    "Points/SearchBatch": "search_points_batch collection_name",
    "Points/SearchGroups": "search_groups collection_name",
    "Points/Scroll": "scroll_points collection_name",
    "Points/Recommend": "recommend_points collection_name",
    "Points/RecommendBatch": "recommend_points_batch collection_name",
    "Points/RecommendGroups": "recommend_groups collection_name",
    "Points/Discover": "discover_points collection_name",
    "Points/DiscoverBatch": "discover_points_batch collection_name",
    "Points/Count": "count_points collection_name",
    "Points/UpdateBatch": "update_batch collection_name",
    "Points/Query": "query_points collection_name",
    "Points/QueryBatch": "query_points_batch collection_name",
    "Points/QueryGroups": "query_groups collection_name",
    "Points/Facet": "facet collection_name",
    "Points/SearchMatrixPairs": "matrix_pairs collection_name",
    "Points/SearchMatrixOffsets": "matrix_offsets collection_name",
    "Snapshots/Create": "create_snapshot collection_name",
    "Snapshots/List": "list_snapshots collection_name",
    "Snapshots/Delete": "delete_snapshot collection_name snapshot_name",
    "Snapshots/CreateFull": "create_full_snapshot",
    "Snapshots/ListFull": "list_full_snapshots",
    "Snapshots/DeleteFull": "delete_full_snapshot snapshot_name",
}

# The calls of Points whose routes hand a typed result to the encoder (encode_points.h).
TYPED = """Upsert Delete UpdateVectors DeleteVectors SetPayload OverwritePayload DeletePayload
    ClearPayload Get Scroll Query QueryBatch QueryGroups Search SearchBatch SearchGroups
    Recommend RecommendBatch RecommendGroups Discover DiscoverBatch"""

# In a request, these fields are arguments of the query string.
ARGUMENTS = ("wait", "ordering", "timeout", "read_consistency")

# Fields that the .proto files have given up, and that earlier clients still send.
RETIRED: dict[str, str] = {"CreateCollection": "optional string init_from_collection = 13"}

# The keys of fields that are named otherwise. "*" stands for any message. A dot opens an object.
KEYS: dict[str, str] = {
    "*.read_consistency": "consistency",
    "*.shard_key_selector": "shard_key",
    "*.vectors_config": "vectors",
    "*.sparse_vectors_config": "sparse_vectors",
    "*.turboquant": "turbo",
    "*.search_points": "searches",
    "*.recommend_points": "searches",
    "*.discover_points": "searches",
    "*.query_points": "searches",
    "CreateCollection.init_from_collection": "init_from.collection",
    "Match.keyword": "value",
    "Match.integer": "value",
    "Match.boolean": "value",
    "Match.keywords": "any",
    "Match.integers": "any",
    "Match.except_keywords": "except",
    "Match.except_integers": "except",
    "FieldCondition.datetime_range": "range",
    "PointStruct.vectors": "vector",
    "PointVectors.vectors": "vector",
    "LookupLocation.collection_name": "collection",
    "LookupLocation.vector_name": "vector",
    "Formula.expression": "formula",
    "TextQuery.bm25": "scoring.bm25",
    "PointsUpdateOperation.delete_points": "delete",
    "PointsUpdateOperation.delete_deprecated": "delete",
    "PointsUpdateOperation.clear_payload_deprecated": "clear_payload",
    "CreateFieldIndexCollection.field_type": "field_schema",
    "CreateFieldIndexCollection.field_index_params": "field_schema",
    "CreateVectorNameRequest.dense_config": "dense",
    "CreateVectorNameRequest.sparse_config": "sparse",
    "OptimizersConfigDiff.deprecated_max_optimization_threads": "max_optimization_threads",
    "UpdateCollectionClusterSetupRequest.create_shard_key": "create_sharding_key",
    "UpdateCollectionClusterSetupRequest.delete_shard_key": "drop_sharding_key",
    "CreateSnapshotResponse.snapshot_description": "result",
    "ListSnapshotsResponse.snapshot_descriptions": "result",
}

# The fields that have each flag.
FLAGS: dict[str, str] = {
    "BARE": """
        Value.* Struct.* ListValue.* PointId.* PointsIdsList.* ShardKey.* FacetValue.*
        StartFrom.* WriteOrdering.* ReadConsistency.*
        Vector.* Vectors.* NamedVectors.* VectorInput.* DenseVector.* MultiDenseVector.*
        SparseIndices.* TargetVector.* VectorExample.* ContextInput.*
        VectorsSelector.* WithVectorsSelector.* WithPayloadSelector.enable
        PayloadIncludeSelector.* PayloadExcludeSelector.* WithPrefetchScoresSelector.*
        Condition.field Condition.filter HasIdCondition.* HasVectorCondition.*
        RepeatedStrings.* RepeatedIntegers.*
        Query.formula Query.nearest_with_mmr Expression.constant Expression.variable
        Expression.condition MultExpression.* SumExpression.* MaxExpression.* MinExpression.*
        VectorsConfig.* VectorsConfigDiff.* VectorParamsMap.* VectorParamsDiffMap.*
        SparseVectorConfig.* StrictModeSparseConfig.* StrictModeMultivectorConfig.*
        MaxOptimizationThreads.* BinaryQuantizationQueryEncoding.* QuantizationConfigDiff.disabled
        PayloadIndexParams.* StemmingAlgorithm.*""",
    "INLINE": """
        *.points_selector DeletePoints.points ClearPayloadPoints.points
        PointsUpdateOperation.DeletePoints.points PointsUpdateOperation.ClearPayload.points
        CreateShardKeyRequest.request DeleteShardKeyRequest.request""",
    "ALWAYS": """
        UpsertPoints.points UpdatePointVectors.points PointsUpdateOperation.PointStructList.points
        PointsUpdateOperation.UpdateVectors.points UpdateBatchPoints.operations GetPoints.ids
        SetPayloadPoints.payload PointsUpdateOperation.SetPayload.payload
        PointsUpdateOperation.OverwritePayload.payload *.keys ChangeAliases.actions
        *.search_points *.recommend_points *.discover_points *.query_points
        SparseVector.* MinShould.conditions GeoLineString.points RelevanceFeedbackInput.feedback
        RecommendPoints.positive RecommendPoints.negative
        RecommendPointGroups.positive RecommendPointGroups.negative""",
    "ROW": "DenseVector.data",
    "SEARCHED": "SearchPoints.vector SearchPointGroups.vector",
    "HIDDEN": """
        SearchPoints.vector_name SearchPointGroups.vector_name *.sparse_indices
        *.positive_vectors *.negative_vectors""",
}

# A list goes on with the elements of its partner. Any other field gives way to its partner.
PARTNERS: dict[str, str] = {
    "RecommendPoints.positive": "positive_vectors",
    "RecommendPoints.negative": "negative_vectors",
    "RecommendPointGroups.positive": "positive_vectors",
    "RecommendPointGroups.negative": "negative_vectors",
    "CreateFieldIndexCollection.field_type": "field_index_params",
    "OptimizersConfigDiff.deprecated_max_optimization_threads": "max_optimization_threads",
}

# The messages that have each form.
FORMS: dict[str, str] = {
    "FLAT_RESULT": """FacetResponse ListCollectionsResponse ListAliasesResponse
        ListShardKeysResponse CollectionClusterInfoResponse""",
    "TIMESTAMP": "google.protobuf.Timestamp",
    "VECTOR": "Vector",
    "VECTORS_CONFIG": "VectorsConfig",
    "SHARD_KEYS": "ShardKeySelector",
    "STATUS": "OptimizerStatus",
}

# The objects that say what they are, by the member "type".
TAGS: dict[str, str] = {
    "KeywordIndexParams": "keyword",
    "IntegerIndexParams": "integer",
    "FloatIndexParams": "float",
    "GeoIndexParams": "geo",
    "TextIndexParams": "text",
    "BoolIndexParams": "bool",
    "DatetimeIndexParams": "datetime",
    "UuidIndexParams": "uuid",
    "SnowballParams": "snowball",
    "DisabledStemmer": "none",
}

# The empty messages that stand for a constant.
LITERALS: dict[str, str] = {"Disabled": "Disabled", "KeywordPrefixParams": "true"}

# Enumerations whose words keep their capitals, and those whose names begin with a prefix.
CAPITALISED = ("Distance", "ReplicaState")
PREFIXES: dict[str, str] = {
    "FieldType": "FieldType",
    "IndexingAlgorithm": "IndexingAlgorithm",
    "IndexingEffort": "IndexingEffort",
    "RescoringStrategy": "Rescoring",
}
# Single words. None is null, as is every value with "Unknown" in its name.
WORDS: dict[str, str | None] = {
    "Datatype.Default": None,
    "NullValue.NULL_VALUE": None,
    "IndexingEffort.IndexingEffortXHigh": "xhigh",
}
