#include "server/rag/answer/read.h"

#include "server/rag/answer/focus.h"
#include "server/rag/answer/locate.h"
#include "server/rag/answer/phrase.h"
#include "server/rag/answer/quote.h"
#include "server/rag/retrieve/ranking.h"
#include "text/overlap.h"
#include "text/parts.h"

#include <math.h>

#define PASSAGES_READ_MIN 2
#define PASSAGES_READ_MAX 3
#define PARTS_MAX 256
#define SENTENCES_MAX 15
#define QUESTION_BYTES_MAX 280 /* This is about the 64 tokens that the reader takes. */
#define SCORE_MAX 12.0f        /* The reader is no surer beyond this, either way. */
#define PROSE_BYTES_MAX 560    /* An answer does not grow by further sentences beyond this. */
#define OPENING_BYTES_MAX 24

/* A sentence that begins with one of these says little without the one before it. */
static const char leaning[] = "it|its|he|his|she|her|they|their|this|these|that|those|such|however|"
                              "but|then|there|er|sie|dies|diese|dieser|dieses|dort|il|elle|ils|"
                              "elles|ce|cet|cette|ces|celui-ci|celle-ci|son|sa|ses|este|esta|ella";

static const char *const written_leaning[] = { "因此", "这", "该",   "此",   "其",   "他",
                                               "她",   "它", "この", "その", "これ", "それ" };

struct read_passage {
    const struct passage *passage;
    struct slice body;  /* its place and its headings, each a paragraph, and its text */
    struct parts parts; /* of its text */
    struct slice words; /* of the body, as the reader found them; empty: it has not read it */
    float score;
    bool tells; /* A whole sentence of it is about the subject of an open question. */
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
    while (path.len > 0) {
        const char *end = memmem(path.data, path.len, " > ", 3);
        const size_t len = end == NULL ? path.len : (size_t)(end - path.data);
        const struct slice heading = slice_make(path.data, len);
        if (!slice_equal(heading, p->title)) {
            (void)buf_append_slice(&text, heading);
            (void)buf_append_str(&text, "\n\n");
        }
        path = end == NULL ? (struct slice){ NULL, 0 } : slice_make(end + 3, path.len - len - 3);
    }
    (void)buf_append_slice(&text, p->text);
    return buf_keep(&text, arena, out);
}

static size_t count_worth_reading(const struct passages *found)
{
    size_t len = found->len < PASSAGES_READ_MIN ? found->len : PASSAGES_READ_MIN;
    while (len < found->len && len < PASSAGES_READ_MAX &&
           found->list[len].logit >= found->list[0].logit - calibration.reading.third_margin) {
        len++;
    }
    return len;
}

static enum shoal_err read_one(struct passage_reading *r, const struct passage *passage,
                               struct errbuf *why)
{
    const struct candidates *all = r->all;
    struct read_passage *p = &r->passages[r->passages_len++];
    *p = (struct read_passage){ .passage = passage };
    enum shoal_err rc = put_body(passage, all->ctx->arena, &p->body);
    rc = rc == SHOAL_OK ? parts_of(passage->text, PARTS_MAX, all->ctx->arena, &p->parts) : rc;
    if (rc != SHOAL_OK || !r->has_reader) {
        return rc;
    }
    rc = model_router_read(all->models, read_question(all), p->body, candidates_wait(all),
                           &p->words, &p->score, why);
    r->has_reader = rc == SHOAL_OK;
    return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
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
    return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
}

/* Returns the offset of the reader's words in the passage's text, or SIZE_MAX if they are above. */
static size_t words_at(const struct read_passage *p)
{
    const size_t above = p->body.len - p->passage->text.len;
    const size_t end = (size_t)(p->words.data - p->body.data) + p->words.len;
    return end <= above ? SIZE_MAX : end - 1 - above;
}

/* --- sentences -------------------------------------------------------------------------------- */

/* Words that a document has struck out stand behind their paragraph, and no longer hold. */
static bool is_struck(struct slice sentence)
{
    const struct slice mark = SLICE_LIT(READ_STRUCK_MARK);
    return sentence.len > mark.len && memcmp(sentence.data, mark.data, mark.len) == 0;
}

/* Adds the first `most` sentences that overlap bytes [begin, end) of the passage's text. */
static void add_sentences(struct passage_reading *r, const struct read_passage *p, size_t begin,
                          size_t end, size_t most)
{
    for (size_t i = 0; i < p->parts.len && r->len < SENTENCES_MAX && most > 0; i++) {
        const struct part *part = &p->parts.list[i];
        const struct slice text = parts_text(&p->parts, i);
        const bool says = !part->is_heading && !parts_asks(text) && !is_struck(text);
        if (part->end <= begin || part->begin >= end || !says) {
            continue;
        }
        bool is_new = true;
        for (size_t k = 0; k < r->len; k++) {
            is_new = is_new && (r->sentences[k].of != p || r->sentences[k].part != i);
        }
        if (is_new) {
            r->sentences[r->len++] = (struct read_sentence){ .of = p, .part = i };
        }
        most = part->introduces ? 0 : most - 1; /* What it introduces is said with it. */
    }
}

static void add_part(struct passage_reading *r, const struct read_passage *p, struct slice part)
{
    if (part.len > 0) {
        const size_t at = (size_t)(part.data - p->passage->text.data);
        add_sentences(r, p, at, at + part.len, 2);
    }
}

/* The reranker's snippets are often titles and menu entries, since these match a subject best. So
 * this adds the first whole sentence that has the most words of the question. */
static enum shoal_err add_telling(struct passage_reading *r, struct read_passage *p)
{
    struct overlap_text texts[PARTS_MAX];
    float overlap[PARTS_MAX];
    for (size_t i = 0; i < p->parts.len; i++) {
        const struct slice text = parts_text(&p->parts, i);
        const bool tells = p->parts.list[i].introduces ||
                           (quote_ends_sentence(text) && !parts_asks(text));
        texts[i] = (struct overlap_text){ { slice_make(text.data, tells ? text.len : 0) } };
    }
    const enum shoal_err rc = overlap_measure(r->all->question, texts, p->parts.len,
                                              r->all->ctx->arena, overlap, NULL);
    size_t best = 0;
    for (size_t i = 1; rc == SHOAL_OK && i < p->parts.len; i++) {
        best = overlap[i] > overlap[best] ? i : best;
    }
    p->tells = rc == SHOAL_OK && p->parts.len > 0 && overlap[best] > 0;
    if (p->tells) {
        add_part(r, p, parts_text(&p->parts, best));
    }
    return rc;
}

static enum shoal_err choose_sentences(struct passage_reading *r)
{
    for (size_t i = 0; i < r->passages_len; i++) {
        const struct read_passage *p = &r->passages[i];
        struct slice likeliest = p->passage->snippets[0].text;
        if (likeliest.len == 0) {
            const enum shoal_err rc = focus_find(r->all->question, p->passage->text,
                                                 r->all->ctx->arena, &likeliest);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        if (r->has_reader && p->words.len > 0 && words_at(p) != SIZE_MAX) {
            add_sentences(r, p, words_at(p), SIZE_MAX, 1);
        }
        add_part(r, p, likeliest);
        if (i == 0) {
            add_part(r, p, p->passage->snippets[1].text);
        }
    }
    for (size_t i = 0; r->has_probe && i < r->passages_len; i++) {
        for (size_t k = 0; k < LOCATED_LIKELIEST; k++) {
            add_part(r, &r->passages[i], r->located[i].likeliest[k]);
        }
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < r->passages_len; i++) {
        rc = answer_kind_is_open(r->all->kind) ? add_telling(r, &r->passages[i]) : rc;
    }
    return rc;
}

/* Finds the snippet that was made for the sentence, and takes the sentence before it out. */
static enum shoal_err find_snippet(const struct read_sentence *s, struct arena *arena,
                                   struct snippet *out)
{
    const struct slice own = parts_text(&s->of->parts, s->part);
    struct snippet *list = NULL;
    size_t len = 0;
    size_t index = 0;
    const enum shoal_err rc = ranking_snippets(s->of->passage, arena, &list, &len);
    for (size_t i = 0; i < s->part; i++) {
        index += !s->of->parts.list[i].is_heading && !parts_asks(parts_text(&s->of->parts, i));
    }
    *out = (struct snippet){ .text = own };
    if (rc == SHOAL_OK && index < len) {
        *out = list[index];
        out->text = slice_make(own.data, (size_t)(out->text.data + out->text.len - own.data));
    }
    return rc;
}

static enum shoal_err score_sentences(struct passage_reading *r, struct errbuf *why)
{
    const struct candidates *all = r->all;
    struct arena *arena = all->ctx->arena;
    struct snippet trimmed[SENTENCES_MAX];
    struct slice texts[SENTENCES_MAX];
    float overlap[SENTENCES_MAX] = { 0 };
    float logits[SENTENCES_MAX] = { 0 };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < r->len; i++) {
        rc = find_snippet(&r->sentences[i], arena, &r->snippets[i]);
        trimmed[i] = r->snippets[i];
    }
    rc = rc == SHOAL_OK ? ranking_trim(all->question, trimmed, r->len, arena, overlap) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < r->len; i++) {
        r->is_headed[i] = trimmed[i].place.len > 0 || trimmed[i].outer.len > 0;
        rc = snippet_join(&trimmed[i], arena, &texts[i]);
    }
    if (rc == SHOAL_OK && r->has_reranker) {
        const struct ranking_texts request = { all->question, all->found->is_english, texts, r->len,
                                               0 };
        rc = ranking_score(all->models, all->ctx, &request, logits, NULL, why);
        r->has_reranker = rc == SHOAL_OK;
        rc = candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
    }
    for (size_t i = 0; i < r->len; i++) {
        r->sentences[i].overlap = overlap[i];
        r->sentences[i].logit = r->has_reranker ? logits[i] : 0;
    }
    return rc;
}

/* --- what a sentence needs -------------------------------------------------------------------- */

bool read_leans_back(struct slice sentence)
{
    struct phrase_words words;
    for (size_t i = 0; i < sizeof(written_leaning) / sizeof(written_leaning[0]); i++) {
        const size_t len = strlen(written_leaning[i]);
        if (sentence.len > len && memcmp(sentence.data, written_leaning[i], len) == 0) {
            return true;
        }
    }
    sentence.len = sentence.len < OPENING_BYTES_MAX ? sentence.len : OPENING_BYTES_MAX;
    return phrase__split(sentence, &words) && words.len > 0 && phrase__has(leaning, &words.list[0]);
}

/* Whether part i + 1 goes on with the paragraph of part i. */
static bool goes_on(const struct parts *p, size_t i)
{
    return i + 1 < p->len && p->list[i].block == p->list[i + 1].block && !p->list[i].is_separate &&
           !p->list[i + 1].is_separate;
}

/* Whether the reranker finds part i about as likely as the sentence. */
static bool is_as_likely(const struct passage_reading *r, const struct read_sentence *s, size_t i)
{
    for (size_t k = 0; k < r->len && r->has_reranker; k++) {
        if (r->sentences[k].of == s->of && r->sentences[k].part == i) {
            return r->sentences[k].logit >= s->logit - calibration.reading.sentence_margin;
        }
    }
    return false;
}

/* Steps are often told as "First do this:", a command, "Then do that:" and another command. Returns
 * the part that introduces the last of those that follow part `last`. */
static size_t last_step(const struct parts *p, size_t first, size_t last)
{
    while (p->list[last].introduces && last + 1 < p->len) {
        const size_t next = parts_block_end(p, last + 1);
        if (next + 1 >= p->len || !p->list[next].introduces || p->list[next].is_heading ||
            parts_bytes(p, first, parts_block_end(p, next + 1) - 1) > FOCUS_BYTES_MAX) {
            break;
        }
        last = next;
    }
    return last;
}

static enum shoal_err widen(const struct passage_reading *r, const struct read_sentence *s,
                            bool is_pointed, struct slice *out)
{
    const struct parts *p = &s->of->parts;
    const bool is_open = answer_kind_is_open(r->all->kind);
    const size_t above = p->list[s->part].above;
    size_t first = s->part;
    size_t last = s->part;
    const bool is_step = p->list[first].is_separate || !quote_ends_sentence(parts_text(p, first));
    if (is_open && is_step && above != PART_NONE && p->list[above].introduces &&
        parts_bytes(p, above, last) <= FOCUS_BYTES_MAX) {
        first = last = above; /* A step or a command is quoted with its introduction. */
    }
    if (first > 0 && goes_on(p, first - 1)) {
        const size_t bytes = parts_bytes(p, first - 1, last);
        const bool is_needed = read_leans_back(parts_text(p, first)) && bytes <= FOCUS_BYTES_MAX;
        first -= is_needed ||
                 (!is_pointed && is_as_likely(r, s, first - 1) && bytes <= PROSE_BYTES_MAX);
    }
    while (last + 1 < p->len && !p->list[last].introduces && !p->list[last + 1].is_line &&
           parts_bytes(p, first, last + 1) <= PROSE_BYTES_MAX) {
        const bool is_short = is_open && (float)parts_bytes(p, first, last) <
                                             calibration.reading.open_bytes_min;
        if (!is_short && (is_pointed || !goes_on(p, last) || !is_as_likely(r, s, last + 1))) {
            break;
        }
        last++;
    }
    if (r->all->kind == ANSWER_KIND_STEPS) {
        last = last_step(p, first, last);
    }
    return focus_around(p->text, p->list[first].begin, p->list[last].end, r->all->ctx->arena, out);
}

/* The heading that has the reader's words, if they stand above the sentence. */
static struct slice heading_with_words(const struct read_passage *p, const struct snippet *s)
{
    const struct slice above[] = { s->heading, s->outer, p->passage->title, s->place };
    const size_t at = p->words.len == 0 ? 0 : words_at(p);
    bool is_above = at == SIZE_MAX;
    for (size_t i = 0; i < p->parts.len && p->words.len > 0; i++) {
        const struct part *part = &p->parts.list[i];
        is_above = is_above || (part->is_line && part->begin <= at && at < part->end);
    }
    for (size_t i = 0; is_above && i < sizeof(above) / sizeof(above[0]); i++) {
        if (above[i].len > 0 && memmem(above[i].data, above[i].len, p->words.data, p->words.len)) {
            const bool is_path = !slice_equal(above[i], p->passage->title) &&
                                 above[i].data == s->place.data;
            return is_path ? p->passage->document : above[i];
        }
    }
    return (struct slice){ NULL, 0 };
}

/* Sets what stands above the quote. The nearest heading with a date or a number is said, if the
 * text lacks the one that is wanted. */
static enum shoal_err add_headings(const struct candidates *all, const struct snippet *s,
                                   struct candidate_quote *q)
{
    const struct slice texts[] = { q->text, s->heading, s->outer };
    const bool is_wanted = all->kind == ANSWER_KIND_DATE || all->kind == ANSWER_KIND_NUMBER;
    bool has = !is_wanted || q->heading.len > 0;
    for (size_t i = 0; !has && i < sizeof(texts) / sizeof(texts[0]); i++) {
        const enum shoal_err rc = answer_kind_is_in(all->kind, &all->asked, texts[i],
                                                    all->ctx->arena, &has);
        if (rc != SHOAL_OK) {
            return rc;
        }
        q->heading = has && i > 0 ? texts[i] : q->heading;
    }
    const struct snippet above = { .outer = s->outer, .heading = s->heading, .lead = s->lead };
    return snippet_join(&above, all->ctx->arena, &q->above);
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
    float best_logit = passage->logit;
    float best_overlap = 0;
    for (size_t i = 0; i < r->len; i++) {
        best_other = &r->sentences[i] == s ? best_other : fmaxf(best_other, r->sentences[i].logit);
    }
    for (size_t i = 0; i < found->len; i++) {
        best_logit = fmaxf(best_logit, found->list[i].logit);
        best_overlap = fmaxf(best_overlap, found->list[i].overlap);
    }
    if (r->has_reranker && !isnan(passage->logit)) {
        f[FEATURE_SENTENCE_LOGIT] = s->logit / FEATURE_LOGIT_UNIT;
        f[FEATURE_SENTENCE_LEAD] = fminf(1, fmaxf(0, s->logit - best_other) / FEATURE_LOGIT_UNIT);
        f[FEATURE_PASSAGE_LOGIT] = passage->logit / FEATURE_LOGIT_UNIT;
        f[FEATURE_PASSAGE_GAP] = (best_logit - passage->logit) / FEATURE_LOGIT_UNIT;
    }
    f[FEATURE_SENTENCE_OVERLAP] = s->overlap;
    f[FEATURE_PASSAGE_OVERLAP] = passage->overlap;
    f[FEATURE_OVERLAP_GAP] = best_overlap - passage->overlap;
}

/* Sets bit i of *out if the text has word i of the question, and that word tells something. */
static enum shoal_err find_asked(const struct candidates *all, struct slice text, uint64_t *out)
{
    struct words words;
    const enum shoal_err rc = words_of(text, all->ctx->arena, &words);
    for (size_t i = 0; i < all->asked.len && i < 64; i++) {
        const struct word *w = &all->asked.list[i];
        *out |= (uint64_t)(w->content && words_has(&words, w->stem)) << i;
    }
    return rc;
}

/* Sections that are alike, such as one for each system, mislead the reader. A sentence is passed
 * over if the question names the heading of a better one beside it, and not its own. */
static enum shoal_err is_of_other_section(const struct passage_reading *r, size_t i, bool *out)
{
    const struct snippet *own = &r->snippets[i];
    const struct slice texts[] = { own->place, own->outer, own->heading, own->lead, own->text };
    uint64_t has = 0;
    uint64_t named = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t k = 0; rc == SHOAL_OK && k < sizeof(texts) / sizeof(texts[0]); k++) {
        rc = find_asked(r->all, texts[k], &has);
    }
    for (size_t k = 0; rc == SHOAL_OK && k < r->len; k++) {
        if (r->sentences[k].of == r->sentences[i].of &&
            r->sentences[k].logit > r->sentences[i].logit) {
            rc = find_asked(r->all, r->snippets[k].heading, &named);
        }
    }
    *out = (named & ~has) != 0;
    return rc;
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

/* A title, a link or an entry of a menu names a subject and tells nothing of it. It is known by
 * having no word but the question's. Where an explanation is wanted, any line without a number is
 * one, unless it may be the value under a heading. */
static enum shoal_err is_label(const struct candidates *all, const struct read_sentence *s,
                               const struct candidate_quote *q, bool is_pointed, bool *out)
{
    struct words said;
    *out = false;
    if (all->kind == ANSWER_KIND_YES_NO || all->kind == ANSWER_KIND_STEPS || q->heading.len > 0 ||
        quote_ends_sentence(q->text)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = words_of(q->text, all->ctx->arena, &said);
    bool echoes = false;
    bool adds = false;
    bool has_number = false;
    for (size_t i = 0; rc == SHOAL_OK && i < said.len; i++) {
        const struct word *w = &said.list[i];
        const bool is_asked = words_has(&all->asked, w->stem);
        echoes = echoes || (is_asked && w->content);
        adds = adds || (!is_asked && (w->content || w->number));
        has_number = has_number || w->number;
    }
    const bool is_bare_line = s->of->parts.list[s->part].is_line && !has_number && !is_pointed &&
                              q->text.len == parts_text(&s->of->parts, s->part).len;
    *out = (echoes && !adds) ||
           (all->kind == ANSWER_KIND_EXPLANATION && is_bare_line && (echoes || s->of->tells));
    return rc;
}

static enum shoal_err propose(const struct passage_reading *r, size_t i, struct errbuf *why)
{
    const struct read_sentence *s = &r->sentences[i];
    const struct read_passage *p = s->of;
    const struct part *part = &p->parts.list[s->part];
    struct answer_candidate c = { .step = ANSWER_STEP_READ,
                                  .regression = regression_of(r),
                                  .quotes = { { .passage = p->passage } },
                                  .quotes_len = 1 };
    struct candidate_quote *q = &c.quotes[0];
    const size_t at = r->has_reader && p->words.len > 0 ? words_at(p) : SIZE_MAX;
    const bool is_pointed = at >= part->begin && at < part->end && p->score > 0;
    enum shoal_err rc = widen(r, s, is_pointed, &q->text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t begin = (size_t)(q->text.data - p->passage->text.data);
    const bool is_in_text = at >= begin && at - begin < q->text.len;
    const struct slice heading = r->has_reader && !is_in_text
                                     ? heading_with_words(p, &r->snippets[i])
                                     : q->heading;
    q->heading = p->score > 0 ? heading : q->heading;
    rc = add_headings(r->all, &r->snippets[i], q);
    set_features(r, s, c.features);
    if (r->has_probe) {
        locate_describe(r->located, r->passages_len, (size_t)(p - r->passages), q->text,
                        c.features);
    }
    c.features[FEATURE_IS_HEADED] = (float)(q->heading.len > 0 || r->is_headed[i]);
    if (r->has_reader) {
        const bool is_in_heading = heading.len > 0 && heading.data == q->heading.data;
        c.words = is_in_text || is_in_heading ? p->words : c.words;
        c.score = p->score;
        c.features[FEATURE_READER_SCORE] = read_score_feature(p->score);
        c.features[FEATURE_HAS_WORDS] = (float)(c.words.len > 0);
        c.features[FEATURE_WORDS_SCORE] = c.words.len > 0 ? read_score_feature(p->score) : 0;
    }
    bool only_names = false;
    rc = rc == SHOAL_OK ? is_label(r->all, s, q, is_pointed, &only_names) : rc;
    if (rc != SHOAL_OK || only_names || is_proposed(r->all, q)) {
        return rc;
    }
    rc = candidate_check_words(r->all, &c, why);
    return rc == SHOAL_OK ? candidates_add(r->all, c) : rc;
}

enum shoal_err read_passages(struct candidates *all, struct errbuf *why)
{
    const struct passages *found = all->found;
    struct passage_reading r = { .all = all,
                                 .has_reader = found->is_english && all->kind != ANSWER_KIND_YES_NO,
                                 .has_reranker = found->is_scored };
    enum shoal_err rc = SHOAL_OK;
    const size_t len = count_worth_reading(found);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = read_one(&r, &found->list[i], why);
    }
    rc = rc == SHOAL_OK && r.has_reranker && !found->is_english ? locate(&r, why) : rc;
    rc = rc == SHOAL_OK ? choose_sentences(&r) : rc;
    rc = rc == SHOAL_OK && r.len > 0 ? score_sentences(&r, why) : rc;
    bool is_done[SENTENCES_MAX] = { false };
    for (size_t round = 0; rc == SHOAL_OK && round < r.len; round++) {
        size_t best = SIZE_MAX;
        for (size_t i = 0; i < r.len; i++) {
            if (!is_done[i] &&
                (best == SIZE_MAX || r.sentences[i].logit > r.sentences[best].logit)) {
                best = i;
            }
        }
        is_done[best] = true;
        bool is_other = false;
        rc = is_of_other_section(&r, best, &is_other);
        rc = rc == SHOAL_OK && !is_other ? propose(&r, best, why) : rc;
    }
    return rc;
}
