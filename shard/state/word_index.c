#include "shard/state/word_index.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/order.h"
#include "base/scope.h"
#include "base/work.h"
#include "shard/field/text_words.h"
#include "shard/segment/word_phrase.h"
#include "shard/segment/word_remote.h"
#include "shard/state/field_keys.h"

#include <inttypes.h>
#include <stdlib.h>

/* The memory in which pending rows are gathered at a time. */
#define PIECE_BYTES (8U << 20)
/* The work of finding a payload, of cutting a byte of it into words, and of looking a word up. */
#define ROW_STEPS 512U
#define BYTE_STEPS 8U
#define FIND_STEPS 64U

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for a word index");
}

/* --- from payloads ---------------------------------------------------------------------------- */

struct word_reading {
    const struct word_index *x;
    const struct word_query *only;   /* NULL: all words are kept */
    size_t bytes_max;                /* 0: all rows are read */
    const struct word_segment *like; /* whose version is made; NULL: the one that the index needs */
    struct errbuf *why;
    const struct field *field;
    struct word_writer writer;
    enum shoal_err rc;
};

static bool add_token(void *arg, struct slice token)
{
    struct word_reading *r = arg;
    const uint64_t code = word_code(token);
    if (r->only == NULL || (r->only->len > 0 && bsearch(&code, r->only->codes, r->only->len,
                                                        sizeof(code), order_u64) != NULL)) {
        return word_writer_add(&r->writer, code, token);
    }
    r->writer.length++;
    return true;
}

static bool repeat_word(void *arg, struct slice word, uint32_t context)
{
    struct word_reading *r = arg;
    return r->only == NULL && word_writer_repeat(&r->writer, word, context);
}

/* Positions come from cutting the text as the test of a phrase does (filter_words.c). */
static enum shoal_err add_text(void *arg, enum posting_kind kind, struct slice text, uint64_t code)
{
    struct word_reading *r = arg;
    (void)code;
    if (kind != POSTING_TEXT) {
        return SHOAL_OK;
    }
    TRY(text_words_cut(&r->field->text, text, false, repeat_word, add_token, r));
    if (r->writer.has_positions) {
        word_writer_set_pass(&r->writer, true);
        TRY(text_words_cut(&r->field->text, text, true, repeat_word, add_token, r));
        word_writer_set_pass(&r->writer, false);
    }
    return SHOAL_OK;
}

static enum shoal_err add_payload(struct word_reading *r, uint64_t row)
{
    struct row_place place;
    struct slice payload;
    struct json_doc *doc = NULL;
    if (!generation_find(r->x->g, row, &place)) {
        return err_set(r->why, SHOAL_ECORRUPT,
                       "state.mdb: an index names row %" PRIu64 ", which is nowhere", row);
    }
    enum shoal_err rc = state_payload_at(r->x->state, r->x->txn, r->x->g, row, &payload, r->why);
    if (rc != SHOAL_OK || !work_spend(ROW_STEPS + BYTE_STEPS * payload.len)) {
        return rc != SHOAL_OK ? rc : work_status(r->why);
    }
    rc = json_parse(payload, &doc, r->why);
    if (rc != SHOAL_OK) {
        return err_prefix(r->why, rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT,
                          "the payload of row %" PRIu64, row);
    }
    rc = field_keys_each(r->field, json_root(doc), add_text, r);
    json_free(doc);
    word_writer_end_row(&r->writer, (uint16_t)row);
    return rc == SHOAL_OK && !r->writer.has_failed ? rc : no_memory(r->why);
}

static void read_row(void *arg, uint64_t row)
{
    struct word_reading *r = arg;
    if (r->rc == SHOAL_OK && (r->bytes_max == 0 || word_writer_bytes(&r->writer) < r->bytes_max)) {
        r->rc = add_payload(r, row);
    }
}

/* Indexes rows of a field. The caller sets the first five members of `r`. */
static enum shoal_err read_rows(struct word_reading r, uint32_t field,
                                const struct rows_block *rows, struct word_segment **out)
{
    const uint64_t first = rows->number << ROWS_BLOCK_BITS;
    *out = NULL;
    r.field = fields_numbered(r.x->fields, field);
    assert(r.field != NULL && rows->len > 0);
    word_writer_init(&r.writer);
    r.writer.has_positions = r.like != NULL ? word_segment_has_positions(r.like)
                                            : r.only == NULL && r.field->phrases;
    rows_each_between(&(struct rows){ rows, 1, false }, first, first + ROWS_BLOCK, read_row, &r);
    if (r.rc == SHOAL_OK) {
        r.rc = word_writer_finish(&r.writer, field, rows->number, out, r.why);
    }
    word_writer_release(&r.writer);
    return r.rc;
}

enum shoal_err word_index_build(const struct word_index *x, const struct word_plan *plan,
                                struct word_segment **out, struct errbuf *why)
{
    if (plan->is_pending) {
        const struct rows_block rows = word_part_rows(plan->sources);
        return read_rows((struct word_reading){ .x = x, .bytes_max = PIECE_BYTES, .why = why },
                         plan->sources->field, &rows, out);
    }
    *out = NULL;
    for (size_t i = 0; i < plan->len; i++) { /* Damage must not get a new checksum. */
        if (plan->sources[i].file != 0 && !word_segment_check(plan->sources[i].segment)) {
            return SHOAL_OK;
        }
    }
    return word_writer_merge(plan->sources, plan->len, out, why);
}

/* --- for the writer --------------------------------------------------------------------------- */

enum shoal_err word_index_catch_up(const struct word_index *x, uint64_t published,
                                   uint64_t bytes_max, uint64_t claimed, struct errbuf *why)
{
    for (;;) {
        struct word_plan plan;
        struct word_segment *segment = NULL;
        word_parts_prune(&x->g->words);
        word_plan_writer(&x->g->words, published, bytes_max, claimed, &plan);
        if (plan.len == 0) {
            return SHOAL_OK;
        }
        TRY(word_index_build(x, &plan, &segment, why));
        const bool is_replaced = word_parts_replace(&x->g->words, plan.sources, plan.len, segment);
        word_segment_unref(segment);
        if (!is_replaced) {
            return no_memory(why);
        }
    }
}

enum shoal_err word_index_store(const struct word_index *x, struct errbuf *why)
{
    for (size_t i = 0; i < x->g->words.len; i++) {
        struct word_part *part = &x->g->words.items[i];
        const struct rows_block rows = word_part_rows(part);
        if (part->is_dirty && part->file != 0) {
            TRY(postings_put_file(x->state, x->txn, part->field, part->file, &rows, why));
        }
        part->is_dirty = false;
    }
    word_parts_prune(&x->g->words);
    return SHOAL_OK;
}

struct word_loading {
    struct word_parts *parts;
    const struct word_files *files;
    uint32_t field;
    bool needs_positions;
    struct rows_union listed;
    size_t missing; /* files that could not be opened */
    struct errbuf why;
};

static bool add_part(const struct word_loading *l, uint64_t file, struct word_segment *segment,
                     const struct rows_block *rows)
{
    const struct word_part part = { .field = l->field,
                                    .block = rows->number,
                                    .file = file,
                                    .segment = segment,
                                    .rows = bits_new(ROWS_BLOCK, false),
                                    .is_outdated = segment != NULL && l->needs_positions &&
                                                   !word_segment_has_positions(segment) };
    if (part.rows == NULL) {
        return false;
    }
    rows_bits(&(struct rows){ rows, 1, false }, rows->number << ROWS_BLOCK_BITS, ROWS_BLOCK,
              (void *)part.rows->bytes);
    const bool is_added = word_parts_add(l->parts, part);
    bits_unref(part.rows);
    return is_added;
}

static enum shoal_err load_file(void *arg, struct slice name, const struct rows_block *rows,
                                bool *enough, struct errbuf *why)
{
    struct word_loading *l = arg;
    struct word_segment *segment = NULL;
    const uint64_t file = name.len == sizeof(file) ? bytes_get_be64(name.data) : 0;
    *enough = false;
    const enum shoal_err rc = word_segment_open(l->files, file, &segment, &l->why);
    l->missing += rc != SHOAL_OK;
    const bool is_added = rc != SHOAL_ENOMEM && add_part(l, file, segment, rows) &&
                          rows_union_add(&l->listed, rows) == SHOAL_OK;
    word_segment_unref(segment);
    return is_added ? SHOAL_OK : no_memory(why);
}

static enum shoal_err load_field(struct word_loading *l, struct postings *p, struct errbuf *why)
{
    struct rows listed;
    struct rows pending;
    l->listed = (struct rows_union){ .arena = p->arena };
    TRY(postings_files(p, l->field, load_file, l, why));
    TRY(postings_trait(p, l->field, POSTING_TYPED, &pending, why));
    if (rows_union_finish(&l->listed, &listed) != SHOAL_OK ||
        rows_without(p->arena, &pending, &listed, &pending) != SHOAL_OK) {
        return no_memory(why);
    }
    for (size_t i = 0; i < pending.len; i++) {
        if (!add_part(l, 0, NULL, &pending.blocks[i])) {
            return no_memory(why);
        }
    }
    return SHOAL_OK;
}

enum shoal_err word_index_load(const struct word_index *x, const struct word_files *files,
                               struct errbuf *why)
{
    struct arena arena;
    struct postings p = { .state = x->state, .txn = x->txn, .arena = &arena };
    struct word_loading l = { .parts = &x->g->words, .files = files };
    enum shoal_err rc = SHOAL_OK;
    arena_init(&arena, SIZE_MAX);
    for (size_t i = 0; i < x->fields->len && rc == SHOAL_OK; i++) {
        l.field = x->fields->items[i].number;
        l.needs_positions = x->fields->items[i].phrases;
        if (x->fields->items[i].type == FIELD_TEXT) {
            rc = load_field(&l, &p, why);
        }
    }
    postings_end(&p);
    arena_release(&arena);
    if (rc == SHOAL_OK && l.missing > 0) {
        log_warn("word segments cannot be opened; they are rebuilt from the payloads",
                 LOG_U64("files", l.missing), LOG_ERR(l.why.code, &l.why));
    }
    return rc;
}

/* --- filters ---------------------------------------------------------------------------------- */

static void add_group(uint64_t *words, const struct rows_block *group, const uint64_t *living)
{
    const uint16_t *list = group->data;
    const uint64_t *bits = group->data;
    for (uint32_t i = 0; group->dense && i < ROWS_WORDS; i++) {
        words[i] |= bits[i] & living[i];
    }
    for (uint32_t i = 0; !group->dense && i < group->len; i++) {
        words[list[i] / 64] |= living[list[i] / 64] & (uint64_t)1 << (list[i] % 64);
    }
    (void)work_spend(group->dense ? ROWS_WORDS : group->len);
}

/* Sets the bits of a part's rows that have the word. Those that only may have it are set if
 * `with_doubts`, and clear *is_exact. Returns whether it may have set any. */
static bool add_word(uint64_t *words, const struct word_part *part, struct slice word,
                     bool with_doubts, bool *is_exact)
{
    const struct rows_block all = word_part_rows(part);
    struct word_entry e;
    if (word_part_is_pending(part) || !word_segment_find(part->segment, word_code(word), &e)) {
        *is_exact = false;
        if (with_doubts) {
            add_group(words, &all, all.data);
        }
        return with_doubts;
    }
    *is_exact = *is_exact && (e.groups_len == 0 || e.word.len > 0);
    if (e.groups_len == 0 || !(e.word.len == 0 ? with_doubts : slice_equal(e.word, word))) {
        return false;
    }
    for (struct word_group g; word_entry_next(&e, &g);) {
        add_group(words, &g.rows, all.data);
    }
    return true;
}

static enum shoal_err rows_with(const struct postings *p, const struct word_view *v,
                                struct slice word, bool with_doubts, struct rows *out,
                                bool *is_exact, struct errbuf *why)
{
    struct rows_block *blocks = arena_array(p->arena, v->len, sizeof(*blocks));
    uint64_t words[ROWS_WORDS] = { 0 };
    bool has_rows = false;
    *out = (struct rows){ .blocks = blocks };
    for (size_t i = 0; blocks != NULL && i < v->len; i++) {
        const struct word_part *part = &v->parts[i];
        has_rows = add_word(words, part, word, with_doubts, is_exact) || has_rows;
        if (!has_rows || (i + 1 < v->len && part[1].block == part->block)) {
            continue;
        }
        if (rows_block_copy(p->arena, part->block, words, &blocks[out->len]) != SHOAL_OK) {
            return no_memory(why);
        }
        out->len += blocks[out->len].len > 0;
        memset(words, 0, sizeof(words));
        has_rows = false;
    }
    (void)work_spend(FIND_STEPS * v->len + ROWS_WORDS * out->len);
    return blocks == NULL ? no_memory(why) : work_status(why);
}

enum shoal_err word_index_rows(const struct postings *p, uint32_t field, struct slice word,
                               struct rows *sure, struct rows *maybe, bool *is_exact,
                               struct errbuf *why)
{
    SCOPED(word_view_release) struct word_view v = { .len = 0 };
    TRY(word_view_open(p->words, field, &(struct word_ask){ .words = &word, .len = 1 }, &v, why));
    *is_exact = true;
    const enum shoal_err rc = rows_with(p, &v, word, false, sure, is_exact, why);
    *maybe = *sure;
    return rc != SHOAL_OK || *is_exact ? rc : rows_with(p, &v, word, true, maybe, is_exact, why);
}

enum shoal_err word_index_phrase(const struct postings *p, uint32_t field,
                                 const struct slice *words, size_t len, struct rows *sure,
                                 struct rows *open, struct errbuf *why)
{
    struct rows_union found = { .arena = p->arena };
    struct rows_union left = { .arena = p->arena };
    const struct word_phrase phrase = { words, len,
                                        arena_array(p->arena, len, sizeof(*phrase.lists)) };
    const struct word_ask ask = { .words = words, .len = len, .with_positions = true };
    SCOPED(word_view_release) struct word_view v = { .len = 0 };
    TRY(word_view_open(p->words, field, &ask, &v, why));
    for (size_t i = 0; i < v.len; i++) {
        const struct word_part *part = &v.parts[i];
        const struct rows_block all = word_part_rows(part);
        uint64_t *found_bits = rows_union_words(&found, part->block);
        uint64_t *left_bits = rows_union_words(&left, part->block);
        if (phrase.lists == NULL || found_bits == NULL || left_bits == NULL) {
            return no_memory(why);
        }
        if (!word_phrase_find(&phrase, part, found_bits, left_bits)) {
            add_group(left_bits, &all, all.data);
        }
        (void)work_spend(FIND_STEPS * len + ROWS_WORDS);
    }
    return rows_union_finish(&found, sure) == SHOAL_OK && rows_union_finish(&left, open) == SHOAL_OK
               ? work_status(why)
               : no_memory(why);
}

/* --- ranking ---------------------------------------------------------------------------------- */

SCOPE_POINTER(struct word_segment, word_segment_unref);

/* More allowed rows of a block become a bitmap, since each posting is looked up in them. */
#define LISTED_ROWS_MAX 64U

enum shoal_err word_index_each(const struct word_index *x, const struct word_query *q,
                               word_match_fn *each, void *arg, struct errbuf *why)
{
    const uint32_t field = x->fields->items->number;
    const struct word_ask ask = { .codes = q->codes, .len = q->len, .ranked = q->allowed };
    SCOPED(word_view_release) struct word_view v = { .len = 0 };
    TRY(word_view_open(&x->g->words, field, &ask, &v, why));
    struct word_entry *entries = arena_array(q->arena, q->len, sizeof(*entries));
    TRY(entries == NULL ? no_memory(why) : SHOAL_OK);
    for (size_t i = 0; i < v.len; i++) {
        const struct word_part *part = &v.parts[i];
        struct rows_block allowed = rows_block_of(q->allowed, part->block);
        uint64_t words[ROWS_WORDS];
        if (!allowed.dense && allowed.len > LISTED_ROWS_MAX) {
            memset(words, 0, sizeof(words));
            rows_bits(q->allowed, part->block << ROWS_BLOCK_BITS, ROWS_BLOCK, words);
            allowed = (struct rows_block){ part->block, allowed.len, true, words };
        }
        const struct rows_block own = word_part_rows(part);
        struct rows both = { &own, allowed.len > 0, false };
        SCOPED(word_segment_unref) struct word_segment *made = NULL;
        if (allowed.len > 0 && allowed.len < ROWS_BLOCK &&
            rows_and(q->arena, &both, &(struct rows){ &allowed, 1, false }, &both) != SHOAL_OK) {
            return no_memory(why);
        }
        if (both.len == 0) {
            continue;
        }
        struct word_match match = { part->segment, both.blocks->len == own.len ? part : NULL,
                                    *both.blocks, entries };
        if (word_part_is_pending(part) ||
            !word_segment_find_all(part->segment, q->codes, q->len, entries)) {
            TRY(read_rows((struct word_reading){ .x = x, .only = q, .why = why }, field,
                          &match.rows, &made));
            /* Only files are found damaged. */
            (void)word_segment_find_all(made, q->codes, q->len, entries);
            match.segment = made;
            match.whole = NULL;
        }
        TRY(work_spend(FIND_STEPS * q->len) ? each(arg, &match, why) : work_status(why));
    }
    return SHOAL_OK;
}

/* --- verifying -------------------------------------------------------------------------------- */

struct word_listing {
    const struct word_parts *parts;
    uint32_t field;
    size_t entries, equal; /* in state.mdb, and those of them that a part has exactly */
};

static enum shoal_err compare_file(void *arg, struct slice name, const struct rows_block *rows,
                                   bool *enough, struct errbuf *why)
{
    struct word_listing *l = arg;
    const size_t end = word_parts_find(l->parts, l->field, rows->number + 1);
    (void)why;
    *enough = false;
    l->entries++;
    for (size_t i = word_parts_find(l->parts, l->field, rows->number); i < end; i++) {
        const struct rows_block own = word_part_rows(&l->parts->items[i]);
        l->equal += name.len == sizeof(uint64_t) &&
                    bytes_get_be64(name.data) == l->parts->items[i].file && own.len == rows->len &&
                    rows_block_common(&own, rows) == own.len;
    }
    return SHOAL_OK;
}

/* Each row with a text must be in one part, and the parts with files must be listed as they are. */
static enum shoal_err verify_parts(const struct word_parts *parts, struct postings *p,
                                   const struct field *f, struct errbuf *why)
{
    struct word_listing l = { .parts = parts, .field = f->number };
    struct rows_union all = { .arena = p->arena };
    struct rows typed;
    struct rows covered;
    uint64_t live = 0;
    size_t files = 0;
    const size_t end = word_parts_find(parts, f->number + 1, 0);
    for (size_t i = word_parts_find(parts, f->number, 0); i < end; i++) {
        const struct rows_block rows = word_part_rows(&parts->items[i]);
        live += rows.len;
        files += parts->items[i].file != 0;
        if (rows_union_add(&all, &rows) != SHOAL_OK) {
            return no_memory(why);
        }
    }
    TRY(postings_files(p, f->number, compare_file, &l, why));
    TRY(postings_trait(p, f->number, POSTING_TYPED, &typed, why));
    if (rows_union_finish(&all, &covered) != SHOAL_OK ||
        rows_and(p->arena, &covered, &typed, &covered) != SHOAL_OK) {
        return no_memory(why);
    }
    return l.entries == files && l.equal == files && rows_count(&typed) == live &&
                   rows_count(&covered) == live
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT,
                         "state.mdb: the index of field %.*s: its segments have other rows",
                         (int)f->name.len, f->name.data);
}

/* What a segment has of its living rows must be, byte for byte, what their payloads give. */
static enum shoal_err verify_segment(const struct word_index *x, const struct word_part *part,
                                     bool *is_intact, struct errbuf *why)
{
    const struct rows_block rows = word_part_rows(part);
    struct word_segment *stored = NULL;
    struct word_segment *wanted = NULL;
    *is_intact = word_segment_check(part->segment);
    if (!*is_intact) {
        return SHOAL_OK;
    }
    TRY(word_writer_merge(part, 1, &stored, why));
    const enum shoal_err rc = read_rows((struct word_reading){ .x = x, .like = stored, .why = why },
                                        part->field, &rows, &wanted);
    if (wanted != NULL && !slice_equal(slice_make(stored->bytes, stored->head.bytes),
                                       slice_make(wanted->bytes, wanted->head.bytes))) {
        *is_intact = false;
        word_segment_mark_damaged(part->segment);
    }
    word_segment_unref(stored);
    word_segment_unref(wanted);
    return rc;
}

enum shoal_err word_index_verify(const struct word_index *x, struct errbuf *why)
{
    struct arena arena;
    struct postings p = { .state = x->state, .txn = x->txn, .arena = &arena };
    const struct field *damaged = NULL;
    enum shoal_err rc = SHOAL_OK;
    arena_init(&arena, SIZE_MAX);
    for (size_t i = 0; i < x->fields->len && rc == SHOAL_OK; i++) {
        if (x->fields->items[i].type == FIELD_TEXT) {
            rc = verify_parts(&x->g->words, &p, &x->fields->items[i], why);
        }
    }
    postings_end(&p);
    arena_release(&arena);
    for (size_t i = 0; i < x->g->words.len && rc == SHOAL_OK; i++) {
        const struct word_part *part = &x->g->words.items[i];
        bool is_intact = true;
        rc = word_part_is_pending(part) ? SHOAL_OK : verify_segment(x, part, &is_intact, why);
        damaged = is_intact ? damaged : fields_numbered(x->fields, part->field);
    }
    return rc != SHOAL_OK || damaged == NULL
               ? rc
               : err_set(why, SHOAL_ECORRUPT,
                         "a word segment of field %.*s is damaged; it is rebuilt from the payloads",
                         (int)damaged->name.len, damaged->name.data);
}
