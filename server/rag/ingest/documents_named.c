#include "server/rag/ingest/documents_named.h"

#include "base/json/json.h"
#include "server/rag/calibration.h"
#include "server/rag/ingest/documents_head.h"
#include "server/rag/retrieve/passages.h"
#include "text/overlap.h"

#include <stdlib.h>
#include <string.h>

/* Parts of a large document that are looked at. */
#define SAMPLED_PARTS 8

/* --- by name -------------------------------------------------------------------------------- */

enum shoal_err documents_beginnings(const struct filter *filter, struct arena *arena,
                                    const struct filter **out)
{
    static const struct scalar first = { .kind = SCALAR_INTEGER };
    const struct filter *parts[2] = { NULL, filter };
    enum shoal_err rc = filter_has_value(SLICE_LIT("chunk"), &first, 1, false, arena, &parts[0],
                                         NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return filter_all(parts, 2, arena, out);
}

enum shoal_err documents_only(struct slice document, const struct filter *filter,
                              struct arena *arena, const struct filter **out)
{
    struct scalar *id = arena_array(arena, 1, sizeof(*id));
    const struct filter *parts[2] = { NULL, filter };
    if (id == NULL) {
        return SHOAL_ENOMEM;
    }
    *id = (struct scalar){ .kind = SCALAR_TEXT, .text = document };
    const enum shoal_err rc = filter_has_value(SLICE_LIT("document"), id, 1, false, arena,
                                               &parts[0], NULL);
    return rc == SHOAL_OK ? filter_all(parts, 2, arena, out) : rc;
}

/* Documents that have the name's words or letters in their id or title. */
static enum shoal_err match_name(struct slice name, struct arena *arena, const struct filter **out)
{
    const struct filter *parts[2];
    enum shoal_err rc = filter_has_words(SLICE_LIT("document"), name, arena, &parts[0], NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_has_words(SLICE_LIT("title"), name, arena, &parts[1], NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return filter_any(parts, 2, arena, out);
}

static enum shoal_err make_filter(struct slice name, const struct filter *filter,
                                  struct arena *arena, const struct filter **out)
{
    const struct filter *parts[2] = { NULL };
    enum shoal_err rc = documents_beginnings(filter, arena, &parts[0]);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (name.len > 0) {
        rc = match_name(name, arena, &parts[1]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return filter_all(parts, 2, arena, out);
}

static enum shoal_err read_names(const struct collection *c, const struct query_records *found,
                                 struct arena *arena, struct document_name *out, size_t *len)
{
    *len = 0;
    for (size_t i = 0; i < found->len; i++) {
        struct json_doc *doc = NULL;
        enum shoal_err rc = json_parse(found->records[i].payload, &doc, NULL);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = passage_keep_text(json_root(doc), "document", arena, &out[*len].id);
        rc = rc == SHOAL_OK ? passage_keep_text(json_root(doc), "title", arena, &out[*len].title)
                            : rc;
        if (rc == SHOAL_OK) {
            rc = passage_keep_tenant(c, &found->records[i].id, json_root(doc), arena,
                                     &out[*len].tenant);
        }
        json_free(doc);
        if (rc != SHOAL_OK) {
            return rc;
        }
        *len += out[*len].id.len > 0;
    }
    return SHOAL_OK;
}

struct slice document_file(struct slice id)
{
    const char *slash = memrchr(id.data, '/', id.len);
    return slash == NULL ? id : slice_make(slash + 1, (size_t)(id.data + id.len - slash - 1));
}

struct fit {
    struct document_name name;
    float share; /* of the name that was asked for */
    float whole; /* of the document's own, that was asked for */
};

static int compare(const void *a, const void *b)
{
    const struct fit *x = a;
    const struct fit *y = b;
    return x->whole != y->whole ? (x->whole < y->whole) - (x->whole > y->whole)
                                : slice_compare(x->name.id, y->name.id);
}

static enum shoal_err measure(struct slice name, struct arena *arena, struct fit *fits, size_t len)
{
    const struct overlap_text asked = { .parts = { name } };
    for (size_t i = 0; i < len; i++) {
        const struct slice own[] = { fits[i].name.title, document_file(fits[i].name.id) };
        const struct overlap_text both = { .parts = { own[0], fits[i].name.id } };
        enum shoal_err rc = overlap_measure(name, &both, 1, arena, &fits[i].share, NULL);
        for (size_t k = 0; k < 2 && rc == SHOAL_OK; k++) {
            float whole = 0;
            rc = overlap_measure(own[k], &asked, 1, arena, &whole, NULL);
            fits[i].whole = whole > fits[i].whole ? whole : fits[i].whole;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Best first, and without those that only have the letters of the name somewhere. */
static enum shoal_err sort(struct slice name, struct arena *arena, struct document_name *list,
                           size_t *len, size_t *equal)
{
    struct fit *fits = arena_array(arena, *len, sizeof(*fits));
    size_t kept = 0;
    if (fits == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < *len; i++) {
        fits[i].name = list[i];
    }
    const enum shoal_err rc = measure(name, arena, fits, *len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < *len; i++) {
        if (fits[i].share >= calibration.summary.name_min) {
            fits[kept++] = fits[i];
        }
    }
    qsort(fits, kept, sizeof(*fits), compare);
    *len = kept;
    *equal = 0;
    for (size_t i = 0; i < kept; i++) {
        list[i] = fits[i].name;
        *equal += fits[i].whole >= fits[0].whole;
    }
    return SHOAL_OK;
}

enum shoal_err documents_named(const struct collection *c, const struct query_context *ctx,
                               struct slice name, const struct filter *filter,
                               struct document_name *out, size_t *len, size_t *equal,
                               struct errbuf *why)
{
    struct shard_scroll q = { .limit = DOCUMENTS_NAMED_MAX, .what = { .with_payload = true } };
    struct query_records found = { .len = 0 };
    *len = 0;
    *equal = 0;
    enum shoal_err rc = make_filter(name, filter, ctx->arena, &q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_scroll(c, ctx, &q, &found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_names(c, &found, ctx->arena, out, len);
    if (rc != SHOAL_OK || name.len == 0) {
        *equal = *len;
        return rc;
    }
    return sort(name, ctx->arena, out, len, equal);
}

/* --- its points ----------------------------------------------------------------------------- */

/* i of `n` that are spread over `len`, from the first on. */
static size_t spread_place(size_t i, size_t n, size_t len)
{
    return n >= len ? i : i * len / n;
}

enum shoal_err documents_sample(const struct collection *c, const struct query_context *ctx,
                                const struct document_name *document, size_t max,
                                struct point_id *out, size_t *len, struct errbuf *why)
{
    struct documents_head first = { .parts = 1 };
    *len = 0;
    enum shoal_err rc = documents_head_fetch_of(c, document->tenant, ctx, &document->id, 1, &first,
                                                why);
    const size_t parts = first.parts < SAMPLED_PARTS ? first.parts : SAMPLED_PARTS;
    for (size_t i = 0; i < parts && rc == SHOAL_OK; i++) {
        const uint32_t part = (uint32_t)spread_place(i, parts, first.parts);
        struct documents_head head = first;
        rc = part == 0 ? SHOAL_OK : documents_head_fetch_part(c, ctx, &first, part, &head, why);
        const size_t wanted = max / parts < head.points_len ? max / parts : head.points_len;
        for (size_t k = 0; k < wanted; k++) {
            out[(*len)++] = head.points[spread_place(k, wanted, head.points_len)];
        }
    }
    return rc;
}
