#include "sync/template.h"

#include "base/scope.h"

#include <ctype.h>
#include <string.h>

static void append_escaped(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        const bool is_plain = c > 0 && c < 128 && (isalnum(c) || strchr("/-._~", c) != NULL);
        (void)(is_plain ? buf_append_char(out, (char)c) : buf_printf(out, "%%%02X", c));
    }
}

enum shoal_err template_fill(const char *template, bool is_link, template_value_fn *value,
                             void *arg, struct buf *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf raw = buf_make(out->max);
    for (const char *at = template; *at != '\0'; at++) {
        const bool is_doubled = (*at == '{' || *at == '}') && at[1] == *at;
        if (*at != '{' || is_doubled) {
            (void)buf_append_char(out, *at);
            at += is_doubled;
            continue;
        }
        const char *end = strchr(at, '}');
        if (end == NULL) {
            return err_set(why, SHOAL_EINVAL, "a brace of the template `%s` is not closed",
                           template);
        }
        buf_reset(&raw);
        TRY(value(arg, slice_make(at + 1, (size_t)(end - at - 1)),
                  is_link && at > template ? &raw : out, why));
        append_escaped(out, buf_slice(&raw));
        at = end;
    }
    return out->failed;
}
