/* "What changed in 2.4?", "What changed between 2.2 and 2.4?" and "What is the latest version?" are
 * answered with all that a changelog has under those versions. */
#include "server/rag/answer/changelog.h"
#include "server/rag/answer/neighbours.h"
#include "server/rag/ingest/documents_named.h"

#define NOTE_BYTES_MAX 400

struct changelog_search {
    const struct answer_search *search;
    struct version_range wanted;
    const struct passage *anchor; /* It has the highest wanted version, or begins the changelog. */
    const struct passage *rival;  /* the same of another document; NULL: none */
};

static enum shoal_err find_anchor(struct changelog_search *c, struct errbuf *why)
{
    const struct answer_search *s = c->search;
    const bool wants_latest = c->wanted.high_text.len == 0;
    struct passages *all = arena_array(s->ctx->arena, 1, sizeof(*all));
    struct passages_query q = { .text = wants_latest ? SLICE_LIT("changelog, history of releases")
                                                     : c->wanted.high_text,
                                .limit = PASSAGES_MAX,
                                .filter = s->filter,
                                .rerank = PASSAGES_RERANK_NOT };
    enum shoal_err rc = all == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    rc = rc == SHOAL_OK && wants_latest ? documents_beginnings(s->filter, s->ctx->arena, &q.filter)
                                        : rc;
    rc = rc == SHOAL_OK ? passages_find(s->gateway, s->collection, s->ctx, &q, all, why) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < all->len && c->rival == NULL; i++) {
        const struct passage *p = &all->list[i];
        const bool fits = changelog_is(p) && (wants_latest || changelog_has(p, c->wanted.high));
        if (fits && c->anchor == NULL) {
            c->anchor = p;
        } else if (fits && !slice_equal(p->document, c->anchor->document)) {
            c->rival = p;
        }
    }
    return rc;
}

/* A changelog mostly begins with its latest version. One that ends with it must be read whole. */
static struct version_range find_latest(const struct changelog_entry *changes, size_t len,
                                        bool is_whole)
{
    uint64_t latest = 0;
    for (size_t i = 0; i < len; i++) {
        latest = changes[i].release.version > latest ? changes[i].release.version : latest;
    }
    const bool is_sure = len > 0 && (is_whole ||
                                     changes[0].release.version > changes[len - 1].release.version);
    return is_sure ? (struct version_range){ .low = latest - 1, .high = latest }
                   : (struct version_range){ .high = 0 };
}

static bool is_wanted(const struct version_range *range, const struct changelog_entry *change)
{
    return version_range_has(range, change->release.version);
}

static enum shoal_err put_note(const struct changelog_search *c, bool has_more, struct slice *out)
{
    struct buf note;
    buf_init(&note, NOTE_BYTES_MAX + c->anchor->document.len +
                        (c->rival == NULL ? 0 : c->rival->document.len));
    (void)buf_append_str(&note, has_more ? "(The changelog has more.)" : "");
    if (c->rival != NULL) {
        const struct slice own = c->anchor->document;
        const struct slice other = c->rival->document;
        (void)buf_printf(&note, "%s(This is from %.*s. Another changelog is %.*s.)",
                         has_more ? " " : "", (int)own.len, own.data, (int)other.len, other.data);
    }
    return buf_keep(&note, c->search->ctx->arena, out);
}

/* Returns whether all had room. One release is the heading of its changes, and of several each
 * change names its own. */
static bool add_points(const struct version_range *range, const struct changelog_entry *changes,
                       size_t len, struct passages *found, struct answer_points *out)
{
    const bool is_one = range->low + 1 == range->high;
    for (const struct changelog_entry *change = changes; change < changes + len; change++) {
        if (!is_wanted(range, change)) {
            continue;
        }
        if (out->len == ANSWER_POINTS_MAX) {
            return false;
        }
        struct answer_point *point = answer_points_add(out, found, change->passage, change->text);
        *(is_one ? &out->heading : &point->about) = change->release.heading;
    }
    return true;
}

/* No model has checked that this is the changelog that is meant, so it is never verified. */
enum shoal_err answer_changes(const struct answer_search *s, struct passages *found,
                              struct answer_points *out, struct errbuf *why)
{
    struct changelog_search c = { .search = s };
    struct neighbours around;
    struct changelog_entry *changes = NULL;
    size_t len = 0;
    enum shoal_err rc = changelog_range_of(&s->question, &c.wanted) ? find_anchor(&c, why)
                                                                    : SHOAL_OK;
    if (rc != SHOAL_OK || c.anchor == NULL) {
        return rc;
    }
    rc = neighbours_find(s, c.anchor, &around, why);
    rc = rc == SHOAL_OK
             ? changelog_list(around.found->list, around.found->len, s->ctx->arena, &changes, &len)
             : rc;
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    c.wanted = c.wanted.high_text.len == 0 ? find_latest(changes, len, !around.has_later)
                                           : c.wanted;
    const bool has_more = !add_points(&c.wanted, changes, len, found, out) ||
                          (around.has_earlier && is_wanted(&c.wanted, &changes[0])) ||
                          (around.has_later && is_wanted(&c.wanted, &changes[len - 1]));
    found->len = out->cited_len;
    return put_note(&c, has_more, &out->note);
}
