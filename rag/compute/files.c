#include "rag/compute/files.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "rag/calibration_tables.h"
#include "rag/compute/citing.h"
#include "rag/compute/file_question.h"
#include "rag/compute/grep.h"
#include "rag/ingest/documents_named.h"
#include "rag/retrieve/passage_metadata.h"
#include "server/documents/payload.h"
#include "text/literal.h"
#include "text/sentence.h"

#include <inttypes.h>
#include <stdlib.h>

#define SHOWN_MAX 40               /* documents that are cited, or named out of all */
#define MATCHED_MAX GREP_LINES_MAX /* documents that are read for a list */
#define COMPARED_MAX 5000          /* Of more documents, none is chosen as the latest. */
#define PAGE_POINTS 128
#define SCRATCH_BYTES_MAX (256u << 20)
#define TEXT_BYTES_MAX (4u << 20)

/* --- reading documents ---------------------------------------------------------------------- */

/* One chunk for each document. */
struct found_files {
    struct passage *list;
    struct slice *dates; /* of their metadata */
    size_t len, max;
    bool is_cut; /* There may be more. */
};

static enum shoal_err take_record(const struct compute_request *r,
                                  const struct shard_record *record, struct found_files *f)
{
    struct arena *arena = r->ctx->arena;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice id;
    struct json_value metadata;
    TRY(payload_parse(record->payload, &doc));
    const struct json_value payload = json_root(doc);
    const bool is_document = json_get_string(payload, PAYLOAD_DOCUMENT, &id);
    f->is_cut = f->is_cut || (is_document && f->len == f->max);
    if (!is_document || f->is_cut) {
        return SHOAL_OK;
    }
    struct passage *p = &f->list[f->len];
    TRY(passage_keep_tenant(r->collection, &record->id, payload, arena, &p->tenant));
    TRY(passage_keep_text(payload, PAYLOAD_DOCUMENT, arena, &p->document));
    TRY(passage_keep_text(payload, "title", arena, &p->title));
    if (json_get(payload, "metadata", &metadata)) {
        TRY(passage_keep_text(metadata, "date", arena, &f->dates[f->len]));
    }
    f->len++;
    return SHOAL_OK;
}

/* Finds the documents whose first chunks the filter selects. */
static enum shoal_err find_files(const struct compute_request *r, const struct filter *filter,
                                 struct found_files *f, struct errbuf *why)
{
    struct query_context ctx = *r->ctx;
    struct query_records page = { .has_next = true };
    struct point_id offset;
    struct arena scratch;
    f->list = arena_array(r->ctx->arena, f->max, sizeof(*f->list));
    f->dates = arena_array(r->ctx->arena, f->max, sizeof(*f->dates));
    enum shoal_err rc = f->list == NULL || f->dates == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    ctx.arena = &scratch;
    for (bool is_first = true; rc == SHOAL_OK && page.has_next && !f->is_cut; is_first = false) {
        struct shard_scroll q = { .offset = is_first ? NULL : &offset,
                                  .limit = PAGE_POINTS,
                                  .filter = filter,
                                  .what = { .with_payload = true } };
        arena_reset(&scratch);
        rc = query_scroll(r->collection, &ctx, &q, &page, why);
        for (size_t i = 0; rc == SHOAL_OK && i < page.len; i++) {
            rc = take_record(r, &page.records[i], f);
        }
        offset = page.next;
    }
    arena_release(&scratch);
    return rc;
}

/* --- which files ---------------------------------------------------------------------------- */

/* Puts letters in the place of the question's literals. Each is then one term without a role, so
 * that the "not" of "is_not_null" negates nothing. */
static enum shoal_err mask_literals(struct slice question, struct arena *arena, struct slice *out)
{
    char *copy = arena_strndup(arena, question.data, question.len);
    struct literal l;
    for (struct slice rest = question; copy != NULL && literal_next(&rest, &l);) {
        memset(copy + (l.text.data - question.data), 'x', l.text.len);
    }
    *out = slice_make(copy, question.len);
    return copy == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* What the documents must all have. */
struct mentions {
    struct grep_query list[TERMS_MAX];
    size_t len;
    size_t literals; /* so many of them */
    /* Ordinary words beside a literal, as in "the function f_1", are not asked. */
    bool drops_words;
};

static void add_mention(struct slice question, const struct question_terms *q, term_set terms,
                        struct mentions *m)
{
    const char *begin = question.data + q->tokens[terms_first(terms)].begin;
    const char *end = question.data + q->tokens[terms_last(terms)].end;
    const size_t before = m->len;
    struct literal l;
    for (struct slice rest = question; literal_next(&rest, &l) && m->len < TERMS_MAX;) {
        if (l.text.data >= begin && l.text.data < end) {
            m->list[m->len++] = (struct grep_query){ .pattern = l.text };
        }
    }
    m->literals += m->len - before;
    m->drops_words = m->drops_words || (m->len > before && m->len - before < terms_count(terms));
    if (m->len == before && m->len < TERMS_MAX) {
        const struct slice words = slice_make(begin, (size_t)(end - begin));
        m->list[m->len++] = (struct grep_query){ .pattern = words,
                                                 .ignores_case = !literal_has_capital(words) };
    }
}

/* "And" and commas divide the subject. */
static void read_mentions(struct slice question, const struct question_terms *q, term_set subject,
                          struct mentions *out)
{
    term_set terms = 0;
    for (size_t i = 0; i <= q->len; i++) {
        if (i < q->len && q->roles[i] != ROLE_AND && q->tokens[i].text[0] != ',') {
            terms |= subject & term_bit(i);
        } else if (terms != 0) {
            add_mention(question, q, terms, out);
            terms = 0;
        }
    }
}

/* Quotes the sentence of the line that has the pattern. The chunk lacks a line with markup, or a
 * heading; the line alone is the passage then. */
static struct passage cite_line(const struct grep_line *line, struct slice pattern)
{
    struct passage p = line->in;
    struct sentence s;
    p.relevance = 1;
    p.quote = line_trim(line->text);
    for (struct sentence_iter it = sentence_iter(line->text); sentence_next(&it, &s);) {
        const struct slice sentence = slice_make(line->text.data + s.begin, s.end - s.begin);
        if (literal_is_in(pattern, sentence)) {
            p.quote = sentence;
            break;
        }
    }
    if (memmem(p.text.data, p.text.len, p.quote.data, p.quote.len) == NULL) {
        p.text = line->text;
        p.context.len = p.spans.len = p.begin = p.end = 0;
    }
    return p;
}

/* Finds the documents that have all mentions, each with its first line that has the first one. */
static enum shoal_err grep_files(const struct compute_request *r, struct mentions *m,
                                 struct found_files *f, bool *has_searched, struct errbuf *why)
{
    f->list = arena_array(r->ctx->arena, f->max, sizeof(*f->list));
    for (size_t n = 0; f->list != NULL && n < m->len && (n == 0 || f->len > 0); n++) {
        struct grep_query *q = &m->list[n];
        struct grep_page page;
        q->is_first_only = true;
        q->limit = MATCHED_MAX;
        q->bytes_max = GREP_BYTES_MAX;
        q->filter = r->filter;
        TRY(grep_documents(r->collection, r->ctx, q, &page, why));
        size_t kept = 0;
        for (size_t i = 0; n == 0 && i < page.len; i++) {
            f->list[kept++] = cite_line(&page.lines[i], q->pattern);
        }
        for (size_t i = 0; n > 0 && i < f->len; i++) {
            size_t k = 0;
            while (k < page.len && !passages_share_document(&f->list[i], &page.lines[k].in)) {
                k++;
            }
            f->list[kept] = f->list[i];
            kept += k < page.len;
        }
        f->len = kept;
        f->is_cut = f->is_cut || page.next.len > 0 || page.awaiting > 0;
        *has_searched = page.documents > 0;
    }
    return f->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static int compare_names(const void *a, const void *b)
{
    const struct passage *x = a;
    const struct passage *y = b;
    const int order = slice_compare(x->document, y->document);
    return order != 0 ? order : slice_compare(x->tenant, y->tenant);
}

static void put_files(const struct question_terms *q, const struct file_question *asked,
                      const struct found_files *f, uint64_t count, struct passages *found,
                      struct computation *out, struct buf *text)
{
    const bool is_exact = asked->subject == 0 || !f->is_cut;
    const size_t shown = asked->counts && count > SHOWN_MAX          ? 0
                         : f->len < SHOWN_MAX || asked->subject != 0 ? f->len
                                                                     : SHOWN_MAX;
    (void)buf_printf(text, "%s: %s%" PRIu64, lexicon_say(q->language, SAY_DOCUMENTS),
                     is_exact ? "" : "≥ ", count);
    for (size_t i = 0; i < shown; i++) {
        const struct passage *p = &f->list[i];
        (void)buf_append_str(text, "\n- ");
        const size_t begin = text->len;
        (void)buf_append_slice(text, p->document);
        if (p->tenant.len > 0) {
            (void)buf_printf(text, " (%.*s)", (int)p->tenant.len, p->tenant.data);
        }
        if (asked->subject != 0 && i < SHOWN_MAX) {
            const size_t number = compute__cite(found, out, p, p->quote);
            compute__add_sentence(out, text, begin, number, p->quote);
            (void)buf_printf(text, " [%zu]", number);
        }
    }
    if (shown > 0 && shown < count) {
        (void)buf_printf(text, "\n(%" PRIu64 " %s)", count - shown,
                         lexicon_say(q->language, SAY_MORE));
    }
}

enum shoal_err files_answer(const struct compute_request *r, struct passages *found,
                            struct computation *out, struct errbuf *why)
{
    struct question_terms q;
    struct file_question asked;
    struct found_files f = { .max = MATCHED_MAX };
    struct mentions m = { .len = 0 };
    struct slice masked;
    const struct filter *filter = NULL;
    bool has_searched = false;
    *out = (struct computation){ .confidence = 0 };
    enum shoal_err rc = mask_literals(r->question, r->ctx->arena, &masked);
    if (rc != SHOAL_OK || !terms_read(masked, &q) || !file_question_read(&q, &asked)) {
        return rc;
    }
    read_mentions(r->question, &q, asked.subject, &m);
    if (asked.subject != 0) {
        rc = grep_files(r, &m, &f, &has_searched, why);
    } else {
        rc = documents_beginnings(r->filter, r->ctx->arena, &filter);
        rc = rc != SHOAL_OK ? rc : find_files(r, filter, &f, why);
    }
    uint64_t count = f.len;
    if (rc == SHOAL_OK && f.is_cut && asked.subject == 0) {
        rc = query_count(r->collection, r->ctx, filter, &count, why);
    }
    const bool is_literal = m.literals == m.len && !m.drops_words;
    const bool is_partial = asked.subject != 0 && f.is_cut;
    if (rc == SHOAL_EINVAL && asked.subject != 0) { /* It is no pattern, such as two lines. */
        err_clear(why);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK ||
        (f.len == 0 && asked.subject != 0 && (!is_literal || is_partial || !has_searched))) {
        return rc; /* A search may still find the subject in other words. */
    }
    qsort(f.list, f.len, sizeof(*f.list), compare_names);
    rc = passages_complete_metadata(r->collection, r->ctx, NULL, f.list,
                                    f.len < SHOWN_MAX ? f.len : SHOWN_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    put_files(&q, &asked, &f, count, found, out, &text);
    r->provenance->covers_all = true;
    out->confidence = (asked.is_in_doubt && !is_literal) || m.drops_words || is_partial
                          ? calibration_unverified()
                          : calibration_verified();
    out->quote = out->cited_len > 0 ? found->list[0].quote : SLICE_LIT("");
    out->query = asked.subject != 0 ? SLICE_LIT("documents with the words")
                                    : SLICE_LIT("all documents");
    return buf_keep(&text, r->ctx->arena, &out->text);
}

/* --- the latest of a kind ------------------------------------------------------------------- */

static enum shoal_err put_choice(const struct compute_request *r, const struct question_terms *q,
                                 term_set rank, const struct passage *chosen,
                                 struct file_choice *out)
{
    TRY(documents_only(chosen->document, r->filter, r->ctx->arena, &out->filter));
    struct buf text;
    buf_init(&text, r->question.len);
    (void)buf_append(&text, r->question.data, q->tokens[terms_first(rank)].begin);
    (void)buf_append_slice(&text, line_from(r->question, q->tokens[terms_last(rank) + 1].begin));
    out->document = chosen->document;
    return buf_keep(&text, r->ctx->arena, &out->question);
}

static enum shoal_err put_date(uint32_t key, struct slice document, struct arena *arena,
                               struct slice *out)
{
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    date_print_key(key, &text);
    (void)buf_printf(&text, " (%.*s)", (int)document.len, document.data);
    return buf_keep(&text, arena, out);
}

enum shoal_err files_choose(const struct compute_request *r, struct file_choice *out,
                            struct errbuf *why)
{
    struct question_terms q;
    struct file_phrase phrase;
    const struct filter *filter = NULL;
    uint64_t count = 0;
    *out = (struct file_choice){ .question = r->question, .filter = r->filter };
    if (!terms_read(r->question, &q) || !file_phrase_read(&q, &phrase)) {
        return SHOAL_OK;
    }
    TRY(documents_beginnings(r->filter, r->ctx->arena, &filter));
    TRY(query_count(r->collection, r->ctx, filter, &count, why));
    if (count < 2 || count > COMPARED_MAX) {
        return SHOAL_OK;
    }
    struct found_files f = { .max = (size_t)count };
    struct file_rank *ranks = arena_array(r->ctx->arena, f.max, sizeof(*ranks));
    TRY_ALLOC(ranks);
    TRY(find_files(r, filter, &f, why));
    for (size_t i = 0; i < f.len; i++) {
        ranks[i] = file_phrase_rank(&q, &phrase, f.list[i].document, f.list[i].title, f.dates[i]);
    }
    const size_t chosen = file_phrase_choose(&phrase, ranks, f.len);
    if (chosen == SIZE_MAX) {
        return SHOAL_OK;
    }
    const struct passage *p = &f.list[chosen];
    provenance_add_passages(r->provenance, p, 1, r->ctx->arena);
    const uint32_t date = ranks[chosen].edition.date;
    if (date != 0 && file_phrase_asks_date(&q, &phrase, p->document, p->title)) {
        out->document = p->document;
        out->confidence = calibration_verified();
        return put_date(date, p->document, r->ctx->arena, &out->answer);
    }
    return put_choice(r, &q, phrase.rank, p, out);
}
