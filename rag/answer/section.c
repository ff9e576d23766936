#include "rag/answer/section.h"

#include "base/scan.h"
#include "rag/answer/changelog.h"
#include "rag/compute/terms.h"
#include "rag/ingest/documents_named.h"
#include "rag/question/answer_kind.h"
#include "rag/question/question.h"
#include "rag/retrieve/keywords.h"

#define QUOTED_BYTES_MAX 4000 /* of all sections of an answer */
#define OPENING_BYTES_MAX 400 /* of each document, if the question names none */
#define WHOLE_DOCUMENT PART_NONE
#define COVERED_MIN 0.6F /* A match has this share of the subject's keywords. */

struct section_match {
    const struct passage *hit;
    const struct neighbours *around;
    size_t anchor; /* among around->parts, or WHOLE_DOCUMENT */
    float score;   /* 0: none was found */
    bool is_named; /* The anchor is a title, a heading or the introduction of a list. */
};

/* --- extent ----------------------------------------------------------------------------------- */

static bool is_label(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    return i + 1 < p->len && !part->is_code &&
           (part->level > 0 || part->is_heading || part->announces ||
            (part->item == i && part[1].depth > part->depth));
}

/* Returns the paragraph, list, table or listing of part i, with its introduction. */
static struct part_range block_around(const struct parts *p, size_t i)
{
    const struct part *list = p->list;
    struct part_range r = { i, i + 1 };
    while (r.first > 0 &&
           (list[r.first - 1].group == list[i].group || list[r.first - 1].block == list[i].block)) {
        r.first--;
    }
    r.first -= r.first > 0 && list[r.first - 1].introduces;
    while (r.end < p->len && list[r.end].level == 0 &&
           (list[r.end - 1].announces || list[r.end].group == list[r.end - 1].group ||
            list[r.end].block == list[r.end - 1].block || list[r.end].is_code ||
            list[r.end].number > 1)) {
        r.end++;
    }
    return r;
}

static bool is_under(const struct part *label, const struct part *part)
{
    if (label->level > 0) {
        return part->level == 0 || part->level > label->level;
    }
    return label->depth > 0 ? part->depth > label->depth : !part->is_heading && part->level == 0;
}

static struct part_range extent_of(const struct parts *p, size_t anchor)
{
    if (anchor == WHOLE_DOCUMENT) {
        return (struct part_range){ 0, p->len };
    }
    struct part_range r = { anchor, anchor + 1 };
    if (is_label(p, anchor) && !p->list[anchor].introduces) {
        while (r.end < p->len && is_under(&p->list[anchor], &p->list[r.end])) {
            r.end++;
        }
    }
    return r.end > anchor + 1 || p->list[anchor].is_row ? r : block_around(p, anchor);
}

static size_t bytes_of(const struct parts *p, struct part_range r)
{
    return r.first < r.end ? parts_bytes(p, r.first, r.end - 1) : 0;
}

/* --- quoting ---------------------------------------------------------------------------------- */

struct section_quote {
    struct answer_draft *draft;
    struct buf text;
    size_t bytes_max; /* of one section */
    bool is_cut;
};

/* Finds the passage of part i, and moves *end back to where that passage ends. The heading above
 * a passage is in none. */
static const struct passage *passage_of(const struct neighbours *n, size_t i, size_t *end)
{
    for (const struct passage *p = n->found->list; p < n->found->list + n->found->len; p++) {
        const struct part_range own = neighbours_locate(n, p, p->text);
        if (own.first <= i && i < own.end) {
            *end = own.end < *end ? own.end : *end;
            return p;
        }
    }
    return NULL;
}

/* Appends the parts, and returns the number of their citation, or 0. */
static size_t put_parts(struct section_quote *q, const struct parts *parts, struct part_range r,
                        const struct passage *from)
{
    const struct slice text = parts_span(parts, r.first, r.end - 1);
    const struct part *part = &parts->list[r.first];
    const size_t begin = q->text.len;
    quote_put_lines(parts, text, &q->text);
    if (from == NULL || part->level > 0 || q->text.len <= begin + part->marker) {
        return 0;
    }
    const char *at = memmem(from->text.data, from->text.len, text.data, text.len);
    return 1 + answer_draft_add(q->draft, from, at == NULL ? from->text : slice_make(at, text.len),
                                begin + part->marker, q->text.len);
}

static void put_gap(struct section_quote *q, const struct part *part, bool is_first)
{
    if (is_first || part->block != part[-1].block || part->is_code) {
        (void)buf_append_str(&q->text, q->text.len > 0 ? "\n\n" : "");
    } else {
        (void)buf_printf(&q->text, "%s%*s", part->opens ? "\n" : " ", (int)part->indent, "");
    }
}

/* A section that is too long is shortened to the first sentence under each of its headings, or
 * else cut. Steps and code are for copying, so their citations stand at the end: behind a
 * sentence, or else on a line of their own. */
static void put_section(struct section_quote *q, const struct neighbours *n, struct part_range r)
{
    const struct parts *p = &n->parts;
    const size_t cited = q->draft->cited_len;
    const size_t text_max = q->text.len + q->bytes_max;
    size_t headings = 0;
    bool has_steps = false;
    for (size_t i = r.first; i < r.end; i++) {
        headings += p->list[i].level > 0;
        has_steps |= p->list[i].is_code || (p->list[i].number > 0 && p->list[i].level == 0);
    }
    const bool is_outline = headings > 2 && bytes_of(p, r) > q->bytes_max;
    size_t i = r.first;
    for (size_t end = 0; i < r.end && (q->text.len < text_max || p->list[i - 1].level > 0) &&
                         q->draft->sentences_len + 1 < ANSWER_DRAFT_SENTENCES_MAX;
         i = end) {
        const struct part *part = &p->list[i];
        end = part->is_code ? parts_block_end(p, i) : parts_paragraph_last(p, i) + 1;
        if (is_outline && i > r.first && part->level == 0 && part[-1].level == 0) {
            continue;
        }
        end = is_outline && !part->is_code ? i + 1 : end;
        const struct passage *from = passage_of(n, i, &end);
        put_gap(q, part, i == r.first);
        const size_t number = put_parts(q, p, (struct part_range){ i, end }, from);
        if (number > 0 && !has_steps) {
            (void)buf_printf(&q->text, " [%zu]", number);
        }
    }
    for (size_t k = cited; has_steps && k < q->draft->cited_len; k++) {
        const bool needs_line = k == cited && !parts_has_stop(buf_slice(&q->text));
        (void)buf_printf(&q->text, "%s[%zu]", needs_line ? "\n\n" : " ", k + 1);
    }
    q->is_cut |= is_outline || i < r.end || (r.first == 0 && n->has_earlier) ||
                 (r.end == p->len && n->has_later);
}

static enum shoal_err end_quote(struct section_quote *q, struct arena *arena)
{
    struct answer_draft *d = q->draft;
    const enum shoal_err rc = buf_keep(&q->text, arena, &d->text);
    d->text.len = d->sentences_len > 0 ? d->text.len : 0;
    d->step = ANSWER_STEP_POINTS;
    return rc == SHOAL_OK && q->is_cut
               ? answer_draft_note(d, SLICE_LIT("(The document has more than is quoted here.)"),
                                   arena)
               : rc;
}

/* --- matching a subject ----------------------------------------------------------------------- */

struct subject_search {
    const struct answer_search *search;
    const struct question *question;
    struct words asked; /* all words of the question */
    struct slice subject;
    struct words keywords; /* of the subject */
    struct section_match best;
    enum shoal_err rc;
};

static struct words words_in(struct subject_search *s, struct slice text)
{
    struct words words = { .len = 0 };
    s->rc = s->rc == SHOAL_OK ? words_of(text, s->search->ctx->arena, &words) : s->rc;
    return words;
}

/* Scores a text by the subject's keywords that it or its context has, and a name by how little
 * else it says. It must have one keyword itself, and no name or number may be missing. */
static float match(struct subject_search *s, struct slice text, bool is_name,
                   const struct words *context)
{
    const struct words own = words_in(s, text);
    float in_text = 0;
    float covered = 0;
    float asked = 0;
    for (const struct word *w = s->keywords.list; w < s->keywords.list + s->keywords.len; w++) {
        const bool has = words_has(&own, w->stem);
        if (has || words_has(context, w->stem)) {
            in_text += (float)has / (float)s->keywords.len;
            covered += 1 / (float)s->keywords.len;
        } else if (w->number || w->name) {
            return 0;
        }
    }
    for (size_t i = 0; is_name && i < own.len; i++) {
        asked += (float)words_has(&s->asked, own.list[i].stem) / (float)own.len;
    }
    return in_text > 0 && covered >= COVERED_MIN ? (2 * covered) + in_text + asked : 0;
}

/* "v2.3" is the release "2.3.0". Without a subject any release matches. */
static float match_release(const struct subject_search *s, struct slice heading)
{
    const uint64_t version = changelog_version(heading);
    return (float)(version > 0 &&
                   (s->subject.len == 0 || version == changelog_version(s->subject)));
}

/* Of two equal matches, the later release counts, and else the better hit. */
static bool is_better(const struct subject_search *s, const struct section_match *c)
{
    const struct section_match *best = &s->best;
    if (c->score == 0 || best->score == 0) {
        return c->score > 0;
    }
    if (c->is_named != best->is_named || c->score != best->score) {
        return c->is_named != best->is_named ? c->is_named : c->score > best->score;
    }
    return s->question->kind == QUESTION_CHANGES && c->around == best->around &&
           changelog_version(parts_text(&c->around->parts, c->anchor)) >
               changelog_version(parts_text(&c->around->parts, best->anchor));
}

static void offer(struct subject_search *s, struct section_match c)
{
    s->best = is_better(s, &c) ? c : s->best;
}

/* Tries the document's names, the labels around the hit, and the hit's own sentences. */
static void match_hit(struct subject_search *s, const struct passage *hit,
                      const struct neighbours *n, bool is_new)
{
    const struct parts *p = &n->parts;
    const struct part_range own = neighbours_locate(n, hit, hit->text);
    const struct words place = words_in(s, hit->place);
    const struct slice names[] = { hit->document, document_file(hit->document), hit->title };
    const enum question_kind kind = s->question->kind;
    for (size_t i = 0; i < p->len; i++) {
        const struct slice text = parts_text(p, i);
        struct section_match c = { hit, n, i, .is_named = is_label(p, i) };
        if (kind == QUESTION_CHANGES) {
            c.score = p->list[i].is_line && changelog_is(hit) ? match_release(s, text) : 0;
        } else if (c.is_named ? is_new : own.first <= i && i < own.end && !s->question->in_doubt) {
            c.score = match(s, text, c.is_named, &place);
        }
        offer(s, c);
    }
    for (size_t i = 0; i < 3 && (kind == QUESTION_SUMMARY || kind == QUESTION_COMPARISON); i++) {
        offer(s, (struct section_match){ hit, n, WHOLE_DOCUMENT, match(s, names[i], true, &place),
                                         true });
    }
}

/* Sets out[k] for each subject k. A summary without a subject is of the first hits' documents. */
static enum shoal_err match_subjects(struct subject_search *s, const struct passages *found,
                                     struct section_match *out, size_t *len, struct errbuf *why)
{
    const struct question *q = s->question;
    const bool is_overview = q->kind == QUESTION_SUMMARY && q->subjects_len == 0;
    struct arena *arena = s->search->ctx->arena;
    struct neighbours *around = arena_array(arena, PASSAGES_DEFAULT, sizeof(*around));
    s->rc = around == NULL ? SHOAL_ENOMEM : words_of(s->search->text, arena, &s->asked);
    *len = q->subjects_len > 0 || is_overview ? q->subjects_len : 1;
    for (size_t i = 0, read = 0; s->rc == SHOAL_OK && i < found->len && read < PASSAGES_DEFAULT;
         i++) {
        const struct passage *hit = &found->list[i];
        size_t at = 0;
        while (at < read && neighbours_locate(&around[at], hit, hit->text).end == 0 &&
               !(is_overview && passages_share_document(hit, out[at].hit))) {
            at++;
        }
        const bool is_new = at == read;
        s->rc = is_new ? neighbours_find(s->search, hit, false, &around[read++], why) : SHOAL_OK;
        if (is_overview && is_new) {
            out[(*len)++] = (struct section_match){ hit, &around[at], WHOLE_DOCUMENT, 1,
                                                    !q->in_doubt };
        }
        for (size_t k = 0; !is_overview && s->rc == SHOAL_OK && k < *len; k++) {
            s->subject = k < q->subjects_len ? q->subjects[k] : SLICE_LIT("");
            s->best = out[k];
            s->rc = keywords_of(s->subject, arena, &s->keywords);
            match_hit(s, hit, &around[at], is_new);
            out[k] = s->best;
        }
    }
    return s->rc;
}

/* Sections that overlap become one, and so do two releases, with those between them. */
static enum shoal_err put_sections(const struct subject_search *s, const struct section_match *list,
                                   size_t len, struct section_quote *q, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (const struct section_match *c = list; rc == SHOAL_OK && c < list + len; c++) {
        struct neighbours n = *c->around;
        const bool is_elsewhere = c->anchor == WHOLE_DOCUMENT && n.has_earlier;
        rc = is_elsewhere ? neighbours_find(s->search, c->hit, true, &n, why) : SHOAL_OK;
        struct part_range r = extent_of(&n.parts, c->anchor);
        for (; !is_elsewhere && c + 1 < list + len && c[1].around == c->around; c++) {
            const struct part_range next = extent_of(&n.parts, c[1].anchor);
            if (s->question->kind != QUESTION_CHANGES &&
                (next.first >= r.end || r.first >= next.end)) {
                break;
            }
            r.first = next.first < r.first ? next.first : r.first;
            r.end = next.end > r.end ? next.end : r.end;
        }
        put_section(q, &n, r);
    }
    return rc;
}

/* Keywords lack the "not", so the section would be the opposite of what is asked. */
static bool is_negated(struct slice question)
{
    struct question_terms terms;
    return terms_read(question, &terms) && terms_with(&terms, ROLE_NOT) != 0;
}

enum shoal_err section_find(const struct answer_search *s, const struct passages *found,
                            struct answer_draft *d, bool *is_final, struct errbuf *why)
{
    _Static_assert(QUESTION_SUBJECTS_MAX <= PASSAGES_DEFAULT, "each subject has a section");
    struct question question;
    struct subject_search search = { .search = s, .question = &question };
    struct section_match list[PASSAGES_DEFAULT] = { 0 };
    size_t len = 0;
    bool is_found = true;
    bool is_named = true;
    *is_final = false;
    question_read(s->text, &question);
    const bool is_clear = question_wants_several(&question) || question.kind == QUESTION_CHANGES;
    if (question.kind == QUESTION_LIST && question.aspect.len > 0) { /* "berths are in Norvik" */
        const struct slice subject = question.subjects[0];
        question.subjects[0] = subject.data < question.aspect.data
                                   ? lines_between(subject, question.aspect)
                                   : lines_between(question.aspect, subject);
    }
    enum shoal_err rc = (is_clear || question.subjects_len > 0) && !is_negated(s->text)
                            ? match_subjects(&search, found, list, &len, why)
                            : SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        is_found = is_found && list[i].around != NULL;
        is_named &= list[i].is_named;
    }
    if (rc != SHOAL_OK || len == 0 || !is_found) {
        return rc;
    }
    const bool is_overview = question.subjects_len == 0 && len > 1;
    struct section_quote q = { .draft = d,
                               .bytes_max = is_overview ? OPENING_BYTES_MAX
                                                        : QUOTED_BYTES_MAX / len };
    buf_init(&q.text, s->ctx->arena->max);
    rc = put_sections(&search, list, len, &q, why);
    const enum shoal_err ended = end_quote(&q, s->ctx->arena);
    d->note = is_overview ? SLICE_LIT("(These are the beginnings of the nearest documents.)")
                          : d->note;
    if (question.kind == QUESTION_LIST && !is_named) {
        d->note = SLICE_LIT(
            "(This is quoted as it stands. It may have other items, or lack some.)");
    }
    d->is_unverifiable = question.kind == QUESTION_SUMMARY || question.kind == QUESTION_CHANGES;
    /* No model has read it, so it is never verified. A sentence may compare things by itself. */
    const bool is_sure = is_named && (is_clear || question.aspect.len == 0);
    d->confidence = is_sure ? calibration_unverified_max() : calibration.fitted.answer_min;
    d->is_named_section = is_sure && d->text.len > 0;
    *is_final = is_sure && (is_clear || list[0].anchor == WHOLE_DOCUMENT) && d->text.len > 0 &&
                question.kind != QUESTION_COMPARISON;
    return rc == SHOAL_OK ? ended : rc;
}

/* --- completing the reader's quote ------------------------------------------------------------ */

enum quote_need { NEEDS_NOTHING, NEEDS_BLOCK, NEEDS_SECTION };

static enum quote_need need_of(struct slice question, const struct passage *p, struct slice quote)
{
    const struct part_range r = parts_in(&p->parts, quote);
    struct question wanted;
    struct slice asking;
    const enum answer_kind kind = answer_kind_of(question, &asking);
    enum quote_need need = line_ends_with_any(quote, ":") ? NEEDS_BLOCK : NEEDS_NOTHING;
    bool has_only_labels = true;
    bool is_introduced = false;
    question_read(question, &wanted);
    for (const struct part *part = &p->parts.list[r.first]; part < &p->parts.list[r.end]; part++) {
        const size_t item = part->item;
        if (kind == ANSWER_KIND_STEPS && item != PART_NONE &&
            (p->parts.list[item].number > 0 || part->depth > 1)) {
            return NEEDS_SECTION;
        }
        if (is_introduced || (part->depth > 0 && question_wants_several(&wanted))) {
            need = NEEDS_BLOCK;
        }
        is_introduced |= part->introduces;
        has_only_labels &= part->is_line;
    }
    if (answer_kind_is_open(kind) && has_only_labels) { /* A caption explains nothing. */
        return NEEDS_SECTION;
    }
    return answer_kind_is_seen(kind) ? NEEDS_NOTHING : need;
}

/* Returns what lies between the headings around the parts, with the heading above. */
static struct part_range between_headings(const struct parts *p, struct part_range r)
{
    while (r.first > 0 && p->list[r.first].level == 0) {
        r.first--;
    }
    while (r.end < p->len && p->list[r.end].level == 0) {
        r.end++;
    }
    return r;
}

enum shoal_err section_complete(const struct answer_search *s, struct answer_draft *d,
                                struct errbuf *why)
{
    if (!answer_draft_answers(d) || d->step != ANSWER_STEP_READ || d->is_conflict) {
        return SHOAL_OK;
    }
    const struct passage *hit = &d->passages->list[d->sentences[0].citation];
    const enum quote_need need = need_of(s->text, hit, d->sentences[0].quote);
    if (need == NEEDS_NOTHING) {
        return SHOAL_OK;
    }
    struct neighbours n;
    TRY(neighbours_find(s, hit, false, &n, why));
    const struct part_range quoted = neighbours_locate(&n, hit, d->sentences[0].quote);
    if (quoted.first >= quoted.end) {
        return SHOAL_OK;
    }
    struct section_quote q = { .draft = d, .bytes_max = QUOTED_BYTES_MAX };
    struct part_range r = between_headings(&n.parts, quoted);
    if (need == NEEDS_BLOCK || bytes_of(&n.parts, r) > q.bytes_max) {
        r = block_around(&n.parts, quoted.end - 1);
        const bool has_introduction = d->sentences[0].quote.data <
                                      hit->text.data + hit->context.len;
        q.is_cut = !has_introduction &&
                   parts_bytes(&n.parts, r.first, quoted.end - 1) > q.bytes_max;
        r.first = q.is_cut || quoted.first < r.first ? quoted.first : r.first;
    }
    if (r.first == quoted.first && r.end == quoted.end && !q.is_cut) {
        return SHOAL_OK;
    }
    d->sentences_len = d->cited_len = 0;
    buf_init(&q.text, s->ctx->arena->max);
    put_section(&q, &n, r);
    return end_quote(&q, s->ctx->arena);
}
