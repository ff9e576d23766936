/* From a live shard to a sealed one.
 *
 * The builder and the upkeep of words first bring the files into shape. One view then gives the
 * tables, and its generation the segments, which are written after its transaction has ended. */
#include "shard/sealed/sealed_head.h"
#include "shard/sealed/sealed_segment.h"
#include "shard/sealed/sealed_words.h"
#include "shard/shard_fill.h"
#include "shard/shard_private.h"
#include "shard/state/marks.h"
#include "shard/state/migrate/old_payloads.h"
#include "shard/state/state_sealed.h"
#include "shard/upkeep/builder_erase.h"

#include <inttypes.h>

SCOPE_VALUE(struct shard_view, shard__view_end);
SCOPE_VALUE(struct postings, postings_end);

struct sealing {
    struct shard *shard;
    const struct seal_config *config;
    struct pack_writer *blocks;
    struct sealed_head head;
};

/* A sink for the pack writer that also watches the deadline. */
static enum shoal_err put_object(void *arg, const char *name, struct slice bytes,
                                 struct errbuf *why)
{
    const struct sealing *t = arg;
    TRY(shard__check_deadline(t->shard, t->config->deadline_ns, why));
    return t->config->sink.put(t->config->sink.arg, name, bytes, why);
}

static enum shoal_err settle(const struct sealing *t, struct errbuf *why)
{
    struct shard *s = t->shard;
    const struct wipe_wait wait = { s->config.clock, t->config->deadline_ns, t->config->cancel };
    TRY(shard_fill_wait(s, wait.deadline_ns, wait.cancel, why));
    TRY(old_payloads_convert_all(s->state, wait.cancel, why));
    TRY_PREFIX(builder_settle(&s->builder, shard_applied(s), &wait, why), why,
               "building its segments");
    TRY(word_upkeep_compact(s, &wait, why));
    return state_trim(s->state, why);
}

/* A payload index may have been created meanwhile. */
static enum shoal_err begin_view(const struct sealing *t, struct shard_view *v, struct errbuf *why)
{
    do {
        shard__view_end(v);
        TRY(settle(t, why));
        TRY(shard__view_begin_long(t->shard, v, why));
    } while (v->g->filling != 0);
    return SHOAL_OK;
}

static enum shoal_err describe(const struct shard_view *v, struct sealed_head *out,
                               struct errbuf *why)
{
    struct rows drafts;
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    SCOPED(postings_end) struct postings p = { .state = v->state, .txn = v->txn, .arena = &arena };
    out->info.applied = v->g->applied;
    out->info.points = v->g->points;
    TRY(marks_next_expiry(&p, MARK_ALWAYS, &out->info.first_expiry_us, why));
    TRY(marks_drafts(&p, &drafts, why));
    out->clear_until_us = rows_count(&drafts) == 0 ? out->info.first_expiry_us : 0;
    return SHOAL_OK;
}

/* *g gets a reference to the generation of the tables. */
static enum shoal_err write_tables(struct sealing *t, struct generation **g, struct buf *out,
                                   struct errbuf *why)
{
    SCOPED(shard__view_end) struct shard_view v = { .g = NULL };
    SCOPED(table_writer_free) struct tables_writer *w = NULL;
    TRY(begin_view(t, &v, why));
    *g = generation_ref(v.g);
    TRY(describe(&v, &t->head, why));
    TRY(table_writer_new(t->blocks, &w));
    TRY(state_seal(v.state, v.txn, t->config->is_publication, t->config->cancel, w, why));
    return table_writer_finish(w, out);
}

static enum shoal_err write_pinned_tables(struct sealing *t, struct generation **g, struct buf *out,
                                          struct errbuf *why)
{
    shard__attachments_pin(t->shard);
    const enum shoal_err rc = write_tables(t, g, out, why);
    shard__attachments_unpin(t->shard);
    return rc;
}

static enum shoal_err write_files(const struct sealing *t, const struct generation *g,
                                  struct buf *segments, struct buf *words, struct errbuf *why)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        TRY(sealed_segment_write(g->segments[i].segment, t->blocks, segments, t->config->cancel,
                                 why));
    }
    for (size_t i = 0; i < g->words.len; i++) {
        const struct word_part *part = &g->words.items[i];
        TRY(part->file != 0 ? sealed_words_write(part, t->blocks, words, why) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err seal(struct sealing *t, struct buf *out, struct errbuf *why)
{
    SCOPED(generation_unref) struct generation *g = NULL;
    SCOPED(pack_writer_free) struct pack_writer *blocks = NULL;
    SCOPED(buf_release) struct buf objects = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(buf_release) struct buf tables = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(buf_release) struct buf segments = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(buf_release) struct buf words = buf_make(SEALED_HEAD_BYTES_MAX);
    if (t->shard->sealed != NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "it is sealed already");
    }
    TRY(shard__check_health(t->shard, why));
    TRY(pack_writer_new((struct block_sink){ put_object, t }, t->config->codec, &blocks));
    t->blocks = blocks;
    TRY(write_pinned_tables(t, &g, &tables, why));
    TRY(write_files(t, g, &segments, &words, why));
    TRY(pack_writer_finish(blocks, &objects, why));
    t->head.info.objects = buf_slice(&objects);
    t->head.tables = buf_slice(&tables);
    t->head.segments = buf_slice(&segments);
    t->head.words = buf_slice(&words);
    const size_t before = out->len;
    TRY(sealed_head_encode(&t->head, out));
    return out->len - before <= SEALED_HEAD_BYTES_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "its head would have %zu bytes", out->len - before);
}

enum shoal_err shard_seal(struct shard *s, const struct seal_config *config, struct buf *head,
                          struct errbuf *why)
{
    struct sealing t = { .shard = s, .config = config };
    const uint64_t id = s->config.id;
    generation_unref(shard__enter(s)); /* A generation would keep replaced segments. */
    const enum shoal_err rc = seal(&t, head, why);
    if (rc == SHOAL_EBUSY) {
        builder_wake(&s->builder);
    }
    shard__leave(s, NULL);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "shard %" PRIu64, id);
}
