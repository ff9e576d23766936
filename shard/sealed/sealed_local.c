/* The local copy of a sealed shard: its tables, segments and word segments in one mapped file.
 *
 * It is verified, and then takes the place of the remote parts in a new generation. Searches that
 * have begun go on with the old one. */
#include "base/log.h"
#include "base/mem.h"
#include "shard/sealed/sealed_shard.h"

/* The copy is made when so many requests have read an eighth of its bytes. */
#define READS_MIN 16U
#define READ_SHARE 8U
#define RETRY_NS (60 * NS_PER_S)

/* --- making it -------------------------------------------------------------------------------- */

static size_t streams_max(const struct generation *g)
{
    return STORE_TABLES_MAX + (g->segments_len * SEALED_SEGMENT_STREAMS_MAX) + g->words.len;
}

static const struct sealed_segment *segment_at(const struct sealed_contents *c,
                                               const struct generation *g, size_t i)
{
    return sealed_contents_segment(c, segment_info(g->segments[i].segment));
}

/* Those of the segments, then of the word segments, then of the tables. */
static size_t list_streams(const struct sealed_contents *c, const struct generation *g,
                           struct block_stream *out)
{
    size_t len = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        len += sealed_segment_streams(segment_at(c, g, i), out + len);
    }
    for (size_t i = 0; i < g->words.len; i++) {
        if (g->words.items[i].file != 0) {
            out[len++] = sealed_contents_words(c, g->words.items[i].file)->stream;
        }
    }
    return len + tables_streams(c->tables, out + len);
}

/* Moves *bytes past those that it has used. */
static enum shoal_err replace_parts(const struct sealed_contents *c, struct generation *g,
                                    const struct slice **bytes, struct errbuf *why)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        struct block_stream streams[SEALED_SEGMENT_STREAMS_MAX];
        const struct sealed_segment *listed = segment_at(c, g, i);
        struct segment *remote = g->segments[i].segment;
        struct segment *local = NULL;
        TRY(sealed_segment_open_local(listed, *bytes, &local, why));
        *bytes += sealed_segment_streams(listed, streams);
        g->segments[i].segment = local;
        segment_unref(remote);
    }
    for (size_t i = 0; i < g->words.len; i++) {
        struct word_part *part = &g->words.items[i];
        struct word_segment *local = NULL;
        if (part->file != 0) {
            TRY(word_segment_borrow(*(*bytes)++, part->file, &local, why));
            word_segment_unref(part->segment);
            part->segment = local;
        }
    }
    return SHOAL_OK;
}

/* A remote segment may have curves for its own way of searching. */
static enum shoal_err set_recall(struct shard *s, const struct generation *g, struct errbuf *why)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    TRY(store_read_begin(state_store(s->state), &txn, why));
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        for (uint32_t at = 0; at < m->spaces_len; at++) {
            struct recall_curve curve;
            TRY(state_recall_get(s->state, txn, m->id, m->spaces[at].number, &curve, why));
            segment_set_recall(g->segments[i].segment, m->spaces[at].number, &curve);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err use_copy(struct shard *s, const struct generation *remote,
                               const struct slice *bytes, struct errbuf *why)
{
    struct sealed_shard *sealed = sealed__of(s);
    SCOPED(generation_unref) struct generation *g = NULL;
    TRY(generation_copy(remote, &g));
    TRY(replace_parts(&sealed->contents, g, &bytes, why));
    TRY(set_recall(s, g, why));
    tables_hold(sealed->contents.tables, bytes);
    SCOPED_LOCK(&s->writer);
    shard__publish(s, TAKE(g));
    atomic_store(&sealed->copy.is_made, true);
    return SHOAL_OK;
}

/* The reader keeps what it has fetched until the shard closes, so that happens once. */
static enum shoal_err make(struct shard *s, struct errbuf *why)
{
    struct sealed_shard *sealed = sealed__of(s);
    struct local_copy *copy = &sealed->copy;
    SCOPED_LOCK(&copy->making);
    if (atomic_load(&copy->is_made) || copy->is_refused) {
        return copy->is_refused ? err_pass(why, &copy->refusal) : SHOAL_OK;
    }
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    SCOPED(mem_free) struct block_stream *streams = mem_array(streams_max(g), sizeof(*streams));
    SCOPED(mem_free) struct slice *bytes = mem_array(streams_max(g), sizeof(*bytes));
    TRY_ALLOC(streams);
    TRY_ALLOC(bytes);
    const size_t len = list_streams(&sealed->contents, g, streams);
    TRY(sealed_reader_hold(sealed->contents.reader, streams, len, &s->closing, bytes, why));
    copy->refusal.code = use_copy(s, g, bytes, &copy->refusal);
    copy->is_refused = copy->refusal.code != SHOAL_OK;
    return copy->is_refused ? err_pass(why, &copy->refusal) : SHOAL_OK;
}

enum shoal_err sealed_make_local(struct shard *s, struct errbuf *why)
{
    struct shard_work work;
    generation_unref(shard__enter(s));
    shard__work_begin(s, 0, &work);
    const enum shoal_err rc = work_end(&work.meter, make(s, why), why);
    shard__leave(s, NULL);
    return rc;
}

/* --- the job ---------------------------------------------------------------------------------- */

static void run(void *arg)
{
    struct shard *s = arg;
    struct local_copy *copy = &sealed__of(s)->copy;
    struct errbuf why = { 0 };
    const enum shoal_err rc = sealed_make_local(s, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_ELIMITED) {
        log_warn("a sealed shard could not be copied; it is read from its store",
                 LOG_U64("shard", s->config.id), LOG_ERR(rc, &why));
    }
    atomic_store(&copy->due_ns, clock_mono_ns(s->config.clock) + RETRY_NS);
    SCOPED_LOCK(&copy->lock);
    copy->has_job = false;
    cond_broadcast(&copy->ended); /* Afterwards the shard may be gone. */
}

void local_copy_consider(struct shard *s)
{
    struct sealed_shard *sealed = sealed__of(s);
    struct local_copy *copy = &sealed->copy;
    struct sealed_reader_stats stats;
    if (copy->pool == NULL || atomic_load(&copy->is_made) || atomic_load(&s->reads) < READS_MIN ||
        clock_mono_ns(s->config.clock) < atomic_load(&copy->due_ns)) {
        return;
    }
    sealed_reader_stats(sealed->contents.reader, &stats);
    SCOPED_LOCK(&copy->lock);
    if (!copy->has_job && !atomic_load(&s->closing) &&
        stats.read_bytes >= copy->bytes / READ_SHARE) {
        copy->has_job = pool_submit(copy->pool, &copy->job) == SHOAL_OK; /* Else the next read. */
    }
}

/* --- life ------------------------------------------------------------------------------------- */

void local_copy_init(struct shard *s, struct pool *pool)
{
    struct local_copy *copy = &sealed__of(s)->copy;
    copy->pool = pool;
    copy->job = (struct pool_job){ .run = run, .arg = s };
    mutex_init(&copy->making);
    mutex_init(&copy->lock);
    cond_init(&copy->ended);
}

void local_copy_measure(struct shard *s)
{
    struct sealed_shard *sealed = sealed__of(s);
    const struct sealed_contents *c = &sealed->contents;
    struct block_stream streams[STORE_TABLES_MAX];
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    for (size_t i = tables_streams(c->tables, streams); i > 0; i--) {
        sealed->copy.bytes += streams[i - 1].len;
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        sealed->copy.bytes += segment_bytes(g->segments[i].segment);
    }
    for (size_t i = 0; i < c->words_len; i++) {
        sealed->copy.bytes += c->words[i].stream.len;
    }
}

void local_copy_stop(struct shard *s)
{
    struct local_copy *copy = &sealed__of(s)->copy;
    SCOPED_LOCK(&copy->lock);
    copy->has_job = copy->has_job && !pool_withdraw(copy->pool, &copy->job);
    while (copy->has_job) {
        cond_wait(&copy->ended, &copy->lock);
    }
}

void local_copy_release(struct shard *s)
{
    struct local_copy *copy = &sealed__of(s)->copy;
    cond_release(&copy->ended);
    mutex_release(&copy->lock);
    mutex_release(&copy->making);
}
