#include "rag/retrieve/keyword_match.h"

#include "base/identifier.h"
#include "base/scope.h"
#include "query/word_matches.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/word_index.h"
#include "shard/field/text_rules.h"
#include "shard/field/word_code.h"

#include <math.h>
#include <string.h>

/* Each passage of a section repeats its headings, so they count less than its text. */
#define SECTION_WEIGHT 0.5F
/* Another form of a word counts so much, times the share of the word that their stem keeps. A query
 * is stemmed in many languages, and some of those leave little of an English word. */
#define OTHER_FORM_SHARE 0.8F

static_assert(PASSAGES_CANDIDATES_MAX <= SHARD_WORDS_IDS_MAX, "one request lists all candidates");

/* These are the rules of WORD_INDEX_DEFINITION. An index that cuts otherwise lacks their tokens. */
static const struct text_rules index_rules = { .tokenizer = TEXT_MULTILINGUAL,
                                               .folds = true,
                                               .has_variants = true };

/* What each of word_index_fields has of the keywords. */
struct field_matches {
    struct word_matches of[WORD_INDEX_FIELDS];
    size_t points;
};

static bool is_name(struct slice field)
{
    return slice_is(field, "title") || slice_is(field, WORD_INDEX_PATH);
}

/* --- scores ----------------------------------------------------------------------------------- */

/* Searches among the points, for a cluster in which a node of 0.6.0 sends no postings. */
static enum shoal_err search_scores(const struct keyword_match *m,
                                    const struct word_matches_query *q, struct query_text text,
                                    struct word_matches *out, struct errbuf *why)
{
    struct query_plan plan = { .root = { QUERY_TEXT, .text = text, .limit = (uint32_t)m->len } };
    struct query_answer found;
    *out = (struct word_matches){ .scores = arena_array(m->ctx->arena, m->len, sizeof(float)) };
    TRY_ALLOC(out->scores);
    TRY(filter_has_id(q->ids, m->len, m->ctx->arena, &plan.root.filter));
    const enum shoal_err rc = query_run(m->collection, m->ctx, &plan, &found, why);
    if (rc == SHOAL_EINVAL) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    for (const struct query_hit *hit = found.hits; hit < found.hits + found.len; hit++) {
        for (size_t i = 0; i < m->len; i++) {
            out->scores[i] = point_id_compare(&q->ids[i], &hit->id) == 0 ? hit->score
                                                                         : out->scores[i];
        }
    }
    return SHOAL_OK;
}

static enum shoal_err match_fields(const struct keyword_match *m, struct field_matches *out,
                                   struct errbuf *why)
{
    struct point_id ids[PASSAGES_CANDIDATES_MAX];
    struct query_text texts[WORD_INDEX_FIELDS];
    const struct word_matches_query q = { texts, WORD_INDEX_FIELDS, ids, m->len };
    struct slice names;
    TRY(keywords_in_names(m->keywords, m->list, m->len, m->ctx->arena, &names));
    for (size_t i = 0; i < m->len; i++) {
        ids[i] = m->list[i].id;
    }
    for (size_t i = 0; i < WORD_INDEX_FIELDS; i++) {
        const struct slice field = word_index_fields[i];
        texts[i] = word_index_query(field, is_name(field) ? names : m->keywords, 1).text;
        if (is_name(field)) {
            texts[i].k = 0; /* Only the rarity of a word counts, and not the name's length. */
        }
    }
    const enum shoal_err rc = word_matches_find(m->collection, m->ctx, &q, out->of, why);
    if (rc != SHOAL_EUNSUPPORTED) {
        return rc;
    }
    err_clear(why);
    for (size_t i = 0; i < WORD_INDEX_FIELDS; i++) {
        TRY(search_scores(m, &q, texts[i], &out->of[i], why));
    }
    return SHOAL_OK;
}

static void add_scores(const struct keyword_match *m, const struct field_matches *fields)
{
    for (size_t f = 0; f < WORD_INDEX_FIELDS; f++) {
        const struct slice field = word_index_fields[f];
        const enum passages_signal signal = is_name(field) ? SIGNAL_NAME : SIGNAL_WORDS;
        const float weight = slice_is(field, "section") ? SECTION_WEIGHT : 1;
        for (size_t i = 0; fields->of[f].scores != NULL && i < m->len; i++) {
            m->list[i].signals[signal] += weight * fields->of[f].scores[i];
        }
    }
}

/* --- overlap ---------------------------------------------------------------------------------- */

/* One word of the question, while its tokens are looked up. */
struct word_lookup {
    const struct field_matches *fields;
    float *found;    /* for each candidate */
    bool has_parts;  /* It is an identifier, and the stems of its parts are not forms of it. */
    size_t bytes;    /* of the word */
    size_t typed;    /* tokens that are no stems */
    bool is_indexed; /* Some passage has such a token. */
};

static bool look_up_token(void *arg, struct slice token)
{
    struct word_lookup *l = arg;
    const uint64_t code = word_code(token);
    const bool is_stem = token.data[0] == ' ';
    const float kept = fminf(1, (float)(token.len - 1) / (float)l->bytes);
    const float share = is_stem ? OTHER_FORM_SHARE * kept : 1;
    if (is_stem && l->has_parts) {
        return true;
    }
    l->typed += !is_stem;
    for (const struct word_matches *m = l->fields->of; m < l->fields->of + WORD_INDEX_FIELDS; m++) {
        const size_t word = word_matches_place(m, code);
        if (word == m->len) {
            continue;
        }
        const bool *has = &m->has[word * l->fields->points];
        l->is_indexed = l->is_indexed || !is_stem;
        for (size_t i = 0; i < l->fields->points; i++) {
            l->found[i] = has[i] && share > l->found[i] ? share : l->found[i];
        }
    }
    return true;
}

static enum shoal_err look_up_word(void *fields, struct slice word, float *found, bool *is_known)
{
    struct word_lookup l = { fields, found, .has_parts = identifier_has_parts(word),
                             .bytes = word.len };
    TRY(text_ranking_tokens(&index_rules, word, look_up_token, &l));
    if (l.typed > 1) { /* A passage with a part of it does not have the word. */
        memset(found, 0, l.fields->points * sizeof(*found));
    }
    *is_known = l.typed == 1 && l.is_indexed;
    return SHOAL_OK;
}

static enum shoal_err measure_overlap(const struct keyword_match *m, struct field_matches *fields)
{
    struct arena *arena = m->ctx->arena;
    struct overlap_text *texts = arena_array(arena, m->len, sizeof(*texts));
    const struct overlap_index index = { look_up_word, fields };
    float overlap[PASSAGES_CANDIDATES_MAX];
    float topic[PASSAGES_CANDIDATES_MAX] = { 0 };
    bool has_indexes = true;
    TRY_ALLOC(texts);
    for (size_t i = 0; i < m->len; i++) {
        const struct passage *p = &m->list[i];
        texts[i] = (struct overlap_text){ .parts = { p->place, p->section, p->text } };
    }
    for (size_t f = 0; f < WORD_INDEX_FIELDS; f++) {
        has_indexes = has_indexes && fields->of[f].has != NULL;
    }
    TRY(overlap_measure_indexed(m->keywords, has_indexes ? &index : NULL, texts, m->len, arena,
                                overlap));
    if (m->topic.len > 0) {
        TRY(keywords_overlap(m->topic, texts, m->len, arena, topic));
    }
    for (size_t i = 0; i < m->len; i++) {
        m->list[i].overlap = overlap[i];
        m->list[i].topic = topic[i];
    }
    return SHOAL_OK;
}

enum shoal_err keyword_match_measure(const struct keyword_match *m, struct errbuf *why)
{
    struct field_matches fields = { .points = m->len };
    TRY(match_fields(m, &fields, why));
    add_scores(m, &fields);
    return measure_overlap(m, &fields);
}
