#include "extract/office/office.h"

#include "extract/about.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINKS_MAX 100000 /* those beyond are not followed */
#define ABOUT_BYTES_MAX 8192

/* Somebody's archive may have a folder "word" or "ppt" too. */
bool office__holds(struct slice bytes, const char *name)
{
    return zip__holds(bytes, name) &&
           (zip__holds(bytes, "_rels/") || zip__holds(bytes, "[Content_Types].xml"));
}

/* --- links ------------------------------------------------------------------------------------ */

struct office_listing {
    const char *part;
    struct arena *arena;
    struct buf links; /* of struct office_link */
};

const char *office__resolve(struct arena *arena, const char *part, const char *target)
{
    char path[2 * OFFICE_PART_MAX];
    const char *slash = strrchr(part, '/');
    size_t len = target[0] == '/' || slash == NULL ? 0 : (size_t)(slash - part);
    if (len + strlen(target) + 2 > sizeof(path)) {
        return NULL;
    }
    memcpy(path, part, len);
    while (*target != '\0') {
        size_t word = strcspn(target, "/");
        if (word == 2 && memcmp(target, "..", 2) == 0) {
            while (len > 0 && path[--len] != '/') {
            }
        } else if (word > 0 && !(word == 1 && target[0] == '.')) {
            assert(len + 1 + word <= sizeof(path));
            path[len] = '/';
            len += len > 0;
            memcpy(path + len, target, word);
            len += word;
        }
        target += word + (target[word] == '/');
    }
    return arena_strndup(arena, path, len);
}

static void open_link(void *arg, struct xml *xml, const char *name)
{
    struct office_listing *l = arg;
    const char *id = xml__get(xml, "Id");
    const char *type = xml__get(xml, "Type");
    const char *target = xml__get(xml, "Target");
    if (strcmp(name, "rel:Relationship") != 0 || id == NULL || type == NULL || target == NULL ||
        l->links.len / sizeof(struct office_link) >= LINKS_MAX) {
        return;
    }
    const char *word = basename(type);
    struct office_link link = { .is_outside = xml__is(xml, "TargetMode", "External") };
    link.id = arena_strndup(l->arena, id, strlen(id));
    link.type = arena_strndup(l->arena, word, strlen(word));
    link.target = link.is_outside ? arena_strndup(l->arena, target, strlen(target))
                                  : office__resolve(l->arena, l->part, target);
    if (link.id != NULL && link.type != NULL && link.target != NULL) {
        buf_append(&l->links, &link, sizeof(link));
    }
}

static int compare_ids(const void *a, const void *b)
{
    const struct office_link *p = a;
    const struct office_link *q = b;
    return strcmp(p->id, q->id);
}

enum shoal_err office__links(struct zip *zip, const char *part, struct arena *arena,
                             struct office_links *out, struct errbuf *why)
{
    char name[2 * OFFICE_PART_MAX];
    const char *slash = strrchr(part, '/');
    int folder = slash == NULL ? 0 : (int)(slash + 1 - part);
    *out = (struct office_links){ .len = 0 };
    int len = snprintf(name, sizeof(name), "%.*s_rels/%s.rels", folder, part, part + folder);
    if (len < 0 || (size_t)len >= sizeof(name) || !zip__has(zip, name)) {
        return SHOAL_OK;
    }
    struct office_listing l = { .part = part, .arena = arena };
    const struct xml_reader reader = { .open = open_link, .arg = &l };
    buf_init(&l.links, LINKS_MAX * sizeof(struct office_link));
    enum shoal_err rc = xml__read(zip, name, &reader, why);
    struct slice links;
    rc = rc == SHOAL_OK ? buf_keep(&l.links, arena, &links) : rc;
    buf_release(&l.links);
    if (rc == SHOAL_OK) {
        out->links = (void *)links.data;
        out->len = links.len / sizeof(*out->links);
        qsort(out->links, out->len, sizeof(*out->links), compare_ids);
    }
    return rc;
}

const struct office_link *office__link(const struct office_links *links, const char *id)
{
    const struct office_link wanted = { .id = id };
    return id == NULL || links->len == 0
               ? NULL
               : bsearch(&wanted, links->links, links->len, sizeof(wanted), compare_ids);
}

const struct office_link *office__link_of_type(const struct office_links *links, const char *type)
{
    for (size_t i = 0; i < links->len; i++) {
        if (strcmp(links->links[i].type, type) == 0 && !links->links[i].is_outside) {
            return &links->links[i];
        }
    }
    return NULL;
}

size_t office__count_embedded(const struct office_links *links)
{
    size_t count = 0;
    for (size_t i = 0; i < links->len; i++) {
        const char *type = links->links[i].type;
        count += strcmp(type, "oleObject") == 0 || strcmp(type, "package") == 0;
    }
    return count;
}

enum shoal_err office__main_part(struct zip *zip, struct arena *arena, const char **out,
                                 struct errbuf *why)
{
    struct office_links links;
    *out = NULL;
    enum shoal_err rc = office__links(zip, "", arena, &links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct office_link *link = office__link_of_type(&links, "officeDocument");
    if (link == NULL || !zip__has(zip, link->target)) {
        return err_set(why, SHOAL_EPARSE, "damaged: its main part is missing");
    }
    *out = link->target;
    return SHOAL_OK;
}

/* --- about ------------------------------------------------------------------------------------ */

struct about {
    struct markup *out;
    struct buf text;
    bool has_title; /* books may have several, the first is the main one */
    bool has_date;
};

static void open_fact(void *arg, struct xml *xml, const char *name)
{
    (void)xml;
    (void)name;
    struct about *a = arg;
    buf_reset(&a->text);
}

static void read_fact(void *arg, struct slice text)
{
    struct about *a = arg;
    buf_append_slice(&a->text, text);
}

static void close_fact(void *arg, const char *name)
{
    struct about *a = arg;
    struct slice text = buf_slice(&a->text);
    if (strcmp(name, "dc:title") == 0) {
        if (!a->has_title) {
            about__title(a->out, text);
        }
        a->has_title = true;
    } else if (strcmp(name, "dc:creator") == 0) {
        about__author(a->out, text);
    } else if (strcmp(name, "dcterms:modified") == 0 || strcmp(name, "dc:date") == 0) {
        if (!a->has_date) {
            about__date(a->out, text);
        }
        a->has_date = true;
    } else if (strcmp(name, "cp:keywords") == 0 || strcmp(name, "meta:keyword") == 0) {
        markup_meta(a->out, "keywords", text);
    } else if (strcmp(name, "dc:description") == 0) {
        about__description(a->out, text);
    } else if (strcmp(name, "dc:language") == 0) {
        markup_meta(a->out, "language", text);
    }
    buf_reset(&a->text);
}

enum shoal_err office__about_in(struct zip *zip, const char *part, struct markup *out,
                                struct errbuf *why)
{
    struct about about = { .out = out };
    const struct xml_reader reader = {
        .open = open_fact, .text = read_fact, .close = close_fact, .arg = &about
    };
    buf_init(&about.text, ABOUT_BYTES_MAX);
    enum shoal_err rc = zip__has(zip, part) ? xml__read(zip, part, &reader, why) : SHOAL_OK;
    buf_release(&about.text);
    return rc == SHOAL_EPARSE ? SHOAL_OK : rc; /* the text may be fine */
}

enum shoal_err office__about(struct zip *zip, struct markup *out, struct errbuf *why)
{
    /* Office's place for it, and that of OpenDocument, whose elements are called the same. */
    enum shoal_err rc = office__about_in(zip, "docProps/core.xml", out, why);
    return rc != SHOAL_OK ? rc : office__about_in(zip, "meta.xml", out, why);
}
