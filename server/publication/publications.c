#include "server/publication/publications.h"

#include "base/array.h"
#include "base/job.h"
#include "base/json/json_codec.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/pool_wait.h"
#include "base/work.h"
#include "server/catalog/catalog_command.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/gateway/sealed_shelf.h"
#include "server/gateway/store_cache.h"
#include "shard/blocks/block_cipher.h"

#include <inttypes.h>

#define REST_NS (600 * NS_PER_S)
/* A look ends after this, however slowly the bytes come. */
#define LOOK_NS (600 * NS_PER_S)
/* For a caller of gateway_collection, which brings no deadline. */
#define FIND_NS (60 * NS_PER_S)
#define TIDY_RETRY_MS 1000U

struct attachment {
    atomic_uint refs; /* The list has one, and so has each open collection. */
    struct publications *all;
    char *name;
    char *value; /* of its record */
    struct attachment_record record;
    uint64_t owner; /* of its blocks */
    struct publication_place *place;
    struct job looker;
    bool has_former; /* The cache may have blocks of a former publication; the looker's own. */

    /* The mutex guards the rest. Only the looker replaces a publication. */
    struct publication *publication; /* NULL: there is none, and `failure` says why */
    struct errbuf failure;           /* of the last look */
    uint64_t looked_ns;              /* when that began */
    uint64_t checked_ns;             /* when the last one began that succeeded */
    uint64_t used_ns;
    bool is_resting;
    bool is_detached;
};

struct publications {
    struct gateway *gateway;
    char *roots;
    struct publication_access access;
    struct job tidier;  /* follows the catalog once there is an attachment */
    struct mutex mutex; /* It is not held during a call of the shelf. */
    struct cond looked;
    bool has_tidier;
    struct attachment **list;
    size_t len, cap;
};

static uint64_t now_ns(const struct publications *p)
{
    return clock_mono_ns(p->access.clock);
}

static struct directory *directory_of(const struct publications *p)
{
    return gateway_parts(p->gateway)->directory;
}

static struct attachment *attachment_ref(struct attachment *a)
{
    atomic_fetch_add(&a->refs, 1);
    return a;
}

static void attachment_unref(void *attachment)
{
    struct attachment *a = attachment;
    if (a == NULL || atomic_fetch_sub(&a->refs, 1) != 1) {
        return;
    }
    publication_unref(a->publication);
    publication_place_free(a->place);
    mem_free(a->name);
    mem_free(a->value);
    mem_free(a);
}
SCOPE_POINTER(struct attachment, attachment_unref);

/* --- the collection --------------------------------------------------------------------------- */

/* One attachment as one request sees it. It has a reference to each member. */
struct publication_pin {
    struct attachment *attachment;
    struct publication *publication;
    struct collection *collection;
};

static void release_pin(struct publication_pin *pin)
{
    collection_unref(TAKE(pin->collection));
    publication_unref(TAKE(pin->publication));
    attachment_unref(TAKE(pin->attachment));
}
SCOPE_VALUE(struct publication_pin, release_pin);

/* What the collection of one publication needs while it is open. */
struct open_publication {
    struct attachment *attachment; /* a reference */
    struct block_cipher cipher;
};

static void free_open(void *arg)
{
    struct open_publication *open = arg;
    attachment_unref(open->attachment);
    block_cipher_wipe(&open->cipher);
    mem_free(open);
}

/* An object that is missing may have been replaced, which the next request is to know. */
static bool note_damage(void *open, bool is_first_try, struct errbuf *why)
{
    struct attachment *a = ((struct open_publication *)open)->attachment;
    (void)is_first_try;
    job_wake(&a->looker);
    (void)err_prefix(why, SHOAL_ECORRUPT, "the publication at %s", a->place->address);
    return false;
}

static enum shoal_err load(void *arg, struct sealed_origin *out, struct errbuf *why)
{
    const struct publication_pin *pin = arg;
    struct open_publication *open = mem_calloc(1, sizeof(*open));
    (void)why;
    TRY_ALLOC(open);
    open->attachment = attachment_ref(pin->attachment);
    *out = (struct sealed_origin){
        .head = buf_make(PUBLICATION_HEAD_BYTES_MAX),
        .place = { .source = pin->attachment->place->ranges,
                   .prefix = PUBLICATION_OBJECTS,
                   .codec = block_cipher_init(&open->cipher, &pin->publication->key) },
        .note_damage = note_damage,
        .free = free_open,
        .arg = open,
    };
    return buf_append_slice(&out->head, buf_slice(&pin->publication->head));
}

static enum shoal_err open_collection(struct publication_pin *pin, uint64_t deadline_ns,
                                      struct errbuf *why)
{
    struct publications *p = pin->attachment->all;
    const struct sealed_order order = { .keeper = p,
                                        .owner = pin->attachment->owner,
                                        .version = pin->publication->first_shard.id,
                                        .as = &pin->publication->as,
                                        .load = load,
                                        .arg = pin,
                                        .deadline_ns = deadline_ns };
    return sealed_shelf_open(gateway_shelf(p->gateway), &order, &pin->collection, why);
}

/* --- looking ---------------------------------------------------------------------------------- */

struct look_limit {
    const struct publications *all;
    const struct job *job; /* may be NULL */
    uint64_t deadline_ns;
};

static enum shoal_err check_limit(const void *arg)
{
    const struct look_limit *limit = arg;
    if (limit->job != NULL && job_is_cancelled(limit->job)) {
        return SHOAL_ECANCELED;
    }
    return now_ns(limit->all) < limit->deadline_ns ? SHOAL_OK : SHOAL_ETIMEOUT;
}

static enum shoal_err fetch_within(const struct look_limit *limit,
                                   const struct publication_place *place, struct slice name,
                                   const struct attachment_record *record,
                                   const struct publication *known, struct publication **out,
                                   struct errbuf *why)
{
    struct work_meter meter = { .check = check_limit, .arg = limit };
    const struct publication_reading reading = { .name = name,
                                                 .rand = limit->all->access.rand,
                                                 .keys = limit->all->access.keys,
                                                 .must_be_encrypted = record->is_encrypted };
    work_begin(&meter);
    return work_end(&meter, publication_fetch(place, known, &reading, out, why), why);
}

/* Gives a reference to the present publication, if there is one. False: the looker rests. */
static bool begin_look(struct attachment *a, struct publication **known)
{
    SCOPED_LOCK(&a->all->mutex);
    if (a->used_ns + REST_NS < now_ns(a->all)) {
        a->is_resting = true;
        return false;
    }
    *known = a->publication == NULL ? NULL : publication_ref(a->publication);
    return true;
}

/* The mutex is held. `found` is NULL if nothing has changed. */
static void note_look(struct attachment *a, uint64_t begun_ns, struct publication *found,
                      const struct errbuf *failure)
{
    if (found != NULL || failure->code == SHOAL_ENOTFOUND) {
        publication_unref(a->publication);
        a->publication = found == NULL ? NULL : publication_ref(found);
    }
    a->failure = *failure;
    a->looked_ns = begun_ns;
    a->checked_ns = failure->code == SHOAL_OK ? begun_ns : a->checked_ns;
    a->is_resting = false;
    cond_broadcast(&a->all->looked);
    job_wake_in(&a->looker, a->record.every_s * 1000);
}

/* Opening the new publication closes the former one, with its local copy. */
static enum shoal_err forget_former(struct attachment *a, struct publication *present,
                                    struct errbuf *why)
{
    const struct block_pack *kept[COLLECTION_SHARDS_MAX];
    SCOPED(release_pin)
    struct publication_pin pin = { attachment_ref(a), publication_ref(present), NULL };
    TRY(open_collection(&pin, now_ns(a->all) + FIND_NS, why));
    for (size_t i = 0; i < present->packs_len; i++) {
        kept[i] = &present->packs[i];
    }
    TRY(block_cache_drop(gateway_parts(a->all->gateway)->store_cache->blocks, a->owner, kept,
                         present->packs_len, why));
    a->has_former = false;
    return SHOAL_OK;
}

static enum shoal_err look(void *attachment, struct errbuf *why)
{
    struct attachment *a = attachment;
    struct publications *p = a->all;
    const uint64_t begun_ns = now_ns(p);
    const struct look_limit limit = { p, &a->looker, begun_ns + LOOK_NS };
    SCOPED(publication_unref) struct publication *known = NULL;
    SCOPED(publication_unref) struct publication *found = NULL;
    struct errbuf failure = { 0 };
    if (!begin_look(a, &known)) {
        return SHOAL_OK;
    }
    failure.code = fetch_within(&limit, a->place, slice_from_str(a->name), &a->record, known,
                                &found, &failure);
    mutex_lock(&p->mutex);
    note_look(a, begun_ns, failure.code == SHOAL_OK ? found : NULL, &failure);
    mutex_unlock(&p->mutex);
    if (failure.code != SHOAL_OK) {
        job_wake(&p->tidier); /* It may have been withdrawn. */
        return err_pass(why, &failure);
    }
    if (found == NULL) { /* By now the requests for the former publication have mostly ended. */
        return a->has_former ? forget_former(a, known, why) : SHOAL_OK;
    }
    a->has_former = known != NULL;
    return SHOAL_OK;
}

/* --- following the catalog -------------------------------------------------------------------- */

static bool is_of(const struct attachment *a, const struct catalog_record *r)
{
    return r != NULL && strcmp(a->name, r->name) == 0 && slice_is(r->value, a->value);
}

static bool keeps(void *publications, const char *name, uint64_t owner)
{
    struct publications *p = publications;
    SCOPED_LOCK(&p->mutex);
    (void)name;
    for (size_t i = 0; i < p->len; i++) {
        if (p->list[i]->owner == owner) {
            return p->list[i]->publication != NULL;
        }
    }
    return false;
}

/* Takes an attachment off the list that the catalog no longer has, or with `all` any. */
static struct attachment *take_detached(struct publications *p, bool all)
{
    SCOPED_LOCK(&p->mutex);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->gateway);
    for (size_t i = 0; i < p->len; i++) {
        struct attachment *a = p->list[i];
        if (all || !is_of(a, attachment_find(m, slice_from_str(a->name)))) {
            p->list[i] = p->list[--p->len];
            a->is_detached = true;
            cond_broadcast(&p->looked);
            return a;
        }
    }
    return NULL;
}

static void drop_detached(struct publications *p, bool all)
{
    for (struct attachment *a; (a = take_detached(p, all)) != NULL;) {
        job_stop(&a->looker);
        attachment_unref(a);
    }
}

static enum shoal_err tidy(void *publications, struct errbuf *why)
{
    struct publications *p = publications;
    drop_detached(p, false);
    return sealed_shelf_drop(gateway_shelf(p->gateway), p, keeps, p, why);
}

/* The mutex is held, as in the next. Returns NULL if this gateway has not used it yet. */
static struct attachment *find_attachment(const struct publications *p,
                                          const struct catalog_record *r)
{
    for (size_t i = 0; i < p->len; i++) {
        if (is_of(p->list[i], r)) {
            return p->list[i];
        }
    }
    return NULL;
}

/* Gives a reference. */
static enum shoal_err use_attachment(struct publications *p, const struct catalog_record *r,
                                     struct attachment **out, struct errbuf *why)
{
    struct attachment *known = find_attachment(p, r);
    if (known != NULL) {
        known->used_ns = now_ns(p);
        *out = attachment_ref(known);
        return SHOAL_OK;
    }
    SCOPED(attachment_unref) struct attachment *a = mem_alloc(sizeof(*a));
    TRY_ALLOC(a);
    *a = (struct attachment){ .refs = 1,
                              .all = p,
                              .name = mem_strdup(r->name),
                              .value = mem_strndup(r->value.data, r->value.len),
                              .owner = rand_u64(p->access.rand),
                              .looker = { .name = "publication",
                                          .run = look,
                                          .arg = a,
                                          .first_ms = JOB_WHEN_WOKEN,
                                          .group = directory_jobs(directory_of(p)),
                                          .failure = "an attached publication cannot be read" },
                              .used_ns = now_ns(p),
                              .is_resting = true };
    TRY_ALLOC(a->name);
    TRY_ALLOC(a->value);
    TRY(publication_record_read(&attachment_record_type, r->value, &a->record, why));
    const struct place_order order = { .address = slice_from_str(a->record.address) };
    TRY(publication_place_open(&p->access, &order, &a->place, why));
    TRY(p->has_tidier ? SHOAL_OK : job_start(&p->tidier, why));
    p->has_tidier = true;
    TRY(ARRAY_RESERVE(NULL, p->list, p->len, &p->cap, 1));
    TRY(job_start(&a->looker, why));
    p->list[p->len++] = attachment_ref(a);
    job_wake(&p->tidier); /* The record may be outdated already. */
    *out = TAKE(a);
    return SHOAL_OK;
}

/* --- requests --------------------------------------------------------------------------------- */

static bool is_too_old(const struct attachment *a, uint64_t at_ns)
{
    return a->checked_ns + (a->record.max_age_s * NS_PER_S) < at_ns;
}

/* The mutex is held. A process that was suspended has an old publication, but no failure. */
static enum shoal_err await_look(struct attachment *a, const struct publication_wish *wish,
                                 uint64_t asked_ns, struct errbuf *why)
{
    struct publications *p = a->all;
    const bool is_behind = !a->is_resting && a->failure.code == SHOAL_OK && is_too_old(a, asked_ns);
    const uint64_t since_ns = wish->is_latest || is_behind ? asked_ns : 0;
    if (!a->is_resting && since_ns == 0) {
        return SHOAL_OK;
    }
    if (wish->must_not_wait) {
        return SHOAL_EBUSY;
    }
    job_wake(&a->looker);
    while (a->is_resting || a->looked_ns < since_ns) {
        if (a->is_detached || job_is_cancelled(&a->looker)) {
            return err_set(why, SHOAL_EUNAVAILABLE, "`%s` is being detached or closed", a->name);
        }
        if (now_ns(p) >= wish->deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "the publication at %s has not answered in time",
                           a->place->address);
        }
        POOL_IDLING();
        (void)clock_wait_until(p->access.clock, &p->looked, &p->mutex,
                               min_u64(wish->deadline_ns, now_ns(p) + NS_PER_S));
    }
    return SHOAL_OK;
}

static enum shoal_err take_present(struct publications *p, const struct publication_wish *wish,
                                   struct publication_pin *out, struct errbuf *why)
{
    const uint64_t asked_ns = now_ns(p);
    SCOPED_LOCK(&p->mutex);
    TRY(use_attachment(p, wish->record, &out->attachment, why));
    const struct attachment *a = out->attachment;
    TRY(await_look(out->attachment, wish, asked_ns, why));
    if (a->publication == NULL || (wish->is_latest && a->failure.code != SHOAL_OK)) {
        return err_pass(why, &a->failure);
    }
    if (a->failure.code != SHOAL_OK && is_too_old(a, asked_ns)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "`%s` may be outdated, since it could not be checked for %" PRIu64 " s: %s",
                       a->name, a->record.max_age_s, a->failure.text);
    }
    out->publication = publication_ref(a->publication);
    return SHOAL_OK;
}

static _Thread_local struct publication_pins *thread_pins;

void publication_pins_begin(struct publication_pins *pins)
{
    thread_pins = thread_pins == NULL ? pins : thread_pins;
}

void publication_pins_end(struct publication_pins *pins)
{
    thread_pins = thread_pins == pins ? NULL : thread_pins;
    while (pins->len > 0) {
        release_pin(&pins->list[--pins->len]);
    }
    mem_free(TAKE(pins->list));
}

/* The thread has pins. *out lasts until the next call. */
static enum shoal_err pin(struct publications *p, const struct publication_wish *wish,
                          const struct publication_pin **out, struct errbuf *why)
{
    struct publication_pins *pins = thread_pins;
    for (size_t i = 0; i < pins->len; i++) {
        const struct attachment *a = pins->list[i].attachment;
        if (a->all == p && strcmp(a->name, wish->record->name) == 0) {
            *out = &pins->list[i];
            return SHOAL_OK;
        }
    }
    SCOPED(release_pin) struct publication_pin made = { .attachment = NULL };
    TRY(take_present(p, wish, &made, why));
    TRY(open_collection(&made, wish->deadline_ns, why));
    TRY(ARRAY_PUSH(NULL, pins->list, pins->len, &pins->cap, made));
    made = (struct publication_pin){ .attachment = NULL };
    *out = &pins->list[pins->len - 1];
    return SHOAL_OK;
}

enum shoal_err publications_get(struct publications *p, const struct publication_wish *wish,
                                struct publication **out, struct errbuf *why)
{
    SCOPED(publication_pins_end) struct publication_pins pins = { .len = 0 };
    const struct publication_pin *pinned = NULL;
    publication_pins_begin(&pins);
    TRY(pin(p, wish, &pinned, why));
    *out = publication_ref(pinned->publication);
    return SHOAL_OK;
}

/* A gateway_find_fn. */
static enum shoal_err find_collection(void *publications, struct slice name,
                                      struct collection **out, struct errbuf *why)
{
    struct publications *p = publications;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->gateway);
    SCOPED(publication_pins_end) struct publication_pins pins = { .len = 0 };
    const struct publication_wish wish = { .record = attachment_find(m, name),
                                           .deadline_ns = now_ns(p) + FIND_NS };
    const struct publication_pin *pinned = NULL;
    if (wish.record == NULL) {
        return SHOAL_ENOTFOUND;
    }
    err_clear(why);
    publication_pins_begin(&pins);
    TRY(pin(p, &wish, &pinned, why));
    collection_ref(pinned->collection);
    *out = pinned->collection;
    return SHOAL_OK;
}

void publications_status(struct publications *p, const struct catalog_record *record,
                         struct attachment_status *out)
{
    SCOPED_LOCK(&p->mutex);
    const struct attachment *a = find_attachment(p, record);
    *out = (struct attachment_status){ .failure = a == NULL ? (struct errbuf){ 0 } : a->failure };
    if (a != NULL && a->publication != NULL) {
        out->points = a->publication->points;
        out->published_s = a->publication->published_s;
        out->checked_s = (clock_wall_ns(p->access.clock) - (now_ns(p) - a->checked_ns)) / NS_PER_S;
    }
}

/* --- attaching -------------------------------------------------------------------------------- */

static enum shoal_err check_attaching(struct publications *p, struct slice name,
                                      const struct attachment_record *record, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->gateway);
    size_t len = 0;
    TRY(catalog_check_name(name, why));
    TRY(directory_require(directory_of(p), CLUSTER_0_7, "attaching a publication", why));
    if (record->max_age_s <= record->every_s) {
        return err_set(why, SHOAL_EVALIDATION, "max_age_s: must be more than every_s");
    }
    if (catalog_map_resolve(m, name) != NULL) {
        return err_set(why, SHOAL_EEXISTS, "`%.*s` is the name of a collection or an alias",
                       (int)name.len, name.data);
    }
    (void)catalog_records_list(m, ATTACHMENT_KIND, &len);
    return len < ATTACHMENTS_MAX || attachment_find(m, name) != NULL
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL, "at most %u publications can be attached",
                         ATTACHMENTS_MAX);
}

/* Saves the first request a round. */
static enum shoal_err adopt(struct publications *p, struct slice name, struct slice value,
                            uint64_t begun_ns, struct publication *found, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->gateway);
    SCOPED(attachment_unref) struct attachment *a = NULL;
    const struct catalog_record *r = attachment_find(m, name);
    if (r == NULL || !slice_equal(r->value, value)) { /* Another change has come since. */
        return SHOAL_OK;
    }
    SCOPED_LOCK(&p->mutex);
    TRY(use_attachment(p, r, &a, why));
    if (a->looked_ns == 0 && !job_is_busy(&a->looker)) {
        note_look(a, begun_ns, found, &(const struct errbuf){ 0 });
    } else {
        a->is_resting = true; /* The next request waits for a look. */
    }
    return SHOAL_OK;
}

enum shoal_err publications_attach(struct publications *p, struct slice name,
                                   const struct attachment_record *record, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    const struct place_order order = { .address = slice_from_str(record->address) };
    const struct look_limit limit = { .all = p, .deadline_ns = deadline_ns };
    const uint64_t begun_ns = now_ns(p);
    SCOPED(publication_place_free) struct publication_place *place = NULL;
    SCOPED(publication_unref) struct publication *found = NULL;
    SCOPED(buf_release) struct buf value = buf_make(RECORD_VALUE_MAX);
    TRY(check_attaching(p, name, record, why));
    TRY(publication_place_open(&p->access, &order, &place, why));
    TRY(fetch_within(&limit, place, name, record, NULL, &found, why));
    struct attachment_record kept = *record;
    kept.is_encrypted = cipher_key_is_set(&found->key);
    TRY(json_encode(&attachment_record_type, &kept, &value));
    TRY(record_put(directory_of(p), ATTACHMENT_KIND, name, buf_slice(&value), RECORD_ANY,
                   deadline_ns, why));
    return adopt(p, name, buf_slice(&value), begun_ns, found, why);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err publications_new(struct gateway *g, const char *roots, struct key_source keys,
                                struct publications **out, struct errbuf *why)
{
    const struct gateway_config *parts = gateway_parts(g);
    *out = NULL;
    TRY(publication_roots_check(roots, why));
    SCOPED(mem_free) struct publications *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    p->roots = mem_strdup(roots == NULL ? "" : roots);
    TRY_ALLOC(p->roots);
    p->gateway = g;
    p->access = (struct publication_access){ p->roots, parts->clock, parts->rand, parts->stopping,
                                             keys };
    p->tidier = (struct job){ .name = "publications",
                              .run = tidy,
                              .arg = p,
                              .retry_ms = TIDY_RETRY_MS,
                              .group = directory_jobs(parts->directory),
                              .follows_catalog = true,
                              .failure = "the cache still has blocks of a former publication" };
    mutex_init(&p->mutex);
    cond_init(&p->looked);
    gateway_set_finder(g, find_collection, p);
    *out = TAKE(p);
    return SHOAL_OK;
}

/* The shelf gives its attachments back when the gateway is freed, and they need nothing of this. */
void publications_free(struct publications *p)
{
    if (p == NULL) {
        return;
    }
    gateway_set_finder(p->gateway, NULL, NULL);
    job_stop(&p->tidier);
    drop_detached(p, true);
    cond_release(&p->looked);
    mutex_release(&p->mutex);
    mem_free((void *)p->list);
    mem_free(p->roots);
    mem_free(p);
}

const struct publication_access *publications_access(const struct publications *p)
{
    return &p->access;
}
