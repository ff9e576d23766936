#include "rag/context/context.h"

#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/answer/prompt.h"
#include "rag/citation/versions.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/passage_metadata.h"
#include "text/hit_text.h"
#include "text/words.h"

#define REACH_CHUNKS 24 /* A hit grows by at most so many on each side. */
#define CUT_BYTES_MIN 16
#define HEADER_TOKENS 8 /* A passage's number, indentation and markup take about so many. */
#define SCRATCH_BYTES_MAX (256U << 20)

/* The chunks [first, end) of a document, or of an excerpt. */
struct chunk_range {
    size_t first, end;
};

/* A passage that is not printed yet, and may still grow. */
struct context_entry {
    const struct passage *hit; /* the best one in it */
    struct chunk_range chunks; /* empty: its document has not been opened, or has lost the hit */
    struct arena scratch;      /* has the piece */
    struct piece piece;
    uint64_t tokens;
};

struct filling {
    struct context_text *context;
    const struct passage *hits;
    size_t hits_len;
    bool is_full; /* The best hit has had no room, and no lesser one may take its place. */
    struct context_entry entries[PASSAGES_MAX];
    size_t len;
    uint64_t tokens; /* of all entries */
    struct open_document documents[PASSAGES_MAX];
    size_t documents_len;
};

size_t context_number_of(const struct context_text *c, const struct point_id *id)
{
    for (size_t i = 0; i < c->passages.len; i++) {
        for (size_t k = 0; k < c->origins[i].len; k++) {
            if (point_id_compare(&c->origins[i].chunks[k].id, id) == 0) {
                return i + 1;
            }
        }
    }
    return 0;
}

/* --- estimates -------------------------------------------------------------------------------- */

static uint64_t estimate(const struct passage *hit)
{
    return HEADER_TOKENS + prompt_count_tokens(hit->document) +
           prompt_count_tokens(passage_heading(hit, NULL)) + prompt_count_tokens(hit->text);
}

static uint64_t estimate_with_metadata(const struct passage *hit)
{
    return estimate(hit) + prompt_count_tokens(hit->metadata);
}

struct passages_budget context_budget(uint64_t tokens, struct slice show_metadata)
{
    return (struct passages_budget){ tokens,
                                     show_metadata.len > 0 ? estimate_with_metadata : estimate };
}

/* --- one piece -------------------------------------------------------------------------------- */

/* The count is rounded up, so that the sum holds for the whole text. */
static enum shoal_err measure(const struct context_text *c, struct piece p, struct arena *scratch,
                              uint64_t *tokens)
{
    SCOPED(buf_release) struct buf text = buf_make(scratch->max);
    p.head.number = PASSAGES_MAX;
    TRY(passage_show_metadata(c->show_metadata, scratch, &p.head));
    c->layout(&p, scratch, &text);
    *tokens = prompt_count_tokens(buf_slice(&text)) + 1;
    return text.failed;
}

static enum shoal_err print(struct context_text *c, struct piece p, uint64_t tokens,
                            struct arena *scratch)
{
    const size_t i = c->passages.len;
    p.head.number = i + 1;
    TRY(passage_show_metadata(c->show_metadata, c->ctx->arena, &p.head));
    if (c->show_metadata.len > 0 && !p.head.has_partial_metadata) {
        p.head.digest.metadata = passage_digest_of_metadata(p.head.metadata);
    }
    TRY(piece_keep(&p, c->collection, c->ctx->arena, &c->passages.list[i], &c->origins[i]));
    c->passages.len++;
    c->tokens_max -= tokens;
    c->has_cut |= p.is_cut;
    c->layout(&p, scratch, c->out);
    return c->out->failed;
}

/* Prints the longest cut that fits, which bisection finds. */
static enum shoal_err print_cut(struct context_text *c, const struct piece *whole,
                                struct slice match, struct slice word)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct piece cut;
    uint64_t tokens = 0;
    size_t fitting = 0;
    for (size_t low = CUT_BYTES_MIN, high = whole->text.len; low < high; arena_reset(&scratch)) {
        const size_t bytes = low + ((high - low) / 2);
        TRY(piece_cut(whole, match, word, bytes, &scratch, &cut));
        TRY(measure(c, cut, &scratch, &tokens));
        fitting = tokens <= c->tokens_max ? bytes : fitting;
        low = tokens <= c->tokens_max ? bytes + 1 : low;
        high = tokens <= c->tokens_max ? high : bytes;
    }
    if (fitting == 0) {
        c->left_out++;
        return SHOAL_OK;
    }
    TRY(piece_cut(whole, match, word, fitting, &scratch, &cut));
    TRY(measure(c, cut, &scratch, &tokens));
    return print(c, cut, tokens, &scratch);
}

/* Gives versions to the passages from `first` on. */
static enum shoal_err add_versions(struct context_text *c, size_t first)
{
    return citations_add_versions(c->collection, c->ctx, c->passages.list + first,
                                  c->passages.len - first, c->why);
}

enum shoal_err context_add_piece(struct context_text *c, const struct piece *p)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    uint64_t tokens = 0;
    if (c->passages.len == PASSAGES_MAX) {
        c->left_out++;
        return SHOAL_OK;
    }
    struct piece whole = *p;
    TRY(passages_complete_metadata(c->collection, c->ctx, &c->passages, &whole.head, 1, c->why));
    TRY(measure(c, whole, &scratch, &tokens));
    const size_t known = c->passages.len;
    TRY(tokens <= c->tokens_max ? print(c, whole, tokens, &scratch)
                                : print_cut(c, &whole, SLICE_LIT(""), SLICE_LIT("")));
    return add_versions(c, known);
}

/* --- documents -------------------------------------------------------------------------------- */

/* A hit stays by itself if its document is gone, or if a partial result lacks its neighbours. */
static enum shoal_err unless_missing(const struct context_text *c, enum shoal_err rc)
{
    if (rc != SHOAL_ENOTFOUND && !query_may_skip(c->ctx, rc, c->why)) {
        return rc;
    }
    err_clear(c->why);
    return SHOAL_OK;
}

static struct chunk_range range_of(const struct open_document *d, const struct point_id *id)
{
    const size_t at = documents_find_chunk(d, id);
    return (struct chunk_range){ at, at + (at < d->chunks_len) };
}

static struct open_document *find_document(struct filling *f, const struct passage *hit)
{
    for (struct open_document *d = f->documents; d < f->documents + f->documents_len; d++) {
        if (slice_equal(d->id, hit->document) && slice_equal(d->tenant, hit->tenant)) {
            return d;
        }
    }
    return NULL;
}

/* A version that has come after the search must not lend its passages to the hits. */
static bool has_its_hits(const struct filling *f, const struct open_document *d,
                         const struct passage *one)
{
    for (const struct passage *hit = f->hits; hit < f->hits + f->hits_len; hit++) {
        if (passages_share_document(hit, one) &&
            documents_find_chunk(d, &hit->id) == d->chunks_len) {
            return false;
        }
    }
    return true;
}

/* Opens each document once, and tells its entries where they stand. */
static enum shoal_err open_document(struct filling *f, const struct passage *hit,
                                    struct open_document **out)
{
    const struct context_text *c = f->context;
    *out = find_document(f, hit);
    if (*out != NULL) {
        return SHOAL_OK;
    }
    *out = &f->documents[f->documents_len++];
    **out = (struct open_document){ c->collection, c->ctx, c->filter, hit->document,
                                    .tenant = hit->tenant };
    TRY(unless_missing(c, documents_open(*out, c->why)));
    (*out)->chunks_len = has_its_hits(f, *out, hit) ? (*out)->chunks_len : 0;
    for (struct context_entry *e = f->entries; e < f->entries + f->len; e++) {
        e->chunks = passages_share_document(e->hit, hit) ? range_of(*out, &e->hit->id) : e->chunks;
    }
    return SHOAL_OK;
}

/* The excerpt is empty if none of the chunks can be read. */
static enum shoal_err read_chunks(const struct context_text *c, struct open_document d,
                                  struct chunk_range r, struct arena *scratch, struct excerpt *out)
{
    struct query_context ctx = *c->ctx;
    ctx.arena = scratch;
    d.ctx = &ctx;
    const enum shoal_err rc = documents_excerpt(&d, r.first, r.end, out, c->why);
    out->len = rc == SHOAL_OK ? out->len : 0;
    return unless_missing(c, rc);
}

/* --- entries ---------------------------------------------------------------------------------- */

/* Tells whether a new entry takes an old one in: they overlap, or touch within one section. */
static bool absorbs(const struct context_entry *e, const struct context_entry *old)
{
    const size_t touch = slice_equal(e->hit->section, old->hit->section);
    return e->chunks.first < e->chunks.end && old->chunks.first < old->chunks.end &&
           passages_share_document(e->hit, old->hit) && old->chunks.first < e->chunks.end + touch &&
           e->chunks.first < old->chunks.end + touch;
}

/* Makes the piece of e->chunks and of the entries that they absorb, whose bits *absorbed gets. */
static enum shoal_err make_entry(struct filling *f, struct context_entry *e, uint64_t *absorbed)
{
    const struct context_entry given = *e;
    *absorbed = 0;
    for (size_t i = f->len; i-- > 0;) {
        const struct context_entry *old = &f->entries[i];
        if (absorbs(&given, old)) {
            *absorbed |= UINT64_C(1) << i;
            e->hit = old->hit;
            e->chunks.first = old->chunks.first < e->chunks.first ? old->chunks.first
                                                                  : e->chunks.first;
            e->chunks.end = old->chunks.end > e->chunks.end ? old->chunks.end : e->chunks.end;
        }
    }
    struct excerpt run = { .len = 0 };
    if (*absorbed != 0) {
        TRY(read_chunks(f->context, *find_document(f, e->hit), e->chunks, &e->scratch, &run));
    }
    if (run.len > 0) {
        return piece_of_run(e->hit, &run, 0, run.len, &e->scratch, &e->piece);
    }
    *absorbed = 0;
    e->hit = given.hit;
    e->chunks = given.chunks;
    return piece_of_hit(e->hit, &e->scratch, &e->piece);
}

/* Puts the entry in the place of the first that it absorbs, or else last, and takes its arena. */
static void insert(struct filling *f, struct context_entry *e, uint64_t absorbed)
{
    size_t len = 0;
    bool is_placed = false;
    for (size_t i = 0; i < f->len; i++) {
        if ((absorbed >> i & 1) == 0) {
            f->entries[len++] = f->entries[i];
            continue;
        }
        arena_release(&f->entries[i].scratch);
        if (!is_placed) {
            f->entries[len++] = *e;
            is_placed = true;
        }
    }
    if (!is_placed) {
        f->entries[len++] = *e;
    }
    f->len = len;
    e->scratch = arena_make(0);
}

static void entry_release(struct context_entry *e)
{
    arena_release(&e->scratch);
}
SCOPE_VALUE(struct context_entry, entry_release);

/* Adds the chunks of a hit, if all entries then stay within `tokens_max`. With `must_join` they
 * are not added as an entry of their own. */
static enum shoal_err try_adding(struct filling *f, const struct passage *hit,
                                 struct chunk_range chunks, uint64_t tokens_max, bool must_join,
                                 bool *is_added)
{
    SCOPED(entry_release)
    struct context_entry e = { hit, chunks, arena_make(SCRATCH_BYTES_MAX), .tokens = 0 };
    uint64_t absorbed = 0;
    TRY(make_entry(f, &e, &absorbed));
    TRY(measure(f->context, e.piece, &e.scratch, &e.tokens));
    uint64_t tokens = f->tokens + e.tokens;
    for (size_t i = 0; i < f->len; i++) {
        tokens -= (absorbed >> i & 1) != 0 ? f->entries[i].tokens : 0;
    }
    const bool has_number = f->context->passages.len + f->len < PASSAGES_MAX;
    *is_added = tokens <= tokens_max && (absorbed != 0 || (has_number && !must_join));
    if (*is_added) {
        f->tokens = tokens;
        insert(f, &e, absorbed);
    }
    return SHOAL_OK;
}

/* --- hits ------------------------------------------------------------------------------------- */

static bool is_copy(const struct passage *a, const struct passage *b)
{
    return slice_equal(a->text, b->text) && slice_equal(a->section, b->section) &&
           slice_equal(passage_own_title(a->title, a->document),
                       passage_own_title(b->title, b->document));
}

static enum shoal_err add_cut(struct context_text *c, struct passage hit)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct piece whole;
    struct slice keywords;
    size_t best = PART_NONE;
    TRY(piece_of_hit(&hit, &scratch, &whole));
    TRY(passage_set_parts(&hit, &scratch));
    TRY(keywords_text(c->question, &scratch, &keywords));
    if (hit.parts.len > 0) {
        TRY(hit_text_best_part(&hit.parts, keywords, &scratch, &best));
    }
    const struct slice match = parts_text(&hit.parts, best);
    struct slice word = slice_make(match.data, match.len > 0);
    struct words asked;
    struct words said;
    TRY(words_of(keywords, &scratch, &asked));
    TRY(words_of(match, &scratch, &said));
    for (size_t i = said.len; i-- > 0;) {
        const struct word *w = &said.list[i];
        if (w->content && words_has(&asked, w->stem)) {
            word = slice_make(match.data + w->begin, w->end - w->begin);
        }
    }
    return print_cut(c, &whole, match, word);
}

static enum shoal_err add_hit(struct filling *f, const struct passage *hits, size_t i)
{
    struct context_text *c = f->context;
    const struct passage *hit = &hits[i];
    bool is_there = context_number_of(c, &hit->id) > 0;
    for (size_t k = 0; k < i; k++) {
        is_there |= is_copy(hit, &hits[k]) &&
                    (c->show_metadata.len == 0 || slice_equal(hit->metadata, hits[k].metadata));
    }
    if (is_there) {
        return SHOAL_OK;
    }
    /* Once the budget is short, a hit of twice the room is not printed on trial. But one of an open
     * document may join two entries, and save a header. */
    struct open_document *d = find_document(f, hit);
    const uint64_t tokens = prompt_count_tokens(line_from(hit->text, hit->context.len));
    const bool may_fit = !f->is_full && (c->left_out == 0 || f->len == 0 || d != NULL ||
                                         f->tokens + (tokens / 2) <= c->tokens_max);
    for (const struct context_entry *e = f->entries; d == NULL && e < f->entries + f->len; e++) {
        if (may_fit && passages_share_document(e->hit, hit) &&
            slice_equal(e->hit->section, hit->section)) {
            TRY(open_document(f, hit, &d));
        }
    }
    const struct chunk_range chunks = d != NULL ? range_of(d, &hit->id)
                                                : (struct chunk_range){ 0, 0 };
    for (const struct context_entry *e = f->entries; e < f->entries + f->len; e++) {
        is_there |= passages_share_document(e->hit, hit) && chunks.first < chunks.end &&
                    e->chunks.first <= chunks.first && chunks.end <= e->chunks.end;
    }
    if (!is_there && may_fit) {
        TRY(try_adding(f, hit, chunks, c->tokens_max, false, &is_there));
    }
    if (!is_there && f->len == 0 && !f->is_full && c->passages.len < PASSAGES_MAX) {
        f->is_full = true;
        return add_cut(c, *hit);
    }
    c->left_out += !is_there;
    return SHOAL_OK;
}

/* Returns the chunks of the sections that a chunk touches, or else of its outermost blocks. They
 * end before those of earlier messages. */
static struct chunk_range enclose(const struct context_text *c, const struct excerpt *e,
                                  size_t chunk, bool wants_section)
{
    const struct document *d = &e->document;
    size_t from = SIZE_MAX;
    size_t to = 0;
    for (uint32_t i = 0; i < d->blocks_len; i = document_skip(d, i)) {
        if (d->blocks[i].end > e->fragments[chunk].at &&
            d->blocks[i].begin < excerpt_chunk_end(e, chunk)) {
            const struct block_range r = wants_section ? document_section(d, i)
                                                       : (struct block_range){ i, i + 1 };
            from = from == SIZE_MAX ? d->blocks[r.first].begin : from;
            to = d->blocks[r.end - 1].end;
        }
    }
    struct chunk_range r = { chunk, chunk + 1 };
    while (r.first > 0 && excerpt_chunk_end(e, r.first - 1) > from &&
           context_number_of(c, &e->records[r.first - 1].id) == 0) {
        r.first--;
    }
    while (r.end < e->len && e->fragments[r.end].at < to &&
           context_number_of(c, &e->records[r.end].id) == 0) {
        r.end++;
    }
    return r;
}

static enum shoal_err widen(struct filling *f, const struct passage *hit, uint64_t tokens_max)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct open_document *d = NULL;
    struct excerpt e;
    bool has_entry = false;
    for (size_t i = 0; i < f->len; i++) {
        has_entry |= f->entries[i].hit == hit;
    }
    if (!has_entry) {
        return SHOAL_OK;
    }
    TRY(open_document(f, hit, &d));
    size_t at = documents_find_chunk(d, &hit->id);
    const struct chunk_range reach = { at > REACH_CHUNKS ? at - REACH_CHUNKS : 0,
                                       at + 1 + REACH_CHUNKS };
    TRY(read_chunks(f->context, *d, reach, &scratch, &e));
    for (at = 0; at < e.len && point_id_compare(&e.records[at].id, &hit->id) != 0;) {
        at++;
    }
    bool is_done = at == e.len;
    for (int step = 0; step < 2 && !is_done; step++) {
        const struct chunk_range r = enclose(f->context, &e, at, step == 0);
        const struct chunk_range chunks = { range_of(d, &e.records[r.first].id).first,
                                            range_of(d, &e.records[r.end - 1].id).end };
        is_done = r.end - r.first == 1;
        if (!is_done) {
            TRY(try_adding(f, hit, chunks, tokens_max, true, &is_done));
        }
    }
    return SHOAL_OK;
}

static void filling_free(struct filling *f)
{
    for (size_t i = 0; f != NULL && i < f->len; i++) {
        entry_release(&f->entries[i]);
    }
    mem_free(f);
}
SCOPE_POINTER(struct filling, filling_free);

enum shoal_err context_add_hits(struct context_text *c, const struct passage *hits, size_t len,
                                size_t first_len, uint64_t wide_tokens)
{
    SCOPED(filling_free) struct filling *f = mem_calloc(1, sizeof(*f));
    TRY_ALLOC(f);
    assert(len <= PASSAGES_MAX);
    const size_t known = c->passages.len;
    f->context = c;
    f->hits = hits;
    f->hits_len = len;
    first_len = first_len < len ? first_len : len;
    for (size_t i = 0; i < first_len; i++) {
        TRY(add_hit(f, hits, i));
    }
    wide_tokens = wide_tokens < c->tokens_max ? wide_tokens : c->tokens_max;
    for (size_t i = 0; i < first_len && c->left_out == 0 && f->tokens < wide_tokens; i++) {
        TRY(widen(f, &hits[i], wide_tokens));
    }
    for (size_t i = first_len; i < len; i++) {
        TRY(add_hit(f, hits, i));
    }
    for (struct context_entry *e = f->entries; e < f->entries + f->len; e++) {
        TRY(print(c, e->piece, e->tokens, &e->scratch));
    }
    return add_versions(c, known);
}
