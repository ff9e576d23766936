#include "server/rag/answer/summary.h"

#include "base/scan.h"
#include "server/models/embedder_fingerprint.h"
#include "server/rag/answer/quote.h"
#include "server/rag/calibration.h"
#include "text/lines.h"
#include "text/utf8.h"

#include <assert.h>
#include <math.h>

/* Shorter ones say little, longer ones are no main points. */
#define SENTENCE_BYTES_MIN 25
#define SENTENCE_BYTES_MAX 400
/* One point for so many sentences, beyond the least number of points. */
#define SENTENCES_EACH 8
#define CHOSEN_MIN 4

/* A sentence that begins so speaks of the one before it. */
static const char *const leaning[] = {
    "it",    "that",   "they", "he",   "she",     "however", "but",   "and",
    "so",    "also",   "then", "both", "these",   "such",    "thus",  "er",
    "dabei", "jedoch", "aber", "und",  "dadurch", "dazu",    "daher", "elle",
    "ils",   "elles",  "mais", "donc", "et",      "pero",    "y",     "adem\xC3\xA1s",
};

static bool leans(struct slice sentence)
{
    size_t len = 0;
    while (len < sentence.len && strchr(" ,'", sentence.data[len]) == NULL) {
        len++;
    }
    return WORD_IS_AMONG(slice_make(sentence.data, len), leaning);
}

/* --- listing -------------------------------------------------------------------------------- */

/* What is listed, and how many are enough: with fewer the next kind is tried. */
enum sentence_source {
    FIRST_SENTENCES, /* of paragraphs: they say what follows, and lean on nothing before them */
    SENTENCES,
    ROWS_TOO
};
static const size_t enough[] = { [FIRST_SENTENCES] = CHOSEN_MIN, [SENTENCES] = 2, [ROWS_TOO] = 0 };

/* Not with a number or a sign, as output of programs does. */
static bool begins_as_prose(struct slice text)
{
    const struct utf8_step step = utf8_step(text.data, text.len);
    const bool is_letter = step.code >= 0x80 || (step.code >= 'A' && step.code <= 'Z');
    return step.kind == UTF8_CHAR && is_letter && !text_lines_begins_lower(text);
}

/* All sentences of all texts that stand alone. */
struct sentence_list {
    struct summary_sentence *list;
    size_t len;
    size_t most_before;
    size_t lead_block; /* of the first of them */
    size_t lead_len;   /* So many are listed only for standing in that block. */
};

/* The paragraph that a document's first sentence stands in tells what all of it is about. */
static bool is_lead(const struct parts *p, size_t i, size_t text, const struct sentence_list *l)
{
    return text == 0 && l->len > 0 && l->lead_block == p->list[i].block;
}

static bool stands_alone(const struct parts *p, size_t i, struct slice text,
                         enum sentence_source wanted)
{
    const struct part *part = &p->list[i];
    if (part->is_heading || part->announces || text.len > SENTENCE_BYTES_MAX) {
        return false;
    }
    const bool is_first = i == 0 || p->list[i - 1].block != part->block;
    const bool is_introduced = part->above != PART_NONE && p->list[part->above].introduces;
    return wanted == ROWS_TOO ||
           (text.len >= SENTENCE_BYTES_MIN && !parts_asks(text) && begins_as_prose(text) &&
            !leans(text) && !part->is_field &&
            (wanted == SENTENCES || (is_first && !is_introduced)) && quote_form(p, text).is_prose);
}

static void list_text(const struct passage *texts, size_t t, enum sentence_source wanted,
                      struct sentence_list *l)
{
    const struct parts parts = texts[t].parts;
    const struct summary_sentence *last = l->len == 0 ? NULL : &l->list[l->len - 1];
    const bool goes_on = last != NULL && slice_equal(texts[last->text].section, texts[t].section);
    size_t before = goes_on ? last->before + 1 : 0;
    for (size_t i = 0; i < parts.len; i++) {
        const struct slice text = line_from(parts_text(&parts, i),
                                            parts.list[i].number > 0 ? parts.list[i].marker : 0);
        const bool is_opening = wanted == FIRST_SENTENCES && is_lead(&parts, i, t, l);
        if (text.len > 0 && !parts.list[i].is_repeated &&
            stands_alone(&parts, i, text, is_opening ? SENTENCES : wanted)) {
            l->lead_len += is_opening;
            l->lead_block = l->len == 0 ? parts.list[i].block : l->lead_block;
            l->most_before = before > l->most_before ? before : l->most_before;
            l->list[l->len++] =
                (struct summary_sentence){ .text = t, .sentence = text, .before = before++ };
        }
    }
}

/* Copies the sentences with fewest before them; of those with as many, some from everywhere. */
static void keep_first(const struct sentence_list *l, struct summary_sentence *out, size_t *out_len)
{
    size_t room = SUMMARY_SENTENCES_MAX;
    size_t level = 0; /* those with fewer before them have room, all of them */
    size_t there = 0; /* at the level */
    for (; level <= l->most_before; level++) {
        there = 0;
        for (size_t i = 0; i < l->len; i++) {
            there += l->list[i].before == level;
        }
        if (there > room) {
            break;
        }
        room -= there;
    }
    for (size_t i = 0, seen = 0; i < l->len; i++) {
        const bool at_level = l->list[i].before == level;
        const bool is_taken = at_level && there > 0 &&
                              seen * room / there < (seen + 1) * room / there;
        seen += at_level;
        if (l->list[i].before < level || is_taken) {
            out[(*out_len)++] = l->list[i];
        }
    }
    assert(*out_len <= SUMMARY_SENTENCES_MAX);
}

enum shoal_err summary_list(const struct passage *texts, size_t len, struct arena *arena,
                            struct summary_sentence *out, size_t *out_len)
{
    struct sentence_list l = { .list = arena_array(arena, len * PASSAGE_PARTS_MAX,
                                                   sizeof(*l.list)) };
    if (l.list == NULL) {
        return SHOAL_ENOMEM;
    }
    *out_len = 0;
    enum sentence_source w = FIRST_SENTENCES;
    do {
        l.len = l.most_before = l.lead_len = 0;
        for (size_t t = 0; t < len; t++) {
            list_text(texts, t, w, &l);
        }
    } while (l.len - l.lead_len < enough[w++]);
    keep_first(&l, out, out_len);
    return SHOAL_OK;
}

/* --- choosing ------------------------------------------------------------------------------- */

static float similarity(const float *a, const float *b, size_t dim, float baseline)
{
    float sum = 0;
    for (size_t i = 0; i < dim; i++) {
        sum += a[i] * b[i];
    }
    return fingerprint_rescale(sum, baseline);
}

/* Cosine of each sentence and the middle of all: that of a and b summed over all b, by the length
 * of the sum. */
static void measure_nearness(const float *vectors, size_t len, size_t dim, float baseline,
                             float *near)
{
    float length = 0;
    for (size_t a = 0; a < len; a++) {
        near[a] = 0;
        for (size_t b = 0; b < len; b++) {
            near[a] += similarity(vectors + a * dim, vectors + b * dim, dim, baseline);
        }
        length += near[a];
    }
    for (size_t a = 0; a < len && length > 0; a++) {
        near[a] /= sqrtf(length);
    }
}

/* What choosing sentence i brings, beside those that are chosen. */
static float worth(const struct summary_sentence *s, size_t i, float near, const float *vectors,
                   size_t dim, float baseline, const bool *is_chosen, size_t len)
{
    float like = 0;
    for (size_t k = 0; k < len; k++) {
        if (is_chosen[k]) {
            const float alike = similarity(vectors + i * dim, vectors + k * dim, dim, baseline);
            like = alike > like ? alike : like;
        }
    }
    return near + calibration.summary.first_bonus / (float)(i + 1) +
           (s[i].before == 0 ? calibration.summary.section_first_bonus : 0) -
           calibration.summary.repeat_penalty * like;
}

void summary_choose(const struct summary_sentence *sentences, size_t len, const float *vectors,
                    size_t dim, float baseline, size_t *chosen, size_t *chosen_len)
{
    float near[SUMMARY_SENTENCES_MAX];
    bool is_chosen[SUMMARY_SENTENCES_MAX] = { false };
    assert(len <= SUMMARY_SENTENCES_MAX);
    size_t wanted = CHOSEN_MIN + len / SENTENCES_EACH;
    wanted = wanted < SUMMARY_CHOSEN_MAX ? wanted : SUMMARY_CHOSEN_MAX;
    measure_nearness(vectors, len, dim, baseline, near);
    for (size_t n = 0; n < wanted && n < len; n++) {
        size_t best = len;
        float most = 0;
        for (size_t i = 0; i < len; i++) {
            const float w = is_chosen[i] ? 0
                                         : worth(sentences, i, near[i], vectors, dim, baseline,
                                                 is_chosen, len);
            if (!is_chosen[i] && (best == len || w > most)) {
                best = i;
                most = w;
            }
        }
        is_chosen[best] = true;
    }
    *chosen_len = 0;
    for (size_t i = 0; i < len; i++) {
        if (is_chosen[i]) {
            chosen[(*chosen_len)++] = i;
        }
    }
}
