#include "rag/retrieve/code_match.h"

#include "base/identifier.h"
#include "base/scan.h"

#include <ctype.h>
#include <math.h>

#define TEXT_BYTES_MAX (64U << 10) /* Only a client's own point is longer. */
#define SCRATCH_BYTES_MAX (128U << 20)
#define STOP_WORD_WEIGHT 0.05F /* It tells shouldRetry from retry. */

enum shoal_err code_match_words(struct slice text, struct arena *arena, struct words *out)
{
    struct buf parts;
    buf_init(&parts, 2 * text.len + 1);
    for (struct slice part; identifier_next(&text, &part);) {
        (void)buf_append_slice(&parts, part);
        (void)buf_append_char(&parts, ' ');
    }
    const enum shoal_err rc = buf_keep(&parts, arena, &text);
    return rc == SHOAL_OK ? words_of(text, arena, out) : rc;
}

static bool is_name_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c >= 0x80;
}

/* Returns the last identifier, without the type or the class before it. */
static struct slice last_name(struct slice text)
{
    text = line_trim(text);
    size_t begin = text.len;
    while (begin > 0 && is_name_byte(text.data[begin - 1])) {
        begin--;
    }
    return line_from(text, begin);
}

/* Returns the name that a line of code gives a value, or nothing. */
static struct slice assigned_name(struct slice line)
{
    const bool is_macro = line_begins(line, "#define ");
    line = line_from(line, is_macro ? strlen("#define ") : 0);
    size_t end = 0;
    while (end < line.len && strchr(is_macro ? " \t(" : "=:[(.\"/#", line.data[end]) == NULL) {
        end++;
    }
    const char *sign = memchr(line.data + end, '=', line.len - end);
    const bool assigns = sign != NULL && strchr("=:[", line.data[end]) != NULL;
    return last_name(slice_make(line.data, is_macro || assigns ? end : 0));
}

/* Raises *share if the query spells the name. */
static enum shoal_err match_name(const struct words *asked, struct slice name, struct arena *arena,
                                 float *share)
{
    struct words parts = { .len = 0 };
    const enum shoal_err rc = name.len == 0 ? SHOAL_OK : code_match_words(name, arena, &parts);
    for (size_t i = 0; i < parts.len; i++) {
        if (!words_has(asked, parts.list[i].stem)) {
            return rc;
        }
    }
    float named = 0;
    float others = 0;
    for (size_t i = 0; i < asked->len; i++) {
        if (words_has(&parts, asked->list[i].stem)) {
            named += asked->list[i].content ? 1 : STOP_WORD_WEIGHT;
        } else {
            others += asked->list[i].content ? 1 : STOP_WORD_WEIGHT;
        }
    }
    *share = named == 0 ? *share : fmaxf(*share, named / (named + others));
    return rc;
}

/* The reader has marked functions and types. Constants and globals are assigned between them. */
static enum shoal_err match_names(const struct words *asked, const struct document *d, size_t at,
                                  struct arena *arena, float *share)
{
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t i = 0; rc == SHOAL_OK && i <= d->blocks_len; i++) {
        const struct block *b = i < d->blocks_len ? &d->blocks[i] : NULL;
        if (b != NULL && b->kind != BLOCK_DEFINITION) {
            continue;
        }
        while (rc == SHOAL_OK && at < (b != NULL ? b->begin : d->text.len)) {
            const struct slice line = slice_make(d->text.data + at, line_end(d->text, at) - at);
            rc = match_name(asked, assigned_name(line), arena, share);
            at += line.len + 1;
        }
        if (rc == SHOAL_OK && b != NULL) {
            rc = b->is_cut_before ? SHOAL_OK : match_name(asked, last_name(b->name), arena, share);
            at = b->end > at ? b->end : at;
        }
    }
    return rc;
}

static bool has_only_code(const struct document *d)
{
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind != BLOCK_CODE && b->kind != BLOCK_DEFINITION && !b->is_repeated) {
            return false;
        }
    }
    return d->blocks_len > 0;
}

/* A source file has its name for a title. A manual with a listing has a title of its own. */
enum shoal_err code_match_find(const struct words *asked, const struct passage *p,
                               struct code_match *out)
{
    *out = (struct code_match){ .is_code = false };
    if (passage_own_title(p->title, p->document).len > 0 || p->text.len > TEXT_BYTES_MAX) {
        return SHOAL_OK;
    }
    struct arena scratch;
    struct document d;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    enum shoal_err rc = passage_blocks(p, &scratch, &d);
    out->is_code = rc == SHOAL_OK && has_only_code(&d);
    rc = out->is_code ? match_names(asked, &d, p->context.len, &scratch, &out->share) : rc;
    arena_release(&scratch);
    return rc;
}
