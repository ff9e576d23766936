#include "rag/answer/read.h"

#include "base/scan.h"
#include "rag/answer/focus.h"
#include "rag/answer/locate.h"
#include "rag/answer/quote_heading.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/ranking.h"
#include "text/heading_path.h"

#include <math.h>

#define PASSAGES_READ_MIN 2
#define PASSAGES_READ_MAX 3
/* At most so many sentences are scored of the best passage, and of each other one. */
#define SENTENCES_OF_FIRST 24
#define SENTENCES_OF_OTHER 10
#define SENTENCES_MAX (SENTENCES_OF_FIRST + (PASSAGES_READ_MAX - 1) * SENTENCES_OF_OTHER)
#define QUESTION_BYTES_MAX 280 /* This is about the 64 tokens that the reader takes. */
#define SCORE_MAX 12.0f        /* The reader is no surer beyond this, either way. */

struct read_passage {
    const struct passage *passage;
    struct slice body;  /* its place and its headings, each a paragraph, and its text */
    struct parts parts; /* of its text */
    struct slice words; /* of the body, as the reader found them; empty: it has not read it */
    size_t pointed;     /* the part in which they end; PART_NONE: none */
    float score;
};

struct read_sentence {
    const struct read_passage *of;
    size_t part;
    float logit;
    float overlap;
};

struct passage_reading {
    struct candidates *all;
    struct read_passage passages[PASSAGES_READ_MAX];
    struct located located[PASSAGES_READ_MAX];
    size_t passages_len;
    struct read_sentence sentences[SENTENCES_MAX];
    struct snippet snippets[SENTENCES_MAX]; /* of the sentences, with all that is above them */
    bool is_headed[SENTENCES_MAX]; /* What is above the sentence adds words of the question. */
    size_t len;
    bool keeps_to_heading; /* Only what stands under a passage's `asked_heading` is read. */
    bool has_reader, has_reranker, has_probe;
};

float read_score_feature(float score)
{
    return fmaxf(-SCORE_MAX, fminf(SCORE_MAX, score)) / FEATURE_LOGIT_UNIT;
}

struct slice read_question(const struct candidates *all)
{
    return all->question.len <= QUESTION_BYTES_MAX ? all->question : all->asking;
}

/* --- passages --------------------------------------------------------------------------------- */

static enum shoal_err put_body(const struct passage *p, struct arena *arena, struct slice *out)
{
    struct slice path = p->section;
    struct buf text;
    buf_init(&text, p->place.len + p->text.len + 2 * path.len + 4);
    (void)buf_append_slice(&text, p->place);
    (void)buf_append_str(&text, p->place.len > 0 ? "\n\n" : "");
    for (struct slice heading; heading_path_next(&path, &heading);) {
        if (!slice_equal(heading, p->title)) {
            (void)buf_append_slice(&text, heading);
            (void)buf_append_str(&text, "\n\n");
        }
    }
    (void)buf_append_slice(&text, p->text);
    return buf_keep(&text, arena, out);
}

static bool is_worth_reading(const struct passage_reading *r, const struct passage *p)
{
    if (r->keeps_to_heading) {
        return p->asked_heading.len > 0 && r->passages_len < PASSAGES_READ_MAX;
    }
    return r->passages_len < PASSAGES_READ_MIN ||
           (r->passages_len < PASSAGES_READ_MAX &&
            p->logit >= r->passages[0].passage->logit - calibration.reading.third_margin);
}

static enum shoal_err read_one(struct passage_reading *r, const struct passage *passage,
                               struct errbuf *why)
{
    const struct candidates *all = r->all;
    struct read_passage *p = &r->passages[r->passages_len++];
    *p = (struct read_passage){ .passage = passage, .parts = passage->parts, .pointed = PART_NONE };
    enum shoal_err rc = put_body(passage, all->ctx->arena, &p->body);
    if (rc != SHOAL_OK || !r->has_reader) {
        return rc;
    }
    rc = model_router_read(all->models, read_question(all), p->body, candidates_wait(all),
                           &p->words, &p->score, why);
    r->has_reader = rc == SHOAL_OK;
    const char *text = p->body.data + p->body.len - passage->text.len;
    for (size_t i = 0; r->has_reader && p->words.len > 0 && i < p->parts.len; i++) {
        p->pointed = text + p->parts.list[i].begin < p->words.data + p->words.len ? i : p->pointed;
    }
    return candidates_can_do_without(r->all->ctx, rc, why) ? SHOAL_OK : rc;
}

static enum shoal_err locate(struct passage_reading *r, struct errbuf *why)
{
    for (size_t i = 0; i < r->passages_len; i++) {
        const struct read_passage *p = &r->passages[i];
        r->located[i] = (struct located){ .above = slice_make(p->body.data,
                                                              p->body.len - p->passage->text.len),
                                          .parts = &p->parts };
    }
    const enum shoal_err rc = locate_answer(r->all, r->located, r->passages_len, why);
    r->has_probe = rc == SHOAL_OK;
    return candidates_can_do_without(r->all->ctx, rc, why) ? SHOAL_OK : rc;
}

/* --- sentences -------------------------------------------------------------------------------- */

bool read_is_struck(struct slice sentence)
{
    const struct slice mark = SLICE_LIT(READ_STRUCK_MARK);
    return sentence.len > mark.len && memcmp(sentence.data, mark.data, mark.len) == 0;
}

static bool has_part(struct slice piece, const struct parts *parts, size_t i)
{
    const char *at = parts_text(parts, i).data;
    return piece.len > 0 && at >= piece.data && at < piece.data + piece.len;
}

/* Whether the reader, the reranker or its probe has singled the part out. */
static bool is_marked(const struct passage_reading *r, const struct read_passage *p, size_t i)
{
    return (r->has_reader && p->pointed == i) || has_part(p->passage->snippet, &p->parts, i) ||
           (r->has_probe && r->located[p - r->passages].likeliest == i);
}

/* Makes the snippet of the sentence, without the sentence before it. */
static struct snippet find_snippet(const struct read_sentence *s)
{
    struct snippet found = ranking_snippet(s->of->passage, s->part);
    found.text = lines_between(parts_text(&s->of->parts, s->part), found.text);
    return found;
}

static bool is_under_asked_heading(const struct read_sentence *s)
{
    const struct slice asked = s->of->passage->asked_heading;
    return asked.len > 0 && slice_equal(find_snippet(s).heading, asked);
}

/* Headings and questions answer nothing. Nor does the introduction of a listing where it is
 * repeated, in each further passage of the listing. */
static bool may_answer(const struct passage_reading *r, const struct read_passage *p, size_t i)
{
    const struct part *part = &p->parts.list[i];
    const struct slice text = parts_text(&p->parts, i);
    const bool is_repeated = part->is_repeated && i + 1 < p->parts.len && part[1].is_code;
    if (part->is_heading || parts_asks(text) || read_is_struck(text) || is_repeated) {
        return false;
    }
    const struct read_sentence s = { .of = p, .part = i };
    return !r->keeps_to_heading || is_under_asked_heading(&s);
}

/* Adds the sentences of the passage, up to its limit. Marked sentences come first, and then those
 * with the greatest overlap with the question. */
static enum shoal_err add_sentences(struct passage_reading *r, struct read_passage *p)
{
    struct overlap_text texts[PASSAGE_PARTS_MAX] = { 0 };
    float worth[PASSAGE_PARTS_MAX];
    const size_t len = p->parts.len;
    const size_t most = p == r->passages ? SENTENCES_OF_FIRST : SENTENCES_OF_OTHER;
    for (size_t i = 0; i < len; i++) {
        texts[i].parts[0] = parts_text(&p->parts, i);
        texts[i].parts[1] = parts_text(&p->parts, p->parts.list[i].above);
    }
    TRY(keywords_overlap(r->all->question, texts, len, r->all->ctx->arena, worth));
    for (size_t i = 0; i < len; i++) {
        const bool says = may_answer(r, p, i);
        const bool opens = r->keeps_to_heading && (i == 0 || worth[i - 1] < 0);
        worth[i] = says ? worth[i] + (float)(is_marked(r, p, i) || opens) : -1;
    }
    for (size_t i = 0; i < len; i++) {
        size_t better = 0;
        for (size_t k = 0; k < len; k++) {
            better += worth[k] > worth[i] || (worth[k] == worth[i] && k < i);
        }
        if (worth[i] >= 0 && better < most) {
            r->sentences[r->len++] = (struct read_sentence){ .of = p, .part = i };
        }
    }
    return SHOAL_OK;
}

static enum shoal_err score_sentences(struct passage_reading *r, struct errbuf *why)
{
    const struct candidates *all = r->all;
    struct arena *arena = all->ctx->arena;
    struct snippet trimmed[SENTENCES_MAX];
    struct slice texts[SENTENCES_MAX];
    float overlap[SENTENCES_MAX] = { 0 };
    float logits[SENTENCES_MAX] = { 0 };
    for (size_t i = 0; i < r->len; i++) {
        trimmed[i] = r->snippets[i] = find_snippet(&r->sentences[i]);
    }
    enum shoal_err rc = ranking_trim(all->question, trimmed, r->len, arena, overlap);
    for (size_t i = 0; rc == SHOAL_OK && i < r->len; i++) {
        r->is_headed[i] = trimmed[i].place.len > 0 || trimmed[i].outer.len > 0;
        rc = snippet_join(&trimmed[i], arena, &texts[i]);
    }
    if (rc == SHOAL_OK && r->has_reranker) {
        const struct ranking_texts request = { all->question, all->found->is_english, texts, r->len,
                                               0 };
        rc = ranking_score(all->models, all->ctx, &request, logits, why);
        r->has_reranker = rc == SHOAL_OK;
        rc = candidates_can_do_without(r->all->ctx, rc, why) ? SHOAL_OK : rc;
    }
    for (size_t i = 0; i < r->len; i++) {
        r->sentences[i].overlap = overlap[i];
        r->sentences[i].logit = r->has_reranker ? logits[i] : 0;
    }
    return rc;
}

/* --- headings --------------------------------------------------------------------------------- */

/* The heading that has the reader's words, if they stand above the sentence. */
static struct slice heading_with_words(const struct read_passage *p, const struct snippet *s)
{
    const struct slice above[] = { s->heading, s->outer, p->passage->title, s->place };
    const bool is_above = p->pointed == PART_NONE ? p->words.len > 0
                                                  : p->parts.list[p->pointed].is_line;
    for (size_t i = 0; is_above && i < sizeof(above) / sizeof(above[0]); i++) {
        if (above[i].len > 0 && memmem(above[i].data, above[i].len, p->words.data, p->words.len)) {
            const bool is_path = !slice_equal(above[i], p->passage->title) &&
                                 above[i].data == s->place.data;
            return is_path ? p->passage->document : above[i];
        }
    }
    return (struct slice){ NULL, 0 };
}

/* The reader may take a word of the path for the answer, where the section says it more exactly. */
static enum shoal_err add_section_to_path(const struct snippet *s, struct arena *arena,
                                          struct candidate_quote *q)
{
    if (!slice_equal(q->heading, q->passage->document) || s->heading.len == 0 ||
        slice_equal(s->heading, q->passage->title)) {
        return SHOAL_OK;
    }
    struct buf both = buf_make(arena->max);
    (void)buf_printf(&both, "%.*s%s%.*s", (int)q->heading.len, q->heading.data,
                     HEADING_PATH_SEPARATOR, (int)s->heading.len, s->heading.data);
    return buf_keep(&both, arena, &q->heading);
}

/* --- candidates ------------------------------------------------------------------------------- */

static enum regression regression_of(const struct passage_reading *r)
{
    if (r->has_reranker && !r->all->found->is_english) {
        return r->has_probe ? REGRESSION_PROBE : REGRESSION_MULTILINGUAL;
    }
    return r->has_reranker ? (r->has_reader ? REGRESSION_FULL : REGRESSION_RERANKER)
                           : (r->has_reader ? REGRESSION_READER : REGRESSION_WORDS);
}

static void set_features(const struct passage_reading *r, const struct read_sentence *s, float *f)
{
    const struct passage *passage = s->of->passage;
    const struct passages *found = r->all->found;
    float best_other = -2 * FEATURE_LOGIT_UNIT;
    float own_logit = passage->logit;
    float best_topic = 0;
    /* The search has had only a few sentences of each passage scored, and of some none. */
    for (const struct read_sentence *o = r->sentences; o < r->sentences + r->len; o++) {
        best_other = o == s ? best_other : fmaxf(best_other, o->logit);
        own_logit = o->of == s->of ? fmaxf(own_logit, o->logit) : own_logit;
    }
    for (size_t i = 0; i < found->len; i++) {
        best_topic = fmaxf(best_topic, found->list[i].topic);
    }
    if (r->has_reranker && !isnan(passage->logit)) {
        f[FEATURE_SENTENCE_LOGIT] = s->logit / FEATURE_LOGIT_UNIT;
        f[FEATURE_SENTENCE_LEAD] = fminf(1, fmaxf(0, s->logit - best_other) / FEATURE_LOGIT_UNIT);
        f[FEATURE_PASSAGE_LOGIT] = own_logit / FEATURE_LOGIT_UNIT;
    }
    f[FEATURE_SENTENCE_OVERLAP] = s->overlap;
    f[FEATURE_PASSAGE_OVERLAP] = passage->overlap;
    f[FEATURE_TOPIC_GAP] = best_topic - passage->topic;
    f[FEATURE_HEADING_ASKED] = (float)is_under_asked_heading(s);
    f[FEATURE_IS_FIRST] = (float)(s->of == &r->passages[0]);
}

static void set_quote_features(const struct passage_reading *r, const struct candidate_quote *q,
                               float *f)
{
    const double temperature = (double)calibration.reading.sentence_temperature;
    double in_quote = 0;
    double in_all = 0;
    for (const struct read_sentence *s = r->sentences; s < r->sentences + r->len; s++) {
        const double odds = exp((double)s->logit / temperature);
        const bool is_own = s->of->passage == q->passage;
        in_quote += is_own && has_part(q->text, &s->of->parts, s->part) ? odds : 0;
        in_all += odds;
    }
    if (r->has_reranker && in_quote > 0) {
        f[FEATURE_QUOTE_LOGIT] = (float)(temperature * log(in_quote)) / FEATURE_LOGIT_UNIT;
        f[FEATURE_QUOTE_SHARE] = (float)(in_quote / in_all);
    }
}

/* The sentences come best first, so the first one that has grown to a text speaks for it. */
static bool is_proposed(const struct candidates *all, const struct candidate_quote *q)
{
    for (size_t i = 0; i < all->len; i++) {
        const struct candidate_quote *other = &all->list[i].quotes[0];
        if (other->passage == q->passage && slice_equal(other->text, q->text)) {
            return true;
        }
    }
    return false;
}

/* Returns all that the passage has under its `asked_heading`, from sentence `s` on. */
static struct slice rest_of_section(const struct passage_reading *r, const struct read_sentence *s)
{
    const struct parts *parts = &s->of->parts;
    size_t last = s->part;
    while (last + 1 < parts->len && may_answer(r, s->of, last + 1)) {
        last++;
    }
    return parts_span(parts, s->part, last);
}

/* The reranker's doubts between neighbours do not count where the reader is sure. */
static struct slice quote_of(const struct passage_reading *r, const struct read_sentence *s,
                             bool is_pointed)
{
    bool is_likely[PASSAGE_PARTS_MAX] = { false };
    if (r->keeps_to_heading && r->all->kind == ANSWER_KIND_STEPS) {
        return rest_of_section(r, s);
    }
    for (const struct read_sentence *o = r->sentences; o < r->sentences + r->len; o++) {
        is_likely[o->part] |= o->of == s->of &&
                              o->logit >= s->logit - calibration.reading.sentence_margin;
    }
    return focus_on(&s->of->parts, s->part, r->all->kind,
                    r->has_reranker && !is_pointed ? is_likely : NULL);
}

static enum shoal_err propose(const struct passage_reading *r, size_t i, struct errbuf *why)
{
    const struct read_sentence *s = &r->sentences[i];
    const struct read_passage *p = s->of;
    struct answer_candidate c = { .step = ANSWER_STEP_READ,
                                  .regression = regression_of(r),
                                  .quotes = { { .passage = p->passage } },
                                  .quotes_len = 1 };
    struct candidate_quote *q = &c.quotes[0];
    const bool is_pointed = r->has_reader && p->pointed == s->part && p->score > 0;
    q->text = quote_of(r, s, is_pointed);
    const bool is_in_text = p->pointed != PART_NONE && has_part(q->text, &p->parts, p->pointed);
    const struct slice heading = r->has_reader && !is_in_text
                                     ? heading_with_words(p, &r->snippets[i])
                                     : q->heading;
    bool answers = false;
    enum shoal_err rc = heading.len > 0 ? candidates_words_fit(r->all, p->words, true, &answers)
                                        : SHOAL_OK;
    q->heading = p->score > 0 && answers ? heading : q->heading;
    rc = rc == SHOAL_OK ? quote_heading_set(r->all, &r->snippets[i], q) : rc;
    const bool is_in_heading = heading.len > 0 && heading.data == q->heading.data;
    if (rc == SHOAL_OK && is_in_heading) {
        rc = add_section_to_path(&r->snippets[i], r->all->ctx->arena, q);
    }
    set_features(r, s, c.features);
    set_quote_features(r, q, c.features);
    if (r->has_probe) {
        locate_describe(r->located, r->passages_len, (size_t)(p - r->passages), q->text,
                        c.features);
    }
    c.features[FEATURE_IS_HEADED] = (float)(q->heading.len > 0 || r->is_headed[i]);
    if (r->has_reader) {
        c.words = is_in_text || is_in_heading ? p->words : c.words;
        c.score = p->score;
        c.features[FEATURE_READER_SCORE] = read_score_feature(p->score);
        c.features[FEATURE_HAS_WORDS] = (float)(c.words.len > 0);
        c.features[FEATURE_WORDS_SCORE] = c.words.len > 0 ? read_score_feature(p->score) : 0;
    }
    if (rc != SHOAL_OK || is_proposed(r->all, q)) {
        return rc;
    }
    rc = candidate_check_words(r->all, &c, why);
    return rc == SHOAL_OK ? candidates_add(r->all, c) : rc;
}

/* A section that is asked for is told from its beginning. A text without headings is not, for it
 * may be a web page that begins with its menu. */
static bool is_within_section(const struct passage_reading *r, size_t i)
{
    const struct read_passage *p = r->sentences[i].of;
    return r->keeps_to_heading && p->passage->section.len > 0 && i > 0 &&
           r->sentences[i - 1].of == p;
}

static enum shoal_err read_and_propose(struct candidates *all, bool keeps_to_heading,
                                       struct errbuf *why)
{
    const struct passages *found = all->found;
    struct passage_reading r = { .all = all,
                                 .keeps_to_heading = keeps_to_heading,
                                 .has_reader = found->is_english && all->kind != ANSWER_KIND_YES_NO,
                                 .has_reranker = found->is_scored };
    for (size_t i = 0; i < found->len && is_worth_reading(&r, &found->list[i]); i++) {
        TRY(read_one(&r, &found->list[i], why));
    }
    TRY(r.has_reranker && !found->is_english ? locate(&r, why) : SHOAL_OK);
    for (size_t i = 0; i < r.passages_len; i++) {
        TRY(add_sentences(&r, &r.passages[i]));
    }
    TRY(r.len > 0 ? score_sentences(&r, why) : SHOAL_OK);
    bool is_done[SENTENCES_MAX] = { false };
    for (size_t round = 0; round < r.len; round++) {
        size_t best = SIZE_MAX;
        for (size_t i = 0; i < r.len; i++) {
            if (!is_done[i] &&
                (best == SIZE_MAX || r.sentences[i].logit > r.sentences[best].logit)) {
                best = i;
            }
        }
        is_done[best] = true;
        if (!is_within_section(&r, best)) {
            TRY(propose(&r, best, why));
        }
    }
    return SHOAL_OK;
}

/* Only an open question keeps to the heading that it asks for. A fact is looked for in other
 * passages too, since another edition may give it otherwise. */
enum shoal_err read_passages(struct candidates *all, struct errbuf *why)
{
    const bool has_heading = answer_kind_is_open(all->kind) && all->found->len > 0 &&
                             all->found->list[0].asked_heading.len > 0;
    const enum shoal_err rc = has_heading ? read_and_propose(all, true, why) : SHOAL_OK;
    return rc == SHOAL_OK && all->len == 0 ? read_and_propose(all, false, why) : rc;
}
