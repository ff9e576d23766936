#include "models/workers/split_model.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "models/workers/lent_parts.h"
#include "slm/split/layer_part.h"
#include "slm/split/layer_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEEP_EVERY_MS 1000
#define CALL_TIMEOUT_MS 10000 /* A part answers within a second, also while it computes. */
#define CLOSE_TIMEOUT_MS 2000

struct remote_part {
    struct split_model *split;
    char worker[WORKER_PEER_NAME_MAX + 1];
    struct worker_link *link;
    uint64_t id;
    /* These belong to ggml's thread for the part. */
    struct buf out; /* Commands gather here, so that a token costs one round trip. */
    struct buf in;
    size_t in_at;
};

struct split_model {
    char name[MODEL_NAME_MAX + 1];
    struct layer_plan plan;
    struct layer_split *layers;
    struct remote_part parts[LAYER_PLAN_PARTS_MAX];
    _Atomic size_t parts_len; /* so many are open */
    struct job keeper;
    struct mutex lock;
    atomic_bool is_lost; /* It is set under the lock, after `loss`. */
    struct errbuf loss;
};

/* --- calls to a part -------------------------------------------------------------------------- */

static enum shoal_err tell_part(const struct remote_part *part, const struct rpc *rpc,
                                uint32_t timeout_ms, struct errbuf *why)
{
    const struct part_use use = { .id = part->id };
    return worker_link_call(part->link, (struct rpc_call){ .rpc = rpc, .request = &use },
                            timeout_ms, NULL, why);
}

static void lose(const struct remote_part *part, enum shoal_err rc, const struct errbuf *why)
{
    struct split_model *split = part->split;
    mutex_lock(&split->lock);
    const bool is_first = !split->is_lost;
    if (is_first) {
        (void)err_set(&split->loss, SHOAL_EUNAVAILABLE, "%s has lost its layers on worker %s: %s",
                      split->name, part->worker, err_why(why, rc));
        split->is_lost = true;
    }
    mutex_unlock(&split->lock);
    if (is_first && rc != SHOAL_ECANCELED) {
        log_error("a part of a split model is lost", LOG_ERR(rc, &split->loss));
    }
}

static enum shoal_err check(void *arg, struct errbuf *why)
{
    const struct split_model *split = arg;
    return split->is_lost ? err_pass(why, &split->loss) : SHOAL_OK;
}

/* Sends the commands that have gathered, and takes what the part has to say. */
static bool exchange(struct remote_part *part, bool waits)
{
    struct errbuf why = { 0 };
    const struct part_use use = { part->id, waits };
    const struct rpc_call call = { &part_io_rpc, &use, .bytes = buf_slice(&part->out) };
    enum shoal_err rc = part->out.failed == SHOAL_OK ? SHOAL_EBUSY : part->out.failed;
    while (rc == SHOAL_EBUSY && !part->split->is_lost) {
        err_clear(&why);
        rc = worker_link_call(part->link, call, CALL_TIMEOUT_MS, &part->in, &why);
    }
    buf_reset(&part->out);
    if (rc != SHOAL_OK) {
        lose(part, rc, &why);
    }
    return rc == SHOAL_OK;
}

static bool send_bytes(void *arg, const void *data, size_t len)
{
    struct remote_part *part = arg;
    for (size_t done = 0; done < len;) {
        const size_t n = min_u64(len - done, LAYER_PART_PIECE_MAX - part->out.len);
        const bool is_kept = buf_append(&part->out, (const char *)data + done, n) == SHOAL_OK;
        done += n;
        if ((!is_kept || part->out.len == LAYER_PART_PIECE_MAX) && !exchange(part, false)) {
            return false;
        }
    }
    return true;
}

static bool receive_bytes(void *arg, void *data, size_t len)
{
    struct remote_part *part = arg;
    for (size_t done = 0; done < len;) {
        const size_t n = min_u64(len - done, part->in.len - part->in_at);
        if (n > 0) {
            memcpy((char *)data + done, part->in.data + part->in_at, n);
            part->in_at += n;
            done += n;
            continue;
        }
        buf_reset(&part->in);
        part->in_at = 0;
        if (!exchange(part, true)) {
            return false;
        }
    }
    return true;
}

/* This also finds a part that dies while the model is idle. */
static enum shoal_err keep_leases(void *arg, struct errbuf *why)
{
    struct split_model *split = arg;
    for (size_t i = 0; i < split->parts_len && !split->is_lost; i++) {
        err_clear(why);
        const enum shoal_err rc = tell_part(&split->parts[i], &part_keep_rpc, CALL_TIMEOUT_MS, why);
        if (rc != SHOAL_OK && rc != SHOAL_EBUSY) {
            lose(&split->parts[i], rc, why);
        }
    }
    return SHOAL_OK;
}

/* --- opening ---------------------------------------------------------------------------------- */

struct room_survey {
    struct layer_sizes sizes;
    struct worker_list others;
    uint64_t rooms[WORKER_PEERS_MAX];
    struct errbuf refusal; /* of the last worker that was passed over */
};

/* Makes "part.room" or "part.open". */
static enum shoal_err ask(const struct split_model_config *config, struct worker_link *link,
                          const struct rpc *rpc, uint64_t bytes, uint64_t *out, struct errbuf *why)
{
    struct part_request request = { slice_from_str(rpc_protocol()), slice_from_str(config->zone),
                                    .bytes = bytes };
    memcpy(request.model, config->file->name, sizeof(request.model));
    return worker_link_ask(link, (struct rpc_call){ rpc, &request, .reply = out }, why);
}

static enum shoal_err ask_room(const struct split_model_config *config,
                               const struct worker_address *worker, uint64_t *out,
                               struct errbuf *why)
{
    SCOPED(worker_link_close) struct worker_link *link = NULL;
    if (config->zone[0] != '\0' && strcmp(worker->zone, config->zone) != 0) {
        return err_set(why, SHOAL_EDENIED, "it is outside the zone %s", config->zone);
    }
    TRY(worker_link_open(config->peers, worker, config->zone, &link, why));
    return ask(config, link, &part_room_rpc, 0, out, why);
}

static enum shoal_err make_plan(const struct split_model_config *config, struct room_survey *s,
                                struct layer_plan *out, struct errbuf *why)
{
    TRY(layer_sizes_read(config->file->path, config->context_tokens, &s->sizes, why));
    TRY(worker_peers_list(config->peers, NULL, &s->others, why));
    for (size_t i = 0; i < s->others.len; i++) {
        struct errbuf refusal = { 0 };
        const struct worker_address *worker = &s->others.workers[i];
        const enum shoal_err rc = ask_room(config, worker, &s->rooms[i], &refusal);
        if (rc != SHOAL_OK) {
            (void)err_set(&s->refusal, rc, "worker %s lends nothing: %s", worker->name,
                          err_why(&refusal, rc));
        }
    }
    const enum shoal_err rc = layer_plan_make(&s->sizes, config->room_bytes, s->rooms,
                                              s->others.len, out, why);
    return rc == SHOAL_OK || s->refusal.code == SHOAL_OK
               ? rc
               : err_set(why, rc, "%s; %s", err_why(why, rc), s->refusal.text);
}

static enum shoal_err open_part(const struct split_model_config *config, struct split_model *split,
                                const struct worker_address *worker, struct errbuf *why)
{
    const struct layer_share *share = &split->plan.parts[split->parts_len];
    struct remote_part *part = &split->parts[split->parts_len];
    SCOPED(worker_link_close) struct worker_link *link = NULL;
    part->split = split;
    memcpy(part->worker, worker->name, sizeof(part->worker));
    buf_init(&part->out, LAYER_PART_PIECE_MAX);
    buf_init(&part->in, WIRE_PIECE_MAX);
    TRY(worker_link_open(config->peers, worker, config->zone, &link, why));
    TRY_PREFIX(ask(config, link, &part_open_rpc, share->bytes, &part->id, why), why, "worker %s",
               worker->name);
    part->link = TAKE(link);
    split->parts_len++;
    const struct rpc_channel channel = { send_bytes, receive_bytes, part };
    return layer_split_add(split->layers, &channel, share->layers, why);
}

static enum shoal_err open_parts(const struct split_model_config *config, struct split_model *split,
                                 struct errbuf *why)
{
    SCOPED(mem_free) struct room_survey *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    TRY(make_plan(config, s, &split->plan, why));
    TRY(layer_split_new(check, split, &split->layers));
    split->keeper = (struct job){
        .name = "split", .run = keep_leases, .arg = split, .every_ms = KEEP_EVERY_MS
    };
    TRY(job_start(&split->keeper, why));
    for (size_t i = 0; i < split->plan.parts_len; i++) {
        TRY(open_part(config, split, &s->others.workers[split->plan.parts[i].room], why));
    }
    return SHOAL_OK;
}

enum shoal_err split_model_open(const struct split_model_config *config, struct split_model **out,
                                struct errbuf *why)
{
    *out = NULL;
    if (rpc_protocol() == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "this build has no RPC back end; that of `make` has");
    }
    if (!config->has_authenticated_links) {
        return err_set(why, SHOAL_EDENIED, LENT_PART_UNAUTHENTICATED);
    }
    struct split_model *split = mem_calloc(1, sizeof(*split));
    TRY_ALLOC(split);
    memcpy(split->name, config->file->name, sizeof(split->name));
    mutex_init(&split->lock);
    const enum shoal_err rc = open_parts(config, split, why);
    if (rc != SHOAL_OK) {
        split_model_close(split);
        return rc;
    }
    *out = split;
    return SHOAL_OK;
}

void split_model_close(struct split_model *split)
{
    if (split == NULL) {
        return;
    }
    layer_split_free(split->layers);
    job_stop(&split->keeper);
    for (size_t i = 0; i < split->parts_len; i++) {
        struct remote_part *part = &split->parts[i];
        /* A part that does not hear this frees its layers when its lease ends. */
        (void)tell_part(part, &part_close_rpc, CLOSE_TIMEOUT_MS, NULL);
        worker_link_close(part->link);
        buf_release(&part->out);
        buf_release(&part->in);
    }
    mutex_release(&split->lock);
    mem_free(split);
}

/* --- questions -------------------------------------------------------------------------------- */

struct layer_split *split_model_layers(const struct split_model *split)
{
    return split->layers;
}

uint64_t split_model_head_bytes(const struct split_model *split)
{
    return split->plan.head.bytes;
}

void split_model_print(const struct split_model *split, char *out, size_t size)
{
    size_t len = (size_t)snprintf(out, size, "%" PRIu32 " layers here", split->plan.head.layers);
    for (size_t i = 0; i < split->parts_len && len < size; i++) {
        len += (size_t)snprintf(out + len, size - len, ", %" PRIu32 " on %s",
                                split->plan.parts[i].layers, split->parts[i].worker);
    }
    if (len >= size) {
        memcpy(out + size - sizeof("..."), "...", sizeof("..."));
    }
}

bool split_model_is_lost(const struct split_model *split)
{
    return split != NULL && split->is_lost;
}
