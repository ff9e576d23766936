#include "server/rag/compute/files.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "query/own.h"
#include "server/auth/caller.h"
#include "server/rag/calibration_tables.h"
#include "server/rag/compute/citing.h"
#include "server/rag/compute/file_question.h"
#include "server/rag/ingest/documents_named.h"
#include "server/rag/retrieve/word_index.h"
#include "text/sentence.h"

#include <inttypes.h>
#include <stdlib.h>

#define SHOWN_MAX 40      /* documents in an answer */
#define MATCHED_MAX 1000  /* documents that are counted by their words */
#define COMPARED_MAX 5000 /* Of more documents, none is chosen as the latest. */
#define PAGE_POINTS 128
#define SCRATCH_BYTES_MAX (256u << 20)
#define TEXT_BYTES_MAX (1u << 20)

/* --- reading documents ---------------------------------------------------------------------- */

/* One chunk for each document. */
struct found_files {
    struct passage *list;
    struct slice *dates; /* of their metadata */
    size_t len, max;
    bool with_text;
    bool is_cut; /* There are more than `max`. */
};

static enum shoal_err keep_file(const struct compute_request *r, const struct shard_record *record,
                                struct json_value payload, struct found_files *f)
{
    struct arena *arena = r->ctx->arena;
    static const char *const keys[] = { "document", "title", "section", "source", "text" };
    struct passage *p = &f->list[f->len];
    struct slice *const texts[] = { &p->document, &p->title, &p->section, &p->source, &p->text };
    struct json_value metadata;
    *p = (struct passage){ .id = record->id,
                           .relevance = 1,
                           .is_ocr = json_is_true(payload, "ocr") };
    (void)json_get_u64(payload, "begin", &p->begin);
    (void)json_get_u64(payload, "end", &p->end);
    (void)json_get_u64(payload, "page", &p->page);
    (void)json_get_u64(payload, "line", &p->line);
    enum shoal_err rc = passage_keep_tenant(r->collection, &p->id, payload, arena, &p->tenant);
    for (size_t i = 0; i < (f->with_text ? 5u : 2u) && rc == SHOAL_OK; i++) {
        rc = passage_keep_text(payload, keys[i], arena, texts[i]);
    }
    if (rc == SHOAL_OK && json_get(payload, "metadata", &metadata)) {
        rc = passage_keep_text(metadata, "date", arena, &f->dates[f->len]);
    }
    f->len++;
    return rc;
}

static enum shoal_err take_record(const struct compute_request *r,
                                  const struct shard_record *record, struct arena *scratch,
                                  struct found_files *f)
{
    struct json_doc *doc = NULL;
    struct passage file = { .id = record->id };
    enum shoal_err rc = json_parse(record->payload, &doc, NULL);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    rc = passage_keep_tenant(r->collection, &record->id, json_root(doc), scratch, &file.tenant);
    bool is_new = rc == SHOAL_OK && json_get_string(json_root(doc), "document", &file.document);
    for (size_t i = 0; f->with_text && i < f->len && is_new; i++) {
        is_new = !passages_share_document(&f->list[i], &file);
    }
    f->is_cut = f->is_cut || (is_new && f->len == f->max);
    rc = is_new && !f->is_cut ? keep_file(r, record, json_root(doc), f) : rc;
    json_free(doc);
    return rc;
}

static enum shoal_err filter_documents(const struct passage *list, size_t len, struct arena *arena,
                                       const struct filter **out)
{
    struct scalar *ids = arena_array(arena, len, sizeof(*ids));
    if (ids == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = list[i].document };
    }
    return filter_has_value(SLICE_LIT("document"), ids, len, false, arena, out, NULL);
}

/* Narrows a filter to the documents that have not been found yet. A caller who sees all points gets
 * those of tenants again, since another tenant may have a document with the same id. */
static enum shoal_err without_found(const struct collection *c, const struct found_files *f,
                                    struct arena *arena, const struct filter **filter)
{
    static const char no_tenant[] = "{\"must\":[{\"is_empty\":{\"key\":\"" TENANT_MEMBER "\"}}]}";
    const struct filter *conditions[2] = { NULL };
    const struct filter *known = NULL;
    const struct filter **parts = arena_array(arena, 2, sizeof(*parts));
    enum shoal_err rc = parts == NULL ? SHOAL_ENOMEM
                                      : filter_documents(f->list, f->len, arena, &conditions[0]);
    if (rc == SHOAL_OK && collection_owner(c).len == 0) {
        rc = filter_parse_text(SLICE_LIT(no_tenant), arena, &conditions[1], NULL);
    }
    rc = rc == SHOAL_OK ? filter_all(conditions, 2, arena, &known) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    parts[0] = *filter;
    rc = filter_none(&known, 1, arena, &parts[1]);
    return rc != SHOAL_OK ? rc : filter_all(parts, 2, arena, filter);
}

/* Finds the documents that have a chunk which passes the filter. */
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
        rc = f->with_text && f->len > 0 ? without_found(r->collection, f, &scratch, &q.filter)
                                        : SHOAL_OK;
        rc = rc != SHOAL_OK ? rc : query_scroll(r->collection, &ctx, &q, &page, why);
        for (size_t i = 0; rc == SHOAL_OK && i < page.len; i++) {
            rc = take_record(r, &page.records[i], &scratch, f);
        }
        offset = page.next;
    }
    arena_release(&scratch);
    return rc;
}

/* --- which files ---------------------------------------------------------------------------- */

/* The index knows no stems, so a word is looked for with and without the "s" of a plural. */
static enum shoal_err filter_word(struct slice word, struct arena *arena, const struct filter **out)
{
    const struct filter **parts = arena_array(arena, 2 * WORD_INDEX_FIELDS, sizeof(*parts));
    char *other = arena_alloc(arena, word.len + 1);
    enum shoal_err rc = parts == NULL || other == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char last = word.data[word.len - 1];
    const size_t forms_len = word.len > 3 && last >= 'a' && last <= 'z' ? 2 : 1;
    memcpy(other, word.data, word.len);
    other[word.len] = 's';
    const struct slice forms[] = { word,
                                   slice_make(other, last == 's' ? word.len - 1 : word.len + 1) };
    for (size_t i = 0; i < forms_len * WORD_INDEX_FIELDS && rc == SHOAL_OK; i++) {
        rc = filter_has_words(word_index_fields[i % WORD_INDEX_FIELDS],
                              forms[i / WORD_INDEX_FIELDS], arena, &parts[i], NULL);
    }
    return rc != SHOAL_OK ? rc : filter_any(parts, forms_len * WORD_INDEX_FIELDS, arena, out);
}

static enum shoal_err filter_subject(const struct compute_request *r,
                                     const struct question_terms *q, term_set subject,
                                     const struct filter **out)
{
    const struct filter **parts = arena_array(r->ctx->arena, TERMS_MAX + 1, sizeof(*parts));
    size_t len = 0;
    if (parts == NULL) {
        return SHOAL_ENOMEM;
    }
    parts[len++] = r->filter;
    while (subject != 0) {
        /* Terms that touch, as those of "B12" do, are one word of the index. */
        size_t term = terms_first(subject);
        const size_t begin = q->tokens[term].begin;
        while ((subject & term_bit(term + 1)) != 0 &&
               q->tokens[term + 1].begin == q->tokens[term].end) {
            term++;
        }
        subject &= ~(term_bit(term + 1) - 1);
        const struct slice word = slice_make(q->text.data + begin, q->tokens[term].end - begin);
        const enum shoal_err rc = filter_word(word, r->ctx->arena, &parts[len++]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return filter_all(parts, len, r->ctx->arena, out);
}

/* Returns the first sentence with the word, or else the whole text. */
static struct slice find_mention(struct slice text, const struct word_token *word)
{
    struct sentence s;
    for (struct sentence_iter it = sentence_iter(text); sentence_next(&it, &s);) {
        const struct slice sentence = slice_make(text.data + s.begin, s.end - s.begin);
        if (token_is_in(word, sentence)) {
            return sentence;
        }
    }
    return text;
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
    const size_t shown = asked->counts && count > SHOWN_MAX ? 0
                         : f->len < SHOWN_MAX               ? f->len
                                                            : SHOWN_MAX;
    (void)buf_printf(text, "%s: %s%" PRIu64, lexicon_say(q->language, SAY_DOCUMENTS),
                     is_exact ? "" : "> ", count);
    for (size_t i = 0; i < shown; i++) {
        const struct passage *p = &f->list[i];
        (void)buf_append_str(text, "\n- ");
        const size_t begin = text->len;
        (void)buf_append_slice(text, p->document);
        if (p->tenant.len > 0) {
            (void)buf_printf(text, " (%.*s)", (int)p->tenant.len, p->tenant.data);
        }
        if (asked->subject != 0) {
            const struct slice quote = find_mention(p->text,
                                                    &q->tokens[terms_first(asked->subject)]);
            const size_t number = compute__cite(found, out, p, quote);
            compute__add_sentence(out, text, begin, number, quote);
            (void)buf_printf(text, " [%zu]", number);
        }
    }
    if (shown > 0 && shown < count) {
        (void)buf_printf(text, "\n(%s%" PRIu64 " %s)", is_exact ? "" : "> ", count - shown,
                         lexicon_say(q->language, SAY_MORE));
    }
}

enum shoal_err files_answer(const struct compute_request *r, struct passages *found,
                            struct computation *out, struct errbuf *why)
{
    struct question_terms q;
    struct file_question asked;
    const struct filter *filter = NULL;
    *out = (struct computation){ .confidence = 0 };
    if (!terms_read(r->question, &q) || !file_question_read(&q, &asked)) {
        return SHOAL_OK;
    }
    struct found_files f = { .max = MATCHED_MAX, .with_text = asked.subject != 0 };
    enum shoal_err rc = asked.subject != 0
                            ? filter_subject(r, &q, asked.subject, &filter)
                            : documents_beginnings(r->filter, r->ctx->arena, &filter);
    rc = rc != SHOAL_OK ? rc : find_files(r, filter, &f, why);
    uint64_t count = f.len;
    if (rc == SHOAL_OK && f.is_cut && asked.subject == 0) {
        rc = query_count(r->collection, r->ctx, filter, &count, why);
    }
    if (rc != SHOAL_OK || (f.len == 0 && asked.subject != 0)) {
        return rc; /* A search may still find the subject in other words. */
    }
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    qsort(f.list, f.len, sizeof(*f.list), compare_names);
    put_files(&q, &asked, &f, count, found, out, &text);
    out->confidence = asked.is_in_doubt ? calibration_unverified() : calibration_verified();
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
    const enum shoal_err rc = documents_only(chosen->document, r->filter, r->ctx->arena,
                                             &out->filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    enum shoal_err rc = documents_beginnings(r->filter, r->ctx->arena, &filter);
    rc = rc != SHOAL_OK ? rc : query_count(r->collection, r->ctx, filter, &count, why);
    if (rc != SHOAL_OK || count < 2 || count > COMPARED_MAX) {
        return rc;
    }
    struct found_files f = { .max = (size_t)count };
    struct file_rank *ranks = arena_array(r->ctx->arena, f.max, sizeof(*ranks));
    rc = ranks == NULL ? SHOAL_ENOMEM : find_files(r, filter, &f, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < f.len; i++) {
        ranks[i] = file_phrase_rank(&q, &phrase, f.list[i].document, f.list[i].title, f.dates[i]);
    }
    const size_t chosen = file_phrase_choose(&phrase, ranks, f.len);
    if (chosen == SIZE_MAX) {
        return SHOAL_OK;
    }
    const struct passage *p = &f.list[chosen];
    if (ranks[chosen].date != 0 && file_phrase_asks_date(&q, &phrase, p->document, p->title)) {
        out->document = p->document;
        out->confidence = calibration_verified();
        return put_date(ranks[chosen].date, p->document, r->ctx->arena, &out->answer);
    }
    return put_choice(r, &q, phrase.rank, p, out);
}
