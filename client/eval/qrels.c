/* The file of judgments. BEIR's has the columns query, document and grade, with tabs between them
 * and a head. TREC's has a column more behind the query, with any white space between them. */
#include "base/hash_map.h"
#include "base/scan.h"
#include "client/eval/questions.h"

#include <math.h>
#include <stdlib.h>

#define COLUMNS_MAX 4
#define GRADE_BYTES_MAX 32

struct qrels_reader {
    struct eval_questions *qs;
    struct hash_map by_name;
    bool has_begun;
    size_t taken;
    struct eval_tally strays;
};

static struct eval_question *find_question(const struct qrels_reader *r, struct slice name)
{
    for (struct hash_cursor c = hash_map_find(&r->by_name, hash_slice(name)); hash_map_next(&c);) {
        if (slice_equal(r->qs->list[c.position].name, name)) {
            return &r->qs->list[c.position];
        }
    }
    return NULL;
}

static enum shoal_err index_questions(struct qrels_reader *r)
{
    struct errbuf why = { 0 };
    TRY(hash_map_init(&r->by_name, &r->qs->arena, r->qs->len));
    for (size_t i = 0; i < r->qs->len; i++) {
        const struct eval_question *q = &r->qs->list[i];
        if (q->name.len > 0 && find_question(r, q->name) != NULL) {
            const enum shoal_err rc = err_set(&why, SHOAL_EINVAL,
                                              "an earlier query has the id %.*s too, so its "
                                              "judgments are ambiguous",
                                              (int)q->name.len, q->name.data);
            TRY(eval__tell(r->qs, rc, q->unit, q->line, &why));
        } else if (q->name.len > 0) {
            hash_map_add(&r->by_name, hash_slice(q->name), i);
        }
    }
    return SHOAL_OK;
}

/* Returns the number of columns, or one more than COLUMNS_MAX. */
static size_t split(struct slice line, struct slice columns[COLUMNS_MAX + 1])
{
    const char separator = memchr(line.data, '\t', line.len) != NULL ? '\t' : ' ';
    size_t len = 0;
    while (line.len > 0 && len <= COLUMNS_MAX) {
        columns[len] = line_trim(line_take(&line, separator));
        len += columns[len].len > 0;
    }
    return len;
}

/* Returns NaN if it is no number. */
static double parse_grade(struct slice text)
{
    char digits[GRADE_BYTES_MAX];
    char *end = NULL;
    (void)slice_put(digits, sizeof(digits), 0, text);
    const double grade = strtod(digits, &end);
    return end == digits + text.len ? grade : (double)NAN;
}

static enum shoal_err take_line(struct qrels_reader *r, struct slice line, struct errbuf *why)
{
    struct slice columns[COLUMNS_MAX + 1];
    const size_t len = split(line, columns);
    const bool is_first = !r->has_begun;
    r->has_begun = true;
    if (len < COLUMNS_MAX - 1 || len > COLUMNS_MAX) {
        return err_set(why, SHOAL_EINVAL, "it needs a query, a document and a grade");
    }
    const double grade = parse_grade(columns[len - 1]);
    if (is_first && isnan(grade)) {
        return SHOAL_OK;
    }
    struct eval_question *q = find_question(r, columns[0]);
    if (q == NULL) {
        eval_tally_add(&r->strays, columns[0]);
        return SHOAL_OK;
    }
    r->taken++;
    return eval__judge(r->qs, q, columns[len - 2], grade, why);
}

enum shoal_err eval__read_qrels(struct eval_questions *qs, struct slice text)
{
    struct qrels_reader r = { .qs = qs };
    struct errbuf why = { 0 };
    TRY(index_questions(&r));
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        if (!line_is_blank(l.line)) {
            TRY(eval__tell(qs, take_line(&r, l.line, &why), "the judgments, line", l.number, &why));
        }
    }
    if (r.taken == 0 && qs->bad_len == 0) {
        eval_note(&qs->problems, "no judgment has the \"_id\" or \"id\" of a query");
        return SHOAL_EINVAL;
    }
    eval_note_tally(&qs->notes, &r.strays, "judgments of unknown queries, which are left out");
    qs->has_queries = true;
    return SHOAL_OK;
}
