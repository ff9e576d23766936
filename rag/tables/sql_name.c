#include "rag/tables/sql_name.h"

#include "base/utf8.h"
#include "text/date.h"

#include <ctype.h>
#include <sqlite3.h>
#include <stdio.h>

struct taken_name {
    const char *name;
    size_t count; /* of those who wanted it */
};

/* Beyond ASCII, all but the blocks of punctuation and symbols count as letters. */
static bool is_letter(uint32_t c)
{
    return c < 0x80 ? isalpha((int)c) != 0
                    : c >= 0xC0 && (c < 0x2000 || c > 0x303F) && (c < 0xFE00 || c > 0xFF20);
}

static void put_words(struct buf *name, struct slice text, enum name_words words)
{
    for (size_t at = 0; at < text.len;) {
        const size_t before = name->len;
        (void)buf_append_str(name, before > 0 ? "_" : "");
        const size_t begin = name->len;
        while (at < text.len) {
            const struct utf8_step c = utf8_step(text.data + at, text.len - at);
            const uint32_t code = c.kind == UTF8_CHAR ? utf8_fold(c.code) : ' ';
            at += c.len;
            if (!is_letter(code) && (words != NAME_WHOLE || code < '0' || code > '9')) {
                break;
            }
            (void)(code < 0x80 ? buf_append_char(name, (char)code)
                               : buf_append(name, text.data + at - c.len, c.len));
        }
        const struct slice word = buf_part(name, begin, name->len - begin);
        if (word.len == 0 || (words != NAME_WHOLE && date_month(word) != 0)) {
            name->len = before;
        }
    }
}

const char *sql_name(struct slice first, struct slice second, enum name_words words,
                     struct arena *arena)
{
    struct buf name;
    struct slice kept;
    buf_init(&name, arena->max);
    put_words(&name, first, words);
    put_words(&name, second, words);
    if (name.len > 0 && sqlite3_keyword_check(name.data, (int)name.len) != 0) {
        (void)buf_append_char(&name, '_');
    } else if (name.len > 0 && isdigit((unsigned char)name.data[0]) &&
               buf_append_char(&name, '_') == SHOAL_OK) {
        memmove(name.data + 1, name.data, name.len - 1);
        name.data[0] = '_';
    }
    return buf_keep(&name, arena, &kept) == SHOAL_OK ? kept.data : NULL;
}

bool sql_names_init(struct sql_names *n, size_t len, struct arena *arena)
{
    *n = (struct sql_names){ .arena = arena, .list = arena_array(arena, len, sizeof(*n->list)) };
    return n->list != NULL && hash_map_init(&n->places, arena, len) == SHOAL_OK;
}

static struct taken_name *find_name(const struct sql_names *n, const char *name)
{
    const uint64_t hash = hash64(name, strlen(name));
    for (struct hash_cursor c = hash_map_find(&n->places, hash); hash_map_next(&c);) {
        if (strcmp(n->list[c.position].name, name) == 0) {
            return &n->list[c.position];
        }
    }
    return NULL;
}

bool sql_names_has(const struct sql_names *n, const char *name)
{
    return find_name(n, name) != NULL;
}

const char *sql_names_take(struct sql_names *n, const char *name)
{
    const size_t room = name == NULL ? 0 : strlen(name) + 2 + SLICE_DECIMAL_MAX;
    char *taken = name == NULL ? NULL : arena_alloc(n->arena, room);
    if (taken == NULL) {
        return NULL;
    }
    (void)snprintf(taken, room, "%s", name);
    while (sql_names_has(n, taken)) {
        (void)snprintf(taken, room, "%s_%zu", name, ++find_name(n, name)->count);
    }
    n->list[n->places.len] = (struct taken_name){ taken, 1 };
    hash_map_add(&n->places, hash64(taken, strlen(taken)), n->places.len);
    return taken;
}

enum shoal_err sql_name_columns(const struct table *t, struct arena *arena,
                                const char *out[TABLE_COLUMNS_MAX])
{
    struct sql_names names;
    if (!sql_names_init(&names, t->columns_len, arena)) {
        return SHOAL_ENOMEM;
    }
    out[TABLE_GROUP] = t->columns[TABLE_GROUP].filled > 0 ? "_group" : NULL;
    out[TABLE_LABEL] = NULL;
    for (size_t c = TABLE_LABEL + !t->has_label; c < t->columns_len; c++) {
        char numbered[32];
        const char *name = sql_name(t->columns[c].name, SLICE_LIT(""), NAME_WHOLE, arena);
        (void)snprintf(numbered, sizeof(numbered), "column_%zu", c - !t->has_label);
        out[c] = sql_names_take(&names, name != NULL && *name == '\0' ? numbered : name);
        if (out[c] == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}
