#include "client/cli/transfer/description.h"

#include "base/array.h"
#include "base/scan.h"
#include "client/cli/core/request.h"

#include <inttypes.h>
#include <stdio.h>

#define VERSION 1
/* The server shows these values where nobody has set any. */
#define SHOWN_M 16
#define SHOWN_EF_CONSTRUCT 100
#define SHOWN_INDEXING_THRESHOLD 10000

/* --- JSON ------------------------------------------------------------------------------------- */

struct members {
    struct json_value object;
    const char *but; /* names, with blanks between them */
};

/* Writes the object's members, without nulls. */
static void put_members(struct json_writer *w, const void *members)
{
    const struct members *m = members;
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(m->object); json_next(&it, &key, &v);) {
        if (json_kind(v) != JSON_NULL && !line_is_one_of(key, m->but)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}
#define KV_MEMBERS(object, but) KV_BY(NULL, put_members, (&(struct members){ (object), (but) }))

/* Writes the members of an object that this file has printed. */
static void put_printed(struct json_writer *w, const void *text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const struct slice *object = text;
    const enum shoal_err rc = object->len == 0 ? SHOAL_OK : json_parse(*object, &doc, NULL);
    if (doc != NULL) {
        JSON_ADD(w, KV_MEMBERS(json_root(doc), ""));
    }
    w->out->failed = rc != SHOAL_OK ? rc : w->out->failed;
}

static enum shoal_err keep_text(struct slice text, struct arena *arena, struct slice *out)
{
    *out = slice_make(arena_strndup(arena, text.len == 0 ? "" : text.data, text.len), text.len);
    return out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- vectors ---------------------------------------------------------------------------------- */

const struct described_vector *description_find(const struct export_description *d,
                                                struct slice name)
{
    for (size_t i = 0; i < d->vectors_len; i++) {
        if (slice_equal(d->vectors[i].name, name)) {
            return &d->vectors[i];
        }
    }
    return NULL;
}

const struct described_vector *description_only_dense(const struct export_description *d)
{
    const struct described_vector *found = NULL;
    size_t len = 0;
    for (size_t i = 0; i < d->vectors_len; i++) {
        if (d->vectors[i].kind == SHOAL_DENSE) {
            found = &d->vectors[i];
            len++;
        }
    }
    return len == 1 ? found : NULL;
}

enum shoal_err description_add(struct export_description *d, struct described_vector v,
                               struct arena *arena, struct errbuf *why)
{
    if (d->vectors_len == TRANSFER_VECTORS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "there are over %d vectors", TRANSFER_VECTORS_MAX);
    }
    TRY(keep_text(v.name, arena, &v.name));
    d->vectors[d->vectors_len++] = v;
    return SHOAL_OK;
}

const char *description_word(const struct described_vector *v, char out[DESCRIPTION_WORDS_MAX])
{
    char shape[DESCRIPTION_WORDS_MAX / 3] = "sparse";
    const bool has_datatype = v->datatype.len > 0 && !slice_is(v->datatype, "float32");
    if (v->kind != SHOAL_SPARSE) {
        (void)snprintf(shape, sizeof(shape), "%s%" PRIu32 " component%s%s%.*s%s%.*s",
                       v->kind == SHOAL_MULTI ? "rows of " : "", v->dim, v->dim == 1 ? "" : "s",
                       v->distance.len > 0 ? ", " : "", SLICE_ARGS(v->distance),
                       has_datatype ? ", " : "", has_datatype ? (int)v->datatype.len : 0,
                       has_datatype ? v->datatype.data : "");
    }
    (void)snprintf(out, DESCRIPTION_WORDS_MAX, "the vector%s%.*s%s (%s)",
                   v->name.len > 0 ? " \"" : "", SLICE_ARGS(v->name), v->name.len > 0 ? "\"" : "",
                   shape);
    return out;
}

void description_put_vector(struct json_writer *w, const void *vector)
{
    const struct described_vector *v = vector;
    const bool is_sparse = v->kind == SHOAL_SPARSE;
    JSON_PUT(
        w, KV_IF(!is_sparse, KV("size", v->dim)), KV_IF(!is_sparse, KV("distance", v->distance)),
        KV_IF(!is_sparse && !slice_is(v->datatype, "float32"), KV("datatype", v->datatype)),
        KV_IF(v->kind == SHOAL_MULTI, KV_OBJECT("multivector_config", KV("comparator", "max_sim"))),
        KV_BY(NULL, put_printed, &v->others));
}

static void put_vectors(struct json_writer *w, const struct export_description *d, bool is_sparse)
{
    const char *key = is_sparse ? "sparse_vectors" : "vectors";
    const struct described_vector *unnamed = description_find(d, SLICE_LIT(""));
    size_t len = 0;
    for (size_t i = 0; i < d->vectors_len; i++) {
        len += (d->vectors[i].kind == SHOAL_SPARSE) == is_sparse;
    }
    if (!is_sparse && len == 1 && unnamed != NULL) {
        JSON_ADD(w, KV_BY(key, description_put_vector, unnamed));
    } else if (!is_sparse || len > 0) {
        json_open_object(w, key);
        for (const struct described_vector *v = d->vectors; v < d->vectors + d->vectors_len; v++) {
            JSON_ADD(w, KV_IF((v->kind == SHOAL_SPARSE) == is_sparse,
                              KV_BY(v->name.data, description_put_vector, v)));
        }
        json_end_object(w);
    }
}

void description_put_settings(struct json_writer *w, const void *description)
{
    const struct export_description *d = description;
    put_vectors(w, d, false);
    put_vectors(w, d, true);
    put_printed(w, &d->settings);
}

static enum shoal_err take_vector(struct export_description *d, struct slice name,
                                  struct json_value params, bool is_sparse, struct arena *arena,
                                  struct errbuf *why)
{
    struct described_vector v = { .name = name, .kind = SHOAL_SPARSE };
    if (!is_sparse) {
        v.kind = cli_len(params, "multivector_config") > 0 ? SHOAL_MULTI : SHOAL_DENSE;
        v.dim = json_u32_or(params, "size", 0);
        TRY(keep_text(cli_text(params, "distance", ""), arena, &v.distance));
        TRY(keep_text(cli_text(params, "datatype", "float32"), arena, &v.datatype));
    }
    TRY(JSON_BUILD_IN(arena, &v.others,
                      KV_MEMBERS(params, "size distance datatype multivector_config")));
    return description_add(d, v, arena, why);
}

static enum shoal_err take_vectors(struct export_description *d, struct json_value settings,
                                   struct arena *arena, struct errbuf *why)
{
    struct slice name;
    struct json_value v;
    if (json_get(settings, "vectors", &v) && json_u32_or(v, "size", 0) > 0) {
        TRY(take_vector(d, SLICE_LIT(""), v, false, arena, why));
    } else {
        for (struct json_iter it = cli_iter(settings, "vectors"); json_next(&it, &name, &v);) {
            TRY(take_vector(d, name, v, false, arena, why));
        }
    }
    for (struct json_iter it = cli_iter(settings, "sparse_vectors"); json_next(&it, &name, &v);) {
        TRY(take_vector(d, name, v, true, arena, why));
    }
    d->has_shard_keys = json_has_string(settings, "sharding_method", "custom");
    return SHOAL_OK;
}

static enum shoal_err take_key(struct export_description *d, struct json_value key,
                               struct arena *arena)
{
    SCOPED(buf_release) struct buf text = buf_make(DESCRIPTION_BYTES_MAX);
    struct slice kept;
    TRY(json_print(key, &text));
    TRY(buf_keep(&text, arena, &kept));
    return ARRAY_PUSH(arena, d->shard_keys, d->shard_keys_len, &d->shard_keys_cap, kept);
}

/* --- from the server -------------------------------------------------------------------------- */

/* A setting that is only shown must not be given, since giving `m` selects HNSW. */
static void put_index_settings(struct json_writer *w, const void *collection)
{
    const struct json_value *info = collection;
    struct json_value v;
    if (cli_find(*info, "config.hnsw_config", &v) &&
        (cli_number(v, "m") != SHOWN_M || cli_number(v, "ef_construct") != SHOWN_EF_CONSTRUCT ||
         (json_get(*info, "shoal", &v) && json_is_true(v, "hnsw_config_is_set")))) {
        (void)cli_find(*info, "config.hnsw_config", &v);
        JSON_ADD(w, KV("hnsw_config", v));
    }
    if (cli_find(*info, "config.optimizer_config", &v) &&
        json_u64_or(v, "indexing_threshold", SHOWN_INDEXING_THRESHOLD) !=
            SHOWN_INDEXING_THRESHOLD) {
        JSON_ADD(w, KV_OBJECT("optimizers_config",
                              KV("indexing_threshold", json_u64_or(v, "indexing_threshold", 0))));
    }
}

static void put_indexes(struct json_writer *w, const void *collection)
{
    const struct json_value *info = collection;
    struct slice field;
    struct json_value index;
    struct json_value schema;
    for (struct json_iter it = cli_iter(*info, "payload_schema"); json_next(&it, &field, &index);) {
        if (json_get(index, cli_len(index, "params") > 0 ? "params" : "data_type", &schema)) {
            json_key_slice(w, field);
            json_put_value(w, schema);
        }
    }
}

static enum shoal_err fetch_keys(const struct cli *cli, struct export_description *d,
                                 struct arena *arena, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct json_value key;
    const enum shoal_err rc = cli_fetch(cli, "GET /collections/{collection}/shards", NULL, &reply,
                                        why);
    if (rc == SHOAL_EDENIED) {
        err_clear(why);
        d->hides_shard_keys = true;
        return SHOAL_OK;
    }
    TRY(rc);
    CLI_EACH (entry, reply.result, "shard_keys") {
        TRY(json_get(entry, "key", &key) ? take_key(d, key, arena) : SHOAL_OK);
    }
    return SHOAL_OK;
}

enum shoal_err description_fetch(const struct cli *cli, struct arena *arena,
                                 struct export_description *out, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct json_value config;
    struct json_value params;
    *out = description_make();
    TRY(cli_fetch(cli, "GET /collections/{collection}/exists", NULL, &reply, why));
    TRY(json_is_true(reply.result, "exists") ? SHOAL_OK : SHOAL_ENOTFOUND);
    TRY(cli_fetch(cli, "GET /collections/{collection}", NULL, &reply, why));
    const struct json_value info = reply.result;
    if (!json_get(info, "config", &config) || !json_get(config, "params", &params)) {
        return err_set(why, SHOAL_EPROTO, "the server's answer has no settings");
    }
    /* The next request may wait for its whole timeout before it gives a reason. */
    if (json_has_string(info, "status", "red")) {
        const struct slice cause = cli_text(info, "optimizer_status.error", "see `shoal status`");
        cli_notef("%s is red: %.*s", cli->subject, SLICE_ARGS(cause));
    }
    out->points = json_u64_or(info, "points_count", 0);
    TRY(take_vectors(out, params, arena, why));
    TRY(JSON_BUILD_IN(
        arena, &out->settings,
        KV_MEMBERS(params, "vectors sparse_vectors replication_factor write_consistency_factor"),
        KV_BY(NULL, put_index_settings, &info),
        KV_MEMBERS(config, "params hnsw_config optimizer_config wal_config")));
    TRY(JSON_BUILD_IN(arena, &out->indexes, KV_BY(NULL, put_indexes, &info)));
    return out->has_shard_keys ? fetch_keys(cli, out, arena, why) : SHOAL_OK;
}

/* --- in a file -------------------------------------------------------------------------------- */

enum shoal_err description_parse(struct slice text, struct arena *arena,
                                 struct export_description *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value settings;
    struct json_value v;
    struct slice column;
    *out = description_make();
    TRY_PREFIX(json_parse(text, &doc, why), why, "its description");
    const struct json_value root = json_root(doc);
    if (json_u64_or(root, "version", 0) > VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, "a later release of Shoal has exported it");
    }
    if (!json_get(root, "settings", &settings) || json_kind(settings) != JSON_OBJECT) {
        return err_set(why, SHOAL_EPARSE, "its \"" DESCRIPTION_KEY "\" has no settings");
    }
    TRY(take_vectors(out, settings, arena, why));
    /* A file must not have the server copy another collection. */
    TRY(JSON_BUILD_IN(arena, &out->settings,
                      KV_MEMBERS(settings, "vectors sparse_vectors init_from")));
    TRY(JSON_BUILD_IN(arena, &out->indexes,
                      KV_IF(json_get(root, "indexes", &v), KV_MEMBERS(v, ""))));
    CLI_EACH (key, root, "shard_keys") {
        TRY(take_key(out, key, arena));
    }
    for (struct json_iter it = cli_iter(root, "columns"); json_next(&it, &column, &v);) {
        const struct described_vector *found = description_find(out, cli_text(v, "", ""));
        TRY(found == NULL ? SHOAL_OK
                          : keep_text(column, arena, &out->vectors[found - out->vectors].column));
    }
    return SHOAL_OK;
}

static void put_columns(struct json_writer *w, const void *description)
{
    const struct export_description *d = description;
    for (const struct described_vector *v = d->vectors; v < d->vectors + d->vectors_len; v++) {
        json_key_slice(w, v->column);
        json_put_string(w, v->name);
    }
}

enum shoal_err description_print(const struct export_description *d, struct arena *arena,
                                 struct slice *out)
{
    return JSON_BUILD_IN(arena, out, KV_INT("version", VERSION),
                         KV_OBJECT("settings", KV_BY(NULL, description_put_settings, d)),
                         KV_RAW("indexes", d->indexes),
                         KV_IF(d->has_shard_keys, KV_LIST("shard_keys", d->shard_keys,
                                                          d->shard_keys_len, json_raw_type)),
                         KV_IF(d->vectors_len > 0 && d->vectors[0].column.len > 0,
                               KV_OBJECT("columns", KV_BY(NULL, put_columns, d))));
}
