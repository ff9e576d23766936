#include "wire/message_table.h"

#include "base/bytes.h"
#include "base/json/msgpack.h"
#include "base/mem.h"
#include "wire/frame_builder.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define RAW_ALIGN 4u

/* --- members ---------------------------------------------------------------------------------- */

static uint64_t get_number(const char *at, size_t size)
{
    uint32_t half;
    uint64_t whole;
    switch (size) {
    case sizeof(bool): return *(const bool *)at;
    case sizeof(half): memcpy(&half, at, sizeof(half)); return half;
    default: memcpy(&whole, at, sizeof(whole)); return whole;
    }
}

static void set_number(char *at, size_t size, uint64_t n)
{
    const uint32_t half = (uint32_t)n;
    switch (size) {
    case sizeof(bool): *(bool *)at = n != 0; break;
    case sizeof(half): memcpy(at, &half, sizeof(half)); break;
    default: memcpy(at, &n, sizeof(n)); break;
    }
}

static const char *get_pointer(const char *at)
{
    const char *p;
    memcpy(&p, at, sizeof(p));
    return p;
}

static void set_pointer(char *at, const void *p)
{
    memcpy(at, &p, sizeof(p));
}

/* Without a value in the head. */
static bool is_raw(const struct message_row *f)
{
    return f->kind == ROW_RAW_NUMBERS || f->kind == ROW_RAW_BYTES;
}

static uint32_t head_len(const struct message_table *of)
{
    uint32_t len = of->len;
    while (len > 0 && is_raw(&of->rows[len - 1])) {
        len--;
    }
    return len;
}

/* How many entries or numbers a row has; `msg` is the struct it belongs to. */
static uint64_t count_of(const struct message_row *f, const char *msg)
{
    if (f->kind != ROW_ROOM && get_pointer(msg + f->at) == NULL) {
        return 0;
    }
    return f->count != NULL ? f->count(msg) : get_number(msg + f->len_at, f->len_size);
}

/* --- writing ---------------------------------------------------------------------------------- */

struct message_writer {
    struct mp_writer mp;
    struct frame_builder frame;
    const struct vector_spaces *spaces;
    enum shoal_err rc; /* the first refusal */
};

static bool is_within(struct message_writer *w, uint64_t n, uint64_t max)
{
    if (n > max && w->rc == SHOAL_OK) {
        w->rc = SHOAL_ETOOBIG;
    }
    return n <= max;
}

static void put_id(struct message_writer *w, const struct point_id *id)
{
    if (id == NULL) {
        mp_put_nil(&w->mp);
    } else if (id->kind == POINT_ID_NUM) {
        mp_put_u64(&w->mp, id->value.num);
    } else {
        mp_put_bin(&w->mp, id->value.uuid, sizeof(id->value.uuid));
    }
}

/* A bit for each space that there is a vector in. */
static uint32_t mask_of(const struct message_writer *w, const struct vectors *v)
{
    return v == NULL || w->spaces == NULL ? 0 : vectors_spaces(v) & ((1u << w->spaces->len) - 1);
}

static void put_row(struct message_writer *w, const struct message_row *f, const char *msg);

static const char *first_entry(const struct message_row *f, const char *msg)
{
    return f->kind == ROW_ROOM ? msg + f->at : get_pointer(msg + f->at);
}

static void put_entries(struct message_writer *w, const struct message_row *f, const char *msg)
{
    const uint64_t len = count_of(f, msg);
    const char *entry = first_entry(f, msg);
    if (!is_within(w, len, f->max)) {
        return;
    }
    mp_put_array(&w->mp, (uint32_t)len);
    for (uint64_t i = 0; i < len; i++, entry += f->of->size) {
        if (!f->of->is_bare) {
            mp_put_array(&w->mp, head_len(f->of));
        }
        for (uint32_t row = 0; row < f->of->len; row++) {
            put_row(w, &f->of->rows[row], entry);
        }
    }
}

/* The value in the head. */
static void put_row(struct message_writer *w, const struct message_row *f, const char *msg)
{
    const void *at = msg + f->at;
    const struct slice *text = at;
    switch (f->kind) {
    case ROW_FLAG: mp_put_bool(&w->mp, *(const bool *)at); break;
    case ROW_NUMBER: {
        const uint64_t n = get_number(at, f->size);
        (void)is_within(w, n, f->max);
        mp_put_u64(&w->mp, n);
        break;
    }
    case ROW_FLOAT: mp_put_f32(&w->mp, *(const float *)at); break;
    case ROW_TEXT:
        (void)is_within(w, text->len, f->max);
        mp_put_str(&w->mp, *text);
        break;
    case ROW_ID: put_id(w, at); break;
    case ROW_ID_OR_NIL: put_id(w, (const void *)get_pointer(at)); break;
    case ROW_BYTES: mp_put_bin(&w->mp, at, f->size); break;
    case ROW_CHARS: mp_put_cstr(&w->mp, at); break;
    case ROW_IS_SET: mp_put_bool(&w->mp, get_pointer(at) != NULL); break;
    case ROW_LIST:
    case ROW_ROOM: put_entries(w, f, msg); break;
    case ROW_VECTORS: mp_put_u64(&w->mp, mask_of(w, at)); break;
    case ROW_VECTORS_AT: mp_put_u64(&w->mp, mask_of(w, (const void *)get_pointer(at))); break;
    case ROW_RAW_NUMBERS:
    case ROW_RAW_BYTES: break;
    }
}

static void put_vectors(struct message_writer *w, const struct vectors *v)
{
    const uint32_t mask = mask_of(w, v);
    for (uint32_t i = 0; mask >> i != 0; i++) {
        if ((mask >> i & 1) == 0) {
            continue;
        }
        const enum vector_kind kind = w->spaces->list[i].kind;
        if (kind != VECTOR_DENSE) {
            uint8_t words[sizeof(uint32_t)];
            bytes_put_le32(words, v->len[i]);
            (void)buf_append(w->mp.out, words, sizeof(words));
        }
        (void)buf_append(w->mp.out, v->of[i],
                         vector_bytes(kind, w->spaces->list[i].dim, v->len[i]));
    }
}

static void put_numbers(struct message_writer *w, const struct message_row *f, const char *msg)
{
    const uint64_t count = count_of(f, msg);
    size_t bytes;
    if (count == SIZE_MAX) {
        w->rc = w->rc == SHOAL_OK ? SHOAL_EINVAL : w->rc;
    } else if (size_mul(count, f->size, &bytes)) {
        (void)buf_append(w->mp.out, get_pointer(msg + f->at), bytes);
    } else {
        (void)is_within(w, 1, 0);
    }
}

/* The part behind the head. */
static void put_raw(struct message_writer *w, const struct message_row *f, const char *msg)
{
    static const char zeros[RAW_ALIGN];
    const void *at = msg + f->at;
    const struct slice *bytes = at;
    switch (f->kind) {
    case ROW_LIST:
    case ROW_ROOM: {
        const uint64_t len = f->of->has_vectors ? count_of(f, msg) : 0;
        const char *entry = first_entry(f, msg);
        for (uint64_t i = 0; i < len; i++, entry += f->of->size) {
            for (uint32_t row = 0; row < f->of->len; row++) {
                put_raw(w, &f->of->rows[row], entry);
            }
        }
        break;
    }
    case ROW_VECTORS: put_vectors(w, at); break;
    case ROW_VECTORS_AT: put_vectors(w, (const void *)get_pointer(at)); break;
    case ROW_RAW_NUMBERS: put_numbers(w, f, msg); break;
    case ROW_RAW_BYTES:
        (void)buf_append_slice(w->mp.out, *bytes);
        (void)buf_append(w->mp.out, zeros, -bytes->len % RAW_ALIGN);
        break;
    default: break;
    }
}

static enum shoal_err write_frame(struct buf *out, const struct frame *f,
                                  const struct message_table *of, const void *msg)
{
    struct message_writer w = { .rc = SHOAL_OK };
    const uint32_t len = head_len(of);
    if (of->spaces_at != 0) {
        w.spaces = (const void *)((const char *)msg + of->spaces_at);
    }
    mp_writer_init(&w.mp, out);
    frame__begin(&w.frame, out, f);
    mp_put_array(&w.mp, len);
    for (uint32_t i = 0; i < len; i++) {
        put_row(&w, &of->rows[i], msg);
    }
    frame__begin_raw(&w.frame);
    for (uint32_t i = 0; i < of->len && w.rc == SHOAL_OK; i++) {
        put_raw(&w, &of->rows[i], msg);
    }
    if (w.rc != SHOAL_OK) {
        frame__abandon(&w.frame);
        return w.rc;
    }
    return frame__end(&w.frame);
}

enum shoal_err message__write_request(struct buf *out, enum wire_kind kind,
                                      const struct wire_meta *meta, const struct message_table *of,
                                      const void *msg)
{
    const struct frame f = { .kind = (uint16_t)kind,
                             .timeout_ms = meta->timeout_ms,
                             .trace_id = meta->trace_id };
    return write_frame(out, &f, of, msg);
}

enum shoal_err message__write_reply(struct buf *out, uint16_t kind, uint64_t trace_id,
                                    const struct message_table *of, const void *msg)
{
    const struct frame f = { .kind = kind, .is_reply = true, .trace_id = trace_id };
    return write_frame(out, &f, of, msg);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Head and raw part are read side by side: what a row has in both comes in the same order. After
 * the first error nothing is read. */
struct message_reader {
    struct mp_reader mp;
    struct slice raw;
    struct arena *arena;
    const struct vector_spaces *spaces;
    enum shoal_err rc;
    struct errbuf *why;
};

static void refuse(struct message_reader *r, enum shoal_err rc, const char *fmt, ...)
    SHOAL_PRINTF(3, 4);

static void refuse(struct message_reader *r, enum shoal_err rc, const char *fmt, ...)
{
    char text[ERRBUF_TEXT_MAX];
    va_list args;
    if (r->rc != SHOAL_OK) {
        return;
    }
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    r->rc = err_set(r->why, rc, "message: %s", text);
}

/* Whether a value came, and is up to its limit. */
static bool came(struct message_reader *r, const struct message_row *f, uint64_t n, uint64_t max)
{
    if (r->mp.failed != SHOAL_OK) {
        refuse(r, SHOAL_EPROTO, "\"%s\" is cut short or of the wrong kind", f->name);
    } else if (n > max) {
        refuse(r, SHOAL_ETOOBIG, "\"%s\" is %llu, over the limit of %llu", f->name,
               (unsigned long long)n, (unsigned long long)max);
    }
    return r->rc == SHOAL_OK;
}

static void *room_for(struct message_reader *r, size_t n, size_t size)
{
    void *p = arena_array(r->arena, n, size);
    if (p == NULL) {
        refuse(r, SHOAL_ENOMEM, "no memory for %zu values", n);
    }
    return p;
}

/* The next bytes of the raw part. */
static const char *take_raw(struct message_reader *r, const struct message_row *f, size_t len)
{
    if (len > r->raw.len) {
        refuse(r, SHOAL_EPROTO, "a raw part of %zu bytes where \"%s\" has %zu", r->raw.len, f->name,
               len);
    }
    if (r->rc != SHOAL_OK) {
        return NULL;
    }
    const char *at = r->raw.data;
    r->raw = slice_make(at + len, r->raw.len - len);
    return at;
}

/* Numbers are read in place. NNG's messages lie at a multiple of 4, ours at one of 16; where that
 * does not do for a number, it is copied. */
static const void *take_numbers(struct message_reader *r, const struct message_row *f, size_t count,
                                size_t size)
{
    size_t bytes;
    if (!size_mul(count, size, &bytes)) {
        refuse(r, SHOAL_EPROTO, "\"%s\" of a length that it cannot have", f->name);
        return NULL;
    }
    const char *at = take_raw(r, f, bytes);
    if (at == NULL || (uintptr_t)at % size == 0) {
        return at;
    }
    void *copy = room_for(r, count, size);
    if (copy != NULL && bytes > 0) {
        memcpy(copy, at, bytes);
    }
    return copy;
}

static void get_bytes(struct message_reader *r, const struct message_row *f, void *out, size_t len)
{
    const struct slice s = mp_get_bin(&r->mp, SIZE_MAX);
    if (s.len == len) {
        memcpy(out, s.data, len);
    } else if (r->mp.failed == SHOAL_OK) {
        refuse(r, SHOAL_EPROTO, "\"%s\" has %zu bytes instead of %zu", f->name, s.len, len);
    }
}

static void get_id(struct message_reader *r, const struct message_row *f, struct point_id *id)
{
    if (mp_next_is_bin(&r->mp)) {
        id->kind = POINT_ID_UUID;
        get_bytes(r, f, id->value.uuid, sizeof(id->value.uuid));
    } else {
        *id = point_id_num(mp_get_u64(&r->mp));
    }
}

static void get_vectors(struct message_reader *r, const struct message_row *f, uint32_t mask,
                        struct vectors *v)
{
    if (r->spaces == NULL || mask >> r->spaces->len != 0) {
        refuse(r, SHOAL_EPROTO, "a vector in a space that is not named");
    }
    for (uint32_t i = 0; mask >> i != 0 && r->rc == SHOAL_OK; i++) {
        if ((mask >> i & 1) == 0) {
            continue;
        }
        const enum vector_kind kind = r->spaces->list[i].kind;
        const uint32_t dim = r->spaces->list[i].dim;
        if (kind != VECTOR_DENSE) {
            const char *words = take_raw(r, f, sizeof(uint32_t));
            v->len[i] = words != NULL ? bytes_get_le32(words) : 0;
        }
        if (r->rc == SHOAL_OK && !vector_len_fits(kind, dim, v->len[i])) {
            refuse(r, SHOAL_EPROTO, "a vector of %u words, which its kind cannot have", v->len[i]);
        }
        v->of[i] = take_numbers(r, f, vector_bytes(kind, dim, v->len[i]) / sizeof(float),
                                sizeof(float));
    }
}

/* Reads the mask as well. */
static void get_vectors_of(struct message_reader *r, const struct message_row *f, void *at)
{
    const uint64_t mask = mp_get_u64(&r->mp);
    if (!came(r, f, mask, SPACES_ALL) || mask == 0) {
        return;
    }
    if (f->kind == ROW_VECTORS_AT) {
        void *v = room_for(r, 1, sizeof(struct vectors));
        set_pointer(at, v);
        at = v;
    }
    if (at != NULL) {
        get_vectors(r, f, (uint32_t)mask, at);
    }
}

static void get_struct(struct message_reader *r, const struct message_table *of, char *msg);

/* Where the entries of a list go; NULL when it has none, or is refused. */
static char *room_of_list(struct message_reader *r, const struct message_row *f, char *msg,
                          uint32_t len)
{
    char *at = msg + f->at;
    if (f->kind == ROW_ROOM) {
        return at;
    }
    const bool is_missing = (f->rules & RULE_IF_SET) ? get_pointer(at) == NULL
                                                     : (f->rules & RULE_OR_NONE) && len == 0;
    if (is_missing && len == 0) {
        return NULL;
    }
    if (is_missing || ((f->rules & RULE_ALSO) && len != get_number(msg + f->len_at, f->len_size))) {
        refuse(r, SHOAL_EPROTO, "%u of \"%s\", which is not what was said before", len, f->name);
        return NULL;
    }
    char *entries = room_for(r, len, f->of->size);
    set_pointer(at, entries);
    return entries;
}

static void get_entries(struct message_reader *r, const struct message_row *f, char *msg)
{
    const uint32_t len = mp_get_array(&r->mp, UINT32_MAX);
    char *entry = came(r, f, len, f->max) ? room_of_list(r, f, msg, len) : NULL;
    if (entry == NULL) {
        return;
    }
    set_number(msg + f->len_at, f->len_size, len);
    for (uint32_t i = 0; i < len && r->rc == SHOAL_OK; i++, entry += f->of->size) {
        get_struct(r, f->of, entry);
    }
}

/* A value of the head, with what belongs to it in the raw part. */
static void get_row(struct message_reader *r, const struct message_row *f, char *msg)
{
    static const char something;
    void *at = msg + f->at;
    uint64_t n = 0;
    switch (f->kind) {
    case ROW_FLAG: *(bool *)at = mp_get_bool(&r->mp); break;
    case ROW_NUMBER:
        n = mp_get_u64(&r->mp);
        set_number(at, f->size, n);
        break;
    case ROW_FLOAT: *(float *)at = mp_get_f32(&r->mp); break;
    case ROW_TEXT:
        *(struct slice *)at = mp_get_str(&r->mp, SIZE_MAX);
        n = ((const struct slice *)at)->len;
        break;
    case ROW_ID: get_id(r, f, at); break;
    case ROW_ID_OR_NIL:
        if (!mp_get_nil(&r->mp)) {
            struct point_id *id = room_for(r, 1, sizeof(*id));
            set_pointer(at, id);
            if (id != NULL) {
                get_id(r, f, id);
            }
        }
        break;
    case ROW_BYTES: get_bytes(r, f, at, f->size); break;
    case ROW_CHARS: {
        const struct slice text = mp_get_str(&r->mp, SIZE_MAX);
        (void)snprintf(at, f->size, "%.*s", (int)text.len, text.len == 0 ? "" : text.data);
        break;
    }
    case ROW_IS_SET: set_pointer(at, mp_get_bool(&r->mp) ? &something : NULL); break;
    case ROW_LIST:
    case ROW_ROOM: get_entries(r, f, msg); break;
    case ROW_VECTORS:
    case ROW_VECTORS_AT: get_vectors_of(r, f, at); break;
    case ROW_RAW_NUMBERS:
    case ROW_RAW_BYTES: break;
    }
    (void)came(r, f, n, f->max);
}

static void get_raw(struct message_reader *r, const struct message_row *f, char *msg)
{
    static const char zeros[RAW_ALIGN];
    void *at = msg + f->at;
    if (f->kind == ROW_RAW_BYTES) {
        struct slice *bytes = at;
        const size_t padding = -bytes->len % RAW_ALIGN;
        bytes->data = take_raw(r, f, bytes->len);
        const char *rest = take_raw(r, f, padding);
        if (rest != NULL && memcmp(rest, zeros, padding) != 0) {
            refuse(r, SHOAL_EPROTO, "padding of the raw part is not zero");
        }
    } else if (!(f->rules & RULE_IF_SET) || get_pointer(at) != NULL) {
        const uint64_t count = f->count != NULL ? f->count(msg)
                                                : get_number(msg + f->len_at, f->len_size);
        set_pointer(at, take_numbers(r, f, count, f->size));
    }
}

static void get_struct(struct message_reader *r, const struct message_table *of, char *msg)
{
    uint32_t values = of->is_bare ? of->len : mp_get_array(&r->mp, UINT32_MAX);
    if (r->mp.failed != SHOAL_OK) {
        refuse(r, SHOAL_EPROTO, "its fields are cut short");
    } else if (values < of->needed) {
        refuse(r, SHOAL_EPROTO, "%u fields where at least %u are needed", values, of->needed);
    }
    for (uint32_t i = 0; i < of->len && r->rc == SHOAL_OK; i++) {
        if (is_raw(&of->rows[i])) {
            get_raw(r, &of->rows[i], msg);
        } else if (values > 0) {
            get_row(r, &of->rows[i], msg);
            values--;
        }
    }
    for (; values > 0 && r->rc == SHOAL_OK; values--) {
        mp_skip(&r->mp);
        if (r->mp.failed != SHOAL_OK) {
            refuse(r, SHOAL_EPROTO, "a field of a later version is cut short");
        }
    }
    if (r->rc == SHOAL_OK && of->fits != NULL && !of->fits(msg)) {
        refuse(r, SHOAL_EPROTO, "a value that cannot be");
    }
}

static enum shoal_err read_frame(const struct frame *f, struct arena *arena,
                                 const struct message_table *of, void *msg, struct errbuf *why)
{
    struct message_reader r = { .raw = f->raw, .arena = arena, .why = why };
    if (of->spaces_at != 0) {
        r.spaces = (const void *)((const char *)msg + of->spaces_at);
    }
    memset(msg, 0, of->size);
    mp_reader_init(&r.mp, f->head);
    get_struct(&r, of, msg);
    if (r.rc == SHOAL_OK) {
        r.rc = mp_reader_finish(&r.mp, why);
    }
    if (r.raw.len > 0) {
        refuse(&r, SHOAL_EPROTO, "%zu bytes too many in the raw part", r.raw.len);
    }
    if (r.rc != SHOAL_OK) {
        memset(msg, 0, of->size);
    }
    return r.rc;
}

enum shoal_err message__read_request(const struct frame *f, struct arena *arena,
                                     enum wire_kind kind, enum wire_kind or_kind,
                                     const struct message_table *of, void *msg, struct errbuf *why)
{
    if (f->is_reply || (f->kind != kind && f->kind != or_kind)) {
        memset(msg, 0, of->size);
        return err_set(why, SHOAL_EPROTO,
                       "message: kind %u where a request of kind %u was expected", f->kind,
                       (unsigned)kind);
    }
    return read_frame(f, arena, of, msg, why);
}

enum shoal_err message__read_reply(struct slice message, struct arena *arena,
                                   const struct message_table *of, void *msg, struct errbuf *why)
{
    struct frame f;
    memset(msg, 0, of->size);
    enum shoal_err rc = frame_decode(message, &f, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!f.is_reply) {
        return err_set(why, SHOAL_EPROTO, "message: a request where a reply was expected");
    }
    return f.status != SHOAL_OK ? frame_read_failure(&f, why) : read_frame(&f, arena, of, msg, why);
}

/* --- printing --------------------------------------------------------------------------------- */

/* A flag or number, or how long or many of something there are. */
static uint64_t size_of(const struct message_row *f, const char *msg)
{
    const void *at = msg + f->at;
    switch (f->kind) {
    case ROW_FLAG:
    case ROW_NUMBER: return get_number(at, f->size);
    case ROW_TEXT: return ((const struct slice *)at)->len;
    case ROW_CHARS: return strlen(at);
    case ROW_ID_OR_NIL: return get_pointer(at) != NULL;
    case ROW_LIST:
    case ROW_ROOM: return count_of(f, msg);
    default: return 0;
    }
}

void message__print(const struct message_table *of, const void *msg, char *out, size_t size)
{
    size_t at = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < of->len && at < size; i++) {
        const struct message_row *f = &of->rows[i];
        /* What a search of a collection wants of its shards is printed as it is of one shard. */
        const char *name = strncmp(f->name, "of.", 3) == 0 ? f->name + 3 : f->name;
        const uint64_t n = size_of(f, msg);
        const float real = f->kind == ROW_FLOAT ? *(const float *)((const char *)msg + f->at) : 0;
        const char *space = at == 0 ? "" : " ";
        int len = 0;
        if (real != 0) {
            len = snprintf(out + at, size - at, "%s%s=%g", space, name, (double)real);
        } else if (n != 0) {
            len = snprintf(out + at, size - at, "%s%s=%llu", space, name, (unsigned long long)n);
        }
        at += len > 0 ? (size_t)len : 0;
    }
}
