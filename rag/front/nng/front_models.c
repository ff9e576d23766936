#include "rag/front/nng/front_models.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/pool.h"
#include "models/generate_json.h"
#include "models/routing/model_fleet.h"
#include "models/routing/worker_relay.h"
#include "models/workers/model_worker_calls.h"
#include "models/workers/model_worker_generate.h"
#include "query/query.h"
#include "rag/parts.h"
#include "server/service/model_trail.h"
#include "server/service/service.h"

#include <stdio.h>
#include <string.h>

/* This is room for a view of the router. */
#define FORWARDING_ARENA_MAX (1u << 20)
#define REQUEST_ARENA_MAX ((size_t)2 * WIRE_MESSAGE_MAX) /* A request's texts are copied. */

/* A call of another gateway, while it is under way. */
struct forwarding {
    const struct front_nng_parts *parts;
    struct zone_set zones;
    struct model_trail trail;
    struct arena arena;
    uint64_t start_ns;
};

static struct model_router *router_of(const struct front_nng_parts *parts)
{
    return ((const struct rag_parts *)parts->module)->router;
}

static uint64_t now_ns(const struct forwarding *f)
{
    return clock_mono_ns(f->parts->clock);
}

/* Returns the view for the call. */
static struct model_router *forwarding_begin(struct forwarding *f,
                                             const struct front_nng_parts *parts,
                                             struct zone_set zones)
{
    f->parts = parts;
    f->zones = zones;
    f->start_ns = now_ns(f);
    model_trail_init(&f->trail);
    arena_init(&f->arena, FORWARDING_ARENA_MAX);
    const struct query_context ctx = { .arena = &f->arena,
                                       .zones = &f->zones,
                                       .trail = zones.is_limited ? &f->trail : NULL };
    return model_router_forwarded(router_of(parts), &ctx);
}

static void forwarding_end(struct forwarding *f, struct slice op, enum shoal_err rc)
{
    const struct request_note note = { .who = "cluster",
                                       .from = "nng",
                                       .method = "FORWARD",
                                       .target = op,
                                       .status = service_status(rc),
                                       .took_ns = now_ns(f) - f->start_ns,
                                       .zones = &f->zones,
                                       .trail = &f->trail };
    if (f->zones.is_limited) {
        request_log_add(f->parts->log, &note);
    }
    arena_release(&f->arena);
}

static enum shoal_err forward_call(void *parts, struct rpc_call *call, struct errbuf *why)
{
    struct forwarding forwarding;
    struct model_router *own = forwarding_begin(&forwarding, parts, zone_set_parse(call->zones));
    struct rpc_call onward = { call->rpc,   call->request,     call->reply,
                               call->arena, call->deadline_ns, .flow = call->flow };
    const enum shoal_err rc = model_router_forward(own, &onward, why);
    forwarding_end(&forwarding, slice_from_str(call->rpc->name), rc);
    return rc;
}

static enum shoal_err embed(const struct front_nng_parts *parts, const struct frame *f,
                            uint64_t deadline_ns, struct arena *arena, struct buf *reply,
                            struct errbuf *why)
{
    struct wire_embed msg;
    enum shoal_err rc = wire_decode_embed(f, arena, &msg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct embed_request request = { .model = msg.model,
                                           .texts = msg.texts,
                                           .len = msg.texts_len,
                                           .wait = { deadline_ns, msg.flow },
                                           .long_texts = (enum long_texts)msg.long_texts,
                                           .prefix_len = msg.prefix_len };
    struct embed_result result;
    struct forwarding forwarding;
    struct model_router *own = forwarding_begin(&forwarding, parts, zone_set_parse(msg.zones));
    rc = model_router_embed(own, &request, arena, &result, why);
    forwarding_end(&forwarding, SLICE_LIT("embed"), rc);
    const struct wire_embed_reply out = { .texts_len = msg.texts_len,
                                          .dim = result.dim,
                                          .vectors = result.vectors,
                                          .tokens = result.tokens,
                                          .truncated = result.truncated };
    return rc == SHOAL_OK ? wire_reply_embed_reply(reply, f->kind, f->trace_id, &out) : rc;
}

/* --- generating ------------------------------------------------------------------------------- */

struct passing {
    struct pool_job job;
    const struct front_nng_parts *parts;
    struct zone_set zones;
    struct stream *stream;
    uint64_t deadline_ns;
    size_t len;
    char json[];
};

static void run(void *arg)
{
    struct passing *p = arg;
    struct json_doc *doc = NULL;
    struct generate_stats stats = { 0 };
    struct errbuf why = { 0 };
    const struct generate_listener listener = generation_listener(p->stream);
    struct generator_request chat = { .messages_len = 0 };
    struct arena arena;
    arena_init(&arena, REQUEST_ARENA_MAX);
    enum shoal_err rc = json_parse(slice_make(p->json, p->len), &doc, &why);
    rc = rc == SHOAL_OK ? generate_json_parse(json_root(doc), &arena, &chat, &why) : rc;
    if (rc == SHOAL_OK) {
        const struct generate_request request = {
            .model = json_string_or(json_root(doc), "model", ""),
            .chat = &chat,
            .has_fallback = json_is_true(json_root(doc), "has_fallback"),
            .deadline_ns = p->deadline_ns,
            .flow = chat.flow,
        };
        struct forwarding forwarding;
        struct model_router *own = forwarding_begin(&forwarding, p->parts, p->zones);
        rc = model_router_generate(own, &request, &listener, &stats, &why);
        forwarding_end(&forwarding, SLICE_LIT("generate"), rc);
    }
    if (rc != SHOAL_OK) {
        (void)snprintf(stats.finish, sizeof(stats.finish), "failed");
    }
    generation_push_end(p->stream, &stats, rc, &why);
    arena_release(&arena);
    json_free(doc);
    mem_free(p);
}

static enum shoal_err generate(const struct front_nng_parts *parts, const struct wire_call *call,
                               uint64_t deadline_ns, struct pool *pool, uint64_t *id,
                               struct errbuf *why)
{
    const struct slice json = call->json;
    struct streams *streams = parts->streams;
    struct passing *p = mem_alloc(sizeof(*p) + json.len);
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    *p = (struct passing){ .job = { .turn.flow = call->flow, .run = run, .arg = p },
                           .parts = parts,
                           .zones = zone_set_parse(call->zones),
                           .deadline_ns = deadline_ns,
                           .len = json.len };
    memcpy(p->json, json.data, json.len);
    enum shoal_err rc = json.len > 2 ? stream_open(streams, &p->stream, id)
                                     : err_set(why, SHOAL_EPROTO, "generate: no request");
    if (rc != SHOAL_OK) {
        mem_free(p);
        return rc;
    }
    rc = pool_submit(pool, &p->job);
    if (rc != SHOAL_OK) {
        (void)streams_cancel(streams, *id);
        stream_finish(p->stream);
        mem_free(p);
        return err_set(why, rc, "too many answers are under way; repeat later");
    }
    return SHOAL_OK;
}

enum shoal_err front_models_answer(struct front_message *m)
{
    struct wire_call call;
    uint64_t id = 0;
    if (m->frame.kind == WIRE_EMBED) {
        return embed(m->parts, &m->frame, m->deadline_ns, m->arena, m->reply, &m->why);
    }
    if (m->frame.kind == WIRE_WORKER_CALL) {
        worker_relay_answer(router_of(m->parts), m->parts->has_authenticated_links,
                            TAKE(m->exchange), &m->frame);
        return SHOAL_OK;
    }
    TRY(wire_decode_call(&m->frame, m->arena, &call, &m->why));
    TRY(generate(m->parts, &call, m->deadline_ns, m->generations, &id, &m->why));
    return wire_reply_stream_id(m->reply, m->frame.kind, m->frame.trace_id, &id);
}

/* --- the fleet of model workers --------------------------------------------------------------- */

static enum shoal_err answer_register(void *parts, struct rpc_call *call, struct errbuf *why)
{
    struct model_router *router = router_of(parts);
    const struct json_value *registration = call->request;
    TRY(model_router_register(router, *registration, why));
    return model_fleet_instruct(router, json_string_or(*registration, "url", ""), call->arena,
                                call->reply);
}

static enum shoal_err answer_list(void *owner, struct rpc_call *call, struct errbuf *why)
{
    const struct front_nng_parts *parts = owner;
    struct model_router *own = model_router_local(router_of(parts));
    SCOPED(buf_release) struct buf json = buf_make(WIRE_MESSAGE_MAX / 2);
    struct json_writer w;
    (void)why;
    json_writer_init(&w, &json);
    if (slice_is(*(const struct slice *)call->request, MODEL_FLEET_QUESTION)) {
        TRY(model_fleet_print(own, &w));
    } else {
        model_router_print(own, parts->name, parts->url, parts->zone, &w);
    }
    return rpc_keep_text(call, &json);
}

#define VERBATIM .request = &rpc_verbatim_type, .reply = &rpc_verbatim_type
static const struct rpc register_rpc = { .name = WORKER_REGISTER_CALL,
                                         .request = &json_value_type,
                                         .reply = &worker_instructions_type,
                                         .handler = answer_register };
static const struct rpc list_rpc = { .name = MODEL_FLEET_CALL, VERBATIM, .handler = answer_list };

const struct front_call front_models_calls[] = {
    { &register_rpc, OWNER_MODULE, QUEUE_QUICK, NULL },
    { &list_rpc, OWNER_MODULE, QUEUE_QUICK, NULL },
    { &worker_read_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &worker_rank_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &worker_locate_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &worker_entail_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &worker_count_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &embed_images_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { &embed_verbatim_rpc, OWNER_MODULE, QUEUE_MODELS, forward_call },
    { .rpc = NULL },
};
