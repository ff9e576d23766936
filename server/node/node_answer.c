/* The node's side of the wire: requests to its shards in, answers out. Each runs on the caller's
 * thread and is answered from there. */
#include "server/node/node_answer.h"

#include "base/log.h"
#include "query/shard_calls.h"
#include "server/catalog/catalog_zones.h"
#include "server/node/node_calls.h"
#include "server/node/node_lease.h"
#include "server/node/node_pictures.h"
#include "server/node/node_private.h"
#include "server/node/node_restores.h"
#include "server/node/node_use.h"
#include "shard/filter/filter.h"
#include "shard/filter/formula.h"

/* Of a request in the log. */
#define REQUEST_TEXT_MAX 512
/* For a request that came without a deadline. */
#define NODE_TIMEOUT_MS 60000

/* One message while it is answered. */
struct node_request {
    struct node *node;
    const char *zone; /* of the process that asks */
    struct arena *arena;
    struct errbuf *why;
    uint64_t deadline_ns;
};

/* --- requests to a shard ---------------------------------------------------------------------- */

/* A node keeps to a collection's zones by itself, since whoever asks may have an older map, or be
 * of a version that knows no zones. */
enum shoal_err node__check_zones(struct node_shard *h, const char *asker, bool writes,
                                 struct errbuf *why)
{
    SCOPED_LOCK(&h->node->mutex);
    const struct catalog_collection *c = h->of;
    if (!zone_set_allows(&c->zones, asker == NULL ? "" : asker)) {
        return err_set(
            why, SHOAL_EDENIED,
            "`%s` must stay in the zones [%s], and the process that asks is outside them", c->name,
            c->zones.list);
    }
    if (writes && catalog_zones_outside_all(h->node->map, c) > 0) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "`%s` takes no writes until its replicas have moved into the zones [%s]",
                       c->name, c->zones.list);
    }
    return SHOAL_OK;
}

/* What the records' vectors are; the caller knows the spaces by their numbers. It may not know of
 * later ones, so none are told beyond those that were asked for. */
static void name_spaces(struct shard *shard, uint32_t asked, struct vector_spaces *out)
{
    struct schema schema;
    shard_schema(shard, &schema);
    for (uint32_t i = 0; i < schema.spaces_len && asked >> i != 0; i++) {
        out->list[i].kind = schema.spaces[i].kind;
        out->list[i].dim = schema.spaces[i].dim;
        out->len++;
    }
}

/* A message has the hits of a search as records. */
static enum shoal_err hits_to_records(struct arena *arena, struct shard_answer *a)
{
    if (a->records == NULL) {
        a->records = arena_array(arena, a->len, sizeof(*a->records));
    }
    TRY_ALLOC(a->records);
    for (size_t i = 0; i < a->len; i++) {
        a->records[i].id = a->hits[i].id;
        a->records[i].version = a->hits[i].version;
        a->records[i].score = a->hits[i].score;
    }
    a->shards_asked = 1;
    a->shards_answered = 1;
    return SHOAL_OK;
}

enum shoal_err node__complete(struct shard *shard, const struct shard_request *q,
                              struct arena *arena, struct shard_answer *a, struct errbuf *why)
{
    if (a->rc != SHOAL_OK) {
        if (log_enabled(LOG_LEVEL_DEBUG)) {
            char text[REQUEST_TEXT_MAX];
            wire_print_shard(q, text, sizeof(text));
            log_debug("request to a shard failed", LOG_STR("request", text),
                      LOG_ERR(a->rc, &a->why));
        }
        return err_set(why, a->rc, "%s", err_why(&a->why, a->rc));
    }
    name_spaces(shard, shard_request_what(q)->spaces, &a->spaces);
    return q->kind == SHARD_SEARCH ? hits_to_records(arena, a) : SHOAL_OK;
}

enum shoal_err node__parse_trees(struct shard_request *q, struct arena *arena, struct errbuf *why)
{
    if (q->formula_json.len > 0) {
        TRY(formula_parse_text(q->formula_json, arena, &q->search.formula.tree, why));
    }
    return q->filter_json.len == 0
               ? SHOAL_OK
               : filter_parse_text(q->filter_json, arena, shard_request_filter(q), why);
}

uint64_t node__deadline(const struct node *n, const struct frame *f)
{
    const uint64_t timeout_ms = f->timeout_ms == 0 ? NODE_TIMEOUT_MS : f->timeout_ms;
    return clock_mono_ns(n->config.clock) + (timeout_ms * NS_PER_MS);
}

/* The caller releases *h, also after a failure. An answer with points refers to the shard. */
static enum shoal_err execute(const struct node_request *r, struct shard_request *q,
                              struct node_shard **h, struct shard_answer *a)
{
    if (q->kind == SHARD_INFO && node_shard_recall(r->node, q->shard, r->arena, a)) {
        return SHOAL_OK;
    }
    TRY(node_shard_acquire(r->node, q->shard, r->deadline_ns, h, r->why));
    if (q->kind != SHARD_INFO) {
        TRY(node__check_zones(*h, r->zone, q->kind == SHARD_WRITE, r->why));
    }
    const uint64_t begun_ns = clock_mono_ns(node_clock(r->node));
    struct shard *shard = node_shard_get(*h);
    q->deadline_ns = r->deadline_ns;
    if (q->kind == SHARD_WRITE && q->write.until == SHARD_VISIBLE) {
        q->write.until = SHARD_IN_TIME; /* the caller is told what is known by then */
    }
    a->rc = node_shard__answer(*h, q, r->arena, a);
    if (q->kind != SHARD_INFO) {
        node_use_note(*h);
    }
    a->took_ns = clock_mono_ns(node_clock(r->node)) - begun_ns;
    return node__complete(shard, q, r->arena, a, r->why);
}

static enum shoal_err answer_request(const struct node_request *r, const struct frame *f,
                                     struct node_shard **h, struct buf *reply)
{
    struct shard_request q;
    struct shard_answer a;
    TRY(wire_decode_shard(f, r->arena, &q, r->why));
    TRY(node__parse_trees(&q, r->arena, r->why));
    TRY(execute(r, &q, h, &a));
    return wire_reply_shard(reply, f, q.kind, &a);
}

enum shoal_err node_answer_shard_call(void *node, struct rpc_call *call, struct errbuf *why)
{
    const struct node_request r = { node, call->exchange->zone, call->arena, why,
                                    call->deadline_ns };
    struct shard_request q = { .kind = (enum shard_request_kind)(call->rpc - shard_rpcs),
                               .shard = *(const uint64_t *)call->request };
    struct shard_answer unsent;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    return execute(&r, &q, &h, call->rpc->reply != NULL ? call->reply : &unsent);
}

/* --- other messages --------------------------------------------------------------------------- */

static enum shoal_err answer_piece(const struct node_request *r, const struct frame *f,
                                   struct buf *reply)
{
    struct wire_piece msg;
    struct slice bytes = { 0 };
    TRY(wire_decode_piece(f, r->arena, &msg, r->why));
    if (f->kind == WIRE_SHARD_PIECE_PUT) {
        TRY(node_restore_put(r->node->restores, msg.of, msg.member, msg.offset, msg.bytes,
                             r->deadline_ns, r->why));
    } else {
        char *room = arena_alloc(r->arena, msg.len + 1u);
        TRY_ALLOC(room);
        TRY(node_picture_read(r->node->pictures, msg.of, msg.member, msg.offset, room, msg.len,
                              r->why));
        bytes = slice_make(room, msg.len);
    }
    return wire_reply_piece_reply(reply, f->kind, f->trace_id, &bytes);
}

void node_answer(struct node *n, struct transport_exchange *x, const struct frame *f)
{
    SCOPED(arena_release) struct arena arena = arena_make(NODE_ARENA_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    struct errbuf why = { 0 };
    const struct node_request r = { n, x->zone, &arena, &why, node__deadline(n, f) };
    enum shoal_err rc;
    if (f->kind == WIRE_RAFT) {
        rc = node__answer_letters(n, f, &reply, &why);
    } else if (f->kind == WIRE_SHARD_PIECE_GET || f->kind == WIRE_SHARD_PIECE_PUT) {
        rc = answer_piece(&r, f, &reply);
    } else {
        rc = answer_request(&r, f, &h, &reply);
    }
    rpc_reply(x, f, rc, &reply, &why);
}
