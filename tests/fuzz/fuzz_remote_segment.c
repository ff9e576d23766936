/* A foreign segment and word segment, searched in their store. Patches (patch.h) change their
 * entries in the head if the first byte is even, and otherwise one of their streams, which the
 * second byte chooses. Any block passes, since a publisher can compute its checksum. */
#include "base/log.h"
#include "base/mem.h"
#include "shard/sealed/sealed_notes.h"
#include "shard/sealed/sealed_segment.h"
#include "shard/sealed/sealed_words.h"
#include "shard/segment/contrast.h"
#include "shard/segment/remote_search.h"
#include "shard/segment/word_phrase.h"
#include "shard/segment/word_remote.h"
#include "shard/segment/word_writer.h"
#include "tests/fuzz/patch.h"
#include "tests/support/memory_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ROWS 2400U /* enough for a curve, for choosing lists, and for a bitmap of words */
#define DIM 64U
#define WORDS 12U
#define K 5U
#define HEAD_BYTES_MAX (1U << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

struct good_pack {
    struct memory_source source;
    struct buf words, segment, objects;
    struct block_stream streams[5];
};

static void require(bool holds)
{
    if (!holds) {
        abort();
    }
}

/* --- a good one ------------------------------------------------------------------------------- */

static enum shoal_err pass_block(const struct block_codec *c, const struct block_name *object,
                                 uint32_t number, char *block, size_t len)
{
    (void)c, (void)object, (void)number, (void)block, (void)len;
    return SHOAL_OK;
}

static const void *vector_of(const void *arg, uint64_t origin, uint32_t space, uint32_t *len)
{
    static float vector[DIM];
    (void)arg, (void)space;
    for (uint64_t i = 0; i < DIM; i++) {
        vector[i] = (float)((origin % 31 + 1) * (i + 3) % 17) +
                    (float)((origin + 7) * i % 101) / 99;
    }
    *len = 0;
    return origin % 50 != 49 ? vector : NULL;
}

static struct slice word_of(uint32_t word)
{
    return slice_make("abcdefghijkl", word + 1);
}

static void write_segment(const char *dir, struct pack_writer *w, struct buf *head)
{
    static struct segment_row rows[ROWS];
    const struct index_config index = { INDEX_IVF_FLAT, DISTANCE_EUCLID,          .dim = DIM,
                                        .nlist = 24,    .codec = INDEX_CODEC_SQ8, .threads = 1 };
    const struct segment_build b = { .dir = dir,
                                     .disk = disk_real(),
                                     .id = 1,
                                     .row_begin = 1,
                                     .row_end = 1 + (2 * ROWS),
                                     .spaces_len = 1,
                                     .indexes = &index,
                                     .rows = rows,
                                     .rows_len = ROWS,
                                     .vector_of = vector_of };
    struct segment_manifest m;
    SCOPED(segment_unref) struct segment *s = NULL;
    for (uint64_t i = 0; i < ROWS; i++) {
        rows[i] = (struct segment_row){ .row = 1 + (2 * i), .id = point_id_num(i), .origin = i };
    }
    require(segment_build(&b, &m, NULL) == SHOAL_OK &&
            segment_open(dir, disk_real(), &m, &s, NULL) == SHOAL_OK &&
            sealed_segment_write(s, w, head, NULL, NULL) == SHOAL_OK);
    segment_retire(s);
}

static void write_words(const char *dir, struct pack_writer *w, struct buf *head)
{
    const struct word_files files = { .dir = dir, .disk = disk_real() };
    char path[DISK_PATH_MAX];
    struct word_writer writer;
    struct word_segment *made = NULL;
    struct word_part part = { .field = 1 };
    word_writer_init(&writer);
    writer.has_positions = true;
    for (uint32_t row = 0; row < ROWS; row++) {
        for (int pass = 0; pass < 2; pass++) {
            word_writer_set_pass(&writer, pass == 1);
            for (uint32_t i = 0; i < (row < 40 ? 1 + (row % 7) : 1); i++) {
                const struct slice word = word_of(i * row % WORDS);
                require(word_writer_add(&writer, word_code(word), word));
            }
        }
        word_writer_set_pass(&writer, false);
        word_writer_end_row(&writer, (uint16_t)row);
    }
    require(word_writer_finish(&writer, 1, 0, &made, NULL) == SHOAL_OK &&
            word_segment_save(made, &files, &part.segment, NULL) == SHOAL_OK &&
            sealed_words_write(&part, w, head, NULL) == SHOAL_OK);
    word_files_path(&files, part.segment->file, path);
    require(unlink(path) == 0);
    word_segment_unref(part.segment);
    word_segment_unref(made);
    word_writer_release(&writer);
}

static struct sealed_reader *reader_of(struct good_pack *g)
{
    static const struct block_codec passes_all = { .open = pass_block };
    const struct block_place place = { .source = &g->source.base, .codec = &passes_all };
    struct sealed_reader *r = NULL;
    require(sealed_reader_open(&place, buf_slice(&g->objects), "/tmp", &r, NULL) == SHOAL_OK);
    return r;
}

static void list_streams(struct good_pack *g)
{
    static struct sealed_segment segment;
    struct sealed_words words;
    struct remote_notes notes;
    struct slice entries[] = { buf_slice(&g->segment), buf_slice(&g->words) };
    SCOPED(sealed_reader_free) struct sealed_reader *r = reader_of(g);
    require(sealed_segment_take(&entries[0], r, &segment, NULL) == SHOAL_OK &&
            sealed_words_take(&entries[1], r, &words, NULL) == SHOAL_OK &&
            sealed_notes_take(segment.notes, &segment.m, &notes));
    g->streams[0] = notes.spaces[0].entries;
    g->streams[1] = segment.spaces[0][SPACE_POSITIONS];
    g->streams[2] = segment.spaces[0][SPACE_ORDINALS];
    g->streams[3] = segment.parts[SEGMENT_IDS];
    g->streams[4] = words.stream;
}

static struct good_pack *good(void)
{
    static struct good_pack g;
    char dir[] = "/tmp/fuzz_remote_segment.XXXXXX";
    SCOPED(pack_writer_free) struct pack_writer *w = NULL;
    if (g.objects.len > 0) {
        return &g;
    }
    log_setup(&(struct log_config){ .level = LOG_LEVEL_OFF, .fd = 2 });
    memory_source_init(&g.source);
    g.words = g.segment = g.objects = buf_make(HEAD_BYTES_MAX);
    require(mkdtemp(dir) != NULL);
    require(pack_writer_new((struct block_sink){ memory_source_put, &g.source }, NULL, &w) ==
            SHOAL_OK);
    write_segment(dir, w, &g.segment);
    write_words(dir, w, &g.words);
    require(pack_writer_finish(w, &g.objects, NULL) == SHOAL_OK && rmdir(dir) == 0);
    list_streams(&g);
    return &g;
}

/* --- using it --------------------------------------------------------------------------------- */

static bool is_fine(enum shoal_err rc, bool is_intact)
{
    require(rc == SHOAL_OK || (rc == SHOAL_ECORRUPT && !is_intact));
    return rc == SHOAL_OK;
}

static void search(const struct segment *s, const struct index_filter *filter, bool is_intact)
{
    float vector[DIM];
    struct index_hit hits[K];
    size_t len = 0;
    SCOPED(remote_hits_release) struct remote_hits found = { .len = 0 };
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    memcpy(vector, vector_of(NULL, 3, 0, &(uint32_t){ 0 }), sizeof(vector));
    const struct remote_query q = { 0, vector, K, 10 * K, filter != NULL ? 0 : 0.05F };
    const struct remote_read read = { s, filter, 0.03F, 0 };
    const bool has_hits = is_fine(remote_search(&q, &read, 1, &found, NULL), is_intact);
    require(!is_intact || found.len >= K);
    for (size_t i = 0; has_hits && i < found.len && i < K; i++) {
        struct vectors vectors;
        struct point_id id;
        uint32_t ordinal = 0;
        require(segment_find(s, segment_row(s, found.items[i].ordinal), &ordinal));
        (void)is_fine(segment_fetch_vectors(s, ordinal, 1, &arena, &vectors), is_intact);
        (void)is_fine(segment_id(s, ordinal, &id), is_intact);
    }
    const struct index_query exact = { .vector = vector, .k = K, .filter = filter, .exact = true };
    (void)is_fine(segment_search(s, 0, &exact, hits, &len, NULL), is_intact);
}

static void use_segment(struct slice entry, struct sealed_reader *r, bool is_intact)
{
    static struct sealed_segment listed;
    static const uint32_t few[] = { 3, 34, 49, 65, 700, 701, 1500, 2000, ROWS - 1 };
    uint8_t allowed[ROWS / 8];
    SCOPED(segment_unref) struct segment *s = NULL;
    if (sealed_segment_take(&entry, r, &listed, NULL) != SHOAL_OK ||
        !is_fine(sealed_segment_open(&listed, r, &s, NULL), is_intact)) {
        require(!is_intact);
        return;
    }
    memset(allowed, 0x11, sizeof(allowed));
    search(s, NULL, is_intact);
    search(s, &(struct index_filter){ .allowed = allowed }, is_intact);
    search(s, &(struct index_filter){ .listed = few, .listed_len = sizeof(few) / sizeof(*few) },
           is_intact);
}

static void read_excerpt(const struct word_part *part, const struct word_ask *ask)
{
    uint64_t sure[ROWS_WORDS] = { 0 };
    uint64_t open[ROWS_WORDS] = { 0 };
    struct word_positions lists[WORDS];
    for (size_t i = 0; i < ask->len; i++) {
        struct word_entry e;
        require(word_segment_find(part->segment, word_code(ask->words[i]), &e));
        for (struct word_group g; word_entry_next(&e, &g);) {
            uint64_t texts = 0;
            uint64_t tokens = 0;
            word_segment_count(part->segment, &g.rows, &texts, &tokens);
            require(rows_block_common(&g.rows, &g.rows) == g.rows.len);
        }
    }
    if (ask->with_positions) {
        (void)word_phrase_find(&(struct word_phrase){ ask->words, 2, lists }, part, sure, open);
    }
}

static void use_words(struct slice entry, struct sealed_reader *r, bool is_intact)
{
    struct sealed_words listed;
    struct word_part part = { .field = 1, .file = 1 };
    struct slice words[WORDS];
    const struct rows all = rows_all();
    if (!is_fine(sealed_words_take(&entry, r, &listed, NULL), is_intact) ||
        !is_fine(sealed_words_open(&listed, r, &part.segment, NULL), is_intact)) {
        return;
    }
    part.rows = bits_new(ROWS_BLOCK, true);
    require(part.rows != NULL);
    for (uint32_t i = 0; i < WORDS; i++) {
        words[i] = word_of(i);
    }
    for (int is_phrase = 0; is_phrase < 2; is_phrase++) {
        const struct word_ask ask = { NULL, words, WORDS, is_phrase, is_phrase ? NULL : &all };
        const struct word_parts parts = { .items = &part, .len = 1 };
        SCOPED(word_view_release) struct word_view v = { .len = 0 };
        if (is_fine(word_view_open(&parts, 1, &ask, &v, NULL), is_intact)) {
            read_excerpt(v.parts, &ask);
        }
    }
    bits_unref(part.rows);
    word_segment_unref(part.segment);
}

/* Returns the stored bytes of a stream, with the tags between them. */
static struct slice stored_bytes(struct good_pack *g, struct block_stream stream)
{
    char name[BLOCK_NAME_HEX_LEN + 1];
    SCOPED(block_pack_release) struct block_pack pack = { .len = 0 };
    require(block_pack_decode(buf_slice(&g->objects), &pack, NULL) == SHOAL_OK);
    block_name_hex(&pack.objects[stream.object].name, name);
    const size_t tags = stream.offset / BLOCK_DATA_BYTES * BLOCK_TAG_BYTES;
    return buf_part(&memory_source_find(&g->source, name)->bytes, stream.offset + tags, stream.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len < 2) {
        return 0;
    }
    struct good_pack *g = good();
    const size_t streams = sizeof(g->streams) / sizeof(*g->streams);
    const struct slice patched = data[0] % 2 != 0   ? stored_bytes(g, g->streams[data[1] % streams])
                                 : data[1] % 2 != 0 ? buf_slice(&g->words)
                                                    : buf_slice(&g->segment);
    SCOPED(mem_free) char *before = mem_alloc(patched.len);
    SCOPED(sealed_reader_free) struct sealed_reader *r = reader_of(g);
    require(before != NULL);
    memcpy(before, patched.data, patched.len);
    patch_all((char *)patched.data, patched.len, data + 2, len - 2);
    const bool is_intact = memcmp(before, patched.data, patched.len) == 0;
    use_segment(buf_slice(&g->segment), r, is_intact);
    use_words(buf_slice(&g->words), r, is_intact);
    memcpy((char *)patched.data, before, patched.len);
    return 0;
}
