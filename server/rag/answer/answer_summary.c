#include "server/rag/answer/answer_summary.h"

#include "server/rag/answer/summary.h"
#include "server/rag/calibration.h"
#include "server/rag/embed_queries.h"
#include "server/rag/ingest/documents_named.h"

#include <ctype.h>
#include <string.h>

#define TEXT_MAX 65536
/* Documents that are told of when none is named. */
#define DOCUMENTS_TOLD_MAX 16
/* Other documents with the same name that are named in the note. */
#define OTHERS_MAX 3

/* --- which document ------------------------------------------------------------------------- */

/* "(.. may be meant as well: b.pdf, c.pdf)" */
static enum shoal_err note_others(const struct document_name *names, size_t len,
                                  struct arena *arena, struct slice *out)
{
    struct buf text;
    if (len < 2) {
        return SHOAL_OK;
    }
    buf_init(&text, TEXT_MAX);
    (void)buf_append_str(&text, "(Other documents have this name too: ");
    for (size_t i = 1; i < len && i <= OTHERS_MAX; i++) {
        (void)buf_append_str(&text, i > 1 ? ", " : "");
        (void)buf_append_slice(&text, document_file(names[i].id));
    }
    (void)buf_append_str(&text, len > OTHERS_MAX + 1 ? ", ..)" : ".)");
    return buf_keep(&text, arena, out);
}

/* Finds the document whose beginning is likeliest to be about the subject, if it is likely. */
static enum shoal_err find_by_subject(const struct answer_search *s, struct passages *found,
                                      struct document_name *out, struct errbuf *why)
{
    struct passages_query q = { .text = s->question.subjects[0], .limit = 1 };
    enum shoal_err rc = documents_beginnings(s->filter, s->ctx->arena, &q.filter);
    rc = rc == SHOAL_OK ? passages_find(s->gateway, s->collection, s->ctx, &q, found, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (found->len > 0 && found->list[0].relevance >= calibration.summary.subject_min) {
        *out = (struct document_name){ .id = found->list[0].document,
                                       .title = found->list[0].title,
                                       .tenant = found->list[0].tenant };
    }
    return SHOAL_OK;
}

/* "notes.md" is the name of a file, and "Node.js streams" is not. */
static bool is_file_name(struct slice name)
{
    const char *dot = memrchr(name.data, '.', name.len);
    return dot != NULL && dot + 1 < name.data + name.len && isalpha((unsigned char)dot[1]) &&
           memchr(name.data, ' ', name.len) == NULL;
}

/* An empty id: none. A summary is as sure as it is that this document is meant, but it is never
 * verified, since no model checks that it has the main points. */
static enum shoal_err find_document(const struct answer_search *s, struct passages *found,
                                    struct document_name *out, struct answer_points *points,
                                    struct errbuf *why)
{
    struct document_name names[DOCUMENTS_NAMED_MAX];
    const struct question *q = &s->question;
    size_t len = 0;
    size_t equal = 0;
    *out = (struct document_name){ .id = { NULL, 0 } };
    points->confidence = calibration_unverified_max();
    if (q->subjects_len > 0) {
        const enum shoal_err rc = documents_named(s->collection, s->ctx, q->subjects[0], s->filter,
                                                  names, &len, &equal, why);
        if (rc != SHOAL_OK || (q->in_doubt && len != 1) ||
            (len == 0 && is_file_name(q->subjects[0]))) {
            return rc;
        }
        if (len > 0) {
            *out = names[0];
            return note_others(names, equal, s->ctx->arena, &points->note);
        }
    }
    const struct slice any = { NULL, 0 };
    const enum shoal_err rc = documents_named(s->collection, s->ctx, any, s->filter, names, &len,
                                              &equal, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (len == 1) {
        *out = names[0];
        return SHOAL_OK;
    }
    if (q->subjects_len == 0) {
        return SHOAL_OK;
    }
    points->confidence = calibration.fitted.answer_min;
    return find_by_subject(s, found, out, why);
}

/* --- what it says --------------------------------------------------------------------------- */

/* Passages of the document, in its order. */
static enum shoal_err read_document(const struct answer_search *s, const struct document_name *name,
                                    struct passages *found, struct errbuf *why)
{
    struct point_id ids[PASSAGES_MAX];
    size_t len = 0;
    found->len = 0;
    struct passages_query q = { .text = s->text,
                                .limit = PASSAGES_MAX,
                                .rerank = PASSAGES_RERANK_NOT };
    const struct filter *parts[2] = { NULL, s->filter };
    enum shoal_err rc = documents_sample(s->collection, s->ctx, name, PASSAGES_MAX, ids, &len, why);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    rc = filter_has_id(ids, len, s->ctx->arena, &parts[0]);
    rc = rc == SHOAL_OK ? filter_all(parts, 2, s->ctx->arena, &q.filter) : rc;
    rc = rc == SHOAL_OK ? passages_find(s->gateway, s->collection, s->ctx, &q, found, why) : rc;
    passages_sort_by_place(found);
    return rc;
}

/* Keeps the passages that the chosen sentences stand in, and makes a point of each sentence. */
static void take_chosen(const struct summary_sentence *sentences, const size_t *chosen,
                        size_t chosen_len, struct passages *found, struct answer_points *out)
{
    size_t kept = 0;
    for (size_t i = 0; i < chosen_len; i++) {
        const struct summary_sentence *s = &sentences[chosen[i]];
        if (i == 0 || s->text != sentences[chosen[i - 1]].text) {
            found->list[kept] = found->list[s->text]; /* kept <= s->text: they ascend */
            found->list[kept].quote = s->sentence;
            found->list[kept++].relevance = 1;
        }
        out->list[out->len++] = (struct answer_point){ .passage = kept - 1, .quote = s->sentence };
    }
    found->len = out->cited_len = kept;
}

static enum shoal_err choose_sentences(const struct answer_search *s, struct passages *found,
                                       struct answer_points *out, struct errbuf *why)
{
    struct summary_sentence sentences[SUMMARY_SENTENCES_MAX];
    struct slice plain[SUMMARY_SENTENCES_MAX];
    size_t chosen[SUMMARY_CHOSEN_MAX];
    size_t len = 0;
    size_t chosen_len = 0;
    enum shoal_err rc = summary_list(found->list, found->len, s->ctx->arena, sentences, &len);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        plain[i] = sentences[i].sentence;
    }
    const struct metered_texts all = {
        .collection = s->collection, .use = TEXT_QUERY, .list = plain, .len = len
    };
    struct embed_result got;
    rc = embed_queries(gateway_model_router(s->gateway), s->ctx, &all, &got, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    summary_choose(sentences, len, got.vectors, got.dim,
                   fingerprint_baseline(s->collection->fingerprint), chosen, &chosen_len);
    take_chosen(sentences, chosen, chosen_len, found, out);
    return SHOAL_OK;
}

/* "House guide (house.docx)" */
static enum shoal_err put_heading(const struct document_name *name, struct arena *arena,
                                  struct slice *out)
{
    const struct slice file = document_file(name->id);
    struct buf text;
    if (name->title.len == 0 || slice_equal(name->title, file)) {
        *out = file;
        return SHOAL_OK;
    }
    buf_init(&text, TEXT_MAX);
    (void)buf_append_slice(&text, name->title);
    (void)buf_append_str(&text, " (");
    (void)buf_append_slice(&text, file);
    (void)buf_append_char(&text, ')');
    return buf_keep(&text, arena, out);
}

/* --- all documents -------------------------------------------------------------------------- */

/* What documents begin with. */
static enum shoal_err find_beginnings(const struct answer_search *s, struct passages *found,
                                      struct errbuf *why)
{
    struct passages_query q = { .text = s->text,
                                .limit = PASSAGES_MAX,
                                .rerank = PASSAGES_RERANK_NOT };
    const enum shoal_err rc = documents_beginnings(s->filter, s->ctx->arena, &q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return passages_find(s->gateway, s->collection, s->ctx, &q, found, why);
}

/* Of "these documents": a sentence of each. */
static enum shoal_err tell_of_each(const struct answer_search *s, struct passages *found,
                                   struct answer_points *out, struct errbuf *why)
{
    struct summary_sentence sentences[SUMMARY_SENTENCES_MAX];
    enum shoal_err rc = find_beginnings(s, found, why);
    const size_t there = found->len;
    found->len = 0;
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < there && out->len < DOCUMENTS_TOLD_MAX; i++) {
        const struct passage p = found->list[i];
        size_t len = 0;
        rc = summary_list(&p, 1, s->ctx->arena, sentences, &len);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (len == 0) {
            continue;
        }
        const struct document_name name = { .id = p.document, .title = p.title };
        struct answer_point *point = &out->list[out->len++];
        *point = (struct answer_point){ .passage = found->len, .quote = sentences[0].sentence };
        rc = put_heading(&name, s->ctx->arena, &point->about);
        if (rc != SHOAL_OK) {
            return rc;
        }
        found->list[found->len] = p;
        found->list[found->len++].quote = point->quote;
    }
    out->cited_len = found->len;
    if (there > out->len) {
        out->note = SLICE_LIT("(There are more documents than these.)");
    }
    return SHOAL_OK;
}

enum shoal_err answer_summary(const struct answer_search *s, struct passages *found,
                              struct answer_points *out, struct errbuf *why)
{
    struct document_name name;
    enum shoal_err rc = find_document(s, found, &name, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (name.id.len == 0 && s->question.subjects_len == 0 && !s->question.in_doubt) {
        return tell_of_each(s, found, out, why);
    }
    if (name.id.len == 0) {
        return SHOAL_OK;
    }
    rc = read_document(s, &name, found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = choose_sentences(s, found, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return out->len > 0 ? put_heading(&name, s->ctx->arena, &out->heading) : SHOAL_OK;
}
