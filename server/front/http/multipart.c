#include "server/front/http/multipart.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The header fields of one part. */
#define HEAD_MAX 8192u
#define PENDING_MAX (1u << 20)

static enum shoal_err bad(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_EINVAL, "the form: %s", what);
}

/* The value of a parameter: a token, or a quoted string without escapes. */
static bool parameter(struct slice text, const char *name, struct slice *out)
{
    const size_t name_len = strlen(name);
    for (size_t i = 0; i + name_len < text.len; i++) {
        const bool begins = i == 0 || text.data[i - 1] == ';' || text.data[i - 1] == ' ' ||
                            text.data[i - 1] == '\t';
        if (!begins || strncasecmp(text.data + i, name, name_len) != 0 ||
            text.data[i + name_len] != '=') {
            continue;
        }
        size_t from = i + name_len + 1;
        const bool quoted = from < text.len && text.data[from] == '"';
        from += quoted;
        size_t to = from;
        while (to < text.len &&
               (quoted ? text.data[to] != '"'
                       : text.data[to] != ';' && text.data[to] != ' ' && text.data[to] != '\r')) {
            to++;
        }
        *out = slice_make(text.data + from, to - from);
        return true;
    }
    return false;
}

enum shoal_err multipart_init(struct multipart *m, struct slice content_type, const char *field,
                              multipart_fn *take, void *arg, struct errbuf *why)
{
    static const char form[] = "multipart/form-data";
    struct slice boundary;
    *m = (struct multipart){ .field = field, .take = take, .arg = arg };
    buf_init(&m->pending, PENDING_MAX);
    if (content_type.len < sizeof(form) - 1 ||
        strncasecmp(content_type.data, form, sizeof(form) - 1) != 0 ||
        !parameter(content_type, "boundary", &boundary) || boundary.len == 0 ||
        boundary.len > MULTIPART_BOUNDARY_MAX) {
        return bad(why, "a body of multipart/form-data with a boundary is wanted");
    }
    (void)snprintf(m->delimiter, sizeof(m->delimiter), "\r\n--%.*s", (int)boundary.len,
                   boundary.data);
    m->delimiter_len = boundary.len + 4;
    /* The first delimiter may stand at the very beginning. */
    return buf_append_str(&m->pending, "\r\n");
}

void multipart_release(struct multipart *m)
{
    buf_release(&m->pending);
}

static void drop(struct multipart *m, size_t len)
{
    memmove(m->pending.data, m->pending.data + len, m->pending.len - len);
    m->pending.len -= len;
}

static const char *find(const struct multipart *m, const char *what, size_t what_len)
{
    return m->pending.len < what_len ? NULL
                                     : memmem(m->pending.data, m->pending.len, what, what_len);
}

static enum shoal_err give(struct multipart *m, size_t len, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (m->at == MULTIPART_DATA && m->wanted && len > 0) {
        rc = m->take(m->arg, slice_make(m->pending.data, len), why);
    }
    drop(m, len);
    return rc;
}

/* Up to the next delimiter, or all that cannot be its beginning. */
static enum shoal_err step_data(struct multipart *m, bool *more, struct errbuf *why)
{
    const char *at = find(m, m->delimiter, m->delimiter_len);
    if (at == NULL) {
        const size_t keep = m->delimiter_len - 1;
        *more = false;
        return m->pending.len > keep ? give(m, m->pending.len - keep, why) : SHOAL_OK;
    }
    enum shoal_err rc = give(m, (size_t)(at - m->pending.data), why);
    m->found = m->found || (m->at == MULTIPART_DATA && m->wanted);
    m->at = MULTIPART_HEAD;
    drop(m, m->delimiter_len);
    return rc;
}

static bool is_wanted(const struct multipart *m, struct slice head)
{
    static const char field[] = "content-disposition:";
    struct slice name;
    for (size_t i = 0; i + sizeof(field) < head.len; i++) {
        const bool begins = i == 0 || head.data[i - 1] == '\n';
        if (begins && strncasecmp(head.data + i, field, sizeof(field) - 1) == 0) {
            const struct slice rest = slice_make(head.data + i, head.len - i);
            return parameter(rest, "name", &name) && slice_is(name, m->field);
        }
    }
    return false;
}

/* What follows a delimiter: "--" at the end of all, else a line break and a part's fields. */
static enum shoal_err step_head(struct multipart *m, bool *more, struct errbuf *why)
{
    static const char end[] = "\r\n\r\n";
    if (m->pending.len >= 2 && memcmp(m->pending.data, "--", 2) == 0) {
        m->at = MULTIPART_END;
        return SHOAL_OK;
    }
    const char *at = find(m, end, 4);
    if (at == NULL) {
        *more = false;
        return m->pending.len > HEAD_MAX ? bad(why, "a part's header is too long") : SHOAL_OK;
    }
    if (memcmp(m->pending.data, "\r\n", 2) != 0) {
        return bad(why, "something follows a boundary on its line");
    }
    const size_t len = (size_t)(at - m->pending.data);
    m->wanted = !m->found && len > 2 && is_wanted(m, slice_make(m->pending.data + 2, len - 2));
    m->at = MULTIPART_DATA;
    drop(m, len + 4);
    return SHOAL_OK;
}

enum shoal_err multipart_feed(struct multipart *m, struct slice bytes, struct errbuf *why)
{
    assert(m->delimiter_len > 0);
    enum shoal_err rc = buf_append_slice(&m->pending, bytes);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the form: %s", err_text(rc));
    }
    bool more = true;
    while (more && rc == SHOAL_OK) {
        switch (m->at) {
        case MULTIPART_PREAMBLE:
        case MULTIPART_DATA: rc = step_data(m, &more, why); break;
        case MULTIPART_HEAD: rc = step_head(m, &more, why); break;
        case MULTIPART_END:
            buf_reset(&m->pending); /* an epilogue means nothing */
            more = false;
            break;
        }
    }
    return rc;
}

enum shoal_err multipart_end(const struct multipart *m, struct errbuf *why)
{
    if (m->at != MULTIPART_END) {
        return bad(why, "it ended too early");
    }
    return m->found ? SHOAL_OK
                    : err_set(why, SHOAL_EINVAL, "the form has no field \"%s\"", m->field);
}

enum shoal_err multipart_split(struct slice content_type, struct slice body,
                               multipart_part_fn *take, void *arg, struct errbuf *why)
{
    struct multipart m;
    enum shoal_err rc = multipart_init(&m, content_type, "", NULL, NULL, why);
    multipart_release(&m);
    if (rc != SHOAL_OK || body.len == 0) {
        return rc;
    }
    const size_t dashed_len = m.delimiter_len - 2; /* The first one needs no line break. */
    const char *end = body.data + body.len;
    const char *at = memmem(body.data, body.len, m.delimiter + 2, dashed_len);
    while (rc == SHOAL_OK && at != NULL) {
        at += dashed_len;
        if (end - at >= 2 && memcmp(at, "--", 2) == 0) {
            return SHOAL_OK;
        }
        const char *next = memmem(at, (size_t)(end - at), m.delimiter, m.delimiter_len);
        const char *gap = next == NULL ? NULL : memmem(at, (size_t)(next - at), "\r\n\r\n", 4);
        if (gap == NULL) {
            break;
        }
        const struct slice head = slice_make(at, (size_t)(gap - at));
        struct multipart_part part = { .bytes = slice_make(gap + 4, (size_t)(next - gap - 4)) };
        (void)parameter(head, "filename", &part.filename);
        rc = parameter(head, "name", &part.name) ? take(arg, &part, why)
                                                 : bad(why, "a part has no name");
        at = next + 2;
    }
    return rc == SHOAL_OK ? bad(why, "it ended too early") : rc;
}
