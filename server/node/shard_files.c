#include "server/node/shard_files.h"

#include "base/json/json.h"
#include "base/mem.h"
#include "server/node/node_pictures.h"
#include "server/node/node_restores.h"
#include "server/node/node_wire.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REPLY_ARENA_MAX (8u << 20)
/* For ending a picture: it ends by itself when this fails. */
#define END_MS 5000u

_Static_assert(SHARD_FILES_PIECE <= WIRE_PIECE_MAX, "a piece fits a message");

/* --- asking ----------------------------------------------------------------------------------- */

static enum shoal_err left_ms(const struct shard_files *f, uint32_t *out, struct errbuf *why)
{
    const uint64_t now = clock_mono_ns(f->clock);
    if (now >= f->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT, "the deadline passed");
    }
    const uint64_t ms = (f->deadline_ns - now) / 1000000u + 1;
    *out = ms > UINT32_MAX ? UINT32_MAX : (uint32_t)ms;
    return SHOAL_OK;
}

static enum shoal_err ask(struct shard_files *f, struct buf *message, enum shoal_err encoded,
                          uint32_t timeout_ms, struct transport_reply **reply, struct errbuf *why)
{
    if (encoded == SHOAL_OK) {
        encoded = transport_call_wait(f->peer.peer, buf_slice(message), timeout_ms, reply, why);
    }
    return encoded == SHOAL_OK ? encoded
                               : err_prefix(why, encoded, "the node at %s", f->peer.peer->url);
}

/* *answer lives in the reply and the arena. */
static enum shoal_err ask_call(struct shard_files *f, const char *op, struct slice json,
                               uint32_t timeout_ms, struct arena *arena,
                               struct transport_reply **reply, struct slice *answer,
                               struct errbuf *why)
{
    const struct wire_meta meta = { .timeout_ms = timeout_ms, .trace_id = f->trace_id };
    const struct wire_call call = { .op = slice_from_str(op), .json = json };
    struct buf message;
    buf_init(&message, WIRE_MESSAGE_MAX);
    enum shoal_err rc = wire_encode_call(&message, WIRE_CALL, &meta, &call);
    rc = ask(f, &message, rc, timeout_ms, reply, why);
    buf_release(&message);
    return rc == SHOAL_OK ? wire_read_json(transport_reply_bytes(*reply), arena, answer, why) : rc;
}

/* --- pictures --------------------------------------------------------------------------------- */

static enum shoal_err keep_members(struct shard_picture *out, const struct snapshot_member *members,
                                   size_t len, struct errbuf *why)
{
    out->members = mem_array(len, sizeof(*members));
    if (out->members == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    memcpy(out->members, members, len * sizeof(*members));
    out->members_len = len;
    return SHOAL_OK;
}

static enum shoal_err begin_local(struct shard_files *f, uint64_t shard, struct shard_picture *out,
                                  struct errbuf *why)
{
    struct node_shard *h = NULL;
    struct snapshot_info info;
    enum shoal_err rc = node_shard_acquire(f->node, shard, f->deadline_ns, &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = node_sleep_catch_up(h, f->turn, f->deadline_ns, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = node_picture_begin(node_pictures_of(f->node), node_shard_get(h), NULL, &out->id, &info,
                            why);
done:
    node_shard_release(h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->turn = f->turn.turn;
    out->applied = info.applied;
    out->points = info.points;
    return keep_members(out, info.members, info.members_len, why);
}

static enum shoal_err parse_picture(struct slice json, struct arena *arena,
                                    struct shard_picture *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct snapshot_member *members = NULL;
    size_t len = 0;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value root = json_root(doc);
    if (!json_get_u64(root, "picture", &out->id) || !json_get_u64(root, "applied", &out->applied) ||
        !json_get_u64(root, "points", &out->points)) {
        rc = err_set(why, SHOAL_EPROTO, "a node's answer lacks the picture");
        goto done;
    }
    (void)json_get_u64(root, "turn", &out->turn);
    rc = node_parse_members(root, arena, &members, &len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = keep_members(out, members, len, why);
done:
    json_free(doc);
    return rc;
}

static enum shoal_err begin_remote(struct shard_files *f, uint64_t shard, struct shard_picture *out,
                                   struct errbuf *why)
{
    char args[96];
    struct arena arena;
    struct transport_reply *reply = NULL;
    struct slice answer = { 0 };
    uint32_t timeout_ms = 0;
    enum shoal_err rc = left_ms(f, &timeout_ms, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int n = snprintf(args, sizeof(args),
                           "{\"shard\":%" PRIu64 ",\"turn\":%" PRIu64 ",\"closed\":%s}", shard,
                           f->turn.turn, f->turn.is_closed ? "true" : "false");
    arena_init(&arena, REPLY_ARENA_MAX);
    rc = ask_call(f, NODE_CALL_SNAPSHOT, slice_make(args, (size_t)n), timeout_ms, &arena, &reply,
                  &answer, why);
    if (rc == SHOAL_OK) {
        rc = parse_picture(answer, &arena, out, why);
    }
    transport_reply_free(reply);
    arena_release(&arena);
    return rc;
}

enum shoal_err shard_files_begin(struct shard_files *f, uint64_t shard, struct shard_picture *out,
                                 struct errbuf *why)
{
    *out = (struct shard_picture){ 0 };
    const enum shoal_err rc = f->node != NULL ? begin_local(f, shard, out, why)
                                              : begin_remote(f, shard, out, why);
    if (rc != SHOAL_OK) {
        shard_files_end(f, out);
    }
    return rc;
}

/* Sends a piece, or fetches as many bytes as `buf` is to hold. */
static enum shoal_err pass_piece(struct shard_files *f, enum wire_kind kind,
                                 const struct wire_piece *piece, void *buf, struct errbuf *why)
{
    struct arena arena;
    struct buf message;
    struct transport_reply *reply = NULL;
    struct slice bytes = { 0 };
    uint32_t timeout_ms = 0;
    enum shoal_err rc = left_ms(f, &timeout_ms, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct wire_meta meta = { .timeout_ms = timeout_ms, .trace_id = f->trace_id };
    arena_init(&arena, REPLY_ARENA_MAX);
    buf_init(&message, WIRE_MESSAGE_MAX);
    rc = wire_encode_piece(&message, kind, &meta, piece);
    rc = ask(f, &message, rc, timeout_ms, &reply, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = wire_read_piece_reply(transport_reply_bytes(reply), &arena, &bytes, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (bytes.len != piece->len) {
        rc = err_set(why, SHOAL_EPROTO, "a node sent %zu bytes for %" PRIu32, bytes.len,
                     piece->len);
    } else if (bytes.len > 0) {
        memcpy(buf, bytes.data, bytes.len);
    }
done:
    transport_reply_free(reply);
    buf_release(&message);
    arena_release(&arena);
    return rc;
}

enum shoal_err shard_files_read(struct shard_files *f, const struct shard_picture *p, size_t member,
                                uint64_t offset, void *buf, size_t len, struct errbuf *why)
{
    assert(len <= SHARD_FILES_PIECE);
    if (f->node != NULL) {
        return node_picture_read(node_pictures_of(f->node), p->id, member, offset, buf, len, why);
    }
    const struct wire_piece piece = {
        .of = p->id, .member = (uint32_t)member, .offset = offset, .len = (uint32_t)len
    };
    return pass_piece(f, WIRE_SHARD_PIECE_GET, &piece, buf, why);
}

static void end_remote(struct shard_files *f, uint64_t picture)
{
    char args[48];
    struct arena arena;
    struct transport_reply *reply = NULL;
    struct slice answer;
    const int n = snprintf(args, sizeof(args), "{\"picture\":%" PRIu64 "}", picture);
    arena_init(&arena, REPLY_ARENA_MAX);
    (void)ask_call(f, NODE_CALL_SNAPSHOT_END, slice_make(args, (size_t)n), END_MS, &arena, &reply,
                   &answer, NULL);
    transport_reply_free(reply);
    arena_release(&arena);
}

void shard_files_end(struct shard_files *f, struct shard_picture *p)
{
    if (p->id != 0 && f->node != NULL) {
        node_picture_end(node_pictures_of(f->node), p->id);
    } else if (p->id != 0) {
        end_remote(f, p->id);
    }
    mem_free(p->members);
    *p = (struct shard_picture){ 0 };
}

/* --- restores --------------------------------------------------------------------------------- */

static enum shoal_err send_member(struct shard_files *f, uint64_t shard,
                                  const struct snapshot_source *source, size_t member, char *room,
                                  struct errbuf *why)
{
    const uint64_t bytes = source->members[member].bytes;
    size_t n = 0;
    for (uint64_t at = 0; at < bytes; at += n) {
        n = bytes - at < SHARD_FILES_PIECE ? (size_t)(bytes - at) : SHARD_FILES_PIECE;
        enum shoal_err rc = source->read(source->arg, member, at, room, n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const struct wire_piece piece = {
            .of = shard, .member = (uint32_t)member, .offset = at, .bytes = slice_make(room, n)
        };
        rc = pass_piece(f, WIRE_SHARD_PIECE_PUT, &piece, NULL, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err make_remote(struct shard_files *f, uint64_t shard,
                                  const struct snapshot_source *source, struct errbuf *why)
{
    struct buf args;
    struct json_writer w;
    struct arena arena;
    struct transport_reply *reply = NULL;
    struct slice answer;
    uint32_t timeout_ms = 0;
    enum shoal_err rc = left_ms(f, &timeout_ms, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&args, WIRE_MESSAGE_MAX / 2);
    arena_init(&arena, REPLY_ARENA_MAX);
    json_writer_init(&w, &args);
    json_begin_object(&w);
    json_member_u64(&w, "shard", shard);
    node_print_members(&w, source->members, source->members_len);
    json_end_object(&w);
    rc = args.failed != SHOAL_OK ? args.failed
                                 : ask_call(f, NODE_CALL_RESTORE, buf_slice(&args), timeout_ms,
                                            &arena, &reply, &answer, why);
    transport_reply_free(reply);
    arena_release(&arena);
    buf_release(&args);
    return rc;
}

enum shoal_err shard_files_restore(struct shard_files *f, uint64_t shard,
                                   const struct snapshot_source *source, struct errbuf *why)
{
    if (f->node != NULL) {
        struct snapshot_info info;
        return node_restore(node_restores_of(f->node), shard, source, f->deadline_ns, &info, why);
    }
    char *room = mem_alloc(SHARD_FILES_PIECE);
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's pieces");
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < source->members_len && rc == SHOAL_OK; i++) {
        rc = send_member(f, shard, source, i, room, why);
    }
    mem_free(room);
    return rc == SHOAL_OK ? make_remote(f, shard, source, why) : rc;
}
