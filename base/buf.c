#include "base/buf.h"

#include "base/mem.h"
#include "base/memory_budget.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define FIRST_CAP 256

void buf_init(struct buf *b, size_t max)
{
    *b = (struct buf){ .max = max };
}

void buf_release(struct buf *b)
{
    mem_free(b->data);
    memory_give(b->cap);
    *b = (struct buf){ .max = b->max };
}

void buf_reset(struct buf *b)
{
    b->len = 0;
    b->failed = SHOAL_OK;
}

static enum shoal_err grow(struct buf *b, size_t need)
{
    assert(need <= b->max + 1); /* room for the terminator of buf_cstr */
    size_t cap = b->cap < FIRST_CAP ? FIRST_CAP : b->cap;
    while (cap < need) {
        cap = cap > SIZE_MAX / 2 ? need : cap * 2;
    }
    if (cap > b->max + 1) {
        cap = b->max + 1;
    }
    if (!memory_take(cap - b->cap)) {
        return SHOAL_ENOMEM;
    }
    char *data = mem_realloc(b->data, cap);
    if (data == NULL) {
        memory_give(cap - b->cap);
        return SHOAL_ENOMEM;
    }
    b->data = data;
    b->cap = cap;
    return SHOAL_OK;
}

enum shoal_err buf_reserve(struct buf *b, size_t more)
{
    assert(b->max < SIZE_MAX);
    if (b->failed != SHOAL_OK) {
        return b->failed;
    }
    size_t need;
    if (!size_add(b->len, more, &need) || need > b->max) {
        return b->failed = SHOAL_ETOOBIG;
    }
    if (need > b->cap || b->data == NULL) {
        b->failed = grow(b, need == 0 ? 1 : need);
    }
    return b->failed;
}

enum shoal_err buf_append(struct buf *b, const void *data, size_t len)
{
    assert(data != NULL || len == 0);
    /* Bytes of its own may move, unless there is room: see buf_reserve(). */
    assert(len <= b->cap - b->len || (uintptr_t)data - (uintptr_t)b->data >= b->cap ||
           b->failed != SHOAL_OK);
    const enum shoal_err rc = buf_reserve(b, len);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    memcpy(b->data + b->len, data, len);
    b->len += len;
    return SHOAL_OK;
}

enum shoal_err buf_append_slice(struct buf *b, struct slice s)
{
    return buf_append(b, s.data, s.len);
}

enum shoal_err buf_append_str(struct buf *b, const char *s)
{
    return buf_append(b, s, strlen(s));
}

enum shoal_err buf_printf(struct buf *b, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    int wanted = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    assert(wanted >= 0);
    const enum shoal_err rc = buf_reserve(b, (size_t)wanted);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (b->cap == b->len + (size_t)wanted) { /* vsnprintf writes a terminator */
        b->failed = grow(b, b->cap + 1);
        if (b->failed != SHOAL_OK) {
            return b->failed;
        }
    }
    va_start(args, fmt);
    (void)vsnprintf(b->data + b->len, b->cap - b->len, fmt, args);
    va_end(args);
    b->len += (size_t)wanted;
    return SHOAL_OK;
}

const char *buf_cstr(struct buf *b)
{
    if (b->failed != SHOAL_OK) {
        return NULL;
    }
    if (b->data == NULL || b->len == b->cap) {
        b->failed = grow(b, b->len + 1);
        if (b->failed != SHOAL_OK) {
            return NULL;
        }
    }
    b->data[b->len] = '\0';
    return b->data;
}

char *buf_detach(struct buf *b, size_t *len_out)
{
    char *data = b->data;
    *len_out = b->len;
    memory_give(b->cap);
    *b = (struct buf){ .max = b->max };
    return data;
}

enum shoal_err buf_keep(struct buf *b, struct arena *arena, struct slice *out)
{
    enum shoal_err rc = b->failed;
    *out = slice_make(NULL, 0);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const char *copy = arena_strndup(arena, b->data, b->len);
    if (copy == NULL) {
        rc = SHOAL_ENOMEM;
        goto done;
    }
    *out = slice_make(copy, b->len);
done:
    buf_release(b);
    return rc;
}
