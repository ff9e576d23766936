/* A sealed shard as a read-only struct shard. It is loaded as a live one is (shard_load.c), from a
 * state over sealed tables and from segments that the head describes. */
#include "shard/sealed/sealed_shard.h"

#include "base/mem.h"

#include <inttypes.h>

/* Each thousand rows that grow take memory, whether they are there or not. */
#define GROWING_ROWS_MAX (UINT64_C(1) << 26)

SCOPE_POINTER(struct shard, shard_close);

/* --- requests --------------------------------------------------------------------------------- */

static enum shoal_err answer_unwatched(struct shard *s, struct shard_request *q,
                                       struct arena *arena, struct shard_answer *out)
{
    *out = (struct shard_answer){ .seen = shard_applied(s) };
    if (q->kind == SHARD_WRITE || q->kind == SHARD_OPTIMIZE) {
        return err_set(&out->why, SHOAL_EUNSUPPORTED,
                       "shard %" PRIu64 " is sealed, and can only be read", s->config.id);
    }
    TRY(q->kind == SHARD_VERIFY ? sealed_make_local(s, &out->why) : SHOAL_OK);
    return shard__answer(s, q, arena, out);
}

/* Whatever has become of a failed read on its way up, it is the answer. */
static enum shoal_err answer(struct shard *s, struct shard_request *q, struct arena *arena,
                             struct shard_answer *out)
{
    struct errbuf failure;
    generation_unref(shard__enter(s));
    sealed_request_begin(&failure);
    const enum shoal_err rc = answer_unwatched(s, q, arena, out);
    out->rc = sealed_request_end(sealed__of(s)->contents.reader, rc, &out->why);
    if (out->rc != SHOAL_OK) {
        out->len = 0;
    } else if (shard_request_reads(q->kind)) {
        local_copy_consider(s);
    }
    shard__leave(s, NULL);
    return out->rc;
}

void sealed_status(struct shard *s, struct sealed_status *out)
{
    const struct sealed_shard *sealed = sealed__of(s);
    const struct sealed_contents *c = &sealed->contents;
    struct sealed_reader_stats stats;
    sealed_reader_stats(c->reader, &stats);
    *out = (struct sealed_status){
        .is_local = atomic_load(&sealed->copy.is_made),
        .should_close = stats.is_room_wanted,
        .memory_bytes = sizeof(*s) + sizeof(*sealed) + c->bytes_len +
                        (c->segments_len * 2 * sizeof(*c->segments)) +
                        (c->words_len * (sizeof(struct word_segment) + WORD_BITMAP_BYTES)),
        .local_bytes = stats.held_bytes,
        .fetched_bytes = stats.fetched_bytes,
    };
}

/* --- opening ---------------------------------------------------------------------------------- */

static enum shoal_err open_segment(const struct shard *s, const struct segment_manifest *m,
                                   struct segment **out, struct errbuf *why)
{
    const struct sealed_contents *c = &sealed__of(s)->contents;
    const struct sealed_segment *listed = sealed_contents_segment(c, m);
    return listed != NULL ? sealed_segment_open(listed, c->reader, out, why)
                          : sealed_head_malformed(why);
}

/* A live shard would index the rows of a missing segment again. Here it is a failure. */
static enum shoal_err open_words(void *arg, uint64_t file, struct word_segment **out,
                                 struct errbuf *why)
{
    struct sealed_shard *sealed = sealed__of(arg);
    const struct sealed_words *listed = sealed_contents_words(&sealed->contents, file);
    struct errbuf *failure = &sealed->words_failure;
    if (failure->code == SHOAL_OK) {
        failure->code = listed != NULL
                            ? sealed_words_open(listed, sealed->contents.reader, out, failure)
                            : sealed_head_malformed(failure);
    }
    return err_pass(why, failure);
}

static enum shoal_err read_meta(struct shard *s, struct state_meta *meta, struct errbuf *why)
{
    const struct schema *asked = &s->config.schema;
    struct schema stored;
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    TRY(store_read_begin(state_store(s->state), &txn, why));
    TRY(state_schema_get(s->state, txn, &stored, why));
    if (!(stored.version == asked->version ? schema_equal(&stored, asked)
                                           : schema_fits(&stored, asked))) {
        return err_set(why, SHOAL_ECONFLICT, "it has other vectors than its collection");
    }
    const enum shoal_err found = state_meta_get(s->state, txn, meta, why);
    TRY(found == SHOAL_ENOTFOUND ? sealed_head_malformed(why) : found);
    return shard__check_schema(&stored, NULL) == SHOAL_OK && meta->next_row <= INT64_MAX &&
                   meta->growing_begin <= meta->next_row &&
                   meta->next_row - meta->growing_begin <= GROWING_ROWS_MAX
               ? SHOAL_OK
               : sealed_head_malformed(why);
}

static enum shoal_err load(struct shard *s, struct errbuf *why)
{
    struct sealed_shard *sealed = sealed__of(s);
    struct state_meta meta;
    TRY(read_meta(s, &meta, why));
    s->words.files.open = open_words;
    const enum shoal_err loaded = shard__load(s, &meta, why);
    TRY(sealed->words_failure.code != SHOAL_OK ? err_pass(why, &sealed->words_failure) : loaded);
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    atomic_store(&g->clear_until_us, sealed->contents.head.clear_until_us);
    return g->filling == 0 ? SHOAL_OK : sealed_head_malformed(why);
}

static void release(struct shard *s)
{
    struct sealed_shard *sealed = sealed__of(s);
    local_copy_release(s);
    sealed_contents_release(&sealed->contents);
    mem_free(sealed);
}

static enum shoal_err open_shard(const struct sealed_config *config, struct shard **out,
                                 struct errbuf *why)
{
    const struct shard_config base = { .id = config->id,
                                       .dir = config->dir,
                                       .schema = config->schema,
                                       .options = config->options,
                                       .disk = disk_real(),
                                       .clock = config->clock,
                                       .rand = rand_system() };
    struct errbuf failure;
    SCOPED(shard_close) struct shard *s = NULL;
    TRY(shard__check_schema(&config->schema, why));
    TRY(shard__new(&base, &s, why));
    builder_stop(&s->builder);
    struct sealed_shard *sealed = mem_calloc(1, sizeof(*sealed));
    TRY_ALLOC(sealed);
    sealed->calls = (struct sealed_calls){ answer, open_segment, local_copy_stop, release };
    s->sealed = &sealed->calls;
    local_copy_init(s, config->copiers);
    TRY(sealed_contents_open(&config->source, config->dir, &sealed->contents, why));
    s->state = TAKE(sealed->contents.state);
    sealed_request_begin(&failure);
    const enum shoal_err loaded = load(s, why);
    TRY(sealed_request_end(sealed->contents.reader, loaded, why));
    local_copy_measure(s);
    *out = TAKE(s);
    return SHOAL_OK;
}

enum shoal_err sealed_open(const struct sealed_config *config, struct shard **out,
                           struct errbuf *why)
{
    *out = NULL;
    TRY_PREFIX(open_shard(config, out, why), why, "sealed shard %" PRIu64, config->id);
    return SHOAL_OK;
}
