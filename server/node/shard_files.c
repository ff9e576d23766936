#include "server/node/shard_files.h"

#include "base/mem.h"
#include "server/node/node_calls.h"
#include "server/node/node_pictures.h"
#include "server/node/node_private.h"
#include "server/node/node_restores.h"
#include "shard/blocks/block_cipher.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#define REPLY_ARENA_MAX (8u << 20)
/* For ending a picture: it ends by itself when this fails. */
#define END_NS UINT64_C(5000000000)

_Static_assert(SHARD_FILES_PIECE <= WIRE_PIECE_MAX, "a piece fits a message");

/* --- the node's side -------------------------------------------------------------------------- */

struct picture_request {
    uint64_t shard;
    struct sleep_turn wanted;
    struct snapshot_known known;
    bool seals, is_publication;
    struct cipher_key key;
};

/* Nodes have no master key, so a collection's key comes with each call that needs it. */
static void write_key(struct json_writer *w, const void *key)
{
    char text[CIPHER_KEY_HEX_LEN + 1];
    cipher_key_print(key, text);
    json_put_str(w, text);
}

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *out)
{
    struct slice text;
    return json_string(v, &text) && cipher_key_parse(text, out) ? SHOAL_OK
                                                                : json_wrong(r, v, "a key");
}

static const struct json_type key_type = { .size = sizeof(struct cipher_key),
                                           .write = write_key,
                                           .take = take_key };

static struct cipher_key key_of(const struct shard_files *f)
{
    return f->key != NULL ? *f->key : (struct cipher_key){};
}

static enum shoal_err answer_snapshot(void *node, struct rpc_call *call, struct errbuf *why)
{
    struct node *n = node;
    const struct picture_request *request = call->request;
    struct shard_picture *out = call->reply;
    struct snapshot_info info;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    TRY(node_shard_acquire(n, request->shard, call->deadline_ns, &h, why));
    if (call->exchange != NULL) {
        TRY(node__check_zones(h, call->exchange->zone, false, why));
    }
    TRY(node_sleep_catch_up(h, request->wanted, call->deadline_ns, why));
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    const struct seal_config seal = { .codec = block_cipher_init(&cipher, &request->key),
                                      .is_publication = request->is_publication,
                                      .deadline_ns = call->deadline_ns };
    TRY(request->seals
            ? node_picture_seal(n->pictures, node_shard_get(h), &seal, &out->id, &info, why)
            : node_picture_begin(n->pictures, node_shard_get(h), &request->known, NULL, &out->id,
                                 &info, why));
    out->turn = request->wanted.turn;
    out->applied = info.applied;
    out->points = info.points;
    out->members = arena_array(call->arena, info.members_len, sizeof(*out->members));
    TRY_ALLOC(out->members);
    memcpy(out->members, info.members, info.members_len * sizeof(*out->members));
    out->members_len = info.members_len;
    return SHOAL_OK;
}

static bool has_picture_key(const void *request)
{
    return cipher_key_is_set(&((const struct picture_request *)request)->key);
}

static const struct json_key request_keys[] = {
    { JSON_FIELD("shard", struct picture_request, shard), .required = true },
    { JSON_FIELD("turn", struct picture_request, wanted.turn) },
    { JSON_FIELD("closed", struct picture_request, wanted.is_closed) },
    { JSON_FIELD("salt", struct picture_request, known.salt) },
    { JSON_FIELD_LIST("known", struct picture_request, known.stamps, known.len, json_u64_type) },
    { JSON_FIELD("seals", struct picture_request, seals), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("publishes", struct picture_request, is_publication), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_AS("key", struct picture_request, key, key_type), .is_checked = true,
      .if_empty = JSON_LEFT_OUT, .is_there = has_picture_key },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct picture_request,
                                                                request_keys) };
static const struct json_key picture_keys[] = {
    { JSON_FIELD("picture", struct shard_picture, id), .required = true },
    { JSON_FIELD("turn", struct shard_picture, turn) },
    { JSON_FIELD("applied", struct shard_picture, applied), .required = true },
    { JSON_FIELD("points", struct shard_picture, points), .required = true },
    { NODE_PICTURE_MEMBERS(struct shard_picture, members, members_len) },
};
static const struct json_type picture_type = { JSON_OBJECT_TYPE(struct shard_picture,
                                                                picture_keys) };
const struct rpc node_snapshot_rpc = { .name = "shard.snapshot",
                                       .request = &request_type,
                                       .reply = &picture_type,
                                       .handler = answer_snapshot };

static enum shoal_err answer_end(void *node, struct rpc_call *call, struct errbuf *why)
{
    (void)why;
    node_picture_end(((struct node *)node)->pictures, *(const uint64_t *)call->request);
    return SHOAL_OK;
}

const struct rpc node_snapshot_end_rpc = { .name = "shard.snapshot_end",
                                           .request = RPC_ONE("picture", uint64_t, json_u64_type),
                                           .handler = answer_end };

/* Another process sends only the list of members, after their pieces. */
struct install_request {
    uint64_t shard;
    struct shard_material source;
};

static enum shoal_err answer_restore(void *node, struct rpc_call *call, struct errbuf *why)
{
    const struct install_request *request = call->request;
    return node_restore(((struct node *)node)->restores, request->shard, &request->source,
                        call->deadline_ns, call->reply, why);
}

static bool has_spool_key(const void *request)
{
    return cipher_key_is_set(&((const struct install_request *)request)->source.key);
}

static const struct json_key restore_keys[] = {
    { JSON_FIELD("shard", struct install_request, shard), .required = true },
    { NODE_PICTURE_MEMBERS(struct install_request, source.members.members,
                           source.members.members_len) },
    { JSON_FIELD("spool", struct install_request, source.is_spool), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_AS("key", struct install_request, source.key, key_type), .is_checked = true,
      .if_empty = JSON_LEFT_OUT, .is_there = has_spool_key },
};
static const struct json_type restore_type = { JSON_OBJECT_TYPE(struct install_request,
                                                                restore_keys) };
static const struct json_key restored_keys[] = {
    { JSON_FIELD("applied", struct snapshot_info, applied) },
    { JSON_FIELD("points", struct snapshot_info, points) },
};
static const struct json_type restored_type = { JSON_OBJECT_TYPE(struct snapshot_info,
                                                                 restored_keys) };
const struct rpc node_restore_rpc = { .name = "shard.restore",
                                      .request = &restore_type,
                                      .reply = &restored_type,
                                      .handler = answer_restore };

/* --- asking ----------------------------------------------------------------------------------- */

static enum shoal_err ask(const struct shard_files *f, struct rpc_call call, struct errbuf *why)
{
    call.trace_id = f->trace_id;
    call.deadline_ns = call.deadline_ns != 0 ? call.deadline_ns : f->deadline_ns;
    const enum shoal_err rc = rpc_run(&call, (struct rpc_target){ f->node, f->peer.peer, f->clock },
                                      why);
    return rc == SHOAL_OK || call.was_answered
               ? rc
               : err_prefix(why, rc, "the node at %s", f->peer.peer->url);
}

/* Sends a piece, or fetches as many bytes as `buf` is to hold. */
static enum shoal_err pass_piece(struct shard_files *f, enum wire_kind kind,
                                 const struct wire_piece *piece, void *buf, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(REPLY_ARENA_MAX);
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    SCOPED(transport_reply_free) struct transport_reply *reply = NULL;
    struct wire_meta meta = { .trace_id = f->trace_id };
    struct slice bytes = { 0 };
    TRY(rpc_timeout_ms(f->clock, f->deadline_ns, &meta.timeout_ms, why));
    TRY(wire_encode_piece(&message, kind, &meta, piece));
    TRY_PREFIX(transport_call_wait(f->peer.peer, buf_slice(&message), meta.timeout_ms, &reply, why),
               why, "the node at %s", f->peer.peer->url);
    TRY(wire_read_piece_reply(transport_reply_bytes(reply), &arena, &bytes, why));
    if (bytes.len != piece->len) {
        return err_set(why, SHOAL_EPROTO, "a node sent %zu bytes for %" PRIu32, bytes.len,
                       piece->len);
    }
    if (bytes.len > 0) {
        memcpy(buf, bytes.data, bytes.len);
    }
    return SHOAL_OK;
}

enum shoal_err shard_files_begin(struct shard_files *f, uint64_t shard, struct shard_picture *out,
                                 struct errbuf *why)
{
    const struct picture_request request = { shard,    f->turn,           f->known,
                                             f->seals, f->is_publication, key_of(f) };
    struct arena arena = arena_make(REPLY_ARENA_MAX);
    const struct rpc_call call = { &node_snapshot_rpc, &request, out, .arena = &arena };
    *out = (struct shard_picture){ 0 };
    const enum shoal_err rc = ask(f, call, why);
    out->arena = arena;
    if (rc != SHOAL_OK) {
        shard_files_end(f, out);
    }
    return rc;
}

enum shoal_err shard_files_read(struct shard_files *f, const struct shard_picture *p, size_t member,
                                uint64_t offset, void *buf, size_t len, struct errbuf *why)
{
    assert(len <= SHARD_FILES_PIECE);
    if (f->node != NULL) {
        return node_picture_read(f->node->pictures, p->id, member, offset, buf, len, why);
    }
    const struct wire_piece piece = {
        .of = p->id, .member = (uint32_t)member, .offset = offset, .len = (uint32_t)len
    };
    return pass_piece(f, WIRE_SHARD_PIECE_GET, &piece, buf, why);
}

void shard_files_end(struct shard_files *f, struct shard_picture *p)
{
    if (p->id != 0) {
        const struct rpc_call call = { &node_snapshot_end_rpc, &p->id,
                                       .deadline_ns = clock_mono_ns(f->clock) + END_NS };
        (void)ask(f, call, NULL);
    }
    arena_release(&p->arena);
    *p = (struct shard_picture){ 0 };
}

static enum shoal_err send_members(struct shard_files *f, uint64_t shard,
                                   const struct snapshot_source *source, struct errbuf *why)
{
    SCOPED(mem_free) char *room = mem_alloc(SHARD_FILES_PIECE);
    TRY_ALLOC(room);
    for (size_t member = 0; member < source->members_len; member++) {
        const uint64_t bytes = source->members[member].bytes;
        for (uint64_t at = 0; at < bytes; at += SHARD_FILES_PIECE) {
            const size_t n = bytes - at < SHARD_FILES_PIECE ? bytes - at : SHARD_FILES_PIECE;
            const struct wire_piece piece = {
                .of = shard, .member = (uint32_t)member, .offset = at, .bytes = slice_make(room, n)
            };
            TRY(source->read(source->arg, member, at, room, n, why));
            TRY(pass_piece(f, WIRE_SHARD_PIECE_PUT, &piece, NULL, why));
        }
    }
    return SHOAL_OK;
}

struct shard_delivery {
    struct shard_files *f;
    struct install_request request;
};

static enum shoal_err ask_to_install(const struct shard_delivery *i, struct errbuf *why)
{
    struct snapshot_info info;
    return ask(i->f, (struct rpc_call){ &node_restore_rpc, &i->request, .reply = &info }, why);
}

/* A spool_send_fn. */
static enum shoal_err install_members(void *installation, const struct snapshot_source *members,
                                      struct errbuf *why)
{
    struct shard_delivery *i = installation;
    i->request.source.members = *members;
    if (i->f->node == NULL) {
        TRY(send_members(i->f, i->request.shard, members, why));
    }
    return ask_to_install(i, why);
}

enum shoal_err shard_files_restore(struct shard_files *f, uint64_t shard,
                                   const struct snapshot_source *source, struct errbuf *why)
{
    return install_members(&(struct shard_delivery){ f, { .shard = shard } }, source, why);
}

enum shoal_err shard_files_unseal(struct shard_files *f, uint64_t shard,
                                  const struct sealed_source *source, struct errbuf *why)
{
    struct shard_delivery i = { f, { .shard = shard } };
    if (f->node != NULL) {
        i.request.source.sealed = source;
        return ask_to_install(&i, why);
    }
    i.request.source.is_spool = true;
    i.request.source.key = key_of(f);
    return sealed_spool_send(source, install_members, &i, why);
}
