#include "rag/ingest/documents_order.h"

#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "rag/ingest/documents_head.h"
#include "rag/retrieve/word_index.h"
#include "shard/field/datetime.h"
#include "shard/field/json_path.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>
#include <stdlib.h>

#define STORED_MEMBER "stored"
#define TEXT_BYTES_MAX DOCUMENT_ID_MAX /* of a text count for its place */
#define SCAN_HEADS 256                 /* of one read */
#define BYTE_STEPS 4                   /* the cost of reading a byte of a head (base/work.h) */

/* Unicode's block of combining diacritical marks. */
#define ACCENT_FIRST 0x300
#define ACCENT_LAST 0x36F

/* --- places ----------------------------------------------------------------------------------- */

enum place_kind { PLACE_NUMBER, PLACE_TEXT, PLACE_NONE };

/* Where a head stands in the order. */
struct head_place {
    enum place_kind kind;
    struct order_value number;
    struct slice text;
    struct point_id id;
};

struct ordering {
    struct strict_request r;
    const struct documents_query *query;
    const char *time;      /* the member of heads by which they are ordered; NULL: none of those */
    struct json_path path; /* into the metadata; empty: it is a time, or the id */
    bool is_by_name;       /* Ids are compared as people do, and not by their bytes. */
    struct head_place first; /* the cursor's, if the query has one */
    struct head_place *best; /* so far; it has room for twice `wanted` */
    size_t len, wanted;
    bool is_full; /* best[wanted - 1] is the last that can still win. */
};

/* Takes the digits at the beginning of a text, and returns them without their leading zeros. */
static struct slice take_number(struct slice *text)
{
    size_t begin = 0;
    while (begin < text->len && text->data[begin] == '0') {
        begin++;
    }
    size_t end = begin;
    while (end < text->len && char_is_digit(text->data[end])) {
        end++;
    }
    const struct slice digits = slice_make(text->data + begin, end - begin);
    *text = line_from(*text, end);
    return digits;
}

/* Takes a character with the accents that follow it as characters of their own, as in a Mac's names
 * of files, and returns it folded. */
static uint32_t take_letter(struct slice *text)
{
    const struct utf8_step step = utf8_step(text->data, text->len);
    *text = line_from(*text, step.len);
    while (text->len > 0) {
        const struct utf8_step next = utf8_step(text->data, text->len);
        if (next.kind != UTF8_CHAR || next.code < ACCENT_FIRST || next.code > ACCENT_LAST) {
            break;
        }
        *text = line_from(*text, next.len);
    }
    return step.kind == UTF8_CHAR ? utf8_fold(step.code) : UINT32_MAX;
}

/* Case and accents do not count, and numbers count by their values. */
static int compare_names(struct slice x, struct slice y)
{
    while (x.len > 0 && y.len > 0) {
        int order = 0;
        if (char_is_digit(x.data[0]) && char_is_digit(y.data[0])) {
            const struct slice m = take_number(&x);
            const struct slice n = take_number(&y);
            order = m.len == n.len ? slice_compare(m, n) : m.len < n.len ? -1 : 1;
        } else {
            const uint32_t c = take_letter(&x);
            const uint32_t d = take_letter(&y);
            order = (c > d) - (c < d);
        }
        if (order != 0) {
            return order;
        }
    }
    return (x.len > 0) - (y.len > 0);
}

static int compare_places(const void *a, const void *b, void *ordering)
{
    const struct ordering *o = ordering;
    const struct head_place *x = a;
    const struct head_place *y = b;
    if (x->kind != y->kind) {
        return x->kind < y->kind ? -1 : 1;
    }
    int order = x->kind == PLACE_NUMBER ? order_value_compare(&x->number, &y->number)
                : x->kind != PLACE_TEXT ? 0
                : o->is_by_name         ? compare_names(x->text, y->text)
                                        : slice_compare(x->text, y->text);
    order = order != 0 ? order : point_id_compare(&x->id, &y->id);
    return o->query->descends ? -order : order;
}

static bool is_before_cursor(struct ordering *o, const struct head_place *p)
{
    return o->query->cursor.len > 0 && compare_places(p, &o->first, o) < 0;
}

static void keep_best(struct ordering *o)
{
    qsort_r(o->best, o->len, sizeof(*o->best), compare_places, o);
    o->is_full = o->len >= o->wanted;
    o->len = o->is_full ? o->wanted : o->len;
}

static enum shoal_err offer(struct ordering *o, struct head_place p)
{
    if (is_before_cursor(o, &p) ||
        (o->is_full && compare_places(&p, &o->best[o->wanted - 1], o) >= 0)) {
        return SHOAL_OK;
    }
    if (p.kind == PLACE_TEXT) {
        TRY_ALLOC(p.text.data = arena_strndup(o->r.ctx->arena, p.text.data, p.text.len));
    }
    o->best[o->len++] = p;
    if (o->len == 2 * o->wanted) {
        keep_best(o);
    }
    return SHOAL_OK;
}

/* --- cursors ---------------------------------------------------------------------------------- */

/* A cursor is the id, the mark, and then "i" with an integer, "f" with another number, "t" with a
 * text, or "-". */
static enum shoal_err print_cursor(const struct head_place *p, struct arena *arena,
                                   struct slice *out)
{
    char id[POINT_ID_TEXT_MAX];
    struct buf text = buf_make(sizeof(id) + 2 * (size_t)TEXT_BYTES_MAX);
    (void)buf_append(&text, id, point_id_print(&p->id, id));
    (void)buf_append_char(&text, DOCUMENTS_CURSOR_MARK);
    if (p->kind != PLACE_NUMBER) {
        (void)buf_append_char(&text, p->kind == PLACE_TEXT ? 't' : '-');
        (void)buf_append_slice(&text, p->text);
    } else if (p->number.is_integer) {
        (void)buf_printf(&text, "i%" PRId64, p->number.of.integer);
    } else {
        struct json_writer w;
        (void)buf_append_char(&text, 'f');
        json_writer_init(&w, &text);
        json_put_f64(&w, p->number.of.real);
    }
    return buf_keep(&text, arena, out);
}

static bool parse_cursor(struct slice text, struct head_place *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const char *mark = memchr(text.data, DOCUMENTS_CURSOR_MARK, text.len);
    const size_t at = mark == NULL ? text.len : (size_t)(mark - text.data);
    if (at + 1 >= text.len || point_id_parse(slice_make(text.data, at), &out->id) != SHOAL_OK) {
        return false;
    }
    const char kind = text.data[at + 1];
    out->text = line_from(text, at + 2);
    out->kind = kind == 't' ? PLACE_TEXT : kind == '-' ? PLACE_NONE : PLACE_NUMBER;
    out->number.is_integer = kind == 'i';
    return out->kind != PLACE_NUMBER ||
           (json_parse(out->text, &doc, NULL) == SHOAL_OK &&
            (kind == 'i' ? json_i64(json_root(doc), &out->number.of.integer)
                         : kind == 'f' && json_f64(json_root(doc), &out->number.of.real)));
}

/* --- by reading heads ------------------------------------------------------------------------- */

/* Of a list the first value counts. */
static bool take_value(void *place, struct json_value v)
{
    struct head_place *p = place;
    struct slice text;
    int64_t n = 0;
    double x = 0;
    bool flag = false;
    p->kind = PLACE_NUMBER;
    if (json_i64(v, &n) || (json_string(v, &text) && datetime_parse(text, &n))) {
        p->number = order_value_integer(n);
    } else if (json_f64(v, &x) || json_bool(v, &flag)) {
        p->number = order_value_real(flag ? 1 : x);
    } else if (json_string(v, &text)) {
        p->kind = PLACE_TEXT;
        p->text = slice_make(text.data, utf8_cut(text, TEXT_BYTES_MAX));
    } else {
        p->kind = PLACE_NONE;
    }
    return false;
}

static enum shoal_err offer_head(struct ordering *o, const struct shard_record *record,
                                 struct arena *scratch)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct head_place p = { .kind = PLACE_NONE, .id = record->id };
    struct documents_head head = { .parts = 1 };
    if (o->time != NULL) {
        TRY(documents_head_read(record->payload, scratch, &head));
        const bool is_created = strcmp(o->time, DOCUMENT_CREATED_MEMBER) == 0;
        p.number = order_value_integer(is_created ? head.created_us : head.updated_us);
        p.kind = p.number.of.integer > 0 ? PLACE_NUMBER : PLACE_NONE;
        return offer(o, p);
    }
    TRY(payload_parse(record->payload, &doc));
    if (o->path.len > 0) {
        (void)json_path_walk_values(&o->path, json_root(doc), take_value, &p);
    } else {
        p.kind = PLACE_TEXT;
        p.text = json_string_or(json_root(doc), PAYLOAD_DOCUMENT, "");
        p.text.len = utf8_cut(p.text, TEXT_BYTES_MAX);
    }
    return offer(o, p);
}

/* Heads are large, so each page has memory of its own. */
static enum shoal_err read_heads(struct ordering *o, const struct filter *heads, bool *are_many)
{
    SCOPED(arena_release) struct arena scratch = arena_make(o->r.ctx->arena->max);
    struct query_context ctx = *o->r.ctx;
    struct query_records page = { .has_next = true, .next = point_id_num(0) };
    ctx.arena = &scratch;
    while (page.has_next) {
        const struct point_id offset = page.next;
        const struct shard_scroll q = { &offset, SCAN_HEADS, heads, { .with_payload = true } };
        arena_reset(&scratch);
        TRY(query_scroll(o->r.collection, &ctx, &q, &page, o->r.why));
        *are_many = *are_many || page.has_next;
        for (size_t i = 0; i < page.len; i++) {
            TRY(offer_head(o, &page.records[i], &scratch));
            if (ctx.stats != NULL) {
                atomic_fetch_add(&ctx.stats->work, BYTE_STEPS * page.records[i].payload.len);
            }
        }
    }
    return SHOAL_OK;
}

/* --- by an index ------------------------------------------------------------------------------ */

static struct head_place place_of(const struct query_ordered *found, size_t i)
{
    return (struct head_place){ PLACE_NUMBER, found->values[i], .id = found->records[i].id };
}

/* An index begins at a value, and not at an id. So it is asked for more until that reaches beyond
 * the heads which share the cursor's time and stand before it. */
static enum shoal_err read_index(struct ordering *o, const char *member, const struct filter *heads)
{
    const bool has_cursor = o->query->cursor.len > 0;
    struct shard_order q = { .key = slice_from_str(member),
                             .descending = o->query->descends,
                             .has_start = has_cursor && o->first.kind == PLACE_NUMBER,
                             .start = o->first.number,
                             .limit = (uint32_t)o->wanted,
                             .filter = heads };
    struct query_ordered found;
    for (;; q.limit *= 2) {
        TRY(query_order(o->r.collection, o->r.ctx, &q, &found, o->r.why));
        if (found.len < q.limit || !q.has_start) {
            break;
        }
        const struct head_place p = place_of(&found, found.len - o->wanted);
        if (!is_before_cursor(o, &p)) {
            break;
        }
    }
    for (size_t i = 0; i < found.len; i++) {
        TRY(offer(o, place_of(&found, i)));
    }
    return SHOAL_OK;
}

/* Narrows `heads` to those that the indexes have not covered. */
static enum shoal_err read_indexes(struct ordering *o, const struct filter **heads,
                                   bool *lacks_index)
{
    const char *const members[] = { o->time, STORED_MEMBER };
    for (size_t i = 0; i < 2; i++) {
        const enum shoal_err rc = read_index(o, members[i], *heads);
        *lacks_index = rc == SHOAL_EINVAL;
        /* An index may also be still filling. A shard that is away fails the next read, too. */
        if (rc == SHOAL_EINVAL || rc == SHOAL_EUNAVAILABLE) {
            err_clear(o->r.why);
            return SHOAL_OK;
        }
        TRY(rc);
        TRY(filter_build(WHERE_ALL(WHERE_EMPTY(members[i]), WHERE(*heads)), o->r.ctx->arena,
                         heads));
    }
    return SHOAL_OK;
}

/* --- the order -------------------------------------------------------------------------------- */

static enum shoal_err begin(struct ordering *o)
{
    const struct slice by = o->query->order_by;
    o->time = slice_is(by, DOCUMENT_UPDATED_MEMBER)   ? DOCUMENT_UPDATED_MEMBER
              : slice_is(by, DOCUMENT_CREATED_MEMBER) ? DOCUMENT_CREATED_MEMBER
                                                      : NULL;
    o->is_by_name = slice_is(by, "name");
    if (line_begins(by, "metadata.")) {
        TRY_PREFIX(json_path_parse(by, o->r.ctx->arena, &o->path, o->r.why), o->r.why, "order_by");
    } else if (o->time == NULL && !o->is_by_name && !slice_is(by, "id")) {
        return err_set(o->r.why, SHOAL_EINVAL,
                       "order_by: must be updated, created, id, name or metadata.NAME");
    }
    if (o->query->has_offset ||
        (o->query->cursor.len > 0 && !parse_cursor(o->query->cursor, &o->first))) {
        return err_set(o->r.why, SHOAL_EINVAL,
                       "offset: must be the \"next_offset\" of a page in this order");
    }
    o->best = arena_array(o->r.ctx->arena, 2 * o->wanted, sizeof(*o->best));
    return o->best == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err documents_order(struct strict_request r, const struct documents_query *query,
                               struct ordered_heads *out)
{
    struct ordering o = { .r = r, .query = query, .wanted = query->limit + 1 };
    const struct filter *heads = NULL;
    bool lacks_index = false;
    bool are_many = false;
    TRY(begin(&o));
    TRY(documents_beginnings(query->filter, r.ctx->arena, &heads));
    TRY(o.time != NULL ? read_indexes(&o, &heads, &lacks_index) : SHOAL_OK);
    TRY(read_heads(&o, heads, &are_many));
    keep_best(&o);
    *out = (struct ordered_heads){ .len = o.len, .wants_index = lacks_index && are_many };
    TRY_ALLOC(out->ids = arena_array(r.ctx->arena, o.len, sizeof(*out->ids)));
    TRY_ALLOC(out->cursors = arena_array(r.ctx->arena, o.len, sizeof(*out->cursors)));
    for (size_t i = 0; i < o.len; i++) {
        out->ids[i] = o.best[i].id;
        TRY(print_cursor(&o.best[i], r.ctx->arena, &out->cursors[i]));
    }
    return SHOAL_OK;
}

enum shoal_err documents_index_times(struct gateway *g, struct slice collection, bool has_heads,
                                     const struct query_context *ctx, struct errbuf *why)
{
    const struct slice fields[] = { SLICE_LIT(DOCUMENT_UPDATED_MEMBER),
                                    SLICE_LIT(DOCUMENT_CREATED_MEMBER), SLICE_LIT(STORED_MEMBER) };
    return word_index_add_others(g, collection, fields, has_heads ? 3 : 2, "\"datetime\"", ctx,
                                 why);
}
