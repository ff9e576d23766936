/* A summary has the sentences with which a document and its sections begin, where authors say what
 * follows. Those are right by themselves, while a small language model's summary only sounds so.
 *
 * The document is the one that the question names, else the only one, else the one whose beginning
 * is likeliest to be about the subject. "These documents" get a sentence each. */
#include "server/rag/answer/answer_points.h"
#include "server/rag/ingest/documents_named.h"

#include <ctype.h>
#include <string.h>

#define TEXT_MAX 65536
#define SENTENCES_MIN 4
#define SENTENCES_MAX 8
#define SENTENCE_BYTES_MIN 25
#define SENTENCE_BYTES_MAX 400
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

/* A summary takes the best grades, until it has enough sentences. */
enum sentence_grade {
    GRADE_OPENS_SECTION,
    GRADE_OPENS_PARAGRAPH,
    GRADE_PROSE,
    GRADE_OTHER,
    GRADE_NONE
};

static enum sentence_grade grade_of(const struct parts *p, size_t i, bool is_new_section)
{
    const struct part *part = &p->list[i];
    const struct slice text = parts_text(p, i);
    if (part->is_repeated || part->is_heading || text.len > SENTENCE_BYTES_MAX) {
        return GRADE_NONE;
    }
    if (text.len < SENTENCE_BYTES_MIN || part->is_field || parts_asks(text) ||
        !quote_form(p, text).is_prose) {
        return GRADE_OTHER;
    }
    if (!part->opens || part->depth > 0) {
        return GRADE_PROSE;
    }
    return is_new_section ? GRADE_OPENS_SECTION : GRADE_OPENS_PARAGRAPH;
}

struct summary_sentence {
    const struct passage *passage;
    struct slice text;
};

/* Lists the sentences of the best grades that give at least `enough`, in their order. `out` has
 * room for all parts. Rows and the like count only where there is no prose. */
static size_t list_sentences(const struct passage *list, size_t len, size_t enough,
                             struct summary_sentence *out)
{
    size_t found = 0;
    for (enum sentence_grade worst = GRADE_OPENS_SECTION;
         worst < GRADE_NONE && found < (worst == GRADE_OTHER ? 1 : enough); worst++) {
        bool is_new_section = true;
        found = 0;
        for (const struct passage *p = list; p < list + len; p++) {
            is_new_section |= p > list && !slice_equal(p->section, p[-1].section);
            for (size_t i = 0; i < p->parts.len; i++) {
                is_new_section |= p->parts.list[i].is_heading;
                if (grade_of(&p->parts, i, is_new_section) <= worst) {
                    out[found++] = (struct summary_sentence){ p, parts_text(&p->parts, i) };
                    is_new_section = false;
                }
            }
        }
    }
    return found;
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

static enum shoal_err tell_of_each(const struct answer_search *s, struct passages *read,
                                   struct passages *found, struct answer_points *out,
                                   struct errbuf *why)
{
    struct summary_sentence sentences[PASSAGE_PARTS_MAX];
    struct passages_query q = { .text = s->text,
                                .limit = PASSAGES_MAX,
                                .rerank = PASSAGES_RERANK_NOT };
    if (documents_beginnings(s->filter, s->ctx->arena, &q.filter) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = passages_find(s->gateway, s->collection, s->ctx, &q, read, why);
    for (size_t i = 0; rc == SHOAL_OK && i < read->len && out->len < DOCUMENTS_TOLD_MAX; i++) {
        const struct passage *p = &read->list[i];
        const struct document_name name = { .id = p->document, .title = p->title };
        if (list_sentences(p, 1, 1, sentences) > 0) {
            rc = put_heading(&name, s->ctx->arena,
                             &answer_points_add(out, found, p, sentences[0].text)->about);
        }
    }
    if (read->len > out->len) {
        out->note = SLICE_LIT("(There are more documents than these.)");
    }
    return rc;
}

enum shoal_err answer_summary(const struct answer_search *s, struct passages *found,
                              struct answer_points *out, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct passages *read = arena_array(arena, 1, sizeof(*read));
    struct document_name name;
    enum shoal_err rc = read == NULL ? SHOAL_ENOMEM : find_document(s, read, &name, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    found->len = 0;
    if (name.id.len == 0) {
        const bool means_all = s->question.subjects_len == 0 && !s->question.in_doubt;
        return means_all ? tell_of_each(s, read, found, out, why) : SHOAL_OK;
    }
    rc = read_document(s, &name, read, why);
    if (rc != SHOAL_OK || read->len == 0) {
        return rc;
    }
    struct summary_sentence *all = arena_array(arena, read->len * PASSAGE_PARTS_MAX, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    const size_t len = list_sentences(read->list, read->len, SENTENCES_MIN, all);
    const size_t wanted = len < SENTENCES_MAX ? len : SENTENCES_MAX;
    for (size_t i = 0; i < wanted; i++) {
        const struct summary_sentence *one = &all[i * len / wanted];
        found->list[answer_points_add(out, found, one->passage, one->text)->passage].relevance = 1;
    }
    return put_heading(&name, arena, &out->heading);
}
