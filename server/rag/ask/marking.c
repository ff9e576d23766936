#include "server/rag/ask/marking.h"

#include "base/scan.h"
#include "text/utf8.h"

#include <ctype.h>

#define LEAD_BYTES_MAX 400 /* A longer one is not repeated for each item or row. */
#define SHOWN_BYTES_MAX 72 /* of a sentence in the note */

const char *answer__opening_of(struct slice sentence)
{
    if (line_begins(sentence, "Yes.") || line_begins(sentence, "Yes,")) {
        return "Yes.";
    }
    return line_begins(sentence, "No.") || line_begins(sentence, "No,") ? "No." : NULL;
}

struct slice marking_claim_of(struct slice sentence)
{
    const char *opening = answer__opening_of(sentence);
    const char *blank = memchr(sentence.data, ' ', sentence.len);
    if (blank != NULL && sentence.data[0] != '|' && sentence_block_begins(sentence, 0)) {
        return line_from(sentence, (size_t)(blank + 1 - sentence.data));
    }
    return line_from(sentence, opening == NULL ? 0 : strlen(opening));
}

bool marking_next_sentence(struct sentence_iter *it, struct slice *out)
{
    struct sentence s;
    struct sentence next;
    if (!sentence_next(it, &s)) {
        return false;
    }
    *out = slice_make(it->text.data + s.begin, s.end - s.begin);
    if (marking_claim_of(*out).len == 0 && sentence_next(it, &next)) {
        out->len = next.end - s.begin;
    }
    return true;
}

static bool is_late(const struct verify_request *r)
{
    return clock_mono_ns(r->ctx->clock) >= r->ctx->deadline_ns;
}

enum shoal_err marking_look_ahead(const struct verify_request *r)
{
    struct verify_request each = *r;
    struct sentence_iter it = sentence_iter(r->sentence);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < ANSWER_SENTENCES_MAX && !is_late(r) &&
                       marking_next_sentence(&it, &each.sentence);
         i++) {
        each.sentence = marking_claim_of(each.sentence);
        rc = verify_look_ahead(&each);
    }
    return rc;
}

enum shoal_err marking_add(struct answer_run *a, size_t begin, size_t end,
                           const struct verification *v)
{
    const size_t len = v->calculation.len;
    const char *calculation = arena_strndup(a->ctx->arena, len > 0 ? v->calculation.data : "", len);
    enum sentence_mark mark = v->finding == FINDING_CONTRADICTED ? MARK_CONTRADICTED
                                                                 : MARK_UNSUPPORTED;
    if (v->finding == FINDING_ENTAILED ||
        (v->finding == FINDING_PLAUSIBLE && len > 0 && !v->is_judged)) {
        mark = len > 0 ? MARK_CALCULATED : MARK_SUPPORTED;
    }
    assert(a->out->sentences_len < ANSWER_SENTENCES_MAX);
    a->out->sentences[a->out->sentences_len++] =
        (struct answer_sentence){ .begin = begin,
                                  .end = end,
                                  .citation = v->passage,
                                  .supported = v->finding == FINDING_ENTAILED,
                                  .support = v->support,
                                  .quote = v->quote,
                                  .mark = mark,
                                  .calculation = slice_make(calculation, len) };
    return calculation == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Adds a part of the answer's text. The last place takes all that has none, as unsupported. */
static enum shoal_err add_part(struct answer_run *a, struct slice part,
                               const struct verification *v)
{
    static const struct verification unchecked = { .finding = FINDING_INVENTED };
    const size_t begin = (size_t)(part.data - a->text.data);
    if (a->out->sentences_len < ANSWER_SENTENCES_MAX) {
        return marking_add(a, begin, begin + part.len, v == NULL ? &unchecked : v);
    }
    return marking_add(a, a->out->sentences[--a->out->sentences_len].begin, begin + part.len,
                       &unchecked);
}

/* Looks for a passage that has the listing's lines, whole and in their order. */
static enum shoal_err judge_code(struct answer_run *a, const struct verify_request *r,
                                 struct slice listing)
{
    const struct slice code = line_strip(line_from(listing, line_end(listing, 0)), "` \n");
    for (size_t i = 0; code.len > 0 && i < r->passages_len; i++) {
        struct verification v = { .finding = FINDING_ENTAILED, .support = 1, .passage = i };
        struct slice rest = code;
        for (struct text_lines l = lines_of(r->passages[i].text); rest.len > 0 && lines_next(&l);) {
            const size_t len = line_end(rest, 0);
            if (slice_equal(line_strip(l.line, "$ \t"),
                            line_strip(slice_make(rest.data, len), "$ \t"))) {
                v.quote = lines_between(v.quote.len == 0 ? l.line : v.quote, l.line);
                rest = line_trim(line_from(rest, len));
            }
        }
        if (rest.len == 0) {
            return add_part(a, listing, &v);
        }
    }
    return add_part(a, listing, NULL);
}

static struct slice take_cell(struct slice *row)
{
    *row = line_from(*row, 1);
    const char *bar = memchr(row->data, '|', row->len);
    const struct slice cell = slice_make(row->data,
                                         bar == NULL ? row->len : (size_t)(bar - row->data));
    *row = line_from(*row, cell.len);
    return line_trim(cell);
}

/* `lead` introduces the sentence's list or table, and `head` is that of its table. */
static enum shoal_err judge_part(struct answer_run *a, struct verify_request r, struct slice lead,
                                 struct slice head, struct errbuf *why)
{
    const struct slice part = r.sentence;
    struct verification v;
    struct buf claim;
    bool is_refusal = false;
    buf_init(&claim, (size_t)4 * ANSWER_BYTES_MAX);
    (void)buf_append_slice(&claim, lead);
    (void)buf_append_str(&claim, lead.len > 0 ? " " : "");
    for (struct slice row = part; head.len > 0 && row.len > 1;) {
        const struct slice name = take_cell(&head);
        for (size_t i = 0; i < name.len; i++) { /* With a capital it would count as a name. */
            (void)buf_append_char(&claim, (char)tolower((unsigned char)name.data[i]));
        }
        const struct slice cell = take_cell(&row);
        (void)buf_printf(&claim, ": %.*s%s", (int)cell.len, cell.data, row.len > 1 ? ", " : ".");
        head = head.len > 0 ? head : SLICE_LIT("|");
    }
    (void)buf_append_slice(&claim, head.len > 0 ? SLICE_LIT("") : marking_claim_of(part));
    if (buf_keep(&claim, r.ctx->arena, &r.sentence) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = verify_sentence(&r, &v, why);
    if (rc == SHOAL_OK && a->has_several && v.finding != FINDING_ENTAILED) {
        rc = verify_refusal(&r, &is_refusal, why);
        a->lacks_some |= is_refusal;
    }
    return rc == SHOAL_OK ? add_part(a, part, is_refusal ? NULL : &v) : rc;
}

static bool is_layout(struct slice sentence)
{
    bool is_heading = sentence.data[0] == '#';
    sentence = marking_claim_of(sentence);
    for (size_t i = 0; i < sentence.len; i++) {
        is_heading &= !isdigit((unsigned char)sentence.data[i]);
    }
    return is_heading || line_has_only(sentence, "|-:=*_ ") ||
           (line_begins(sentence, "[") && line_has_only(sentence, "[]0123456789,. "));
}

static enum shoal_err judge_prose(struct answer_run *a, struct verify_request r, struct slice text,
                                  struct errbuf *why)
{
    const struct slice none = { NULL, 0 };
    struct slice lead = none;
    struct slice head = none;
    enum shoal_err rc = SHOAL_OK;
    for (struct sentence_iter it = sentence_iter(text);
         rc == SHOAL_OK && marking_next_sentence(&it, &r.sentence);) {
        const struct slice next = lines_peek(
            &(struct text_lines){ .rest = line_trim(line_from(text, it.at)) });
        const bool is_row = r.sentence.data[0] == '|';
        const bool is_item = sentence_block_begins(r.sentence, 0);
        const bool may_lead = r.sentence.len <= LEAD_BYTES_MAX;
        lead = it.is_block ? lead : none;
        head = is_row ? head : none;
        if (may_lead && is_row && head.len == 0 && line_has_only(next, "|-: ")) {
            head = r.sentence;
        } else if (may_lead && !it.is_block &&
                   line_ends_with_any(line_strip(r.sentence, "*"), ":") &&
                   sentence_block_begins(next, 0) && !is_layout(next)) {
            lead = marking_claim_of(r.sentence);
        } else if (a->stopped || is_late(&r) || a->out->sentences_len == ANSWER_SENTENCES_MAX) {
            rc = add_part(a, r.sentence, NULL);
        } else if (!is_layout(r.sentence)) {
            rc = judge_part(a, r, is_item ? lead : none, head, why);
        }
    }
    return rc;
}

enum shoal_err marking_judge(struct answer_run *a, const struct verify_request *r,
                             struct errbuf *why)
{
    enum shoal_err rc = marking_look_ahead(r);
    struct slice rest = r->sentence;
    for (bool is_code = false; rc == SHOAL_OK && rest.len > 0; is_code = !is_code) {
        const size_t ticks = is_code ? line_run(rest) : 0;
        const char *fence = memmem(rest.data + ticks, rest.len - ticks, is_code ? rest.data : "```",
                                   is_code ? ticks : 3);
        const struct slice part = slice_make(
            rest.data, fence == NULL ? rest.len : (size_t)(fence - rest.data) + ticks);
        rc = is_code ? judge_code(a, r, part) : judge_prose(a, *r, part, why);
        rest = line_from(rest, part.len);
    }
    const bool is_all_layout = r->sentence.len > 0 && a->out->sentences_len == 0;
    return rc == SHOAL_OK && is_all_layout ? add_part(a, r->sentence, NULL) : rc;
}

/* Quotes the beginning of a sentence or of a listing's code. */
static void put_beginning(struct slice text, struct buf *out)
{
    text = line_begins(text, "```") ? line_strip(line_from(text, line_end(text, 0)), "` \n") : text;
    size_t len = utf8_cut(slice_make(text.data, line_end(text, 0)), SHOWN_BYTES_MAX);
    const char *blank = len < line_end(text, 0) ? memrchr(text.data, ' ', len) : NULL;
    len = blank == NULL ? len : (size_t)(blank - text.data);
    (void)buf_printf(out, "\"%.*s%s\"", (int)len, text.data, len < text.len ? " ..." : "");
}

enum shoal_err marking_note(struct answer_run *a, bool has_doubts)
{
    struct buf note;
    buf_init(&note, ANSWER_BYTES_MAX);
    for (size_t i = 0, told = 0; i < a->out->sentences_len; i++) {
        const struct answer_sentence *s = &a->out->sentences[i];
        const struct slice formula = s->calculation;
        if (has_doubts && s->mark >= MARK_UNSUPPORTED && i >= told) {
            told = i + 1;
            while (told < a->out->sentences_len && a->out->sentences[told].mark == s->mark) {
                told++;
            }
            (void)buf_printf(
                &note, "(%s: ", s->mark == MARK_CONTRADICTED ? "Contradicted" : "Not confirmed");
            put_beginning(buf_part(&a->text, s->begin, s->end - s->begin), &note);
            if (told == ANSWER_SENTENCES_MAX) {
                (void)buf_append_str(&note, " and all that follows");
            } else if (told > i + 1) {
                const struct answer_sentence *last = &a->out->sentences[told - 1];
                (void)buf_append_str(&note, told > i + 2 ? " through " : " and ");
                put_beginning(buf_part(&a->text, last->begin, last->end - last->begin), &note);
            }
            (void)buf_append_str(&note, ")\n");
        }
        if (formula.len > 0 &&
            (note.len == 0 || memmem(note.data, note.len, formula.data, formula.len) == NULL)) {
            (void)buf_printf(&note, "(Calculated: %.*s.)\n", (int)formula.len, formula.data);
        }
    }
    note.len -= note.len > 0;
    return buf_keep(&note, a->ctx->arena, &a->check_note);
}
