#include "base/json/json.h"
#include "base/mem.h"
#include "server/node/node_pictures.h"
#include "server/node/node_restores.h"
#include "server/node/node_sleep.h"
#include "server/node/node_wire.h"
#include "server/node/replica_delta.h"

/* The list of a shard's members. */
#define MEMBERS_ARENA_MAX (8u << 20)
/* An election takes as long as one or two of them. */
#define CATCH_UP_TIMES 4u

/* --- members ---------------------------------------------------------------------------------- */

void node_print_members(struct json_writer *w, const struct snapshot_member *members, size_t len)
{
    json_key(w, "members");
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_begin_array(w);
        json_put_u64(w, members[i].segment);
        json_put_u64(w, members[i].bytes);
        json_end_array(w);
    }
    json_end_array(w);
}

static bool parse_member(struct json_value v, struct snapshot_member *out)
{
    struct json_value number;
    struct json_iter it = json_iter(v);
    return json_kind(v) == JSON_ARRAY && json_next(&it, NULL, &number) &&
           json_u64(number, &out->segment) && json_next(&it, NULL, &number) &&
           json_u64(number, &out->bytes);
}

enum shoal_err node_parse_members(struct json_value v, struct arena *arena,
                                  struct snapshot_member **out, size_t *len, struct errbuf *why)
{
    struct json_value list;
    struct json_value member;
    if (!json_get(v, "members", &list) || json_kind(list) != JSON_ARRAY ||
        json_len(list) > SNAPSHOT_MEMBERS_MAX) {
        return err_set(why, SHOAL_EPROTO, "a snapshot's members are missing");
    }
    *len = json_len(list);
    *out = arena_array(arena, *len, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &member); i++) {
        if (!parse_member(member, &(*out)[i])) {
            return err_set(why, SHOAL_EPROTO, "a snapshot's member is none");
        }
    }
    return SHOAL_OK;
}

enum shoal_err node_catch_up(struct node_shard *h, uint64_t deadline_ns, struct errbuf *why)
{
    const struct shard_fresh fresh = { .latest = true };
    uint64_t seen = 0;
    enum shoal_err rc = SHOAL_ENOTLEADER;
    for (unsigned i = 0; i < CATCH_UP_TIMES && rc == SHOAL_ENOTLEADER; i++) {
        err_clear(why);
        rc = shard_catch_up(node_shard_get(h), &fresh, deadline_ns, &seen, why);
    }
    return rc;
}

/* --- calls ------------------------------------------------------------------------------------ */

static enum shoal_err run_snapshot(struct node *n, uint64_t shard, const char *asker,
                                   struct json_value args, uint64_t deadline_ns,
                                   struct json_writer *w, struct errbuf *why)
{
    struct node_shard *h = NULL;
    struct snapshot_info info;
    uint64_t picture = 0;
    struct sleep_turn wanted = { .turn = 0 };
    (void)json_get_u64(args, "turn", &wanted.turn);
    (void)json_get_bool(args, "closed", &wanted.is_closed);
    enum shoal_err rc = node_shard_acquire(n, shard, deadline_ns, &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = node_check_zones(h, asker, false, why);
    rc = rc == SHOAL_OK ? node_sleep_catch_up(h, wanted, deadline_ns, why) : rc;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = node_picture_begin(node_pictures_of(n), node_shard_get(h), NULL, &picture, &info, why);
done:
    node_shard_release(h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_member_u64(w, "picture", picture);
    json_member_u64(w, "turn", wanted.turn);
    json_member_u64(w, "applied", info.applied);
    json_member_u64(w, "points", info.points);
    node_print_members(w, info.members, info.members_len);
    return SHOAL_OK;
}

static enum shoal_err run_restore(struct node *n, uint64_t shard, struct json_value args,
                                  uint64_t deadline_ns, struct json_writer *w, struct errbuf *why)
{
    struct arena arena;
    struct snapshot_member *members = NULL;
    struct snapshot_info info;
    size_t len = 0;
    arena_init(&arena, MEMBERS_ARENA_MAX);
    enum shoal_err rc = node_parse_members(args, &arena, &members, &len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct snapshot_source source = { .members = members, .members_len = len };
    rc = node_restore(node_restores_of(n), shard, &source, deadline_ns, &info, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_member_u64(w, "applied", info.applied);
    json_member_u64(w, "points", info.points);
done:
    arena_release(&arena);
    return rc;
}

bool node_is_snapshot_call(struct slice op)
{
    return slice_is(op, NODE_CALL_SNAPSHOT) || slice_is(op, NODE_CALL_SNAPSHOT_END) ||
           slice_is(op, NODE_CALL_SNAPSHOT_PARTS) || slice_is(op, NODE_CALL_RESTORE);
}

enum shoal_err node_answer_snapshots(struct node *n, const struct wire_call *call,
                                     const char *asker, uint64_t deadline_ns, struct buf *json,
                                     struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    uint64_t id = 0;
    enum shoal_err rc = json_parse(call->json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value args = json_root(doc);
    json_writer_init(&w, json);
    json_begin_object(&w);
    if (slice_is(call->op, NODE_CALL_SNAPSHOT_END)) {
        rc = json_get_u64(args, "picture", &id) ? SHOAL_OK : SHOAL_EPROTO;
        node_picture_end(node_pictures_of(n), id);
    } else if (slice_is(call->op, NODE_CALL_SNAPSHOT_PARTS)) {
        rc = replica_delta_answer(node_pictures_of(n), args, &w, why);
    } else if (!json_get_u64(args, "shard", &id)) {
        rc = err_set(why, SHOAL_EPROTO, "a call about a shard wants {\"shard\": id}");
    } else if (slice_is(call->op, NODE_CALL_SNAPSHOT)) {
        rc = run_snapshot(n, id, asker, args, deadline_ns, &w, why);
    } else {
        rc = run_restore(n, id, args, deadline_ns, &w, why);
    }
    json_free(doc);
    if (rc == SHOAL_OK) {
        json_end_object(&w);
        rc = json->failed;
    }
    return rc;
}

/* --- pieces ----------------------------------------------------------------------------------- */

enum shoal_err node_answer_piece(struct node *n, const struct frame *f, struct arena *arena,
                                 uint64_t deadline_ns, struct buf *reply, struct errbuf *why)
{
    struct wire_piece msg;
    struct slice bytes = { 0 };
    enum shoal_err rc = wire_decode_piece(f, arena, &msg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (f->kind == WIRE_SHARD_PIECE_PUT) {
        rc = node_restore_put(node_restores_of(n), msg.of, msg.member, msg.offset, msg.bytes,
                              deadline_ns, why);
    } else {
        char *room = arena_alloc(arena, msg.len + 1u);
        rc = room == NULL ? SHOAL_ENOMEM
                          : node_picture_read(node_pictures_of(n), msg.of, msg.member, msg.offset,
                                              room, msg.len, why);
        bytes = slice_make(room, msg.len);
    }
    return rc != SHOAL_OK ? rc : wire_reply_piece_reply(reply, f->kind, f->trace_id, &bytes);
}
