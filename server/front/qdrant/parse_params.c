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

static enum shoal_err take_quantization(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_key keys[] = {
        { JSON_TO_BOOL("ignore", struct query_params, search.ignore_codes) },
        { JSON_BY("rescore", take_rescore) },
        { JSON_BY("oversampling", take_oversampling) },
    };
    return JSON_READ(r, v, keys, out);
}

/* "global", or {"corpus": <filter>}. */
static enum shoal_err take_idf(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_key keys[] = {
        { REQUEST_FILTER("corpus", struct query_params, idf_corpus), .required = true },
    };
    struct slice word;
    if (json_string(v, &word)) {
        return slice_is(word, "global")
                   ? SHOAL_OK
                   : err_set(r->why, SHOAL_EPARSE, "must be \"global\" or {\"corpus\": <filter>}");
    }
    return JSON_READ(r, v, keys, out);
}

enum shoal_err rest_take_params(struct json_reader *r, struct json_value v, void *params_out)
{
    static const struct json_key keys[] = {
        { REST_TO_LIMIT("hnsw_ef", struct query_params, search.ef) },
        { JSON_TO_U32("nprobe", struct query_params, search.nprobe, 1, INDEX_NLIST_MAX) },
        { JSON_BY("min_recall", take_min_recall) },
        { JSON_TO_BOOL("exact", struct query_params, search.exact) },
        { JSON_TO_BOOL("indexed_only", struct query_params, search.indexed_only) },
        { JSON_BY("quantization", take_quantization) },
        { JSON_BY("acorn", json_take_object_hint) },
        { JSON_BY("idf", take_idf) },
    };
    return JSON_READ(r, v, keys, params_out);
}
