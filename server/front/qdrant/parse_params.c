/* The search params of a query: how hard its searches look. */
#include "server/front/qdrant/parse_query.h"

/* Ours: what part of the true neighbours is wanted. */
static enum shoal_err take_min_recall(struct json_reader *r, struct json_value v, void *out)
{
    struct query_params *s = out;
    double number = 0;
    if (!json_f64(v, &number)) {
        return json_wrong(r, v, "a number");
    }
    if (!(number > 0 && number <= 1)) {
        return err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be above 0 and up to 1",
                       number);
    }
    s->search.min_recall = (float)number;
    return SHOAL_OK;
}

static enum shoal_err take_rescore(struct json_reader *r, struct json_value v, void *out)
{
    struct query_params *s = out;
    bool rescore = false;
    enum shoal_err rc = json_take_bool(r, v, &rescore);
    s->search.no_rescore = rc == SHOAL_OK && !rescore;
    return rc;
}

static enum shoal_err take_oversampling(struct json_reader *r, struct json_value v, void *out)
{
    struct query_params *s = out;
    double number = 0;
    if (!json_f64(v, &number)) {
        return json_wrong(r, v, "a number");
    }
    if (!(number >= 1 && number <= SEARCH_K_MAX)) {
        return err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be from 1.0 to %d",
                       number, SEARCH_K_MAX);
    }
    s->search.oversampling = (float)number;
    return SHOAL_OK;
}

static const struct json_key quantization_keys[] = {
    { JSON_FIELD_OPT("ignore", struct query_params, search.ignore_codes),
      .description = "With `true`, only full vectors are compared." },
    { JSON_BY("rescore", take_rescore), .type = &json_bool_type,
      .description = "With `false`, hits keep the estimated scores of the quantized vectors." },
    { JSON_BY("oversampling", take_oversampling), .type = &json_f32_type,
      .description =
          "This multiple of `limit` is rescored, from 1; by default what the codec needs." },
};
static const struct json_type quantization_type = {
    .name = "QuantizationSearch",
    JSON_KEYS(quantization_keys),
    .description = "How the search uses the quantized vectors."
};

static const struct json_key idf_keys[] = {
    { REQUEST_POINT_FILTER("corpus", struct query_params, idf_corpus), .required = true,
      .description = "The points that are counted." },
};
static const struct json_type idf_type = { JSON_KEYS(idf_keys) };

/* "global", or {"corpus": <filter>}. */
static enum shoal_err take_idf(struct json_reader *r, struct json_value v, void *out)
{
    struct slice word;
    if (json_string(v, &word)) {
        return slice_is(word, "global")
                   ? SHOAL_OK
                   : err_set(r->why, SHOAL_EPARSE, "must be \"global\" or {\"corpus\": <filter>}");
    }
    return JSON_READ(r, v, idf_keys, out);
}

void rest_ignore_sparse_dims(struct json_reader *r, struct query_params *params)
{
    params->sparse_dims_max = 0;
    if (r->ignored != NULL && r->ignored->data == NULL) {
        *r->ignored = SLICE_LIT("max_sparse_dims");
    }
}

static const struct json_key params_keys[] = {
    { REST_TO_LIMIT("hnsw_ef", struct query_params, search.ef),
      .description = "How many candidates an HNSW search keeps." },
    { JSON_FIELD_OPT("nprobe", struct query_params, search.nprobe), .min = 1,
      .max = INDEX_NLIST_MAX, .description = "How many lists an IVF search probes." },
    { JSON_BY("min_recall", take_min_recall), .type = &qdrant_share_type,
      .description = "The target recall: the fraction of the true neighbours to find; above 0." },
    { JSON_FIELD_OPT("exact", struct query_params, search.exact),
      .description = "Compares every point." },
    { JSON_FIELD_OPT("indexed_only", struct query_params, search.indexed_only),
      .description =
          "Skips points that have no index yet, where a shard has over 10,000 KiB of them." },
    { REST_MEMBERS("quantization", quantization_type) },
    { JSON_BY("acorn", rest_take_ignored), .type = &json_object_type,
      .description = "It has no effect." },
    { REST_TO_LIMIT("max_sparse_dims", struct query_params, sparse_dims_max),
      .description =
          "A sparse query keeps only this many of its largest weights, unless it is `exact`." },
    { JSON_BY("idf", take_idf), .type = JSON_ANY_OF(JSON_ENUM("global"), &idf_type),
      .description =
          "The points over which the IDF of a sparse vector is computed; all by default." },
};
const struct json_type qdrant_params_type = {
    .name = "SearchParams",
    JSON_KEYS(params_keys),
    .description = "Search parameters; by default those of the collection."
};
