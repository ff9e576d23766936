#include "server/rag/answer/joined.h"

#include "base/scan.h"

#define TEXT_BYTES_MAX (1u << 22)
#define GAP_BYTES_MAX 64

static struct slice own_text(const struct passage *p)
{
    return slice_make(p->text.data + p->context.len, p->text.len - p->context.len);
}

static bool goes_on(const struct passage *before, const struct passage *p)
{
    return slice_equal(before->section, p->section) && p->begin > before->begin &&
           p->end > before->end && p->begin <= before->end + GAP_BYTES_MAX &&
           own_text(before).len == before->end - before->begin &&
           own_text(p).len == p->end - p->begin;
}

static size_t begin_in(const struct joined_passages *j, const struct passage *p)
{
    return (size_t)(p->begin - j->list[0].begin);
}

/* One blank ends a line, and two a paragraph. The others of more are an indent of two or four. */
static void put_gap(size_t len, struct buf *out)
{
    const size_t newlines = len % 2 == 1 ? 1 : 2;
    for (size_t i = 0; i < len; i++) {
        (void)buf_append_char(out, i < newlines ? '\n' : ' ');
    }
}

enum shoal_err joined_make(const struct neighbours *n, struct arena *arena,
                           struct joined_passages *out)
{
    const struct passage *first = &n->found.list[n->middle];
    const struct passage *last = first;
    while (first > n->found.list && goes_on(first - 1, first)) {
        first--;
    }
    while (last + 1 < n->found.list + n->found.len && goes_on(last, last + 1)) {
        last++;
    }
    struct buf text;
    *out = (struct joined_passages){ .list = first, .len = (size_t)(last - first) + 1 };
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_append_slice(&text, own_text(first));
    for (const struct passage *p = first + 1; p <= last; p++) {
        const uint64_t known = p[-1].end;
        put_gap(p->begin > known ? (size_t)(p->begin - known) : 0, &text);
        (void)buf_append_slice(
            &text, line_from(own_text(p), p->begin < known ? (size_t)(known - p->begin) : 0));
    }
    return buf_keep(&text, arena, &out->text);
}

struct slice joined_find(const struct joined_passages *j, const struct passage *p,
                         struct slice quote)
{
    for (const struct passage *own = j->list; own < j->list + j->len; own++) {
        const char *at = point_id_compare(&own->id, &p->id) != 0
                             ? NULL
                             : memmem(own->text.data, own->text.len, quote.data, quote.len);
        const char *begin = own_text(own).data;
        if (at != NULL && at + quote.len > begin) {
            const size_t skipped = at < begin ? (size_t)(begin - at) : 0;
            return slice_make(j->text.data + begin_in(j, own) + (at + skipped - begin),
                              quote.len - skipped);
        }
    }
    return (struct slice){ NULL, 0 };
}

const struct passage *joined_take(const struct joined_passages *j, struct slice *rest,
                                  struct slice *quote)
{
    const size_t begin = (size_t)(rest->data - j->text.data);
    const struct passage *p = j->list;
    while (p + 1 < j->list + j->len && begin_in(j, p + 1) <= begin) {
        p++;
    }
    const struct slice own = line_from(own_text(p), begin - begin_in(j, p));
    const bool has_all = rest->len <= own.len || p + 1 == j->list + j->len;
    const size_t len = has_all ? rest->len : begin_in(j, p + 1) - begin;
    *quote = line_trim(slice_make(own.data, len < own.len ? len : own.len));
    *rest = line_from(*rest, len);
    return p;
}
