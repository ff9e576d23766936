/* The file of questions. Members that are not known are only noted, since public sets have many. */
#include "client/eval/questions.h"

#include "base/array.h"
#include "base/encoding.h"
#include "base/hash_map.h"
#include "base/json/json_members.h"
#include "base/json/json_read.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/typo.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define BAD_LINES_SHOWN_MAX 20
#define GRADE_MAX 1000000
#define PLACE_BYTES_MAX 32

static enum shoal_err keep_text(struct eval_questions *qs, struct slice text, struct slice *out)
{
    *out = slice_make(arena_strndup(&qs->arena, text.data, text.len), text.len);
    return out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err keep_json(struct eval_questions *qs, struct json_value v, struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(EVAL_BYTES_MAX);
    (void)json_print(v, &text);
    return buf_keep(&text, &qs->arena, out);
}

/* Leaves *out and *len as they are if the member is missing. */
static enum shoal_err take_texts(struct eval_questions *qs, struct json_value line,
                                 const char *name, const struct slice **out, size_t *len,
                                 struct errbuf *why)
{
    struct json_value list;
    if (!json_given(line, name, &list)) {
        return SHOAL_OK;
    }
    if (json_kind(list) != JSON_ARRAY) {
        return err_set(why, SHOAL_EINVAL, "\"%s\" must be a list of texts", name);
    }
    struct slice *texts = arena_array(&qs->arena, json_len(list) + 1, sizeof(*texts));
    TRY_ALLOC(texts);
    *out = texts;
    *len = 0;
    struct json_value item;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
        struct slice text;
        if (!json_string(item, &text)) {
            return err_set(why, SHOAL_EINVAL, "\"%s\" must be a list of texts", name);
        }
        TRY(keep_text(qs, text, &texts[(*len)++]));
    }
    return SHOAL_OK;
}

static enum shoal_err take_question(struct eval_questions *qs, struct json_value line,
                                    struct eval_question *q, struct errbuf *why)
{
    struct slice text = json_string_or(line, "question", "");
    struct json_value list;
    if (json_given(line, "messages", &list)) {
        if (text.len > 0) {
            return err_set(why, SHOAL_EINVAL, "give \"question\" or \"messages\", not both");
        }
        struct json_value message;
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &message);) {
            struct slice role;
            struct slice content;
            if (json_kind(list) != JSON_ARRAY || !json_get_string(message, "role", &role) ||
                !json_get_string(message, "content", &content)) {
                return err_set(why, SHOAL_EINVAL,
                               "\"messages\" must be a list of objects with a role and a content");
            }
            text = slice_is(role, "user") ? content : text;
        }
        TRY(keep_json(qs, list, &q->messages));
    } else if (text.len == 0) {
        text = json_string_or(line, "text", "");
    }
    return text.len > 0 ? keep_text(qs, text, &q->key.question)
                        : err_set(why, SHOAL_EINVAL,
                                  "it needs a text as \"question\" or \"text\", or \"messages\" "
                                  "with one of the user");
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

static enum shoal_err take_key(struct eval_questions *qs, struct json_value line,
                               struct answer_key *key, struct errbuf *why)
{
    struct json_value v;
    if (!json_given(line, "answers", &v) && json_given(line, "answer", &v)) {
        return err_set(why, SHOAL_EINVAL, "write \"answers\": [..] in place of \"answer\"");
    }
    TRY(take_texts(qs, line, "answers", &key->accepted, &key->accepted_len, why));
    TRY(take_rule(line, key, why));
    if (key->rule == MATCH_EVIDENCE) {
        TRY(take_texts(qs, line, "evidence", &key->accepted, &key->accepted_len, why));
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

static enum shoal_err take_set(struct eval_questions *qs, struct json_value line, size_t *out,
                               struct errbuf *why)
{
    struct json_value v;
    struct slice name = SLICE_LIT("");
    if (json_given(line, "set", &v) && !json_string(v, &name)) {
        return err_set(why, SHOAL_EINVAL, "\"set\" must be a text");
    }
    for (*out = 0; *out < qs->sets_len; (*out)++) {
        if (slice_equal(qs->sets[*out], name)) {
            return SHOAL_OK;
        }
    }
    return qs->sets_len < EVAL_SETS_MAX
               ? keep_text(qs, name, &qs->sets[qs->sets_len++])
               : err_set(why, SHOAL_EINVAL, "a file may have %d sets", EVAL_SETS_MAX);
}

/* A grade below 0 marks a document that is not relevant, as it does for trec_eval. */
enum shoal_err eval__judge(struct eval_questions *qs, struct eval_question *q,
                           struct slice document, double grade, struct errbuf *why)
{
    if (!(fabs(grade) <= GRADE_MAX) || grade != floor(grade)) {
        return err_set(why, SHOAL_EINVAL, "a grade must be a whole number up to %d", GRADE_MAX);
    }
    struct eval_judgment j = { .grade = grade > 0 ? (uint32_t)grade : 0 };
    TRY(keep_text(qs, document, &j.document));
    return ARRAY_PUSH(&qs->arena, q->judged.list, q->judged.len, &q->judged.cap, j);
}

static enum shoal_err take_documents(struct eval_questions *qs, struct json_value line,
                                     struct eval_question *q, struct errbuf *why)
{
    static const char refusal[] = "\"documents\" must be a list of ids, or an object with the "
                                  "grade of each id";
    struct json_value all;
    struct json_value v;
    struct slice id;
    if (!json_given(line, "documents", &all)) {
        return SHOAL_OK;
    }
    if (json_kind(all) != JSON_ARRAY && json_kind(all) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "%s", refusal);
    }
    for (struct json_iter it = json_iter(all); json_next(&it, &id, &v);) {
        double grade = 1;
        if (!(json_kind(all) == JSON_ARRAY ? json_string(v, &id) : json_f64(v, &grade))) {
            return err_set(why, SHOAL_EINVAL, "%s", refusal);
        }
        TRY(eval__judge(qs, q, id, grade, why));
    }
    return SHOAL_OK;
}

static enum shoal_err take_id(struct eval_questions *qs, struct json_value line,
                              struct eval_question *q)
{
    struct json_value v;
    struct slice text;
    if (!json_given(line, "_id", &v) && !json_given(line, "id", &v)) {
        return SHOAL_OK;
    }
    TRY(keep_json(qs, v, &q->id));
    q->name = q->id;
    return json_string(v, &text) ? keep_text(qs, text, &q->name) : SHOAL_OK;
}

static enum shoal_err keep_unused(struct eval_questions *qs, struct slice name)
{
    for (size_t i = 0; i < qs->unused_len; i++) {
        if (slice_equal(qs->unused[i], name)) {
            return SHOAL_OK;
        }
    }
    return qs->unused_len < EVAL_UNUSED_MAX ? keep_text(qs, name, &qs->unused[qs->unused_len++])
                                            : SHOAL_OK;
}

static enum shoal_err note_unused(struct eval_questions *qs)
{
    SCOPED(buf_release) struct buf names = buf_make(EVAL_NOTES_BYTES_MAX);
    for (size_t i = 0; i < qs->unused_len; i++) {
        TRY(buf_printf(&names, "%s%.*s", i > 0 ? ", " : "", json_quote_len(qs->unused[i]),
                       qs->unused[i].data));
    }
    if (qs->unused_len > 0) {
        const struct slice list = buf_slice(&names);
        eval_note(&qs->notes, "members of queries that have no effect: %.*s%s", (int)list.len,
                  list.data, qs->unused_len == EVAL_UNUSED_MAX ? ", ..." : "");
    }
    return SHOAL_OK;
}

/* A line that says nothing of what is right counts as unanswerable, or is left out. So there a
 * misspelt member would change what is measured, and is refused. */
static enum shoal_err check_members(struct eval_questions *qs, struct json_value line,
                                    struct errbuf *why)
{
    static const char used[] = "question text messages answers answerable judge evidence "
                               "documents kind set id _id";
    static const char *const judging[] = { "documents", "answers", "answerable" };
    const size_t judging_len = sizeof(judging) / sizeof(judging[0]);
    struct slice name;
    struct json_value v;
    bool is_judged = qs->has_qrels;
    for (size_t i = 0; i < judging_len; i++) {
        is_judged |= json_given(line, judging[i], &v);
    }
    for (struct json_iter it = json_iter(line); json_next(&it, &name, &v);) {
        if (line_is_one_of(name, used) || json_kind(v) == JSON_NULL ||
            (json_kind(v) == JSON_OBJECT && json_len(v) == 0)) {
            continue;
        }
        for (size_t i = 0; !is_judged && i < judging_len; i++) {
            if (typo_distance(name, judging[i]) != TYPO_NONE) {
                return err_set(why, SHOAL_EINVAL, "\"%.*s\" is not known; did you mean \"%s\"?",
                               json_quote_len(name), name.data, judging[i]);
            }
        }
        TRY(keep_unused(qs, name));
    }
    return SHOAL_OK;
}

static enum shoal_err add_question(struct eval_questions *qs, struct json_value line,
                                   const char *unit, uint64_t number, struct errbuf *why)
{
    struct eval_question q = { .line = number, .unit = unit };
    struct json_value v;
    TRY(take_question(qs, line, &q, why));
    TRY(take_key(qs, line, &q.key, why));
    TRY(take_documents(qs, line, &q, why));
    TRY(take_set(qs, line, &q.set, why));
    TRY(take_id(qs, line, &q));
    TRY(check_members(qs, line, why));
    q.set_name = qs->sets[q.set];
    q.is_unanswerable = q.key.accepted_len == 0 &&
                        (json_given(line, "answerable", &v) || json_given(line, "answers", &v));
    q.needs_all_documents = json_has_string(line, "kind", "two-hops");
    qs->has_queries |= q.key.accepted_len == 0 && eval_is_judged(&q);
    if (qs->len == EVAL_QUESTIONS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a file may have %d questions", EVAL_QUESTIONS_MAX);
    }
    return ARRAY_PUSH(NULL, qs->list, qs->len, &qs->cap, q);
}

static enum shoal_err add_line(struct eval_questions *qs, const struct text_lines *l,
                               struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(l->line, &doc, why));
    return add_question(qs, json_root(doc), "line", l->number, why);
}

enum shoal_err eval__tell(struct eval_questions *qs, enum shoal_err rc, const char *unit,
                          uint64_t number, struct errbuf *why)
{
    const bool goes_on = rc == SHOAL_OK || rc == SHOAL_EINVAL || rc == SHOAL_EPARSE;
    if (rc != SHOAL_OK && (qs->bad_len++ < BAD_LINES_SHOWN_MAX || !goes_on)) {
        eval_note(&qs->problems, "%s %" PRIu64 ": %s", unit, number, err_why(why, rc));
    }
    err_clear(why);
    return goes_on ? SHOAL_OK : rc;
}

/* The text is JSON Lines or one list. */
static enum shoal_err read_questions(struct eval_questions *qs, struct slice text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    if (!line_begins(line_trim(text), "[")) {
        for (struct text_lines l = lines_of(text); lines_next(&l);) {
            if (!line_is_blank(l.line)) {
                TRY(eval__tell(qs, add_line(qs, &l, &why), "line", l.number, &why));
            }
        }
        return SHOAL_OK;
    }
    const enum shoal_err parsed = json_parse(text, &doc, &why);
    if (parsed != SHOAL_OK) {
        eval_note(&qs->problems, "the list of questions: %s", err_why(&why, parsed));
        return parsed;
    }
    struct json_value v;
    struct json_iter it = json_iter(json_root(doc));
    for (uint64_t number = 1; json_next(&it, NULL, &v); number++) {
        const enum shoal_err added = add_question(qs, v, "question", number, &why);
        TRY(eval__tell(qs, added, "question", number, &why));
    }
    return SHOAL_OK;
}

static enum shoal_err decode(struct eval_questions *qs, struct eval_file file)
{
    struct errbuf why = { 0 };
    bool is_guess = false;
    const enum shoal_err rc = encoding_decode_strictly(file.bytes, &is_guess, &why);
    if (rc != SHOAL_OK) {
        eval_note(&qs->problems, "%s: %s", file.name, err_why(&why, rc));
    } else if (is_guess) {
        eval_note(&qs->notes,
                  "the encoding of %s is guessed; if letters are wrong, save it as UTF-8",
                  file.name);
    }
    return rc;
}

void eval_tally_question(struct eval_tally *t, const struct eval_question *q)
{
    char place[PLACE_BYTES_MAX];
    (void)snprintf(place, sizeof(place), "%s %" PRIu64, q->unit, q->line);
    eval_tally_add(t, q->name.len > 0 ? q->name : slice_from_str(place));
}

static struct slice asked(const struct eval_question *q)
{
    return q->messages.len > 0 ? q->messages : q->key.question;
}

/* Settles the judgments, and notes what is there twice. */
static enum shoal_err settle(struct eval_questions *qs)
{
    SCOPED(hash_map_release) struct hash_map seen = { 0 };
    struct eval_tally judgments = { 0 };
    struct eval_tally questions = { 0 };
    TRY(hash_map_init(&seen, NULL, qs->len));
    for (size_t i = 0; i < qs->len; i++) {
        struct eval_question *q = &qs->list[i];
        eval_judgments_settle(&q->judged, &judgments);
        if (!eval_has_key(qs, q) && !eval_is_judged(q)) {
            continue;
        }
        const uint64_t hash = hash_slice(asked(q));
        bool is_repeated = false;
        for (struct hash_cursor c = hash_map_find(&seen, hash);
             !is_repeated && hash_map_next(&c);) {
            is_repeated = slice_equal(asked(&qs->list[c.position]), asked(q));
        }
        if (is_repeated) {
            eval_tally_question(&questions, q);
        } else {
            hash_map_add(&seen, hash, i);
        }
    }
    TRY(note_unused(qs));
    eval_note_tally(&qs->notes, &judgments,
                    "repeated judgments, of which the highest grade counts once");
    eval_note_tally(&qs->notes, &questions, "queries that repeat an earlier one, and count again");
    return qs->notes.text.failed;
}

static enum shoal_err read_files(struct eval_questions *qs, struct eval_file questions,
                                 struct eval_file judgments)
{
    qs->has_qrels = judgments.bytes != NULL;
    TRY(decode(qs, questions));
    TRY(read_questions(qs, buf_slice(questions.bytes)));
    if (qs->bad_len == 0 && qs->len == 0) {
        eval_note(&qs->problems, "the file has no questions");
        return SHOAL_EINVAL;
    }
    if (qs->bad_len == 0 && judgments.bytes != NULL) {
        TRY(decode(qs, judgments));
        TRY(eval__read_qrels(qs, buf_slice(judgments.bytes)));
    }
    if (qs->bad_len > BAD_LINES_SHOWN_MAX) {
        eval_note(&qs->problems, "%zu more lines are bad", qs->bad_len - BAD_LINES_SHOWN_MAX);
    }
    return qs->bad_len > 0 ? SHOAL_EINVAL : settle(qs);
}

enum shoal_err eval_questions_read(struct eval_questions *qs, struct eval_file questions,
                                   struct eval_file judgments)
{
    const enum shoal_err rc = read_files(qs, questions, judgments);
    if (rc != SHOAL_OK && qs->problems.text.len == 0) {
        eval_note(&qs->problems, "%s", err_text(rc));
    }
    return rc;
}

struct eval_questions eval_questions_make(void)
{
    return (struct eval_questions){ .arena = arena_make(EVAL_BYTES_MAX),
                                    .problems = { buf_make(EVAL_NOTES_BYTES_MAX) },
                                    .notes = { buf_make(EVAL_NOTES_BYTES_MAX) } };
}

void eval_questions_release(struct eval_questions *qs)
{
    mem_free(qs->list);
    arena_release(&qs->arena);
    buf_release(&qs->problems.text);
    buf_release(&qs->notes.text);
}
