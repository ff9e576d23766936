/* A model is absent, busy (being loaded or freed, by one thread, without the lock) or loaded. It is
 * freed only while nobody has it on loan. One that is not on this machine is away until it has been
 * pulled; that may take long, so who asks for it is told and does not wait. */
#include "server/models/model_cache.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "slm/embedder.h"
#include "slm/generator.h"
#include "slm/hub/pull.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum model_place { PLACE_AWAY, PLACE_ABSENT, PLACE_BUSY, PLACE_LOADED };

struct model_cache_slot {
    struct listed_model file; /* without a path until it is pulled; else immutable */
    bool is_default;          /* the first of its kind */
    bool in_store;            /* it is on the model_cache because the store lists it */

    /* under the model_cache's lock */
    bool removed; /* from the store: nobody gets it any more */
    bool stale;   /* the store has another file of the name: to be freed */
    enum model_place place;
    struct model_handle loan;   /* loaded: what borrowers get */
    struct model_info info;     /* from the file's head until it is loaded */
    uint32_t read_tokens_per_s; /* of a generator, when it fell asleep */
    unsigned borrowers;
    uint64_t used_ns;
    uint64_t retry_ns; /* after a failure: not before */
    struct errbuf why; /* of that failure, or how far it is on its way; the loading thread's while
                          it is busy, as the next */
    struct model_seal seal;
    char fetch[PULL_STATE_MAX]; /* while it is away: how far it is, or "failed" */
};

struct model_cache {
    const struct clock *clock;
    uint32_t threads;
    uint64_t idle_ms;
    char store[DISK_PATH_MAX];  /* "": none */
    struct timespec store_seen; /* when its list was changed last; of the thread that tidies */
    struct mutex lock;
    struct cond changed; /* a model is no longer busy */
    bool stopped;        /* nothing is loaded any more */
    size_t len;
    size_t first_len; /* at the beginning; immutable */
    struct model_cache_slot models[MODELS_MAX];
};

static uint64_t now_ns(const struct model_cache *s)
{
    return clock_mono_ns(s->clock);
}

/* --- one model, without the lock -------------------------------------------------------------- */

static enum shoal_err load(const struct listed_model *file, struct model_seal *seal,
                           const struct clock *clock, uint32_t threads, struct model_handle *out,
                           struct model_info *info, struct errbuf *why)
{
    const struct model_file model = { .path = file->path,
                                      .sha256 = file->sha256[0] == '\0' ? NULL : file->sha256,
                                      .seal = seal };
    const struct embedder_config embedder = { .model = model, .clock = clock, .threads = threads };
    const struct generator_config generator = { .model = model,
                                                .clock = clock,
                                                .threads = threads };
    const struct reader_config reader = { .model = model, .clock = clock, .threads = threads };
    const struct reranker_config reranker = { .model = model, .clock = clock, .threads = threads };
    enum shoal_err rc = SHOAL_EUNSUPPORTED;
    switch (file->kind) {
    case MODEL_EMBEDDER:
        rc = embedder_open(&embedder, &out->embedder, why);
        *info = rc == SHOAL_OK ? *embedder_info(out->embedder) : *info;
        break;
    case MODEL_GENERATOR:
        rc = generator_open(&generator, &out->generator, why);
        *info = rc == SHOAL_OK ? *generator_info(out->generator) : *info;
        break;
    case MODEL_READER:
        rc = reader_open(&reader, &out->reader, why);
        *info = rc == SHOAL_OK ? *reader_info(out->reader) : *info;
        break;
    case MODEL_RERANKER:
        rc = reranker_open(&reranker, &out->reranker, why);
        *info = rc == SHOAL_OK ? *reranker_info(out->reranker) : *info;
        break;
    }
    return rc;
}

static void unload(struct model_handle *loan)
{
    generator_close(loan->generator);
    embedder_close(loan->embedder);
    reader_close(loan->reader);
    reranker_close(loan->reranker);
    loan->generator = NULL;
    loan->embedder = NULL;
    loan->reader = NULL;
    loan->reranker = NULL;
}

/* --- open and close --------------------------------------------------------------------------- */

/* What is known of a model before it is loaded. A file that is damaged stays on the model_cache:
 * who asks for the model is told what is wrong with it. */
static void describe(struct model_cache_slot *m)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = model_peek(m->file.path, &m->info, &why);
    if (rc != SHOAL_OK) {
        log_warn("a model's file is damaged", LOG_STR("model", m->file.name), LOG_ERR(rc, &why));
        m->info.dim = m->file.dim;
        m->info.context_tokens = m->file.context;
    }
    if (m->file.kind == MODEL_GENERATOR && m->info.context_tokens > GENERATOR_CONTEXT_DEFAULT) {
        m->info.context_tokens = GENERATOR_CONTEXT_DEFAULT;
    }
}

/* Under the lock, or before the model_cache is shared. */
static void set_fetch_state(struct model_cache_slot *m, const char *state)
{
    (void)snprintf(m->fetch, sizeof(m->fetch), "%s", state);
    (void)err_set(&m->why, SHOAL_EUNAVAILABLE, "%s" PULL_UNDER_WAY "%s", m->file.name, state);
}

static bool is_below(const char *dir, const char *path)
{
    const size_t len = strlen(dir);
    return len > 0 && strncmp(path, dir, len) == 0 && path[len] == '/';
}

enum shoal_err model_cache_open(const struct model_cache_config *config, struct model_cache **out)
{
    const struct models *models = config->models;
    struct model_cache *s = *out = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct slice any = { NULL, 0 };
    s->clock = config->clock;
    s->threads = config->threads;
    s->idle_ms = config->idle_ms;
    (void)snprintf(s->store, sizeof(s->store), "%s", config->store == NULL ? "" : config->store);
    mutex_init(&s->lock);
    cond_init(&s->changed);
    for (size_t i = 0; i < models->len; i++) {
        struct model_cache_slot *m = &s->models[s->len++];
        m->file = models->files[i];
        m->place = m->file.path[0] == '\0' ? PLACE_AWAY : PLACE_ABSENT;
        m->is_default = store_find(models, m->file.kind, any) == &models->files[i];
        m->in_store = !m->is_default && is_below(s->store, m->file.path);
        if (m->place != PLACE_AWAY) {
            describe(m);
        } else {
            m->info.dim = m->file.dim;
            m->info.context_tokens = GENERATOR_CONTEXT_DEFAULT; /* a guess, until it is here */
            set_fetch_state(m, PULL_WAITING);
        }
    }
    s->first_len = s->len;
    return SHOAL_OK;
}

void model_cache_stop(struct model_cache *s)
{
    mutex_lock(&s->lock);
    s->stopped = true;
    cond_broadcast(&s->changed);
    mutex_unlock(&s->lock);
}

void model_cache_close(struct model_cache *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->len; i++) {
        unload(&s->models[i].loan); /* a generator's last callbacks return their loans */
        assert(s->models[i].borrowers == 0);
    }
    cond_release(&s->changed);
    mutex_release(&s->lock);
    mem_free(s);
}

/* --- loans ------------------------------------------------------------------------------------ */

/* Under the lock. */
static struct model_cache_slot *find_model(struct model_cache *s, enum model_kind kind,
                                           struct slice name)
{
    for (size_t i = 0; i < s->len; i++) {
        const struct listed_model *file = &s->models[i].file;
        if (file->kind == kind && !s->models[i].removed &&
            (name.len == 0 || slice_is(name, file->name))) {
            return &s->models[i];
        }
    }
    return NULL;
}

/* Under the lock, which is free while it loads. */
static enum shoal_err load_model(struct model_cache *s, struct model_cache_slot *m,
                                 struct errbuf *why)
{
    if (s->stopped) {
        return err_set(why, SHOAL_ECANCELED, "the generator is closing");
    }
    if (now_ns(s) < m->retry_ns) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", m->why.text);
    }
    assert(m->place == PLACE_ABSENT && m->borrowers == 0);
    struct model_handle loan = { .from = m };
    struct model_info info = m->info;
    m->place = PLACE_BUSY;
    mutex_unlock(&s->lock);
    const uint64_t start_ns = now_ns(s);
    const enum shoal_err rc = load(&m->file, &m->seal, s->clock, s->threads, &loan, &info, &m->why);
    mutex_lock(&s->lock);
    m->place = rc == SHOAL_OK ? PLACE_LOADED : PLACE_ABSENT;
    cond_broadcast(&s->changed);
    if (rc != SHOAL_OK) {
        m->retry_ns = now_ns(s) + MODEL_CACHE_RETRY_MS * UINT64_C(1000000);
        (void)err_prefix(&m->why, rc, "%s cannot be loaded", m->file.name);
        log_error("model cannot be loaded", LOG_ERR(rc, &m->why));
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", m->why.text);
    }
    m->loan = loan;
    m->info = info;
    log_info("model loaded", LOG_STR("model", m->file.name),
             LOG_U64("ms", (now_ns(s) - start_ns) / 1000000));
    return SHOAL_OK;
}

enum shoal_err model_cache_acquire(struct model_cache *s, enum model_kind kind, struct slice name,
                                   uint64_t deadline_ns, struct model_handle *out,
                                   struct errbuf *why)
{
    *out = (struct model_handle){ .from = NULL };
    mutex_lock(&s->lock);
    struct model_cache_slot *m = find_model(s, kind, name);
    if (m == NULL) {
        mutex_unlock(&s->lock);
        return err_set(why, SHOAL_EUNAVAILABLE, "this generator has no %s%s%.*s",
                       model_kind_word(kind), name.len > 0 ? " " : "", (int)name.len,
                       name.len > 0 ? name.data : "");
    }
    enum shoal_err rc = SHOAL_OK;
    while (m->place != PLACE_LOADED) {
        if (m->place == PLACE_AWAY) {
            rc = err_set(why, SHOAL_EUNAVAILABLE, "%s", err_why(&m->why, SHOAL_EUNAVAILABLE));
        } else if (m->place == PLACE_ABSENT) {
            rc = load_model(s, m, why);
        } else if (!clock_wait_until(s->clock, &s->changed, &s->lock, deadline_ns)) {
            rc = err_set(why, SHOAL_ETIMEOUT, "%s is still being loaded: try again in a moment",
                         m->file.name);
        }
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    m->borrowers++;
    *out = m->loan;
done:
    mutex_unlock(&s->lock);
    return rc;
}

void model_cache_release(struct model_cache *s, const struct model_handle *loan)
{
    struct model_cache_slot *m = loan->from;
    mutex_lock(&s->lock);
    assert(m->borrowers > 0);
    m->borrowers--;
    m->used_ns = now_ns(s);
    mutex_unlock(&s->lock);
}

/* Under the lock, of a model that is loaded. */
static uint32_t read_speed(const struct model_cache_slot *m)
{
    return m->loan.generator == NULL ? 0 : generator_read_tokens_per_s(m->loan.generator);
}

/* --- upkeep ----------------------------------------------------------------------------------- */

static void load_defaults(struct model_cache *s)
{
    for (size_t i = 0; i < s->first_len; i++) {
        struct model_handle loan;
        const struct listed_model *file = &s->models[i].file;
        if (s->models[i].is_default &&
            model_cache_acquire(s, file->kind, slice_from_str(file->name), UINT64_MAX, &loan,
                                NULL) == SHOAL_OK) {
            model_cache_release(s, &loan); /* a failure was logged */
        }
    }
}

struct fetching {
    struct model_cache *model_cache;
    struct model_cache_slot *model;
};

static bool on_progress(void *arg, const char *step, uint64_t done, uint64_t total)
{
    const struct fetching *f = arg;
    char state[PULL_STATE_MAX];
    (void)snprintf(state, sizeof(state), "%.72s, %" PRIu64 " of %" PRIu64 " MB", step,
                   done / 1000000, total / 1000000);
    mutex_lock(&f->model_cache->lock);
    set_fetch_state(f->model, total == 0 ? step : state);
    const bool going = !f->model_cache->stopped;
    mutex_unlock(&f->model_cache->lock);
    return going;
}

/* Whether the user's store has a file of this model; `out` may be NULL. */
static bool is_pulled(const struct listed_model *file, struct listed_model *out)
{
    char dir[DISK_PATH_MAX];
    struct models *list = mem_calloc(1, sizeof(*list));
    const bool is_read = list != NULL && store_own_dir(dir, NULL) == SHOAL_OK &&
                         store_read(dir, list, NULL) == SHOAL_OK;
    const struct listed_model *found =
        is_read ? store_find(list, file->kind, slice_from_str(file->name)) : NULL;
    const bool has_file = found != NULL && found->path[0] != '\0';
    if (has_file && out != NULL) {
        *out = *found;
    }
    mem_free(list);
    return has_file;
}

/* Tries the download once; the next try resumes it. With `is_new` the store did not have the model
 * at the start, so a file that it has now was fetched by another process and will do. */
static enum shoal_err pull(struct model_cache *s, struct model_cache_slot *m, bool is_new)
{
    char dir[DISK_PATH_MAX];
    struct fetching fetching = { .model_cache = s, .model = m };
    const struct pull_config config = {
        .reference = m->file.source,
        .dir = dir,
        .progress = on_progress,
        .arg = &fetching,
        .clock = s->clock,
    };
    struct errbuf why = { 0 };
    struct listed_model *pulled = mem_calloc(1, sizeof(*pulled));
    enum shoal_err rc = pulled == NULL ? SHOAL_ENOMEM : store_own_dir(dir, &why);
    if (rc != SHOAL_OK || (is_new && is_pulled(&m->file, pulled))) {
        goto done;
    }
    log_info("fetching a model", LOG_STR("model", m->file.source), LOG_STR("to", dir));
    rc = pull_model(&config, pulled, &why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (pulled->kind != m->file.kind) {
        rc = err_set(&why, SHOAL_EINVAL, "%s is no %s", m->file.source,
                     model_kind_word(m->file.kind));
    }
done:
    mutex_lock(&s->lock);
    if (rc == SHOAL_OK) {
        memcpy(m->file.path, pulled->path, sizeof(m->file.path));
        memcpy(m->file.sha256, pulled->sha256, sizeof(m->file.sha256));
        m->place = PLACE_ABSENT;
        m->fetch[0] = '\0';
        describe(m);
    } else if (rc == SHOAL_EBUSY) {
        set_fetch_state(m, "another process is fetching it");
    } else if (rc != SHOAL_ECANCELED) {
        set_fetch_state(m, PULL_GIVEN_UP);
        (void)err_set(&m->why, SHOAL_EUNAVAILABLE, "%s" PULL_FAILED "%s", m->file.name,
                      err_why(&why, rc));
    }
    mutex_unlock(&s->lock);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_EBUSY) {
        log_error("a model cannot be fetched", LOG_ERR(rc, &why));
    }
    mem_free(pulled);
    return rc;
}

/* Whether the model is still to be pulled. */
static bool is_wanted(struct model_cache *s, const struct model_cache_slot *m)
{
    mutex_lock(&s->lock);
    const bool wanted = m->place == PLACE_AWAY && !s->stopped;
    mutex_unlock(&s->lock);
    return wanted;
}

/* False when the model_cache was stopped first. */
static bool pause_pull(struct model_cache *s, uint64_t until_ns)
{
    mutex_lock(&s->lock);
    while (!s->stopped && clock_wait_until(s->clock, &s->changed, &s->lock, until_ns)) {
    }
    const bool going = !s->stopped;
    mutex_unlock(&s->lock);
    return going;
}

/* A model that cannot be had holds up no other. One that another process is fetching does: the
 * first in the list is needed first, and would have to wait for the others' downloads. */
void model_cache_load_defaults(struct model_cache *s)
{
    bool is_new[MODELS_MAX] = { false };
    const uint64_t ms = 1000000;
    load_defaults(s);
    for (size_t i = 0; i < s->first_len; i++) {
        is_new[i] = is_wanted(s, &s->models[i]) && !is_pulled(&s->models[i].file, NULL);
    }
    bool failed = false;
    do {
        bool pulled = false;
        failed = false;
        for (size_t i = 0; i < s->first_len; i++) {
            if (!is_wanted(s, &s->models[i])) {
                continue;
            }
            enum shoal_err rc = pull(s, &s->models[i], is_new[i]);
            while (rc == SHOAL_EBUSY && pause_pull(s, now_ns(s) + MODEL_CACHE_PULL_LOOK_MS * ms)) {
                rc = pull(s, &s->models[i], is_new[i]);
            }
            pulled = pulled || rc == SHOAL_OK;
            failed = failed || rc != SHOAL_OK;
        }
        if (pulled) {
            load_defaults(s);
        }
    } while (failed && pause_pull(s, now_ns(s) + MODEL_CACHE_PULL_AGAIN_MS * ms));
}

/* Takes a model of the store's list, new or pulled again. False when it has to wait until the one
 * of before is freed. Under the lock. */
static bool take_in(struct model_cache *s, const struct listed_model *file)
{
    size_t i = 0;
    while (i < s->len && strcmp(s->models[i].file.name, file->name) != 0) {
        i++;
    }
    struct model_cache_slot *m = &s->models[i];
    if (i == MODELS_MAX || (i < s->len && !m->in_store)) {
        return true; /* no room, or one that came with the program has the name */
    }
    m->removed = false;
    if (i < s->len && strcmp(m->file.sha256, file->sha256) == 0) {
        return true;
    }
    if (i < s->len && m->place != PLACE_ABSENT) {
        m->stale = true;
        return false;
    }
    *m = (struct model_cache_slot){ .file = *file, .in_store = true, .place = PLACE_ABSENT };
    s->len += i == s->len;
    describe(m);
    return true;
}

bool model_cache_follow_store(struct model_cache *s)
{
    char path[DISK_PATH_MAX];
    struct stat st = { .st_size = 0 };
    if (s->store[0] == '\0' ||
        disk_join(path, sizeof(path), s->store, STORE_LIST_NAME) != SHOAL_OK ||
        stat(path, &st) != 0 || memcmp(&st.st_mtim, &s->store_seen, sizeof(s->store_seen)) == 0) {
        return false;
    }
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL || store_read(s->store, list, NULL) != SHOAL_OK) {
        mem_free(list);
        return false; /* the next time it may be whole */
    }
    s->store_seen = st.st_mtim;
    mutex_lock(&s->lock);
    for (size_t i = 0; i < s->len; i++) {
        s->models[i].removed = s->models[i].in_store;
    }
    for (size_t i = 0; i < list->len; i++) {
        if (!take_in(s, &list->files[i])) {
            s->store_seen = (struct timespec){ .tv_sec = 0 }; /* it is looked at again */
        }
    }
    mutex_unlock(&s->lock);
    mem_free(list);
    return s->store_seen.tv_sec != 0;
}

void model_cache_tidy(struct model_cache *s)
{
    (void)model_cache_follow_store(s);
    mutex_lock(&s->lock);
    for (size_t i = 0; i < s->len; i++) {
        struct model_cache_slot *m = &s->models[i];
        const bool wanted = s->idle_ms == 0 ||
                            now_ns(s) - m->used_ns < s->idle_ms * UINT64_C(1000000);
        if (m->place != PLACE_LOADED || m->borrowers > 0 || (wanted && !m->removed && !m->stale)) {
            continue;
        }
        m->place = PLACE_BUSY;
        m->read_tokens_per_s = read_speed(m);
        mutex_unlock(&s->lock);
        unload(&m->loan);
        mem_return_free();
        log_info("model freed", LOG_STR("model", m->file.name));
        mutex_lock(&s->lock);
        m->place = PLACE_ABSENT;
        m->stale = false;
        cond_broadcast(&s->changed);
    }
    mutex_unlock(&s->lock);
}

size_t model_cache_list(struct model_cache *s, struct model_cache_entry *out)
{
    size_t len = 0;
    mutex_lock(&s->lock);
    for (size_t i = 0; i < s->len; i++) {
        const struct model_cache_slot *m = &s->models[i];
        if (m->removed) {
            continue;
        }
        out[len++] = (struct model_cache_entry){
            .name = m->file.name,
            .kind = m->file.kind,
            .dim = m->info.dim,
            .context_tokens = m->info.context_tokens,
            .parameters = m->info.parameters,
            .read_tokens_per_s = m->place == PLACE_LOADED ? read_speed(m) : m->read_tokens_per_s,
            .asleep = m->place == PLACE_ABSENT,
        };
        memcpy(out[len - 1].fetch, m->fetch, sizeof(m->fetch));
    }
    mutex_unlock(&s->lock);
    return len;
}
