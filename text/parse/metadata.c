#include "text/parse/metadata.h"

#include "base/json/json.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "text/clean.h"

#include <string.h>

#define TAGS_BYTES_MAX (64 * METADATA_VALUE_MAX)

static const char *const keys[METADATA_KEYS] = { "author", "date", "tags", "description",
                                                 "language" };

/* Of two names for one key, the earlier one here is the better one. */
static const struct {
    const char *name;
    enum metadata_key key;
} names[] = {
    { "author", METADATA_AUTHOR },
    { "authors", METADATA_AUTHOR },
    { "byline", METADATA_AUTHOR },
    { "dc.creator", METADATA_AUTHOR },
    { "dcterms.creator", METADATA_AUTHOR },
    { "citation_author", METADATA_AUTHOR },
    { "article:author", METADATA_AUTHOR },
    { "date", METADATA_DATE },
    { "published", METADATA_DATE },
    { "pubdate", METADATA_DATE },
    { "publishdate", METADATA_DATE },
    { "article:published_time", METADATA_DATE },
    { "datepublished", METADATA_DATE },
    { "dc.date", METADATA_DATE },
    { "dcterms.date", METADATA_DATE },
    { "citation_publication_date", METADATA_DATE },
    { "created", METADATA_DATE },
    { "dcterms.created", METADATA_DATE },
    { "updated", METADATA_DATE },
    { "lastmod", METADATA_DATE },
    { "tags", METADATA_TAGS },
    { "tag", METADATA_TAGS },
    { "keywords", METADATA_TAGS },
    { "categories", METADATA_TAGS },
    { "category", METADATA_TAGS },
    { "article:tag", METADATA_TAGS },
    { "news_keywords", METADATA_TAGS },
    { "description", METADATA_DESCRIPTION },
    { "summary", METADATA_DESCRIPTION },
    { "excerpt", METADATA_DESCRIPTION },
    { "abstract", METADATA_DESCRIPTION },
    { "og:description", METADATA_DESCRIPTION },
    { "dc.description", METADATA_DESCRIPTION },
    { "twitter:description", METADATA_DESCRIPTION },
    { "language", METADATA_LANGUAGE },
    { "lang", METADATA_LANGUAGE },
    { "content-language", METADATA_LANGUAGE },
    { "dc.language", METADATA_LANGUAGE },
    { "locale", METADATA_LANGUAGE },
    { "og:locale", METADATA_LANGUAGE },
};
#define NAMES (sizeof(names) / sizeof(names[0]))

void metadata__init(struct metadata *m)
{
    for (size_t i = 0; i < METADATA_KEYS; i++) {
        buf_init(&m->values[i], TAGS_BYTES_MAX);
        m->ranks[i] = NAMES;
    }
    m->tags = 0;
    m->properties_left_out = 0;
    buf_init(&m->properties, 2 * METADATA_PROPERTIES_BYTES_MAX);
}

void metadata__release(struct metadata *m)
{
    buf_release(&m->properties);
    for (size_t i = 0; i < METADATA_KEYS; i++) {
        buf_release(&m->values[i]);
    }
}

static size_t rank_of(struct slice name)
{
    size_t rank = 0;
    while (rank < NAMES && !line_is(name, names[rank].name)) {
        rank++;
    }
    return rank;
}

/* Is the line among those of `lines`? */
static bool has_line(struct slice lines, struct slice line)
{
    for (struct text_lines l = lines_of(lines); lines_next(&l);) {
        if (slice_equal(l.line, line)) {
            return true;
        }
    }
    return false;
}

/* Appends the value, clean and bounded. A full buffer takes no more: that is no error here. */
static void add(struct buf *to, const char *separator, struct slice value)
{
    struct buf line;
    buf_init(&line, 4 * METADATA_VALUE_MAX);
    clean_line(slice_make(value.data, utf8_cut(value, METADATA_VALUE_MAX)), &line);
    struct slice clean = buf_slice(&line);
    bool fits = to->len + strlen(separator) + clean.len <= to->max;
    if (line.failed != SHOAL_OK) {
        to->failed = line.failed;
    } else if (fits && clean.len > 0 && !has_line(buf_slice(to), clean)) {
        buf_append_str(to, to->len > 0 ? separator : "");
        buf_append_slice(to, clean);
    }
    buf_release(&line);
}

static void add_tags(struct metadata *m, struct slice value)
{
    for (size_t at = 0; at < value.len && m->tags < METADATA_TAGS_MAX; m->tags++) {
        const char *comma = memchr(value.data + at, ',', value.len - at);
        size_t end = comma == NULL ? value.len : (size_t)(comma - value.data);
        add(&m->values[METADATA_TAGS], "\n", slice_make(value.data + at, end - at));
        at = end + 1;
    }
}

void metadata__put(struct metadata *m, struct slice name, struct slice value)
{
    size_t rank = rank_of(name);
    if (rank == NAMES || !clean_says_something(value)) {
        return;
    }
    enum metadata_key key = names[rank].key;
    struct buf *to = &m->values[key];
    if (key == METADATA_AUTHOR && value.len > 4 && memcmp(value.data, "http", 4) == 0) {
        return; /* a page about the author */
    }
    if (key == METADATA_TAGS) {
        add_tags(m, value);
        return;
    }
    bool adds_up = key == METADATA_AUTHOR && rank == m->ranks[key];
    if (rank < m->ranks[key]) {
        to->len = 0;
        m->ranks[key] = rank;
    } else if (!adds_up) {
        return;
    }
    add(to, ", ", value);
}

void metadata__property(struct metadata *m, struct slice name, struct slice json)
{
    const size_t rank = rank_of(name);
    if (name.len == 0 || (rank < NAMES && slice_is(name, keys[names[rank].key]))) {
        return;
    }
    bool has_room = m->properties.len + name.len + json.len <= METADATA_PROPERTIES_BYTES_MAX;
    for (struct text_lines l = lines_of(buf_slice(&m->properties)); has_room && lines_next(&l);) {
        has_room = l.number % 2 == 0 || !slice_equal(l.line, name);
    }
    if (has_room) {
        buf_printf(&m->properties, "%.*s\n%.*s\n", (int)name.len, name.data, (int)json.len,
                   json.data);
    }
    m->properties_left_out += !has_room;
}

static void put_properties(struct json_writer *w, const struct metadata *m)
{
    for (struct text_lines l = lines_of(buf_slice(&m->properties)); lines_next(&l);) {
        (l.number % 2 == 1 ? json_key_slice : json_put_raw)(w, l.line);
    }
    if (m->properties_left_out > 0) {
        json_member_u64(w, "properties_left_out", m->properties_left_out);
    }
}

enum shoal_err metadata__finish(struct metadata *m, struct arena *arena, struct slice *out)
{
    struct buf json;
    struct json_writer w;
    size_t known = m->properties.len + m->properties_left_out;
    *out = slice_make(NULL, 0);
    buf_init(&json, SIZE_MAX / 2);
    json.failed = m->properties.failed;
    json_writer_init(&w, &json);
    json_begin_object(&w);
    for (size_t i = 0; i < METADATA_KEYS; i++) {
        struct slice value = buf_slice(&m->values[i]);
        json.failed = json.failed != SHOAL_OK ? json.failed : m->values[i].failed;
        if (value.len == 0) {
            continue;
        }
        known++;
        json_key(&w, keys[i]);
        if (i == METADATA_TAGS) {
            json_put_lines(&w, value);
        } else {
            json_put_string(&w, value);
        }
    }
    put_properties(&w, m);
    json_end_object(&w);
    if (known > 0 || json.failed != SHOAL_OK) {
        return buf_keep(&json, arena, out);
    }
    buf_release(&json);
    return SHOAL_OK;
}
