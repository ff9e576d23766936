/* The file of questions. Members that are not known are passed over, since public sets have many.
 */
#include "base/encoding.h"
#include "base/json/json_read.h"
#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/answers/eval.h"
#include "client/cli/core/reply.h"
#include "client/cli/transfer/transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define BAD_LINES_SHOWN_MAX 20

static enum shoal_err keep_text(struct eval *e, struct slice text, struct slice *out)
{
    *out = slice_make(arena_strndup(&e->arena, text.data, text.len), text.len);
    return out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err keep_json(struct eval *e, struct json_value v, struct slice *out)
{
    struct buf text;
    buf_init(&text, TRANSFER_LINE_MAX);
    (void)json_print(v, &text);
    return buf_keep(&text, &e->arena, out);
}

/* Leaves *out and *len as they are if the member is missing. */
static enum shoal_err take_texts(struct eval *e, struct json_value line, const char *name,
                                 const struct slice **out, size_t *len, struct errbuf *why)
{
    struct json_value list;
    if (!json_given(line, name, &list)) {
        return SHOAL_OK;
    }
    if (json_kind(list) != JSON_ARRAY) {
        return err_set(why, SHOAL_EINVAL, "\"%s\" must be a list of texts", name);
    }
    struct slice *texts = arena_array(&e->arena, json_len(list) + 1, sizeof(*texts));
    TRY_ALLOC(texts);
    *out = texts;
    *len = 0;
    CLI_EACH (item, list, "") {
        struct slice text;
        if (!json_string(item, &text)) {
            return err_set(why, SHOAL_EINVAL, "\"%s\" must be a list of texts", name);
        }
        TRY(keep_text(e, text, &texts[(*len)++]));
    }
    return SHOAL_OK;
}

static enum shoal_err take_question(struct eval *e, struct json_value line, struct eval_question *q,
                                    struct errbuf *why)
{
    struct slice text = cli_text(line, "question", "");
    struct json_value list;
    if (json_given(line, "messages", &list)) {
        if (text.len > 0) {
            return err_set(why, SHOAL_EINVAL, "give \"question\" or \"messages\", not both");
        }
        CLI_EACH (message, list, "") {
            struct slice role;
            struct slice content;
            if (json_kind(list) != JSON_ARRAY || !json_get_string(message, "role", &role) ||
                !json_get_string(message, "content", &content)) {
                return err_set(why, SHOAL_EINVAL,
                               "\"messages\" must be a list of objects with a role and a content");
            }
            text = slice_is(role, "user") ? content : text;
        }
        TRY(keep_json(e, list, &q->messages));
    }
    return text.len > 0
               ? keep_text(e, text, &q->key.question)
               : err_set(why, SHOAL_EINVAL,
                         "it needs a text as \"question\", or \"messages\" with one of the user");
}

static bool is_yes_or_no(const struct answer_key *key)
{
    return key->accepted_len == 1 && (strcasecmp(key->accepted[0].data, "yes") == 0 ||
                                      strcasecmp(key->accepted[0].data, "no") == 0);
}

static enum shoal_err take_rule(struct json_value line, struct answer_key *key, struct errbuf *why)
{
    struct json_value unused;
    if (!json_given(line, "judge", &unused)) {
        key->rule = is_yes_or_no(key) ? MATCH_YES_NO : MATCH_ANY;
        return SHOAL_OK;
    }
    for (key->rule = MATCH_ANY; key->rule < MATCH_RULES; key->rule++) {
        if (json_has_string(line, "judge", match_rule_names[key->rule])) {
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_EINVAL,
                   "\"judge\" must be any, all, most, number, yes-no, evidence or reference");
}

static enum shoal_err take_key(struct eval *e, struct json_value line, struct answer_key *key,
                               struct errbuf *why)
{
    struct json_value v;
    if (!json_given(line, "answers", &v) && json_given(line, "answer", &v)) {
        return err_set(why, SHOAL_EINVAL, "write \"answers\": [..] in place of \"answer\"");
    }
    TRY(take_texts(e, line, "answers", &key->accepted, &key->accepted_len, why));
    TRY(take_rule(line, key, why));
    if (key->rule == MATCH_EVIDENCE) {
        TRY(take_texts(e, line, "evidence", &key->accepted, &key->accepted_len, why));
    }
    bool is_answerable = key->accepted_len > 0;
    if (json_given(line, "answerable", &v) && !json_bool(v, &is_answerable)) {
        return err_set(why, SHOAL_EINVAL, "\"answerable\" must be true or false");
    }
    if (is_answerable && key->accepted_len == 0) {
        return err_set(why, SHOAL_EINVAL, "it is \"answerable\", but has no \"answers\"");
    }
    key->accepted_len = is_answerable ? key->accepted_len : 0;
    return answer_key_check(key, why);
}

static enum shoal_err take_set(struct eval *e, struct json_value line, size_t *out,
                               struct errbuf *why)
{
    struct json_value v;
    struct slice name = SLICE_LIT("");
    if (json_given(line, "set", &v) && !json_string(v, &name)) {
        return err_set(why, SHOAL_EINVAL, "\"set\" must be a text");
    }
    for (*out = 0; *out < e->sets_len; (*out)++) {
        if (slice_equal(e->sets[*out], name)) {
            return SHOAL_OK;
        }
    }
    return e->sets_len < EVAL_SETS_MAX
               ? keep_text(e, name, &e->sets[e->sets_len++])
               : err_set(why, SHOAL_EINVAL, "a file may have %d sets", EVAL_SETS_MAX);
}

/* Appends a struct eval_question to `list`. */
static enum shoal_err add_question(struct eval *e, struct json_value line, const char *unit,
                                   uint64_t number, struct buf *list, struct errbuf *why)
{
    struct eval_question q = { .line = number, .unit = unit };
    struct json_value v;
    TRY(take_question(e, line, &q, why));
    TRY(take_key(e, line, &q.key, why));
    TRY(take_texts(e, line, "documents", &q.documents, &q.documents_len, why));
    TRY(take_set(e, line, &q.set, why));
    TRY(json_given(line, "id", &v) ? keep_json(e, v, &q.id) : SHOAL_OK);
    q.set_name = e->sets[q.set];
    q.is_unanswerable = q.key.accepted_len == 0 &&
                        (json_given(line, "answerable", &v) || json_given(line, "answers", &v));
    q.needs_all_documents = json_has_string(line, "kind", "two-hops");
    if (list->len == list->max) {
        return err_set(why, SHOAL_ETOOBIG, "a file may have %d questions", EVAL_QUESTIONS_MAX);
    }
    return buf_append(list, &q, sizeof(q));
}

static enum shoal_err add_line(struct eval *e, const struct text_lines *l, struct buf *list,
                               struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(l->line, &doc, why));
    return add_question(e, json_root(doc), "line", l->number, list, why);
}

/* Tells of a bad question, and counts it. Returns whether the next one is worth reading. */
static bool tell(enum shoal_err rc, const char *unit, uint64_t number, struct errbuf *why,
                 size_t *bad_len)
{
    if (rc != SHOAL_OK && (*bad_len)++ < BAD_LINES_SHOWN_MAX) {
        (void)cli_fail(err_why(why, err_prefix(why, rc, "%s %" PRIu64, unit, number)));
    }
    err_clear(why);
    return rc == SHOAL_OK || rc == SHOAL_EINVAL || rc == SHOAL_EPARSE;
}

/* The text is JSON Lines or one list. Returns the number of bad questions. */
static size_t read_questions(struct eval *e, struct slice text, struct buf *list)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    size_t bad_len = 0;
    bool goes_on = true;
    if (!line_begins(line_trim(text), "[")) {
        for (struct text_lines l = lines_of(text); goes_on && lines_next(&l);) {
            goes_on = line_is_blank(l.line) ||
                      tell(add_line(e, &l, list, &why), "line", l.number, &why, &bad_len);
        }
        return bad_len;
    }
    const enum shoal_err rc = json_parse(text, &doc, &why);
    if (rc != SHOAL_OK) {
        (void)cli_fail(err_why(&why, err_prefix(&why, rc, "the list of questions")));
        return 1;
    }
    struct json_value v;
    struct json_iter it = json_iter(json_root(doc));
    for (uint64_t number = 1; goes_on && json_next(&it, NULL, &v); number++) {
        const enum shoal_err added = add_question(e, v, "question", number, list, &why);
        goes_on = tell(added, "question", number, &why, &bad_len);
    }
    return bad_len;
}

static enum shoal_err read_text(const char *path, struct buf *text, struct errbuf *why)
{
    char block[BUFSIZ];
    bool is_guess = false;
    FILE *file = transfer_is_std(path) ? stdin : fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "opening %s", path);
    }
    while (text->failed == SHOAL_OK && !feof(file) && !ferror(file)) {
        (void)buf_append(text, block, fread(block, 1, sizeof(block), file));
    }
    const int problem = ferror(file) ? errno : 0;
    if (file != stdin) {
        (void)fclose(file);
    }
    TRY(problem != 0 ? err_errno(why, problem, "reading %s", path) : text->failed);
    TRY_PREFIX(encoding_decode_strictly(text, &is_guess, why), why, "%s", path);
    if (is_guess) {
        cli_notef("the encoding of %s is guessed; if letters are wrong, save it as UTF-8", path);
    }
    return SHOAL_OK;
}

void eval_release(struct eval *e)
{
    mem_free(e->questions);
    arena_release(&e->arena);
}

int eval_read_questions(struct eval *e, const char *path)
{
    struct errbuf why = { 0 };
    SCOPED(buf_release) struct buf text = buf_make(EVAL_BYTES_MAX);
    CLI_TRY(cli_report(read_text(path, &text, &why), &why));
    struct buf list = buf_make(EVAL_QUESTIONS_MAX * sizeof(*e->questions));
    e->arena = arena_make(EVAL_BYTES_MAX);
    const size_t bad_len = read_questions(e, buf_slice(&text), &list);
    size_t bytes = 0;
    e->questions = (void *)buf_detach(&list, &bytes);
    e->questions_len = bytes / sizeof(*e->questions);
    if (bad_len > BAD_LINES_SHOWN_MAX) {
        fprintf(stderr, "shoal: %zu more lines are bad\n", bad_len - BAD_LINES_SHOWN_MAX);
    }
    if (bad_len > 0) {
        return CLI_FAILED;
    }
    return e->questions_len > 0 ? CLI_OK : cli_fail("the file has no questions");
}
