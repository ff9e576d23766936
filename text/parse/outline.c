#include "text/parse/outline.h"

#include "text/heading_path.h"
#include "text/sentence.h"
#include "text/utf8.h"

#include <assert.h>
#include <string.h>

#define TITLE_BYTES_MAX 1024
#define NO_TITLE (OUTLINE_LEVELS + 1)
#define NONE SIZE_MAX
/* Between two marks of places, so that asking for one never reads more of the text. */
#define MARK_BYTES_MAX 4096u
#define LEAD_BYTES_MAX 600u /* of the sentence that introduces a group */

struct outline_section {
    size_t path; /* in paths */
    size_t path_len;
    size_t head;
    size_t begin;
    size_t end;
    bool is_bare; /* its text is headings */
};

void outline__init(struct outline *o, size_t text_max)
{
    *o = (struct outline){ .title_level = NO_TITLE, .head = NONE, .group = NONE, .lead = NONE };
    buf_init(&o->text, text_max);
    buf_init(&o->paths, (size_t)DOCUMENT_SECTIONS_MAX * DOCUMENT_HEADING_BYTES_MAX);
    buf_init(&o->sections, (size_t)DOCUMENT_SECTIONS_MAX * sizeof(struct outline_section));
    buf_init(&o->title, TITLE_BYTES_MAX);
    buf_init(&o->path, (size_t)OUTLINE_LEVELS * (DOCUMENT_HEADING_BYTES_MAX + 3));
    buf_init(&o->places, SIZE_MAX / 2);
    buf_init(&o->boxes, UINT32_MAX);
    buf_init(&o->coming, SIZE_MAX / 2);
    buf_init(&o->groups, SIZE_MAX / 2);
    metadata__init(&o->metadata);
}

void outline__release(struct outline *o)
{
    buf_release(&o->text);
    buf_release(&o->paths);
    buf_release(&o->sections);
    buf_release(&o->title);
    buf_release(&o->path);
    buf_release(&o->places);
    buf_release(&o->boxes);
    buf_release(&o->coming);
    buf_release(&o->groups);
    metadata__release(&o->metadata);
}

static void keep_error(struct outline *o, enum shoal_err rc)
{
    o->failed = o->failed == SHOAL_OK ? rc : o->failed;
}

static struct slice cut(struct slice text, size_t max)
{
    return slice_make(text.data, utf8_cut(text, max));
}

static void set_title(struct outline *o, struct slice text, unsigned level)
{
    if (text.len > 0 && level < o->title_level) {
        o->title_level = level;
        buf_reset(&o->title);
        keep_error(o, buf_append_slice(&o->title, cut(text, TITLE_BYTES_MAX)));
    }
}

void outline__title(struct outline *o, struct slice text)
{
    set_title(o, text, 0);
}

/* --- places --------------------------------------------------------------------------------- */

void outline__place(struct outline *o, size_t offset, struct place place)
{
    struct place_mark mark = { .begin = offset, .place = place };
    mark.place.line += place.line > 0 ? o->lines_before : 0;
    keep_error(o, buf_append(&o->coming, &mark, sizeof(mark)));
}

void outline__box(struct outline *o, struct page_box box, struct place *place)
{
    if (place->boxes_len == 0) {
        place->first_box = (uint32_t)(o->boxes.len / sizeof(box));
    }
    keep_error(o, buf_append(&o->boxes, &box, sizeof(box)));
    place->boxes_len += o->failed == SHOAL_OK;
}

static void put_mark(struct outline *o, size_t begin, struct place place)
{
    struct place_mark mark = { .begin = begin, .place = place };
    keep_error(o, buf_append(&o->places, &mark, sizeof(mark)));
    o->last = place;
    o->line = place.line;
}

/* The text from `begin` on stands at `place`: says so unless it would be found anyway. */
static void put_place(struct outline *o, size_t begin, struct place place)
{
    const struct place_mark *marks = (const void *)o->places.data;
    size_t len = o->places.len / sizeof(*marks);
    bool is_known = len == 0 ? place.page == 0 && place.line == 0
                             : place.page == o->last.page && place.line == o->line &&
                                   place.is_ocr == o->last.is_ocr &&
                                   place.first_box == o->last.first_box &&
                                   place.boxes_len == o->last.boxes_len &&
                                   begin - marks[len - 1].begin < MARK_BYTES_MAX;
    if (!is_known) {
        put_mark(o, begin, place);
    }
    o->last = place;
}

/* Counts the lines of text[begin..end). */
static void pass_text(struct outline *o, size_t begin, size_t end)
{
    while (o->line > 0 && begin < end) {
        size_t stop = end - begin > MARK_BYTES_MAX ? begin + MARK_BYTES_MAX : end;
        for (size_t i = begin; i < stop; i++) {
            o->line += o->text.data[i] == '\n';
        }
        if (stop < end) {
            struct place given = o->last;
            struct place here = given;
            here.line = o->line;
            put_mark(o, stop, here);
            o->last = given;
        }
        begin = stop;
    }
}

static void put_places(struct outline *o, size_t begin)
{
    const struct place_mark *coming = (const void *)o->coming.data;
    size_t len = o->coming.len / sizeof(*coming);
    size_t at = begin;
    if (len == 0) {
        put_place(o, begin, o->last);
    }
    for (size_t i = 0; i < len && begin + coming[i].begin < o->text.len; i++) {
        pass_text(o, at, begin + coming[i].begin);
        at = begin + coming[i].begin;
        put_place(o, at, coming[i].place);
    }
    pass_text(o, at, o->text.len);
    o->coming.len = 0;
}

/* --- sections ------------------------------------------------------------------------------- */

static void put_section(struct outline *o, size_t path_len, size_t begin, bool is_bare)
{
    struct slice path = cut(slice_make(o->path.data, path_len), DOCUMENT_HEADING_BYTES_MAX);
    struct outline_section made = {
        .path = o->paths.len,
        .path_len = path.len,
        .head = o->head < begin ? o->head : begin,
        .begin = begin,
        .end = o->text.len,
        .is_bare = is_bare,
    };
    assert(made.begin < made.end);
    o->head = NONE;
    keep_error(o, buf_append_slice(&o->paths, path));
    keep_error(o, buf_append(&o->sections, &made, sizeof(made)));
}

static void close_section(struct outline *o)
{
    if (o->is_open) {
        o->is_open = false;
        put_section(o, o->path.len, o->begin, false);
    }
}

/* Adds the heading to the section before when that is such headings, too. */
static bool extend_bare_section(struct outline *o, size_t path_len)
{
    struct outline_section *sections = (void *)o->sections.data;
    size_t len = o->sections.len / sizeof(*sections);
    if (len == 0) {
        return false;
    }
    struct outline_section *last = &sections[len - 1];
    struct slice path = cut(slice_make(o->path.data, path_len), DOCUMENT_HEADING_BYTES_MAX);
    if (!last->is_bare || last->end + 2 != o->bare ||
        !slice_equal(slice_make(o->paths.data + last->path, last->path_len), path)) {
        return false;
    }
    last->end = o->text.len;
    o->head = NONE;
    return true;
}

/* A heading of `level` comes, or the end (0). If the last one has no text, it is text. */
static void close_bare_heading(struct outline *o, unsigned level)
{
    if (o->bare_level == 0 || level > o->bare_level || o->failed != SHOAL_OK) {
        return;
    }
    size_t path_len = o->path_len[o->bare_level - 1];
    if (!extend_bare_section(o, path_len)) {
        put_section(o, path_len, o->bare, true);
    }
    o->bare_level = 0;
}

/* --- text ----------------------------------------------------------------------------------- */

/* Returns where it begins. */
static size_t put_text(struct outline *o, struct slice text, bool tight)
{
    size_t end = o->text.len;
    if (end > 0) {
        keep_error(o, buf_append_str(&o->text, tight ? "\n" : "\n\n"));
        pass_text(o, end, o->text.len);
    }
    size_t begin = o->text.len;
    keep_error(o, buf_append_slice(&o->text, text));
    if (o->failed == SHOAL_OK) {
        put_places(o, begin);
    }
    return begin;
}

void outline__heading(struct outline *o, unsigned level, struct slice text)
{
    assert(level >= 1 && level <= OUTLINE_LEVELS);
    if (text.len == 0 || o->failed != SHOAL_OK) {
        o->coming.len = 0;
        return;
    }
    close_section(o);
    close_bare_heading(o, level);
    set_title(o, text, level);
    assert(o->path_len[level - 1] <= o->path.len);
    o->path.len = o->path_len[level - 1];
    if (o->path.len > 0) {
        keep_error(o, buf_append_str(&o->path, HEADING_PATH_SEPARATOR));
    }
    keep_error(o, buf_append_slice(&o->path, cut(text, DOCUMENT_HEADING_BYTES_MAX)));
    for (unsigned i = level; i <= OUTLINE_LEVELS; i++) {
        o->path_len[i] = o->path.len;
    }
    o->bare = put_text(o, text, false);
    o->bare_level = level;
    o->head = o->head == NONE ? o->bare : o->head;
    o->was_tight = false;
    o->lead = NONE;
}

/* Opened groups begin with the first block behind them. */
static void begin_groups(struct outline *o, size_t begin)
{
    struct group *groups = (void *)o->groups.data;
    for (size_t i = o->group; i != NONE && groups[i].begin == NONE; i = groups[i].outer) {
        groups[i].begin = begin;
    }
}

void outline__block(struct outline *o, struct slice text, bool tight)
{
    if (text.len == 0 || o->failed != SHOAL_OK) {
        o->coming.len = 0;
        return;
    }
    size_t begin = put_text(o, text, tight && o->was_tight);
    if (o->failed != SHOAL_OK) {
        return;
    }
    if (!o->is_open) {
        o->begin = begin;
        o->is_open = true;
        o->bare_level = 0;
    }
    begin_groups(o, begin);
    o->lead = begin;
    o->was_tight = tight;
}

void outline__break(struct outline *o)
{
    o->was_tight = false;
}

/* --- groups --------------------------------------------------------------------------------- */

/* Where the last sentence of the last block begins; the end of the text when it is too long to be
 * an introduction. */
static size_t find_lead(const struct outline *o)
{
    assert(o->lead <= o->text.len);
    size_t end = o->text.len;
    size_t begin = end - o->lead > LEAD_BYTES_MAX ? end - LEAD_BYTES_MAX : o->lead;
    struct sentence s = { .begin = 0 };
    for (struct sentence_iter it = sentence_iter(slice_make(o->text.data + begin, end - begin));
         sentence_next(&it, &s);) {
    }
    return begin > o->lead && s.begin == 0 ? end : begin + s.begin;
}

void outline__group_begin(struct outline *o, enum group_kind kind, bool tight)
{
    struct group made = { .begin = NONE,
                          .intro_begin = o->text.len,
                          .intro_end = o->text.len,
                          .outer = o->group,
                          .kind = kind };
    if (o->lead != NONE) {
        made.intro_begin = find_lead(o);
    }
    o->group = o->groups.len / sizeof(made);
    keep_error(o, buf_append(&o->groups, &made, sizeof(made)));
    o->was_tight = o->was_tight && tight;
}

void outline__group_intro(struct outline *o)
{
    if (o->failed != SHOAL_OK || o->group == NONE) {
        return;
    }
    struct group *group = &((struct group *)(void *)o->groups.data)[o->group];
    if (group->begin == NONE) {
        return;
    }
    bool has_lead = group->intro_begin < group->intro_end;
    group->intro_begin = has_lead ? group->intro_begin : group->begin;
    group->intro_end = o->text.len;
    group->begin = NONE;
    outline__break(o);
}

void outline__group_end(struct outline *o, bool tight)
{
    if (o->failed != SHOAL_OK || o->group == NONE) {
        return;
    }
    struct group *group = &((struct group *)(void *)o->groups.data)[o->group];
    size_t at = o->group;
    o->group = group->outer;
    group->end = o->text.len;
    if (group->begin == NONE) { /* empty, and so are those in it */
        o->groups.len = at * sizeof(*group);
    } else {
        assert(group->begin < group->end);
        o->lead = NONE;
    }
    o->was_tight = o->was_tight && tight;
}

/* --- the finished document ------------------------------------------------------------------ */

static enum shoal_err copy(struct arena *arena, const struct buf *from, struct slice *out)
{
    char *bytes = arena_strndup(arena, from->data, from->len);
    *out = slice_make(bytes, bytes == NULL ? 0 : from->len);
    return bytes == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* An array of the arena, whose memory is aligned for any type. */
static enum shoal_err copy_array(struct arena *arena, const struct buf *from, void **out)
{
    *out = arena_alloc(arena, from->len);
    if (*out != NULL && from->len > 0) {
        memcpy(*out, from->data, from->len);
    }
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err copy_sections(const struct outline *o, struct arena *arena,
                                    struct document *out)
{
    struct slice paths;
    const struct outline_section *from = (const void *)o->sections.data;
    out->sections_len = o->sections.len / sizeof(*from);
    out->sections = arena_array(arena, out->sections_len, sizeof(*out->sections));
    if (out->sections == NULL || copy(arena, &o->paths, &paths) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->sections_len; i++) {
        out->sections[i] = (struct section){
            .heading = slice_make(paths.data + from[i].path, from[i].path_len),
            .head = from[i].head,
            .begin = from[i].begin,
            .end = from[i].end,
        };
    }
    return SHOAL_OK;
}

static enum shoal_err copy_all(struct outline *o, struct arena *arena, struct document *out)
{
    void *places = NULL;
    void *boxes = NULL;
    void *groups = NULL;
    enum shoal_err rc = copy(arena, &o->title, &out->title);
    if (rc != SHOAL_OK || (rc = copy(arena, &o->text, &out->text)) != SHOAL_OK ||
        (rc = copy_sections(o, arena, out)) != SHOAL_OK ||
        (rc = copy_array(arena, &o->places, &places)) != SHOAL_OK ||
        (rc = copy_array(arena, &o->boxes, &boxes)) != SHOAL_OK ||
        (rc = copy_array(arena, &o->groups, &groups)) != SHOAL_OK) {
        return rc;
    }
    out->places = places;
    out->places_len = o->places.len / sizeof(*out->places);
    out->boxes = boxes;
    out->groups = groups;
    out->groups_len = o->groups.len / sizeof(*out->groups);
    return metadata__finish(&o->metadata, arena, &out->metadata);
}

enum shoal_err outline__finish(struct outline *o, struct arena *arena, struct document *out,
                               struct errbuf *why)
{
    assert(o->group == NONE || o->failed != SHOAL_OK);
    close_section(o);
    close_bare_heading(o, 0);
    if (o->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the document has more than %d sections or %zu bytes of text; split it",
                       DOCUMENT_SECTIONS_MAX, o->text.max);
    }
    struct document made = { .sections = NULL };
    enum shoal_err rc = o->failed != SHOAL_OK ? o->failed : copy_all(o, arena, &made);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = made;
    return SHOAL_OK;
}
