#include "base/err_cause.h"

#include <inttypes.h>
#include <limits.h>

#define WORD(name, word) [name] = (word),
static const char *const words[] = { ERR_CAUSE_LIST(WORD) };
#undef WORD

#define WORDS_LEN (sizeof(words) / sizeof(words[0]))

enum shoal_err err_retry_after(struct errbuf *why, uint64_t seconds, enum shoal_err code)
{
    if (why != NULL) {
        why->detail.retry_after_s = seconds < UINT_MAX ? (unsigned)seconds : UINT_MAX;
    }
    return code;
}

enum shoal_err err_set_later(struct errbuf *why, enum shoal_err code, const char *what,
                             uint64_t seconds)
{
    return err_retry_after(why, seconds,
                           err_set(why, code, "%s; repeat in %" PRIu64 " s", what, seconds));
}

const char *err_cause_word(enum err_cause cause)
{
    return words[(size_t)cause < WORDS_LEN ? cause : ERR_CAUSE_NONE];
}

enum err_cause err_cause_from_word(struct slice word)
{
    for (size_t i = 0; i < WORDS_LEN; i++) {
        if (slice_is(word, words[i])) {
            return (enum err_cause)i;
        }
    }
    return ERR_CAUSE_NONE;
}

enum shoal_err err_receive(struct errbuf *why, enum shoal_err code, struct slice text,
                           struct err_detail detail)
{
    const int len = text.len < ERRBUF_TEXT_MAX ? (int)text.len : ERRBUF_TEXT_MAX;
    (void)err_set(why, code, "%.*s", len, len == 0 ? "" : text.data);
    if (why != NULL) {
        why->detail = detail;
    }
    return code;
}

enum shoal_err err_repeat(struct errbuf *why, enum shoal_err code, const struct errbuf *from)
{
    return err_receive(why, code, slice_from_str(err_why(from, code)),
                       from != NULL ? from->detail : (struct err_detail){ .cause = 0 });
}
