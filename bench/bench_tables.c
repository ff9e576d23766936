/* Answers questions from the tables of Markdown documents, without a server or a model.
 * bench/tables.py feeds it and judges the answers.
 *
 * Each line of the input is {"name", "markdown", "questions": [..]}. For each question it prints
 * {"answer", "guess", "confidence", "doubts": {..}}. */
#include "base/json/json.h"
#include "rag/compute/table_answer.h"
#include "rag/compute/table_types.h"
#include "rag/compute/table_wording.h"
#include "text/parse/parse.h"

#include <stdio.h>
#include <stdlib.h>

#define ARENA_MAX ((size_t)1 << 30)
#define TABLES_MAX 16

#define DOUBT_NAME(constant, name) #name,
static const char *const doubt_names[DOUBTS] = { DOUBT_LIST(DOUBT_NAME) };

struct read_document {
    struct table tables[TABLES_MAX];
    size_t len;
    struct table_context context;
};

static void print_answer(const struct table *t, const struct table_answer *a,
                         enum lexicon_language language)
{
    struct table_wording wording = { .sources_len = 0 };
    struct buf line;
    struct json_writer w;
    buf_init(&wording.text, ARENA_MAX);
    buf_init(&line, ARENA_MAX);
    if (t != NULL) {
        table_wording_put(t, &a->query, &a->result, language, &wording);
    }
    json_writer_init(&w, &line);
    json_begin_object(&w);
    json_member_string(&w, "answer", buf_slice(&wording.text));
    json_member_string(&w, "guess", slice_from_str(a->guess != NULL ? a->guess : ""));
    json_member_f32(&w, "confidence", a->confidence);
    json_key(&w, "doubts");
    json_begin_object(&w);
    for (enum doubt d = 0; d < DOUBTS; d++) {
        json_member_f32(&w, doubt_names[d], a->doubts.of[d]);
    }
    json_end_object(&w);
    json_end_object(&w);
    printf("%.*s\n", (int)line.len, line.data);
    buf_release(&wording.text);
    buf_release(&line);
}

static enum shoal_err answer(const struct read_document *d, struct slice question,
                             struct errbuf *why)
{
    struct question_terms terms;
    struct table_answer best = { .confidence = 0 };
    const struct table *table = NULL;
    const bool is_read = terms_read(question, &terms);
    for (size_t i = 0; i < d->len && is_read; i++) {
        struct table_answer a;
        const enum shoal_err rc = table_answer_find(&d->tables[i], &terms, &d->context, &a, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (a.confidence > best.confidence) {
            best = a;
            table = &d->tables[i];
        }
    }
    print_answer(table, &best, terms.language);
    return SHOAL_OK;
}

static enum shoal_err answer_all(struct json_value input, struct arena *arena, struct errbuf *why)
{
    struct read_document d = { .len = 0 };
    struct slice markdown;
    struct json_value questions;
    struct document document;
    if (!json_get_string(input, "name", &d.context.place) ||
        !json_get_string(input, "markdown", &markdown) ||
        !json_get(input, "questions", &questions)) {
        return err_set(why, SHOAL_EINVAL, "a line lacks name, markdown or questions");
    }
    enum shoal_err rc = document_parse(markdown, DOCUMENT_MARKDOWN, arena, &document, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    char *prose = arena_strndup(arena, document.text.data, document.text.len);
    if (prose == NULL) {
        return SHOAL_ENOMEM;
    }
    d.context.prose = slice_make(prose, document.text.len);
    for (uint32_t i = 0; i < document.blocks_len && d.len < TABLES_MAX; i++) {
        const struct block *b = &document.blocks[i];
        if (b->kind == BLOCK_ROW) {
            memset(prose + b->begin, '\n', b->end - b->begin);
        }
        if (b->kind != BLOCK_TABLE) {
            continue;
        }
        rc = table_read(&document, i, clock_real(), arena, &d.tables[d.len]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        table_infer_types(&d.tables[d.len]);
        d.len += d.tables[d.len].rows_len > 0;
    }
    struct json_value item;
    struct slice question;
    for (struct json_iter it = json_iter(questions);
         rc == SHOAL_OK && json_next(&it, NULL, &item);) {
        rc = json_string(item, &question) ? answer(&d, question, why) : SHOAL_EINVAL;
    }
    return rc;
}

int main(void)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    char *line = NULL;
    size_t cap = 0;
    for (ssize_t len; rc == SHOAL_OK && (len = getline(&line, &cap, stdin)) > 0;) {
        struct json_doc *doc = NULL;
        struct arena arena;
        arena_init(&arena, ARENA_MAX);
        rc = json_parse(slice_make(line, (size_t)len), &doc, &why);
        rc = rc == SHOAL_OK ? answer_all(json_root(doc), &arena, &why) : rc;
        json_free(doc);
        arena_release(&arena);
    }
    free(line);
    if (rc != SHOAL_OK) {
        fprintf(stderr, "bench_tables: %s\n", err_why(&why, rc));
    }
    return rc != SHOAL_OK;
}
