/* First write: the routes that store documents make their collection if it is missing.
 *
 * The collection is made as an unfinished copy (server/background/unfinished_copy.h), and the write
 * is what fills it. All other requests wait meanwhile, so it can be taken back if the write is
 * refused, and a crash leaves nothing either. Writers that lose the race wait too, and then write
 * into the winner's collection, or make it themselves if that was taken back. */
#include "base/err_cause.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "rag/front/routes.h"
#include "rag/front/v1/create_documents.h"
#include "rag/front/v1/first_listing.h"
#include "rag/given_vectors.h"
#include "rag/ingest/documents.h"
#include "server/background/unfinished_copy.h"
#include "server/catalog/refusals.h"
#include "server/front/http/call.h"
#include "server/service/request.h"

extern const struct handler put_documents_handler, mirror_documents_handler;

/* The request's own time may be up by then. */
#define TAKE_BACK_NS (20 * NS_PER_S)

struct first_write {
    struct rest_call *rest;
    struct call *call;
    route_fn *write;
    struct json_value body; /* an empty object if the request has none of JSON */
    struct collection_settings settings;
    bool lacks_dim; /* Nothing tells that of the caller's embedder, so no collection can be made. */
    uint64_t first_shard;
};

/* --- settings --------------------------------------------------------------------------------- */

/* Gives `create`, and what the write itself tells of the embedder and the shards. */
static enum shoal_err compose_settings(struct first_write *f, struct json_value *out)
{
    SCOPED(buf_release) struct buf text = buf_make(f->call->arena->max);
    struct json_writer w;
    struct json_value create = f->body;
    struct json_value v;
    struct slice key;
    struct slice embedder;
    uint32_t dim = 0;
    if (!json_get(f->body, "create", &create) || json_kind(create) != JSON_OBJECT) {
        TRY(request_parse(f->call, SLICE_LIT("{}"), &create));
    }
    if (json_given(create, "init_from", &v) || json_given(create, "if_missing", &v)) {
        return err_refuse(&f->call->why, "create: a write takes no `init_from` or `if_missing`");
    }
    given_embedder_of_write(f->body, &embedder, &dim);
    const bool names_embedder = json_get_string(create, "embedder", &embedder);
    const bool lacks_dim = embedder_kind_of(embedder) == EMBEDDER_OF_CALLER &&
                           !json_given(create, "dimensions", &v);
    f->lacks_dim = lacks_dim && dim == 0;
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(create); json_next(&it, &key, &v);) {
        if (json_kind(v) != JSON_NULL) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    JSON_ADD(
        &w, KV_IF(!names_embedder && embedder.len > 0, KV("embedder", embedder)),
        KV_IF(lacks_dim, KV("dimensions", f->lacks_dim ? 1U : dim)),
        KV_IF(json_given(f->body, "shard_key", &v) && !json_given(create, "sharding_method", &v),
              KV("sharding_method", "custom")));
    json_end_object(&w);
    TRY(text.failed);
    return request_parse(f->call, buf_slice(&text), out);
}

/* Users cannot manage collections, so the key of the backend that acts for one decides. */
static enum shoal_err plan(struct first_write *f)
{
    struct call *call = f->call;
    struct json_value settings;
    const enum shoal_err rc = caller_check(caller_backend(call->caller), NEEDS_MANAGE,
                                           call->names[0], &call->why);
    if (rc != SHOAL_OK) {
        return err_prefix(&call->why, rc, "`%.*s` does not exist, and this key may not create it",
                          json_quote_len(call->names[0]), call->names[0].data);
    }
    TRY(compose_settings(f, &settings));
    return create_documents_read(call, settings, &f->settings);
}

/* --- the collection --------------------------------------------------------------------------- */

static enum shoal_err add_shard_key(const struct first_write *f)
{
    struct call *call = f->call;
    SCOPED(mem_free) char *name = NULL;
    struct json_value v;
    if (f->settings.sharding != SETTINGS_BY_KEY || !json_given(f->body, "shard_key", &v)) {
        return SHOAL_OK;
    }
    TRY_PREFIX(catalog_key_read(v, &name, &call->why), &call->why, "shard_key");
    const struct catalog_key key = { call->names[0], slice_from_str(name),
                                     .shards_len = f->settings.shards > 0 ? f->settings.shards
                                                                          : 1 };
    return gateway_add_key(call->gateway, &key, call->ctx.deadline_ns, &call->why);
}

/* The call holds the collection before the write asks for it, which would wait for itself. */
static enum shoal_err fill(const struct first_write *f)
{
    struct call *call = f->call;
    TRY(gateway_await_collection(call->gateway, call->names[0], call->ctx.deadline_ns, &call->why));
    TRY(documents_index(call->gateway, call->names[0], &call->ctx, &call->why));
    TRY(add_shard_key(f));
    TRY(caller_collection(call->caller, call->gateway, call->names[0], &call->collection,
                          &call->why));
    TRY(first_listing_pass_on(call, &f->settings));
    return f->write(f->rest);
}

static void take_back(const struct first_write *f)
{
    struct call *call = f->call;
    struct errbuf why = { 0 };
    const enum shoal_err rc = gateway_delete_collection_if(
        call->gateway, call->names[0], f->first_shard,
        clock_mono_ns(call->ctx.clock) + TAKE_BACK_NS, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) { /* It is still marked, and so is collected. */
        log_warn("the collection of a refused first write is not deleted yet", LOG_ERR(rc, &why));
    }
}

/* *is_first stays false if another request has made the collection. */
static enum shoal_err create_and_write(struct first_write *f, bool *is_first)
{
    struct call *call = f->call;
    SCOPED(unfinished_copy_end) struct service *copier = call->service;
    unfinished_copy_begin(copier, &f->settings);
    const enum shoal_err made = gateway_propose_collection(call->gateway, call->names[0],
                                                           &f->settings, call->ctx.deadline_ns,
                                                           &f->first_shard, &call->why);
    if (made == SHOAL_EEXISTS) {
        err_clear(&call->why);
        return SHOAL_OK;
    }
    TRY(made);
    *is_first = true;
    const enum shoal_err rc = fill(f);
    /* Clients repeat a write many times while its model is on the way. */
    if (rc != SHOAL_OK && !err_has_cause(&call->why, ERR_CAUSE_MODEL_COMING)) {
        take_back(f);
        return rc;
    }
    /* If this fails, others may be writing already. The mark then tells whether it is collected. */
    const struct errbuf refusal = call->why;
    err_clear(&call->why);
    TRY(unfinished_copy_finish(call, f->first_shard));
    call->why = refusal;
    return rc;
}

/* --- the routes ------------------------------------------------------------------------------- */

/* Clients then ask their embedder, and repeat the write. */
static enum shoal_err ask_for_dim(const struct first_write *f)
{
    struct call *call = f->call;
    const struct handler *h = call->operation->handler;
    const bool has_list = h == &put_documents_handler || h == &mirror_documents_handler;
    bool is_answered = false;
    if (has_list && json_is_true(f->body, "list_missing")) {
        TRY(first_listing_answer(f->rest, f->body, &f->settings, &is_answered));
    }
    return is_answered ? SHOAL_OK
                       : err_prefix(&call->why, refuse_no_collection(&call->why, call->names[0]),
                                    "the first write needs `dimensions` or a vector");
}

static enum shoal_err write_or_create(struct first_write *f)
{
    struct call *call = f->call;
    bool may_create = true;
    (void)json_get_bool(f->body, "create", &may_create);
    while (may_create && call->names[0].len <= CATALOG_NAME_MAX) {
        const struct catalog_collection *found = NULL;
        bool is_first = false;
        TRY(create_documents_find(call, &found));
        if (found != NULL) {
            break;
        }
        TRY(plan(f));
        if (f->lacks_dim) {
            return ask_for_dim(f);
        }
        TRY(create_and_write(f, &is_first));
        if (is_first) {
            return SHOAL_OK;
        }
        call->warning = NULL; /* It was about settings that are not used. */
    }
    return f->write(f->rest);
}

enum shoal_err rest_store_documents(struct rest_call *call)
{
    struct first_write f = { call, &call->base, .write = rest_by_types };
    TRY(rest_body(call, &f.body));
    return write_or_create(&f);
}

enum shoal_err rest_store_file(struct rest_call *call)
{
    struct first_write f = { call, &call->base, .write = rest_put_file };
    TRY(request_parse(f.call, SLICE_LIT("{}"), &f.body));
    return write_or_create(&f);
}
