/* What other processes ask of the catalog. Each process answers with the map it has, and hands on
 * changes, so that one which knows a single address is served there whoever
 * has the catalog. */
#include "base/json/json_literal.h"
#include "server/directory/directory_private.h"

void directory__note_asked(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    d->was_asked = true;
}

/* --- watches ---------------------------------------------------------------------------------- */

/* Returns a map with the collections that the asker has, or NULL. */
static const struct catalog_map *find_base(const struct directory *d, const struct parked_watch *w)
{
    for (size_t i = 0; i < DIRECTORY_TOLD_MAX && w->collections_sum != 0; i++) {
        const struct catalog_map *m = d->told[i];
        if (m != NULL && m->epoch == w->epoch && m->collections_sum == w->collections_sum) {
            return m;
        }
    }
    return NULL;
}

static void note_told(struct directory *d, struct catalog_map *m)
{
    if (d->told_len == 0 || d->told[(d->told_len - 1) % DIRECTORY_TOLD_MAX] != m) {
        struct catalog_map **oldest = &d->told[d->told_len++ % DIRECTORY_TOLD_MAX];
        catalog_map_unref(*oldest);
        catalog_map_ref(m);
        *oldest = m;
    }
}

static void answer_with_map(struct directory *d, struct catalog_map *m,
                            const struct parked_watch *due, size_t len)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    const struct catalog_map *printed_base = NULL;
    if (len > 0) {
        note_told(d, m);
    }
    for (size_t i = 0; i < len; i++) {
        const struct catalog_map *base = find_base(d, &due[i]);
        if (i == 0 || base != printed_base) {
            buf_reset(&text);
            (void)catalog_map_print_since(m, base, &text);
            printed_base = base;
        }
        SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
        const struct frame f = { .kind = WIRE_CALL, .trace_id = due[i].trace_id };
        const struct slice json = buf_slice(&text);
        rpc_reply(due[i].exchange, &f, wire_reply_json(&reply, f.kind, f.trace_id, &json), &reply,
                  NULL);
    }
}

void directory__answer_due(struct directory *d)
{
    struct parked_watch due[DIRECTORY_WATCHES_MAX];
    size_t due_len = 0;
    size_t kept = 0;
    mutex_lock(&d->mutex);
    const uint64_t now = clock_mono_ns(d->config.clock);
    struct catalog_map *m = d->map;
    for (size_t i = 0; i < d->watches_len; i++) {
        const struct parked_watch *w = &d->watches[i];
        if (d->stopping || w->epoch != m->epoch || now >= w->until_ns) {
            due[due_len++] = *w;
        } else {
            d->watches[kept++] = *w;
        }
    }
    d->watches_len = kept;
    catalog_map_ref(m);
    mutex_unlock(&d->mutex);
    answer_with_map(d, m, due, due_len);
    catalog_map_unref(m);
}

/* Parks the watch. The thread that follows the catalog answers it. */
static enum shoal_err answer_watch(void *directory, struct rpc_call *call, struct errbuf *why)
{
    struct directory *d = directory;
    const struct watch_request *request = call->request;
    const uint64_t half_ms = call->frame->timeout_ms / 2;
    directory__note_asked(d);
    TRY(directory__admit_caller(d, call, request->release, why));
    SCOPED_LOCK(&d->mutex);
    if (d->catalog == NULL && d->map->epoch == 0) { /* Whoever asks turns to another process. */
        return err_set(why, SHOAL_EUNAVAILABLE, "this process does not know the catalog yet");
    }
    if (d->stopping) { /* The thread may be gone. */
        return err_set(why, SHOAL_EUNAVAILABLE, "this process is ending");
    }
    if (d->watches_len == DIRECTORY_WATCHES_MAX) {
        return err_set(why, SHOAL_EBUSY, "too many watches of the catalog");
    }
    d->watches[d->watches_len++] = (struct parked_watch){
        .exchange = TAKE(call->exchange),
        .epoch = request->epoch,
        .collections_sum = request->collections_sum,
        .trace_id = call->trace_id,
        .until_ns = directory__after_ms(d, half_ms < DIRECTORY_WATCH_MS ? half_ms
                                                                        : DIRECTORY_WATCH_MS),
    };
    d->dirty = true; /* the map may have changed already */
    cond_broadcast(&d->changed);
    return SHOAL_OK;
}

static const struct json_key watch_keys[] = {
    { JSON_FIELD("epoch", struct watch_request, epoch), .required = true },
    { JSON_FIELD("settings", struct watch_request, settings) },
    { JSON_FIELD("release", struct watch_request, release) },
    { JSON_FIELD("collections_sum", struct watch_request, collections_sum) },
};
static const struct json_type watch_type = { JSON_OBJECT_TYPE(struct watch_request, watch_keys) };
const struct rpc directory_watch_rpc = { .name = "catalog.watch",
                                         .request = &watch_type,
                                         .reply = &rpc_verbatim_type,
                                         .handler = answer_watch };

/* --- changes ---------------------------------------------------------------------------------- */

static bool has_grants(const void *answer)
{
    return ((const struct directory_answer *)answer)->grants_len > 0;
}

/* The numbers of all grants are one list. */
static void write_grants(struct json_writer *w, const void *value)
{
    const struct directory_answer *a = value;
    json_begin_array(w);
    for (size_t i = 0; i < a->grants_len; i++) {
        JSON_ADD(w, KV(NULL, a->grants[i].amount), KV(NULL, a->grants[i].left));
    }
    json_end_array(w);
}

static enum shoal_err take_grants(struct json_reader *r, struct json_value list, void *value)
{
    struct directory_answer *a = value;
    struct json_value v;
    if (json_kind(list) != JSON_ARRAY) {
        return json_wrong(r, list, "an array");
    }
    struct json_iter it = json_iter(list);
    while (a->grants_len < LEDGER_ASKS_MAX && json_next(&it, NULL, &v) &&
           json_u64(v, &a->grants[a->grants_len].amount)) {
        a->grants_len += json_next(&it, NULL, &v) && json_u64(v, &a->grants[a->grants_len].left);
    }
    return SHOAL_OK;
}

static const struct json_type grants_type = { .write = write_grants, .take = take_grants };
static const struct json_key answer_keys[] = {
    { JSON_FIELD("value", struct directory_answer, value), .required = true },
    { JSON_FIELD("epoch", struct directory_answer, epoch), .required = true },
    { JSON_FIELD_BY("grants", grants_type), .if_empty = JSON_LEFT_OUT, .is_there = has_grants },
};
static const struct json_type answer_type = { JSON_OBJECT_TYPE(struct directory_answer,
                                                               answer_keys) };

static enum shoal_err answer_propose(void *d, struct rpc_call *call, struct errbuf *why)
{
    const struct slice *command = call->request;
    directory__note_asked(d);
    TRY(directory__admit_command(d, *command, why));
    return directory__change(d, *command, call->deadline_ns, call->reply, why);
}

const struct rpc directory_propose_rpc = { .name = "catalog.propose",
                                           .request = &rpc_verbatim_type,
                                           .reply = &answer_type,
                                           .handler = answer_propose };

static enum shoal_err answer_append(void *d, struct rpc_call *call, struct errbuf *why)
{
    const struct slice *command = call->request;
    directory__note_asked(d);
    TRY(directory__admit_command(d, *command, why));
    return directory__append(d, *command, call->deadline_ns, call->reply, why);
}

const struct rpc directory_append_rpc = { .name = "catalog.append",
                                          .request = &rpc_verbatim_type,
                                          .reply = &answer_type,
                                          .handler = answer_append };

/* --- zones ------------------------------------------------------------------------------------ */

static enum shoal_err answer_zone(void *d, struct rpc_call *call, struct errbuf *why)
{
    (void)why;
    directory__note_asked(d);
    *(bool *)call->reply = call->exchange->zone != NULL && call->exchange->zone[0] != '\0';
    return SHOAL_OK;
}

const struct rpc directory_zone_rpc = { .name = "catalog.believes_zone",
                                        .reply = &json_bool_type,
                                        .handler = answer_zone };
