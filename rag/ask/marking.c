#include "rag/ask/marking.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "text/sentence.h"

#include <ctype.h>
#include <math.h>

#define LEAD_BYTES_MAX 400 /* A longer one is not repeated for each item or row. */
#define MARKER_BYTES_MAX 8 /* So much of a line shows whether it is an item or a rule. */
#define SHOWN_BYTES_MAX 72 /* of a sentence, in a note */
#define FENCE "```"

const char *answer__opening_of(struct slice sentence)
{
    if (line_begins(sentence, "Yes.") || line_begins(sentence, "Yes,")) {
        return "Yes.";
    }
    return line_begins(sentence, "No.") || line_begins(sentence, "No,") ? "No." : NULL;
}

/* Returns the sentence without a bullet, "Yes" or "No" before it, which claim nothing. */
static struct slice claim_of(struct slice sentence)
{
    const char *opening = answer__opening_of(sentence);
    const char *blank = memchr(sentence.data, ' ', sentence.len);
    if (blank != NULL && sentence.data[0] != '|' && sentence_block_begins(sentence, 0)) {
        return line_from(sentence, (size_t)(blank + 1 - sentence.data));
    }
    return line_from(sentence, opening == NULL ? 0 : strlen(opening));
}

static bool is_only_citations(struct slice text)
{
    return line_begins(text, "[") && line_has_only(text, "[]0123456789,. \n");
}

/* Models wrap no lines, so a sentence ends with its line. A bare "Yes." comes with the next one. */
struct slice marking_first(struct slice text)
{
    text = line_trim(text);
    if (line_begins(text, FENCE)) {
        const size_t ticks = line_run(text);
        const char *end = memmem(text.data + ticks, text.len - ticks, text.data, ticks);
        return end == NULL ? text : lines_between(text, slice_make(end, ticks));
    }
    text.len = line_end(text, 0);
    struct sentence_iter it = sentence_iter(text);
    struct sentence s;
    for (bool has_claim = false; !has_claim && sentence_next(&it, &s);) {
        text.len = s.end;
        has_claim = claim_of(text).len > 0;
    }
    return text;
}

static bool may_lead(struct slice sentence)
{
    return sentence.len <= LEAD_BYTES_MAX &&
           (sentence.data[0] == '|' || line_ends_with_any(line_strip(sentence, "*"), ":"));
}

bool marking_is_complete(struct slice sentence, struct slice behind)
{
    return behind.len >= (may_lead(sentence) ? MARKER_BYTES_MAX : 1) && !is_only_citations(behind);
}

static bool is_late(const struct verify_request *r)
{
    return clock_mono_ns(r->ctx->clock) >= r->ctx->deadline_ns;
}

enum shoal_err marking_look_ahead(const struct verify_request *r)
{
    struct verify_request each = *r;
    struct slice rest = line_trim(r->sentence);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < ANSWER_SENTENCES_MAX && !is_late(r); i++) {
        const struct slice sentence = marking_first(rest);
        if (sentence.len == 0) {
            break;
        }
        each.sentence = claim_of(sentence);
        rc = verify_look_ahead(&each);
        rest = line_trim(line_from(rest, sentence.len));
    }
    return rc;
}

static bool has_digit(struct slice text)
{
    bool has = false;
    for (size_t i = 0; i < text.len; i++) {
        has |= isdigit((unsigned char)text.data[i]) != 0;
    }
    return has;
}

static bool is_layout(struct slice sentence)
{
    const struct slice claim = claim_of(sentence);
    return claim.len == 0 || (sentence.data[0] == '#' && !has_digit(claim)) ||
           line_has_only(claim, "|-:=*_ ") || is_only_citations(claim);
}

enum shoal_err marking_advance(struct marking_context *c, const struct verify_request *r,
                               struct slice behind, bool *is_claim)
{
    const struct slice sentence = r->sentence;
    const struct slice next = slice_make(behind.data, line_end(behind, 0));
    const bool is_row = sentence.data[0] == '|';
    const bool is_item = sentence_block_begins(sentence, 0);
    struct slice *kept = NULL;
    c->lead.len = is_item || line_begins(sentence, FENCE) ? c->lead.len : 0;
    c->head.len = is_row ? c->head.len : 0;
    if (may_lead(sentence) && next.len > 0) {
        if (is_row && c->head.len == 0 && line_has_only(next, "|-: ")) {
            kept = &c->head;
        } else if (!is_item && (line_begins(next, FENCE)
                                    ? !has_digit(sentence)
                                    : sentence_block_begins(next, 0) && !is_layout(next))) {
            kept = &c->lead;
        }
    }
    *is_claim = kept == NULL && !is_layout(sentence);
    if (kept == NULL) {
        return SHOAL_OK;
    }
    const struct slice claim = claim_of(sentence);
    *kept = slice_make(arena_strndup(r->ctx->arena, claim.data, claim.len), claim.len);
    return kept->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- checking --------------------------------------------------------------------------------- */

/* Returns the sentence or row that has a command between blanks or stops, or nothing. */
static struct slice find_inline(const struct parts *p, struct slice command)
{
    for (size_t i = 0; i < p->len; i++) {
        const struct slice text = parts_text(p, i);
        const char *at = p->list[i].is_code
                             ? NULL
                             : memmem(text.data, text.len, command.data, command.len);
        if (at != NULL && (at == text.data || at[-1] == ' ')) {
            const struct slice rest = line_strip(
                line_from(text, (size_t)(at - text.data) + command.len), ".,;:");
            if (rest.len == 0 || rest.data[0] == ' ') {
                return text;
            }
        }
    }
    return SLICE_LIT("");
}

/* Looks for a passage that has the listing's lines, whole and in their order. Prose does not show
 * where a command ends, so one that is found there verifies no answer. */
static struct verification check_code(const struct verify_request *r)
{
    const struct slice code = line_strip(line_from(r->sentence, line_end(r->sentence, 0)), "` \n");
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
            return v;
        }
        v.quote = find_inline(&r->passages[i].parts, code);
        v.support = calibration.support.entailed_min;
        if (v.quote.len > 0) {
            return v;
        }
    }
    return (struct verification){ .finding = FINDING_INVENTED };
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

static enum shoal_err check_prose(struct verify_request r, struct slice lead, struct slice head,
                                  struct verification *out, struct errbuf *why)
{
    const struct slice part = r.sentence;
    struct buf claim;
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
    (void)buf_append_slice(&claim, head.len > 0 ? SLICE_LIT("") : claim_of(part));
    const enum shoal_err rc = buf_keep(&claim, r.ctx->arena, &r.sentence);
    return rc == SHOAL_OK ? verify_sentence(&r, out, why) : rc;
}

enum shoal_err marking_check(const struct marking_context *c, const struct verify_request *r,
                             struct verification *out, struct errbuf *why)
{
    if (is_late(r) || line_begins(r->sentence, FENCE)) {
        *out = is_late(r) ? (struct verification){ .is_unchecked = true } : check_code(r);
        out->support = fminf(out->support, c->lead.len > 0 ? calibration.support.entailed_min : 1);
        return SHOAL_OK;
    }
    enum shoal_err rc = check_prose(*r, c->lead, c->head, out, why);
    if (rc != SHOAL_OK || c->lead.len == 0 || out->finding == FINDING_ENTAILED ||
        out->finding == FINDING_CONTRADICTED || out->lacks_number) {
        return rc;
    }
    struct verification alone;
    rc = check_prose(*r, SLICE_LIT(""), c->head, &alone, why);
    if (rc == SHOAL_OK && alone.finding == FINDING_ENTAILED) {
        *out = alone; /* Its introduction is not confirmed, so it verifies no answer. */
        out->support = calibration.support.entailed_min;
    }
    return rc;
}

/* --- marks ------------------------------------------------------------------------------------ */

static enum sentence_mark mark_of(const struct verification *v)
{
    const bool calculates = v->calculation.len > 0;
    if (v->finding == FINDING_ENTAILED ||
        (v->finding == FINDING_PLAUSIBLE && calculates && !v->is_judged)) {
        return calculates ? MARK_CALCULATED : MARK_SUPPORTED;
    }
    return v->finding == FINDING_CONTRADICTED ? MARK_CONTRADICTED : MARK_UNSUPPORTED;
}

bool marking_supports(const struct verification *v)
{
    return mark_of(v) < MARK_UNSUPPORTED;
}

enum shoal_err marking_add(struct answer_run *a, size_t begin, size_t end,
                           const struct verification *v)
{
    struct answer *out = a->out;
    const size_t len = v->calculation.len;
    const char *calculation = arena_strndup(a->ctx->arena, len > 0 ? v->calculation.data : "", len);
    uint64_t cited = 0;
    if (out->sentences_len == ANSWER_SENTENCES_MAX) {
        begin = out->sentences[--out->sentences_len].begin;
        cited = out->sentences[out->sentences_len].cited;
    }
    out->sentences[out->sentences_len++] =
        (struct answer_sentence){ .begin = begin,
                                  .end = end,
                                  .citation = v->passage,
                                  .cited = cited,
                                  .supported = v->finding == FINDING_ENTAILED,
                                  .support = v->support,
                                  .quote = v->quote,
                                  .mark = mark_of(v),
                                  .is_unchecked = v->is_unchecked && mark_of(v) == MARK_UNSUPPORTED,
                                  .calculation = slice_make(calculation, len) };
    return calculation == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Returns the passage that the check cites for a sentence, beside those that it cites itself. */
static uint64_t added_citation(const struct verification *v, uint64_t cited)
{
    const bool adds = marking_supports(v) || (cited == 0 && v->finding != FINDING_INVENTED);
    return adds ? (UINT64_C(1) << v->passage) & ~cited : 0;
}

static void put_marks(const struct verify_request *r, const struct verification *v, uint64_t cited,
                      struct buf *out)
{
    const enum sentence_mark mark = mark_of(v);
    const char *gap = line_begins(r->sentence, FENCE) ? "\n" : " ";
    if (added_citation(v, cited) != 0) {
        (void)buf_printf(out, "%s[%zu]", gap, v->passage + 1);
    }
    if (mark >= MARK_UNSUPPORTED) {
        (void)buf_printf(out, "%s[%s]", gap,
                         mark == MARK_CONTRADICTED ? "contradicted"
                         : v->is_unchecked         ? "not checked"
                                                   : "not confirmed");
    }
}

/* Markdown drops what follows the last bar of a row, so its marks go into its last cell. */
enum shoal_err marking_say(struct answer_run *a, const struct verify_request *r,
                           struct slice blanks, const struct verification *v)
{
    const struct slice sentence = r->sentence;
    const bool is_row = sentence.data[0] == '|';
    const struct slice before = is_row ? lines_between(sentence, line_strip(sentence, "| "))
                                       : sentence;
    const size_t begin = a->text.len + blanks.len;
    const size_t citable = a->is_json ? 0 : r->passages_len;
    const uint64_t cited = verify_read_marks(sentence, citable, NULL);
    SCOPED(buf_release) struct buf text = buf_make(ANSWER_BYTES_MAX);
    (void)buf_append_slice(&text, blanks);
    if (a->out->is_bare) {
        (void)verify_read_marks(sentence, citable, &text);
    } else {
        (void)buf_append_slice(&text, before);
        put_marks(r, v, cited, &text);
        (void)buf_append_slice(&text, line_from(sentence, before.len));
    }
    TRY(text.failed);
    TRY(answer__say(a, buf_slice(&text)));
    const size_t end = is_row || a->out->is_bare ? a->text.len : begin + sentence.len;
    TRY(marking_add(a, begin < end ? begin : end, end, v));
    a->out->sentences[a->out->sentences_len - 1].cited |= cited | added_citation(v, cited);
    return SHOAL_OK;
}

enum shoal_err marking_note(struct answer_run *a)
{
    struct buf note;
    buf_init(&note, ANSWER_BYTES_MAX);
    for (size_t i = 0; i < a->out->sentences_len; i++) {
        const struct slice formula = a->out->sentences[i].calculation;
        if (formula.len > 0 &&
            (note.len == 0 || memmem(note.data, note.len, formula.data, formula.len) == NULL)) {
            (void)buf_printf(&note, "(Calculated: %.*s.)\n", (int)formula.len, formula.data);
        }
    }
    note.len -= note.len > 0;
    return buf_keep(&note, a->ctx->arena, &a->check_note);
}

/* Quotes the beginning of a sentence or of a listing's code. */
static void put_beginning(const struct answer_run *a, size_t sentence, struct buf *out)
{
    const struct answer_sentence *s = &a->out->sentences[sentence];
    struct slice text = buf_part(&a->text, s->begin, s->end - s->begin);
    text = line_begins(text, FENCE) ? line_strip(line_from(text, line_end(text, 0)), "` \n") : text;
    size_t len = utf8_cut(slice_make(text.data, line_end(text, 0)), SHOWN_BYTES_MAX);
    const char *blank = len < line_end(text, 0) ? memrchr(text.data, ' ', len) : NULL;
    len = blank == NULL ? len : (size_t)(blank - text.data);
    (void)buf_printf(out, "\"%.*s%s\"", (int)len, text.data, len < text.len ? " ..." : "");
}

enum shoal_err marking_name_doubts(const struct answer_run *a, struct slice *out)
{
    struct buf note = buf_make(ANSWER_BYTES_MAX);
    for (size_t i = 0; i < a->out->sentences_len; i++) {
        const enum sentence_mark mark = a->out->sentences[i].mark;
        if (mark >= MARK_UNSUPPORTED) {
            (void)buf_printf(&note, "%s(%s: ", note.len > 0 ? "\n" : "",
                             mark == MARK_CONTRADICTED ? "Contradicted" : "Not confirmed");
            put_beginning(a, i, &note);
            (void)buf_append_str(&note,
                                 i + 1 == ANSWER_SENTENCES_MAX ? " and all that follows)" : ")");
        }
    }
    return buf_keep(&note, a->ctx->arena, out);
}
