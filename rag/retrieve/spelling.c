#include "rag/retrieve/spelling.h"

#include "base/buf.h"
#include "models/routing/document_embedder.h"
#include "models/routing/model_router.h"
#include "rag/parts.h"
#include "rag/retrieve/english.h"
#include "text/words.h"

#include <ctype.h>

#define LETTERS_MIN 4
#define FOREIGN_LETTERS_MIN 7 /* The embedder splits even the short words of other languages. */
#define LETTERS_MAX 18        /* The variants of a longer word are more than a query may have. */
#define LETTERS_FOR_A_CHANGE 6
#define ENDING_LETTERS 2
#define LETTERS_FOR_TWO_SLIPS 8
#define WORDS_MAX 64
#define UNKNOWN_WORDS_MAX 6 /* Each costs a search. */
#define VARIANTS_BYTES_MAX (1u << 17)
#define PASSAGES_READ 32

struct suspect {
    const struct word *word; /* of the question */
    char letters[LETTERS_MAX];
    size_t len;
    struct slice nearest; /* as a passage has it; empty: none is near */
    size_t slips;         /* 0: the word is right */
};

struct suspects {
    struct suspect list[WORDS_MAX];
    size_t len;
    bool is_english;
};

/* This is the distance of Damerau and Levenshtein, in which a swap of neighbours counts once. */
static size_t distance(struct slice a, struct slice b, size_t change_cost)
{
    size_t d[LETTERS_MAX + 1][LETTERS_MAX + 1];
    for (size_t i = 0; i <= a.len; i++) {
        for (size_t j = 0; j <= b.len; j++) {
            if (i == 0 || j == 0) {
                d[i][j] = i + j;
                continue;
            }
            size_t best = d[i - 1][j - 1] + (a.data[i - 1] == b.data[j - 1] ? 0 : change_cost);
            best = d[i - 1][j] + 1 < best ? d[i - 1][j] + 1 : best;
            best = d[i][j - 1] + 1 < best ? d[i][j - 1] + 1 : best;
            const bool is_swap = i > 1 && j > 1 && a.data[i - 1] == b.data[j - 2] &&
                                 a.data[i - 2] == b.data[j - 1];
            d[i][j] = is_swap && d[i - 2][j - 2] + 1 < best ? d[i - 2][j - 2] + 1 : best;
        }
    }
    return d[a.len][b.len];
}

size_t spelling_slips(struct slice typed, struct slice meant, bool is_name)
{
    const size_t most = typed.len >= LETTERS_FOR_TWO_SLIPS && !is_name ? 2 : 1;
    if (typed.len == 0 || meant.len == 0 || typed.len > LETTERS_MAX || meant.len > LETTERS_MAX ||
        typed.data[0] != meant.data[0]) {
        return SIZE_MAX; /* People rarely miss the first letter. */
    }
    const size_t shorter = typed.len < meant.len ? typed.len : meant.len;
    const bool is_doubled = typed.len > 1 && typed.data[typed.len - 1] == typed.data[typed.len - 2];
    if (typed.len > meant.len && memcmp(typed.data, meant.data, shorter) == 0 && !is_doubled) {
        return SIZE_MAX; /* An ending makes another word: "havent" is not "haven". */
    }
    /* A changed letter makes another word more often than other slips do: "wifi" is not "wiki". */
    const bool may_change = most == 1 && !is_name && typed.len >= LETTERS_FOR_A_CHANGE;
    const size_t slips = distance(typed, meant, may_change ? 1 : 2);
    /* Beside a swap it hardly does. With a lost letter, "requirement" would give "retirement". */
    if (most == 2 && slips == 3 && typed.len == meant.len && distance(typed, meant, 1) == 2) {
        return 2;
    }
    return slips <= most ? slips : SIZE_MAX;
}

/* Returns the length of the word, or 0 unless it has ASCII letters alone. */
static size_t lower_letters(struct slice text, const struct word *w, char out[LETTERS_MAX])
{
    const size_t len = w->end - w->begin;
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)text.data[w->begin + i];
        if (i == LETTERS_MAX || c >= 0x80 || !isalpha(c)) {
            return 0;
        }
        out[i] = (char)tolower(c);
    }
    return len;
}

static void compare_with(struct suspects *s, struct slice text, const struct words *words)
{
    for (size_t i = 0; i < words->len; i++) {
        const struct word *w = &words->list[i];
        char letters[LETTERS_MAX];
        const struct slice meant = slice_make(letters, lower_letters(text, w, letters));
        for (size_t k = 0; k < s->len; k++) {
            struct suspect *one = &s->list[k];
            if (one->slips == 0) {
                continue;
            }
            const struct slice typed = slice_make(one->letters, one->len);
            /* It is the same word with another ending. The stems are those of English. */
            const size_t root = typed.len - ENDING_LETTERS;
            const bool is_same = w->stem == one->word->stem ||
                                 (!s->is_english && meant.len >= root &&
                                  meant.len <= typed.len + ENDING_LETTERS &&
                                  memcmp(typed.data, meant.data, root) == 0);
            /* Outside English a changed letter mostly makes another word, as it does in a name. */
            const size_t slips =
                is_same ? 0 : spelling_slips(typed, meant, one->word->name || !s->is_english);
            if (slips < one->slips) {
                one->slips = slips;
                one->nearest = slice_make(text.data + w->begin, w->end - w->begin);
            }
        }
    }
}

static enum shoal_err compare(struct suspects *s, const struct passages *found, struct arena *arena)
{
    for (size_t i = 0; i < found->len; i++) {
        const struct passage *p = &found->list[i];
        const struct slice texts[] = { p->place, p->section, p->text };
        for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++) {
            struct words words;
            TRY(words_of(texts[k], arena, &words));
            compare_with(s, texts[k], &words);
        }
    }
    return SHOAL_OK;
}

static void list_long_words(struct slice question, const struct words *words, struct suspects *out)
{
    out->is_english = english_is(question);
    out->len = 0;
    const size_t letters_min = out->is_english ? LETTERS_MIN : FOREIGN_LETTERS_MIN;
    for (size_t i = 0; i < words->len && out->len < WORDS_MAX; i++) {
        struct suspect *s = &out->list[out->len];
        *s = (struct suspect){ .word = &words->list[i], .slips = SIZE_MAX };
        s->len = lower_letters(question, s->word, s->letters);
        out->len += s->word->content && s->len >= letters_min;
    }
}

/* Keeps the words that neither a passage has nor the embedder knows, as one token. If that cannot
 * tell, no word is suspect. It is not asked, and so not downloaded, if the passages have them all.
 */
static enum shoal_err keep_unknown(struct model_router *models, const struct collection *c,
                                   const struct query_context *ctx, struct suspects *s,
                                   struct errbuf *why)
{
    struct slice texts[WORDS_MAX + 1];
    uint32_t tokens[WORDS_MAX + 1];
    uint32_t tokens_max = 0;
    size_t len = 0;
    for (size_t i = 0; i < s->len; i++) {
        s->list[len] = s->list[i];
        texts[len] = slice_make(s->list[len].letters, s->list[len].len);
        len += s->list[len].slips != 0;
    }
    s->len = 0;
    if (len == 0) {
        return SHOAL_OK;
    }
    texts[len] = SLICE_LIT("a"); /* Its count is that of a word of one token. */
    const struct worker_texts asked = { .model = document_embedder_for_words(models, c->embedder),
                                        .list = texts,
                                        .len = len + 1,
                                        .wait = { ctx->deadline_ns, ctx->flow } };
    struct errbuf trouble = { 0 };
    const enum shoal_err rc = model_router_count(models, &asked, tokens, &tokens_max, &trouble);
    if (query_lacks_model(ctx, rc, &trouble)) {
        return err_repeat(why, rc, &trouble);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < len && s->len < UNKNOWN_WORDS_MAX; i++) {
        if (tokens[i] > tokens[len]) {
            s->list[s->len++] = s->list[i];
        }
    }
    return SHOAL_OK;
}

static void put_variant(struct buf *out, struct slice word, size_t at, size_t dropped,
                        struct slice added)
{
    (void)buf_append(out, word.data, at);
    (void)buf_append_slice(out, added);
    (void)buf_append(out, word.data + at + dropped, word.len - at - dropped);
    (void)buf_append_char(out, ' ');
}

/* Appends the word, and all that differ from it by one slip behind the first letter. */
static void put_variants(struct slice word, struct buf *out)
{
    static const char alphabet[] = "abcdefghijklmnopqrstuvwxyz";
    const struct slice none = { NULL, 0 };
    put_variant(out, word, 0, 0, none);
    for (size_t at = 1; at <= word.len; at++) {
        for (size_t i = 0; i + 1 < sizeof(alphabet); i++) {
            put_variant(out, word, at, 0, slice_make(&alphabet[i], 1));
            if (at < word.len) {
                put_variant(out, word, at, 1, slice_make(&alphabet[i], 1));
            }
        }
        if (at < word.len) {
            put_variant(out, word, at, 1, none);
        }
        if (at + 1 < word.len) {
            const char swapped[] = { word.data[at + 1], word.data[at] };
            put_variant(out, word, at, 2, slice_make(swapped, 2));
        }
    }
}

/* Looks in the whole collection for each suspect that the passages so far lack. */
static enum shoal_err search_variants(struct gateway *g, const struct collection *c,
                                      const struct query_context *ctx, struct passages_query q,
                                      struct suspects *s, struct errbuf *why)
{
    struct passages *more = arena_array(ctx->arena, 1, sizeof(*more));
    enum shoal_err rc = more == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    q.limit = PASSAGES_READ;
    q.rerank = PASSAGES_RERANK_NOT;
    for (size_t i = 0; rc == SHOAL_OK && i < s->len; i++) {
        if (s->list[i].slips == 0) {
            continue;
        }
        struct buf variants;
        buf_init(&variants, VARIANTS_BYTES_MAX);
        put_variants(slice_make(s->list[i].letters, s->list[i].len), &variants);
        rc = buf_keep(&variants, ctx->arena, &q.words);
        rc = rc == SHOAL_OK ? passages_find(g, c, ctx, &q, more, why) : rc;
        rc = rc == SHOAL_OK ? compare(s, more, ctx->arena) : rc;
    }
    return rc;
}

enum shoal_err spelling_mend(struct gateway *g, const struct collection *c,
                             const struct query_context *ctx, const struct passages_query *q,
                             struct slice part, const struct passages *found, struct slice *out,
                             struct errbuf *why)
{
    struct words words;
    struct suspects s;
    *out = q->text;
    TRY(words_of(q->text, ctx->arena, &words));
    if (found->len == 0 || collection_lacks_model(c)) { /* An embedder knows the right words. */
        return SHOAL_OK;
    }
    for (size_t i = 0; i < words.len; i++) {
        const char *word = q->text.data + words.list[i].begin;
        words.list[i].content &= word >= part.data && word < part.data + part.len;
    }
    list_long_words(q->text, &words, &s);
    TRY(compare(&s, found, ctx->arena));
    TRY(keep_unknown(model_router_for(gateway_model_router(g), ctx, c), c, ctx, &s, why));
    if (s.len == 0) {
        return SHOAL_OK;
    }
    TRY(search_variants(g, c, ctx, *q, &s, why));
    struct buf mended;
    size_t at = 0;
    buf_init(&mended, q->text.len + s.len * LETTERS_MAX);
    for (size_t i = 0; i < s.len; i++) {
        if (s.list[i].slips > 0 && s.list[i].nearest.len > 0) {
            (void)buf_append(&mended, q->text.data + at, s.list[i].word->begin - at);
            (void)buf_append_slice(&mended, s.list[i].nearest);
            at = s.list[i].word->end;
        }
    }
    (void)buf_append(&mended, q->text.data + at, q->text.len - at);
    return buf_keep(&mended, ctx->arena, out);
}
