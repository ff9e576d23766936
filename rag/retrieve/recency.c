#include "rag/retrieve/recency.h"

#include "base/scope.h"
#include "query/own.h"
#include "rag/document_keys.h"
#include "server/auth/caller.h"
#include "shard/field/datetime.h"

#include <math.h>

#define WEIGHT_DEFAULT 2
#define WEIGHT_MAX 10
#define FIELD_BYTES_MAX 200
/* The end of the year 9999. */
#define DATED_S_MAX 253402300799.0
#define US_PER_SECOND 1000000
/* A lead of 1 in the sum of the signals counts as so much of the relevance. It keeps a few seconds
 * from overturning the order. */
#define GAP_COST 0.05F
/* The boost counts not at all up to the first relevance, and fully from the second on. */
#define RELEVANCE_UNFIT 0.2F
#define RELEVANCE_FIT 0.4F
#define SUPERSEDING_RATIO 1.1F

/* --- the option ------------------------------------------------------------------------------- */

static enum shoal_err take_half_life(struct json_reader *r, struct json_value v, void *double_out)
{
    double *seconds = double_out;
    return json_f64(v, seconds) && *seconds > 0
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "must be a number of seconds above 0");
}

static enum shoal_err take_weight(struct json_reader *r, struct json_value v, void *double_out)
{
    double *weight = double_out;
    return json_f64(v, weight) && *weight > 0 && *weight <= WEIGHT_MAX
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "must be a number above 0, up to %d",
                         WEIGHT_MAX);
}

static enum shoal_err take_field(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *name = slice_out;
    return json_string(v, name) && name->len > 0 && name->len <= FIELD_BYTES_MAX
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "must be the name of a field of the metadata");
}

static const struct json_key recency_keys[] = {
    { JSON_FIELD("half_life", struct passages_recency, half_life_s), .take = take_half_life,
      .required = true, .description = "The age in seconds at which half of the boost is left." },
    { JSON_FIELD("weight", struct passages_recency, weight), .take = take_weight,
      .description = "A new passage counts 1 + `weight` times as much as a very old one; 2 by "
                     "default, and up to 10." },
    { JSON_FIELD("field", struct passages_recency, field), .take = take_field,
      .description = "A field of the metadata with the time, as RFC 3339 or seconds since 1970. By "
                     "default the time at which the text was stored counts." },
};

static enum shoal_err take_recency(struct json_reader *r, struct json_value v, void *out)
{
    *(struct passages_recency *)out = (struct passages_recency){ .weight = WEIGHT_DEFAULT };
    return JSON_READ_CLOSED(r, v, recency_keys, out);
}

const struct json_type recency_type = { .name = "Recency",
                                        JSON_OBJECT_TYPE(struct passages_recency, recency_keys),
                                        .take = take_recency };

/* --- times ------------------------------------------------------------------------------------ */

/* A point of no document has its metadata itself. */
static enum shoal_err head_of(const struct collection *c, const struct passage *p,
                              struct arena *arena, struct point_id *out)
{
    const struct slice owner = p->tenant.len > 0 ? caller_tenant_members(p->tenant, arena)
                                                 : collection_owner(c);
    *out = p->document.len > 0 ? documents_key_id(owner, p->document) : p->id;
    return p->tenant.len > 0 && owner.len == 0 ? SHOAL_ENOMEM : SHOAL_OK;
}

/* The name is quoted, so that it may have any character. */
enum shoal_err recency_path(struct slice field, struct arena *arena, struct slice *out)
{
    if (field.len == 0) {
        *out = SLICE_LIT("stored");
        return SHOAL_OK;
    }
    struct buf path = buf_make((size_t)4 * FIELD_BYTES_MAX);
    (void)buf_append_str(&path, "metadata.\"");
    for (const char *at = field.data; at < field.data + field.len; at++) {
        (void)buf_append_str(&path, *at == '"' || *at == '\\' ? "\\" : "");
        (void)buf_append(&path, at, 1);
    }
    (void)buf_append_str(&path, "\"");
    return buf_keep(&path, arena, out);
}

/* Gives the latest time of a JSON array, or 0. */
static enum shoal_err read_time(struct slice values, uint64_t *out_s)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    double latest = 0;
    TRY(json_parse(values.len > 0 ? values : SLICE_LIT("[]"), &doc, NULL));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        struct slice text;
        int64_t us = 0;
        double seconds = 0;
        if (json_string(v, &text) && datetime_parse(text, &us)) {
            latest = fmax(latest, (double)us / US_PER_SECOND);
        } else if (json_f64(v, &seconds) && seconds <= DATED_S_MAX) {
            latest = fmax(latest, seconds);
        }
    }
    *out_s = (uint64_t)latest;
    return SHOAL_OK;
}

static bool has_id(const struct point_id *ids, size_t len, const struct point_id *id)
{
    for (size_t i = 0; i < len; i++) {
        if (point_id_compare(&ids[i], id) == 0) {
            return true;
        }
    }
    return false;
}

static enum shoal_err date_passages(const struct collection *c, const struct query_context *ctx,
                                    struct slice field, struct signals_list *found,
                                    struct errbuf *why)
{
    struct point_id heads[PASSAGES_CANDIDATES_MAX];
    struct point_id asked[PASSAGES_CANDIDATES_MAX];
    struct shard_fetch what = { .with_payload = true };
    struct query_records times;
    size_t len = 0;
    for (size_t i = 0; i < found->len; i++) {
        TRY(head_of(c, &found->list[i], ctx->arena, &heads[i]));
        asked[len] = heads[i];
        len += !has_id(asked, len, &heads[i]);
    }
    TRY(recency_path(field, ctx->arena, &what.path));
    const enum shoal_err fetched = query_fetch(c, ctx, asked, len, &what, &times, why);
    if (query_may_skip(ctx, fetched, why)) { /* The result says that it is partial. */
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(fetched);
    for (const struct shard_record *r = times.records; r < times.records + times.len; r++) {
        uint64_t dated_s = 0;
        TRY(read_time(r->payload, &dated_s));
        for (size_t i = 0; i < found->len; i++) {
            if (point_id_compare(&heads[i], &r->id) == 0) {
                found->list[i].dated_s = dated_s;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err recency_measure(const struct collection *c, const struct query_context *ctx,
                               const struct passages_recency *recency, uint64_t now_s,
                               struct signals_list *found, struct errbuf *why)
{
    TRY(found->len > 0 ? date_passages(c, ctx, recency->field, found, why) : SHOAL_OK);
    for (struct passage *p = found->list; p < found->list + found->len; p++) {
        const double age_s = now_s > p->dated_s ? (double)(now_s - p->dated_s) : 0;
        const double freshness = p->dated_s == 0 ? 0 : exp2(-age_s / recency->half_life_s);
        p->boost = (float)(1 + (recency->weight * freshness));
    }
    return SHOAL_OK;
}

/* --- order ------------------------------------------------------------------------------------ */

static float earned(float boost, float relevance)
{
    const float share = (relevance - RELEVANCE_UNFIT) / (RELEVANCE_FIT - RELEVANCE_UNFIT);
    return 1 + ((boost - 1) * fminf(1, fmaxf(0, share)));
}

float recency_worth(const struct passage *p)
{
    return earned(p->boost, p->relevance) * p->relevance;
}

/* More relevance than the other's does not count, since the ranking has weighed that already. */
bool recency_passes(const struct passage *p, const struct passage *other, float gap)
{
    const float fit = fminf(p->relevance, other->relevance) * expf(-GAP_COST * fmaxf(0, gap));
    return earned(p->boost, p->relevance) * fit >
           earned(other->boost, p->relevance) * other->relevance;
}

bool recency_supersedes(const struct passage *p, const struct passage *other)
{
    return other->boost > 0 && p->number < other->number &&
           p->boost >= SUPERSEDING_RATIO * other->boost;
}
