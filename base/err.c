#include "base/err.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Here they are the functions (err.h). */
#undef err_set
#undef err_prefix

/* The numbers have no gaps, so each is the index of its entry. */
#define ERR_ENTRY(name, value, word, text) [value] = { word, text },
static const struct {
    const char *word;
    const char *text;
} entries[] = { SHOAL_ERR_LIST(ERR_ENTRY) };
#undef ERR_ENTRY

#define ENTRIES_LEN (sizeof(entries) / sizeof(entries[0]))

void err_clear(struct errbuf *why)
{
    if (why != NULL) {
        *why = (struct errbuf){ .code = SHOAL_OK };
    }
}

/* A text that was cut ends in "...". `wanted` is what vsnprintf returned. */
static void mark_cut(char *text, int wanted)
{
    if (wanted >= ERRBUF_TEXT_MAX) {
        memcpy(text + ERRBUF_TEXT_MAX - 4, "...", 4);
    }
}

SHOAL_PRINTF(4, 0)
static enum shoal_err set(struct errbuf *why, enum err_about about, enum shoal_err code,
                          const char *fmt, va_list args)
{
    if (why == NULL) {
        return code;
    }
    char text[ERRBUF_TEXT_MAX]; /* the arguments may point into why->text */
    int wanted = vsnprintf(text, sizeof(text), fmt, args);
    mark_cut(text, wanted);
    why->code = code;
    why->about = about;
    why->at_len = 0;
    why->detail = (struct err_detail){ .cause = 0 };
    memcpy(why->text, text, sizeof(text));
    return code;
}

enum shoal_err err_set(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)set(why, ERR_ABOUT_VALUE, code, fmt, args);
    va_end(args);
    return code;
}

enum shoal_err err_set_about(struct errbuf *why, enum err_about about, enum shoal_err code,
                             const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)set(why, about, code, fmt, args);
    va_end(args);
    return code;
}

enum shoal_err err_refuse(struct errbuf *why, const char *fmt, ...)
{
    char text[ERRBUF_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EINVAL, "Bad request: %s", text);
}

/* Puts the words and what joins them to the text before it. Returns how many bytes that is. */
SHOAL_PRINTF(4, 0)
static size_t put_before(struct errbuf *why, enum shoal_err code, const char *joint,
                         const char *fmt, va_list args)
{
    char before[ERRBUF_TEXT_MAX];
    char text[ERRBUF_TEXT_MAX];
    (void)vsnprintf(before, sizeof(before), fmt, args);
    int wanted = snprintf(text, sizeof(text), "%s%s%s", before, joint, err_why(why, code));
    mark_cut(text, wanted);
    why->code = code;
    memcpy(why->text, text, sizeof(text));
    return strlen(before) + strlen(joint);
}

enum shoal_err err_prefix(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
{
    if (why == NULL) {
        return code;
    }
    va_list args;
    va_start(args, fmt);
    (void)put_before(why, code, ": ", fmt, args);
    va_end(args);
    why->about = ERR_ABOUT_VALUE;
    why->at_len = 0;
    return code;
}

/* Whether a place may stand before the text. */
static bool has_place(const struct errbuf *why)
{
    return why != NULL && (why->about == ERR_ABOUT_VALUE || why->about == ERR_ABOUT_SENTENCE);
}

static void grow_place(struct errbuf *why, size_t len)
{
    why->at_len = why->at_len + len < ERRBUF_TEXT_MAX ? why->at_len + len : ERRBUF_TEXT_MAX - 1;
}

enum shoal_err err_at(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
{
    if (has_place(why)) {
        va_list args;
        va_start(args, fmt);
        grow_place(why, put_before(why, code, ": ", fmt, args));
        va_end(args);
    }
    return code;
}

enum shoal_err err_at_outer(struct errbuf *why, enum shoal_err code, const char *fmt, ...)
{
    if (has_place(why)) {
        assert(why->at_len > 0);
        va_list args;
        va_start(args, fmt);
        grow_place(why, put_before(why, code, "", fmt, args));
        va_end(args);
    }
    return code;
}

enum shoal_err err_pass(struct errbuf *why, const struct errbuf *from)
{
    if (why != NULL) {
        *why = *from;
    }
    return from->code;
}

static enum shoal_err from_errno(int errnum)
{
    switch (errnum) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG: return SHOAL_EFULL; /* a file size limit of the host */
    case ENOENT: return SHOAL_ENOTFOUND;
    case EEXIST: return SHOAL_EEXISTS;
    case ENOMEM: return SHOAL_ENOMEM;
    case EAGAIN: return SHOAL_EBUSY;
    default: return SHOAL_EIO;
    }
}

enum shoal_err err_errno(struct errbuf *why, int errnum, const char *fmt, ...)
{
    enum shoal_err code = from_errno(errnum);
    if (why == NULL) {
        return code;
    }
    char what[ERRBUF_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(what, sizeof(what), fmt, args);
    va_end(args);
    char reason[128];
    const char *said = strerror_r(errnum, reason, sizeof(reason));
    return err_set(why, code, "%s: %s", what, said);
}

const char *err_word(enum shoal_err code)
{
    return (size_t)code < ENTRIES_LEN ? entries[code].word : "unknown";
}

const char *err_text(enum shoal_err code)
{
    return (size_t)code < ENTRIES_LEN ? entries[code].text : "unknown";
}

enum shoal_err err_from_number(unsigned number)
{
    return number < ENTRIES_LEN ? (enum shoal_err)number : SHOAL_EPROTO;
}

enum shoal_err err_from_word(const char *word, size_t len)
{
    for (size_t i = 0; i < ENTRIES_LEN; i++) {
        if (strlen(entries[i].word) == len && memcmp(entries[i].word, word, len) == 0) {
            return (enum shoal_err)i;
        }
    }
    return SHOAL_EPROTO;
}

const char *err_why(const struct errbuf *why, enum shoal_err code)
{
    return why != NULL && why->text[0] != '\0' ? why->text : err_text(code);
}
