#include "rag/service/service_store.h"

#include "base/err_cause.h"
#include "base/json/json_codec.h"
#include "base/scope.h"
#include "rag/ingest/converter.h"
#include "rag/parts.h"
#include "server/auth/auth_method.h"
#include "server/service/request.h"

#define ARENA_BYTES_MAX (512U << 20)
#define REPLY_BYTES_MAX (256U << 20)

const char service_store_peer[] = "sync";

struct store_call {
    struct call base;
    struct json_value request;
    struct buf *reply;
    struct service_store *store;
};

struct vector_cache *service_store_cache(const struct call *call)
{
    return call->peer == service_store_peer ? ((const struct store_call *)call)->store->cache
                                            : NULL;
}

static enum shoal_err run_handler(struct call *base)
{
    struct store_call *call = (struct store_call *)base;
    const struct handler *h = base->operation->handler;
    void *request = NULL;
    void *reply = arena_array(base->arena, 1, h->reply->size);
    TRY_ALLOC(reply);
    TRY(request_read(base, h, &call->request, &request));
    if (call->store->prepare != NULL) {
        TRY(call->store->prepare(call->store, base));
    }
    TRY(h->run(base, request, reply));
    TRY(json_encode(h->reply, reply, call->reply));
    base->reply_bytes = call->reply->len;
    return SHOAL_OK;
}

static enum shoal_err admit_for_tenant(struct call *call, const char *tenant, struct caller *caller)
{
    const struct auth_request request = { .map = call_map(call), .arena = call->arena };
    bool ok = true;
    if (request.map == NULL) {
        return SHOAL_ENOMEM;
    }
    call->options.tenant = slice_from_str(tenant);
    if (catalog_tenants_find(request.map, call->options.tenant) == NULL) {
        return err_set(&call->why, SHOAL_EINVAL, "there is no tenant \"%s\"", tenant);
    }
    *caller = (struct caller){ .kind = CALLER_OPERATOR, .name = "operator" };
    caller_set_tenant(caller, &request, call->options.tenant, &ok);
    return ok ? service_admit_as(call, caller) : SHOAL_ENOMEM;
}

static enum shoal_err admit_and_run(struct store_call *call, struct caller *caller)
{
    const struct service_store *s = call->store;
    TRY(s->tenant != NULL ? admit_for_tenant(&call->base, s->tenant, caller)
                          : service_admit(&call->base, slice_from_str(s->credential), true));
    return service_run(&call->base, run_handler);
}

/* Without `reply` only the outcome matters. */
static enum shoal_err run(const struct document_store *s, const char *operation,
                          struct slice request, struct json_doc **reply, struct errbuf *why)
{
    struct service_store *self = (struct service_store *)s;
    SCOPED(json_free) struct json_doc *body = NULL;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    SCOPED(buf_release) struct buf text = buf_make(REPLY_BYTES_MAX);
    struct caller caller;
    if (self->guard != NULL) {
        TRY(self->guard(self, strcmp(operation, "put_documents") == 0, why));
    }
    TRY(json_parse(request, &body, why));
    struct store_call call = { .request = json_root(body), .reply = &text, .store = self };
    service_begin(self->service, &call.base, operation_named(operation), &arena,
                  clock_mono_ns(s->clock) + STORE_TIMEOUT_MS * UINT64_C(1000000));
    call.base.names[0] = slice_from_str(s->collection);
    call.base.peer = service_store_peer;
    call.base.deadline_is_given = true;
    call.base.ctx.download_deadline_ns = 0; /* The sender waits, and can be stopped meanwhile. */
    call.base.options.latest = true;
    call.base.request_bytes = request.len;
    const enum shoal_err rc = admit_and_run(&call, &caller);
    service_finish(&call.base, service_status(rc));
    if (rc != SHOAL_OK) {
        return err_repeat(why, rc, &call.base.why);
    }
    return reply != NULL ? json_parse(buf_slice(&text), reply, why) : SHOAL_OK;
}

static enum shoal_err find(const struct document_store *s, bool *is_there, struct errbuf *why)
{
    struct errbuf problem = { 0 };
    const enum shoal_err rc = run(s, "list_documents", SLICE_LIT("{\"limit\":1}"), NULL, &problem);
    *is_there = rc == SHOAL_OK;
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? SHOAL_OK : err_repeat(why, rc, &problem);
}

static enum shoal_err create(const struct document_store *s, struct errbuf *why)
{
    return err_set(why, SHOAL_ENOTFOUND, "the collection %s does not exist; create it first",
                   s->collection);
}

static enum shoal_err call(const struct document_store *s, enum store_operation operation,
                           const struct buf *request, struct json_doc **doc,
                           struct json_value *reply, struct errbuf *why)
{
    static const char *const names[] = { [STORE_LIST] = "list_documents",
                                         [STORE_PUT] = "put_documents",
                                         [STORE_CONVERTERS] = "list_converters",
                                         [STORE_DELETE] = "delete_documents",
                                         [STORE_SET_READERS] = "set_readers" };
    *doc = NULL;
    TRY(request->failed);
    TRY(run(s, names[operation], request->len > 0 ? buf_slice(request) : SLICE_LIT("{}"), doc,
            why));
    *reply = json_root(*doc);
    return SHOAL_OK;
}

struct service_store service_store_of(struct service *service, const char *collection,
                                      const char *credential)
{
    const struct clock *clock = gateway_clock(service->config.gateway);
    const struct converters *all = rag_parts(service->config.gateway)->converters;
    return (struct service_store){ .store = { collection, NULL, clock, find, create, call,
                                              .may_convert = all != NULL && all->len > 0 },
                                   .service = service,
                                   .credential = credential };
}
