#include "tests/support/memory_source.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

struct memory_object *memory_source_find(struct memory_source *s, const char *name)
{
    for (size_t i = 0; i < s->len; i++) {
        if (strcmp(s->objects[i].name, name) == 0) {
            return &s->objects[i];
        }
    }
    return NULL;
}

enum shoal_err memory_source_put(void *source, const char *name, struct slice bytes,
                                 struct errbuf *why)
{
    struct memory_source *s = source;
    struct memory_object *o = memory_source_find(s, name);
    (void)why;
    if (o == NULL) {
        TRY(ARRAY_PUSH(NULL, s->objects, s->len, &s->cap,
                       (struct memory_object){ .bytes = buf_make(SIZE_MAX / 2) }));
        o = &s->objects[s->len - 1];
        (void)slice_put(o->name, sizeof(o->name), 0, slice_from_str(name));
    } else if (slice_equal(buf_slice(&o->bytes), bytes)) {
        return SHOAL_OK;
    }
    s->puts++;
    buf_reset(&o->bytes);
    return buf_append_slice(&o->bytes, bytes);
}

static enum shoal_err read_objects(struct range_source *base, struct range_get *gets, size_t len,
                                   struct errbuf *why)
{
    struct memory_source *s = (struct memory_source *)base;
    s->rounds++;
    s->requests += len;
    TRY(s->meanwhile == NULL ? SHOAL_OK : s->meanwhile(s->arg));
    if (s->is_down) {
        return err_set(why, SHOAL_EUNAVAILABLE, "cannot read %s: the store is down", gets->name);
    }
    for (struct range_get *get = gets; get < gets + len; get++) {
        const struct memory_object *o = memory_source_find(s, get->name);
        if (o == NULL) {
            return err_set(why, SHOAL_ENOTFOUND, "%s is missing", get->name);
        }
        const size_t begin = min_u64(get->offset, o->bytes.len);
        const size_t n = min_u64(get->len == 0 ? SIZE_MAX : get->len, o->bytes.len - begin);
        TRY(buf_append_slice(&get->bytes, buf_part(&o->bytes, begin, n)));
        s->bytes += n;
        if (n > 0 && s->wrong_replies > 0 && s->wrong_replies-- > 0) {
            get->bytes.data[n - 1] ^= 1;
        }
    }
    return SHOAL_OK;
}

static void free_nothing(struct range_source *base)
{
    (void)base;
}

void memory_source_init(struct memory_source *s)
{
    *s = (struct memory_source){ .base = { .read = read_objects, .free = free_nothing } };
}

void memory_source_release(struct memory_source *s)
{
    for (size_t i = 0; i < s->len; i++) {
        buf_release(&s->objects[i].bytes);
    }
    mem_free(s->objects);
    memory_source_init(s);
}

void memory_source_reset_counts(struct memory_source *s)
{
    s->puts = 0;
    s->rounds = 0;
    s->requests = 0;
    s->bytes = 0;
}
