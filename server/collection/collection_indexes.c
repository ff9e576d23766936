#include "server/collection/collection_indexes.h"

#include "base/json/json_literal.h"

#include <string.h>

/* Shards that are lost must not hold up the restore of another one for longer. */
#define INDEXES_WAIT_NS UINT64_C(10000000000)

enum shoal_err collection_index_payload(const struct shard_field *field, struct arena *arena,
                                        const struct slice **out)
{
    struct slice *payload = arena_alloc(arena, sizeof(*payload));
    *out = payload;
    TRY_ALLOC(payload);
    const enum shoal_err rc = JSON_BUILD_IN(arena, payload, KV("field_name", field->name),
                                            KV_RAW("field_schema", field->schema));
    return rc == SHOAL_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err write_index(const struct collection *c, const struct query_context *ctx,
                                  enum op_kind kind, const struct shard_field *field,
                                  struct errbuf *why)
{
    struct query_written written;
    struct op op = { .kind = kind };
    const enum shoal_err rc = collection_index_payload(field, ctx->arena, &op.payloads);
    return rc == SHOAL_OK ? query_write(c, ctx, &op, SHARD_VISIBLE, &written, why) : rc;
}

enum shoal_err collection_index_key(const struct collection *c, const struct query_context *ctx,
                                    struct slice key, struct errbuf *why)
{
    const struct collection_keys keys = { .list = &key, .len = 1 };
    const struct collection *part = NULL;
    const enum shoal_err rc = collection_choose(c, &keys, ctx->arena, &part, why);
    return rc == SHOAL_OK ? collection_index_all(c, part, ctx, why) : rc;
}

enum shoal_err collection_index_all(const struct collection *c, const struct collection *part,
                                    const struct query_context *ctx, struct errbuf *why)
{
    struct query_info info;
    TRY(query_info(c, ctx, &info, why));
    for (size_t i = 0; i < info.fields_len; i++) {
        TRY(write_index(part, ctx, OP_CREATE_INDEX, &info.fields[i], why));
    }
    return SHOAL_OK;
}

/* --- the indexes of a shard that is replaced -------------------------------------------------- */

/* Shows one shard as a collection that lives as long as `c`. It is good only for requests that go
 * to all shards. Returns false if `c` has no shard with this id. */
static bool view_shard(const struct collection *c, uint64_t id, struct collection *view)
{
    static struct collection_group one = { .len = 1 };
    memcpy(view, c, offsetof(struct collection, refs)); /* Other threads change the count. */
    atomic_init(&view->refs, 0);
    view->shards_len = view->groups_len = 1;
    view->groups = &one;
    view->source = (struct collection_source){ .renew = NULL };
    while (view->shards < c->shards + c->shards_len && view->shards->id != id) {
        view->shards++;
    }
    return view->shards < c->shards + c->shards_len;
}

static bool ask_briefly(const struct collection *c, const struct query_context *ctx,
                        struct query_info *out)
{
    struct query_context brief = *ctx;
    struct errbuf why = { 0 };
    const uint64_t soon_ns = clock_mono_ns(ctx->clock) + INDEXES_WAIT_NS;
    brief.deadline_ns = soon_ns < ctx->deadline_ns ? soon_ns : ctx->deadline_ns;
    return query_info(c, &brief, out, &why) == SHOAL_OK;
}

static bool ask_shard(const struct collection *c, uint64_t id, const struct query_context *ctx,
                      struct query_info *out)
{
    struct collection view;
    return view_shard(c, id, &view) && ask_briefly(&view, ctx, out);
}

/* Returns the next index of `of`, from *at on, that `besides` has not with the same definition. */
static const struct shard_field *next_difference(const struct query_info *of,
                                                 const struct query_info *besides, size_t *at)
{
    while (*at < of->fields_len) {
        const struct shard_field *f = &of->fields[(*at)++];
        bool is_there = false;
        for (size_t k = 0; k < besides->fields_len && !is_there; k++) {
            is_there = slice_equal(f->name, besides->fields[k].name) &&
                       slice_equal(f->schema, besides->fields[k].schema);
        }
        if (!is_there) {
            return f;
        }
    }
    return NULL;
}

void collection_indexes_read(const struct collection *c, uint64_t shard,
                             const struct query_context *ctx, struct collection_indexes *out)
{
    struct query_info all;
    struct query_info one;
    *out = (struct collection_indexes){ .is_known = ask_briefly(c, ctx, &all), .info = all };
    for (size_t i = 0; out->is_known && i < c->shards_len; i++) {
        if (all.shards[i].answered && all.shards[i].id == shard && ask_shard(c, shard, ctx, &one)) {
            out->info = one;
        }
    }
    for (size_t i = 0; out->is_known && i < c->shards_len && out->witness == 0; i++) {
        const uint64_t id = all.shards[i].id;
        if (all.shards[i].answered && id != shard && ask_shard(c, id, ctx, &one) &&
            one.fields_len == out->info.fields_len &&
            next_difference(&one, &out->info, &(size_t){ 0 }) == NULL) {
            out->witness = id;
        }
    }
}

enum shoal_err collection_indexes_give(const struct collection *c, uint64_t shard,
                                       const struct collection_indexes *before,
                                       const struct query_context *ctx, struct warning *warning,
                                       struct errbuf *why)
{
    struct collection own;
    struct query_info has;
    struct query_info now;
    uint64_t points = 0;
    if (!view_shard(c, shard, &own)) {
        return err_set(why, SHOAL_ECONFLICT, "it was replaced again meanwhile");
    }
    enum shoal_err rc = query_count(&own, ctx, NULL, &points, why); /* It waits for the shard. */
    rc = rc == SHOAL_OK ? query_info(&own, ctx, &has, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!before->is_known) {
        warning_set(warning, "the shard has the payload indexes of the snapshot, since no shard "
                             "of the collection told the present ones");
        return SHOAL_OK;
    }
    const struct query_info *wanted = ask_shard(c, before->witness, ctx, &now) ? &now
                                                                               : &before->info;
    struct warning names = { .text = "" };
    const struct shard_field *f = NULL;
    for (size_t at = 0; rc == SHOAL_OK && (f = next_difference(&has, wanted, &at)) != NULL;) {
        warning_set(&names, "`%.*s`", (int)f->name.len, f->name.data);
        rc = write_index(&own, ctx, OP_DELETE_INDEX, f, why);
    }
    for (size_t at = 0; rc == SHOAL_OK && (f = next_difference(wanted, &has, &at)) != NULL;) {
        rc = write_index(&own, ctx, OP_CREATE_INDEX, f, why);
    }
    if (names.text[0] != '\0') {
        warning_set(warning,
                    "payload indexes of the snapshot are not restored, since the collection lacks "
                    "them or defines them otherwise: %s",
                    names.text);
    }
    return rc;
}
