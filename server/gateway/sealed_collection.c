#include "server/gateway/sealed_collection.h"

#include "base/mem.h"
#include "base/pool_wait.h"
#include "server/catalog/settings_member.h"
#include "server/directory/vitals.h"
#include "server/gateway/store_cache.h"
#include "shard/sealed/sealed.h"
#include "shard/shard_batch.h"
#include "shard/shard_expiry.h"

#define NS_PER_MICROSECOND 1000U
/* All shards but the first have made-up ids, above those that a catalog gives out. */
#define MADE_UP_IDS (UINT64_C(1) << 52)

struct sealed_slot {
    struct sealed_collection *of;
    size_t number;
    struct mutex opening;
    struct shard *_Atomic shard; /* NULL: it is not open yet */
};

struct sealed_collection {
    atomic_uint refs;
    const struct gateway_config *gateway;
    struct pool *copiers;
    atomic_uint *alive;
    uint64_t first_shard;
    struct shard_options options;
    /* A copy that is behind would show points to readers that they no longer have. */
    bool always_confirms;
    struct sealed_origin origin;
    struct arena arena;
    struct collection_head head;
    struct sealed_slot *slots;
    size_t slots_len;
};

void sealed_origin_release(struct sealed_origin *o)
{
    if (o->free != NULL) {
        o->free(o->arg);
    }
    buf_release(&o->head);
    *o = (struct sealed_origin){ .arg = NULL };
}

static uint64_t id_of(const struct sealed_collection *s, size_t number)
{
    return number == 0 ? s->first_shard
                       : MADE_UP_IDS + (s->first_shard * COLLECTION_SHARDS_MAX) + number;
}

/* --- requests --------------------------------------------------------------------------------- */

static bool tries_again(const struct sealed_origin *o, enum shoal_err rc, bool is_first_try,
                        struct errbuf *why)
{
    const bool again = rc == SHOAL_ECORRUPT && o->note_damage != NULL &&
                       o->note_damage(o->arg, is_first_try, why) && is_first_try;
    if (again) {
        err_clear(why);
    }
    return again;
}

static int64_t now_us(void *directory)
{
    return (int64_t)(directory_time_ns(directory, TIME_TO_STAMP) / NS_PER_MICROSECOND);
}

static enum shoal_err open_slot(struct sealed_slot *slot, struct errbuf *why)
{
    const struct sealed_collection *s = slot->of;
    const struct sealed_config config = {
        .source = { .head = s->head.shards[slot->number].head, .place = s->origin.place },
        .id = id_of(s, slot->number),
        .schema = s->head.schema,
        .options = s->options,
        .dir = s->gateway->store_cache->dir,
        .copiers = s->copiers,
        .clock = s->gateway->clock,
    };
    struct shard *shard = NULL;
    POOL_WAITING();
    SCOPED_LOCK(&slot->opening);
    if (atomic_load(&slot->shard) != NULL) {
        return SHOAL_OK;
    }
    TRY(sealed_open(&config, &shard, why));
    shard_set_expiry_clock(shard, (struct expiry_clock){ now_us, s->gateway->directory });
    atomic_store(&slot->shard, shard);
    return SHOAL_OK;
}

/* The shard is opened by its answer, so a refused request opens nothing. */
static enum shoal_err acquire(void *slot, uint64_t id, uint64_t deadline_ns, void **handle,
                              struct shard **out, struct errbuf *why)
{
    (void)id;
    (void)deadline_ns;
    (void)why;
    *handle = slot;
    *out = NULL;
    return SHOAL_OK;
}

static void release(void *slot, void *handle)
{
    (void)slot;
    (void)handle;
}

static bool recall(void *slot, uint64_t id, struct arena *arena, struct shard_answer *out)
{
    (void)slot;
    (void)id;
    (void)arena;
    (void)out;
    return false;
}

static enum shoal_err admit(const struct sealed_collection *s, const struct shard_request *q,
                            struct errbuf *why)
{
    if (q->kind == SHARD_WRITE) {
        return err_set(why, SHOAL_ECONFLICT, "the shard is sealed; repeat the request");
    }
    const bool confirms = shard_request_reads(q->kind) && (q->fresh.latest || s->always_confirms);
    return confirms && s->origin.confirm != NULL
               ? s->origin.confirm(s->origin.arg, q->deadline_ns, why)
               : SHOAL_OK;
}

static enum shoal_err try_answer(struct sealed_slot *slot, struct shard_request q,
                                 struct arena *arena, struct shard_answer *out)
{
    if (atomic_load(&slot->shard) == NULL) {
        TRY(open_slot(slot, &out->why));
    }
    q.fresh = (struct shard_fresh){ .latest = false };
    return shard_answer(atomic_load(&slot->shard), &q, arena, out);
}

static enum shoal_err answer(void *handle, struct shard_request *q, struct arena *arena,
                             struct shard_answer *out)
{
    struct sealed_slot *slot = handle;
    *out = (struct shard_answer){ .rc = SHOAL_OK };
    TRY(admit(slot->of, q, &out->why));
    for (bool is_first_try = true;; is_first_try = false) {
        const enum shoal_err rc = try_answer(slot, *q, arena, out);
        if (!tries_again(&slot->of->origin, rc, is_first_try, &out->why)) {
            out->seen = 0;
            return rc;
        }
    }
}

static void answer_all(void *handle, const struct shard_job *jobs, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const enum shoal_err rc = answer(handle, jobs[i].request, jobs[i].arena, jobs[i].answer);
        jobs[i].answer->rc = rc;
    }
}

static void free_channel(void *slot)
{
    sealed_collection_unref(((struct sealed_slot *)slot)->of);
}

size_t sealed_collection_len(const struct sealed_collection *s)
{
    return s->slots_len;
}

enum shoal_err sealed_collection_shard(struct sealed_collection *s, size_t i,
                                       struct collection_shard *out)
{
    const struct channel_source source = { .recall = recall,
                                           .acquire = acquire,
                                           .release = release,
                                           .answer = answer,
                                           .answer_all = answer_all,
                                           .free = free_channel,
                                           .arg = &s->slots[i] };
    *out = (struct collection_shard){ .id = id_of(s, i),
                                      .key = s->head.shards[i].key,
                                      .slots_end = s->head.shards[i].slots_end };
    TRY(channel_local_new(&source, out->id, &out->channel));
    atomic_fetch_add(&s->refs, 1);
    return SHOAL_OK;
}

struct sealed_use sealed_collection_use(struct sealed_collection *s)
{
    struct sealed_use use = { .memory_bytes = s->origin.head.len };
    for (size_t i = 0; i < s->slots_len; i++) {
        struct shard *shard = atomic_load(&s->slots[i].shard);
        struct sealed_status status = { .should_close = false };
        if (shard != NULL) {
            sealed_status(shard, &status);
        }
        use.memory_bytes += status.memory_bytes;
        use.should_close = use.should_close || status.should_close;
    }
    return use;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err sealed_collection_new(const struct sealed_collection_config *config,
                                     struct sealed_origin *origin, struct sealed_collection **out,
                                     struct errbuf *why)
{
    SCOPED(sealed_collection_unref) struct sealed_collection *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    *s = (struct sealed_collection){ .refs = 1,
                                     .gateway = config->gateway,
                                     .copiers = config->copiers,
                                     .alive = config->alive,
                                     .first_shard = config->as->shards[0].id,
                                     .options = config->as->options,
                                     .arena = arena_make(COLLECTION_HEAD_ARENA_MAX) };
    atomic_fetch_add(s->alive, 1);
    TRY(collection_head_decode(buf_slice(&origin->head), &s->arena, &s->head, why));
    if (s->head.keyed != config->as->keyed || !schema_fits(&s->head.schema, &config->as->schema)) {
        return err_set(why, SHOAL_ECORRUPT, "the head is that of another collection");
    }
    TRY(settings_member_has_readers(config->as->settings, &s->always_confirms));
    s->slots = mem_calloc(s->head.shards_len, sizeof(*s->slots));
    TRY_ALLOC(s->slots);
    for (; s->slots_len < s->head.shards_len; s->slots_len++) {
        s->slots[s->slots_len] = (struct sealed_slot){ .of = s, .number = s->slots_len };
        mutex_init(&s->slots[s->slots_len].opening);
    }
    s->origin = *origin;
    *origin = (struct sealed_origin){ .arg = NULL };
    *out = TAKE(s);
    return SHOAL_OK;
}

void sealed_collection_unref(struct sealed_collection *s)
{
    if (s == NULL || atomic_fetch_sub(&s->refs, 1) != 1) {
        return;
    }
    for (size_t i = 0; i < s->slots_len; i++) {
        shard_close(atomic_load(&s->slots[i].shard));
        mutex_release(&s->slots[i].opening);
    }
    mem_free(s->slots);
    sealed_origin_release(&s->origin);
    arena_release(&s->arena);
    atomic_fetch_sub(s->alive, 1);
    mem_free(s);
}
