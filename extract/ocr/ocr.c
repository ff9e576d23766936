#include "extract/ocr/ocr.h"

#include "base/scan.h"
#include "extract/extract.h"
#include "extract/ocr/cleanup.h"
#include "extract/ocr/engine.h"
#include "extract/ocr/language.h"
#include "extract/ocr/retry.h"
#include "extract/ocr/ruling.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

/* Tesseract's confidence is about 95 for clean print, and below 50 for text that is upside down or
 * in another script. */
#define CONFIDENCE_GOOD 80.0f
#define CONFIDENCE_POOR 65.0f
#define CONFIDENCE_NONSENSE 45.0f
#define SCRIPT_CONFIDENCE_MIN 6.0f /* Handwriting and faded print get any script, with less. */
#define CONFIDENCE_NUMBER 75.0f    /* No dictionary mends a number. */
#define CONFIDENCE_SIGN 90.0f
#define WORD_LETTERS_MIN 3 /* on average, in a line */
#define NOISE_PER_LETTER_MAX 3
#define LANGUAGES_TRIED_MAX 3 /* of one script */
#define DROPPED_BYTES_MIN 40  /* that get a warning; a logo or a signature gives fewer */
#define LIKELY_CAUSES ": they may be blurred, handwritten or in another language"
#define LACKS_BYTES 64
#define WARNING_BYTES 256

static struct {
    struct ocr_setup setup;
    bool is_loaded;
    struct errbuf obstacle; /* of loading */
    bool was_needed;
    char lacks[LACKS_BYTES]; /* as in reader.h */
} ocr;

/* --- the process ------------------------------------------------------------------------------ */

static bool is_off(void)
{
    return ocr.setup.setting == NULL || strcmp(ocr.setup.setting, EXTRACT_OCR_OFF) == 0;
}

static const char *given_languages(void)
{
    return strcmp(ocr.setup.setting, EXTRACT_OCR_AUTO) == 0 ? NULL : ocr.setup.setting;
}

void ocr_setup(const struct ocr_setup *setup)
{
    ocr.setup = *setup;
}

enum shoal_err ocr_load(struct errbuf *why)
{
    if (is_off()) {
        return SHOAL_OK;
    }
    ocr.is_loaded = true;
    const enum shoal_err rc = engine__load(given_languages(), &ocr.obstacle);
    return rc == SHOAL_EINVAL ? err_pass(why, &ocr.obstacle) : SHOAL_OK;
}

void ocr_unload(void)
{
    engine__unload();
    memset(&ocr, 0, sizeof(ocr));
}

void ocr_print_languages(struct buf *out)
{
    for (size_t i = 0; engine__language(i) != NULL; i++) {
        buf_printf(out, "%s%s", i == 0 ? "" : "+", engine__language(i));
    }
}

void ocr_print_reader(char out[READER_BYTES_MAX])
{
    reader_print(ocr.was_needed ? ocr.setup.setting : NULL, ocr.lacks, out);
}

static void note_lack(const char *language)
{
    const size_t len = strlen(ocr.lacks);
    if (strstr(ocr.lacks, language) == NULL && len + 1 + strlen(language) < LACKS_BYTES) {
        (void)snprintf(ocr.lacks + len, LACKS_BYTES - len, "%s%s", len == 0 ? "" : "+", language);
    }
}

const char *ocr_obstacle(void)
{
    if (!is_off() && !ocr.is_loaded && ocr.setup.on_need != NULL) {
        ocr.setup.on_need(ocr.setup.arg);
    }
    ocr.was_needed = true;
    if (ocr.is_loaded && ocr.obstacle.code == SHOAL_OK) {
        return NULL;
    }
    note_lack(READER_LACKS_ANY);
    return ocr.is_loaded ? ocr.obstacle.text : "OCR is turned off";
}

/* --- the best reading of a page --------------------------------------------------------------- */

struct page_search {
    struct clean_picture picture;
    struct arena *arena;
    struct errbuf *why;
    struct ocr_page best;
    const char *language;               /* of the best */
    const struct ocr_language *missing; /* would be better, and is not installed; may be NULL */
};

/* Reads the cleaned picture after a further turn. Keeps the result if its confidence is above the
 * best one's, less `head_start`. */
static enum shoal_err try_reading(struct page_search *s, const char *language, unsigned turn,
                                  float head_start)
{
    struct ocr_page page;
    if (s->language != NULL && strcmp(language, s->language) == 0 && turn == s->best.turn) {
        return SHOAL_OK;
    }
    PIX *turned = tess.pixRotateOrth(s->picture.gray, (int)turn);
    if (turned == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = engine__read(language, PSM_AUTO, turned, s->picture.dpi, s->arena,
                                           &page, s->why);
    tess.pixDestroy(&turned);
    if (rc == SHOAL_OK &&
        (s->language == NULL || page.confidence + head_start > s->best.confidence)) {
        s->best = page;
        s->best.turn = turn;
        s->language = language;
    }
    return rc;
}

static enum shoal_err try_script(struct page_search *s, const struct ocr_orientation *found)
{
    const struct ocr_language *first = language__of_script(found->script, NULL);
    enum shoal_err rc = SHOAL_OK;
    unsigned tried = 0;
    for (const struct ocr_language *l = first;
         l != NULL && rc == SHOAL_OK && tried < LANGUAGES_TRIED_MAX &&
         s->best.confidence < CONFIDENCE_GOOD;
         l = language__of_script(found->script, l)) {
        if (engine__has(l->code)) {
            rc = try_reading(s, l->code, found->turn, 0);
            /* Words tell the languages of an alphabet apart, for much less than another reading. */
            tried += l->words[0] != '\0' ? LANGUAGES_TRIED_MAX : 1;
        }
    }
    s->missing = tried == 0 && found->confidence >= SCRIPT_CONFIDENCE_MIN ? first : NULL;
    return rc;
}

/* The page may be turned, or in another script. */
static enum shoal_err try_others(struct page_search *s)
{
    struct ocr_orientation found;
    const char *language = s->language;
    const unsigned flipped = (s->best.turn + 2) % 4;
    enum shoal_err rc = SHOAL_OK;
    if (engine__orient(s->picture.gray, s->picture.dpi, &found)) {
        rc = given_languages() == NULL ? try_script(s, &found)
                                       : try_reading(s, language, found.turn, 0);
        if (s->missing == NULL && found.turn == flipped) {
            return rc;
        }
    }
    if (rc == SHOAL_OK && s->best.confidence < CONFIDENCE_POOR) {
        rc = try_reading(s, language, flipped, 0);
    }
    if (rc == SHOAL_OK && s->best.confidence < CONFIDENCE_POOR && s->picture.turn == 1) {
        rc = try_reading(s, language, 3, 0); /* as it came: a column of digits looks like a line */
    }
    s->missing = s->best.confidence < CONFIDENCE_POOR ? s->missing : NULL;
    return rc;
}

/* A neighbouring language reads a page with nearly the same confidence, and wrong accents. */
static enum shoal_err try_language_of_words(struct page_search *s)
{
    const struct ocr_language *l = language__of_words(&s->best);
    if (l == NULL) {
        return SHOAL_OK;
    }
    s->missing = engine__has(l->code) ? NULL : l;
    return s->missing == NULL ? try_reading(s, l->code, s->best.turn, 1) : SHOAL_OK;
}

static const char *first_language(const struct ocr_document *d)
{
    if (d->language != NULL || given_languages() != NULL) {
        return d->language != NULL ? d->language : given_languages();
    }
    return engine__has("eng") ? "eng" : engine__language(0);
}

static enum shoal_err search(struct page_search *s, const struct ocr_document *d)
{
    enum shoal_err rc = try_reading(s, first_language(d), d->is_upside_down ? 2 : 0, 0);
    if (rc == SHOAL_OK && s->best.confidence < CONFIDENCE_GOOD) {
        rc = try_others(s);
    }
    if (rc == SHOAL_OK && given_languages() == NULL && s->missing == NULL) {
        rc = try_language_of_words(s);
    }
    if (rc != SHOAL_OK || s->best.confidence < CONFIDENCE_POOR) {
        return rc;
    }
    PIX *upright = tess.pixRotateOrth(s->picture.gray, (int)s->best.turn);
    rc = upright == NULL
             ? SHOAL_ENOMEM
             : retry__run(s->language, upright, s->picture.dpi, s->arena, &s->best, s->why);
    tess.pixDestroy(&upright);
    return rc;
}

/* --- the result ------------------------------------------------------------------------------- */

/* What a reading has lost or doubts. */
struct page_losses {
    size_t bytes; /* of the lines that were dropped */
    size_t amounts;
};

static size_t count_letters(struct slice text)
{
    size_t letters = 0;
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        letters += isalnum(c) || (c >= 0xC3 && c != 0xE2); /* E2 begins signs and arrows. */
    }
    return letters;
}

static bool is_amount(struct slice text)
{
    size_t digits = 0;
    for (size_t i = 0; i < text.len; i++) {
        digits += isdigit((unsigned char)text.data[i]) != 0;
    }
    return digits > 1 && 2 * digits >= text.len;
}

/* Tesseract also reads letters into photos, icons, stamps and handwriting. A line is kept if it is
 * read well enough on average. The shorter it is, and the worse its page, the more that takes. */
static struct page_losses drop_nonsense(struct ocr_page *page)
{
    struct page_losses losses = { 0 };
    const bool is_poor = page->confidence < CONFIDENCE_POOR;
    size_t kept = 0;
    size_t kept_letters = 0;
    for (size_t begin = 0, end = 0; begin < page->len; begin = end) {
        size_t bytes = 0;
        size_t letters = 0;
        float confidence = 0;
        bool has_amount = false;
        for (; end < page->len && page->words[end].line == page->words[begin].line; end++) {
            const struct ocr_word *w = &page->words[end];
            confidence += w->confidence * (float)w->text.len;
            bytes += w->text.len;
            letters += count_letters(w->text);
            has_amount |= is_amount(w->text);
            losses.amounts += is_amount(w->text) && w->confidence < CONFIDENCE_NUMBER;
        }
        const bool is_scrap = letters < WORD_LETTERS_MIN * (end - begin);
        const float needed = has_amount            ? CONFIDENCE_NONSENSE
                             : letters == 0        ? CONFIDENCE_SIGN
                             : is_scrap || is_poor ? CONFIDENCE_POOR
                                                   : CONFIDENCE_NONSENSE;
        if (confidence < needed * (float)bytes) {
            losses.bytes += bytes;
            losses.amounts += has_amount;
            continue;
        }
        memmove(page->words + kept, page->words + begin, (end - begin) * sizeof(*page->words));
        kept += end - begin;
        kept_letters += is_scrap ? 0 : letters;
    }
    /* What little is left among noise is noise too. */
    page->len = is_poor && NOISE_PER_LETTER_MAX * kept_letters < losses.bytes ? 0 : kept;
    return losses;
}

/* A till gives the decimal point the width of a digit, and Tesseract reads "39. 80". */
static enum shoal_err join_decimals(struct ocr_page *page, struct arena *arena)
{
    size_t kept = 0;
    for (size_t i = 0; i < page->len; i++) {
        struct ocr_word w = page->words[i];
        const struct ocr_word *next = &page->words[i + 1];
        if (i + 1 < page->len && next->line == w.line && next->x0 - w.x1 < w.size &&
            (i + 2 == page->len || next[1].line != w.line || next[1].x0 - next->x1 > w.size) &&
            w.text.len > 1 && line_has_only(w.text, "0123456789,.") &&
            line_ends_with_any(w.text, ".") && next->text.len == 2 &&
            line_has_only(next->text, "0123456789")) {
            char *text = arena_alloc(arena, w.text.len + 2);
            if (text == NULL) {
                return SHOAL_ENOMEM;
            }
            memcpy(mempcpy(text, w.text.data, w.text.len), next->text.data, 2);
            w.text = slice_make(text, w.text.len + 2);
            w.x1 = next->x1;
            i++;
        }
        page->words[kept++] = w;
    }
    page->len = kept;
    return SHOAL_OK;
}

/* Among the lines of a table, a bar is the rest of a short one. */
static void drop_bars(struct ocr_page *page)
{
    size_t kept = 0;
    for (size_t i = 0; i < page->len; i++) {
        if (page->rules_len == 0 || !slice_is(page->words[i].text, "|")) {
            page->words[kept++] = page->words[i];
        }
    }
    page->len = kept;
}

/* Brings the places from the cleaned picture to the original one, turned upright. */
static void place(const struct clean_picture *p, struct ocr_page *page)
{
    const float by = 1 / p->scale;
    for (struct ocr_word *w = page->words; w < page->words + page->len; w++) {
        w->x0 *= by;
        w->x1 *= by;
        w->top *= by;
        w->bottom *= by;
        w->y *= by;
        w->size *= by;
    }
    for (size_t i = 0; i < page->rules_len; i++) {
        const struct ocr_rule r = ruling__turn(page->rules[i], p->gray, page->turn);
        page->rules[i] = (struct ocr_rule){ r.x0 * by, r.y0 * by, r.x1 * by, r.y1 * by };
    }
    page->turn = (p->turn + page->turn) % 4;
}

static enum shoal_err warn(struct page_search *s, struct page_losses losses)
{
    char text[WARNING_BYTES];
    char package[OCR_PACKAGE_BYTES];
    const bool is_poor = s->best.confidence < CONFIDENCE_POOR;
    if (s->missing == NULL) {
        if (is_poor && losses.bytes + s->best.len > 0) {
            s->best.warning = "OCR reads its words poorly" LIKELY_CAUSES;
        } else if (losses.bytes >= DROPPED_BYTES_MIN) {
            s->best.warning = "OCR cannot read some of its lines" LIKELY_CAUSES;
        } else if (losses.amounts > 0) {
            s->best.warning = "OCR may have misread or left out some of its numbers: compare them "
                              "with the original";
        }
        return SHOAL_OK;
    }
    note_lack(s->missing->code);
    engine__package(slice_from_str(s->missing->code), package, sizeof(package));
    (void)snprintf(
        text, sizeof(text), "it seems to be in %s, %s: install the package %s", s->missing->name,
        is_poor ? "which OCR cannot read yet" : "of which OCR gets some letters wrong", package);
    s->best.len = is_poor ? 0 : s->best.len;
    s->best.warning = arena_strndup(s->arena, text, strlen(text));
    return s->best.warning == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err ocr_read(struct ocr_document *document, PIX *gray, struct arena *arena,
                        struct ocr_page *out, struct errbuf *why)
{
    assert(ocr.is_loaded && ocr.obstacle.code == SHOAL_OK);
    struct page_search s = { .arena = arena, .why = why };
    *out = (struct ocr_page){ .len = 0 };
    if (ocr.setup.on_page != NULL) {
        ocr.setup.on_page(ocr.setup.arg, ++document->pages_read, document->pages);
    }
    enum shoal_err rc = cleanup__run(gray, &s.picture);
    if (rc != SHOAL_OK || s.picture.gray == NULL) {
        return rc;
    }
    struct ocr_rule *rules = NULL;
    size_t rules_len = 0;
    rc = ruling__take(&s.picture, arena, &rules, &rules_len);
    rc = rc == SHOAL_OK ? search(&s, document) : rc;
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (s.best.confidence >= CONFIDENCE_POOR) {
        document->language = s.language;
        document->is_upside_down = s.best.turn == 2;
    }
    rc = warn(&s, drop_nonsense(&s.best));
    rc = rc == SHOAL_OK ? join_decimals(&s.best, arena) : rc;
    *out = s.best;
    out->rules = rules;
    out->rules_len = rules_len;
    drop_bars(out);
    place(&s.picture, out);
done:
    tess.pixDestroy(&s.picture.gray);
    return rc;
}
