#include "shard/state/marks.h"

#include "base/json/json_skim.h"
#include "base/point/hidden_members.h"
#include "base/scope.h"
#include "shard/field/datetime.h"
#include "shard/state/field_keys.h"

#include <string.h>

static const struct field keyword = { .type = FIELD_KEYWORD };

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for hidden points");
}

/* --- payloads --------------------------------------------------------------------------------- */

static bool has_text(struct slice payload, const char *text)
{
    return payload.len > 0 && memmem(payload.data, payload.len, text, strlen(text)) != NULL;
}

/* A key's letters may be spelled as escapes. */
bool marks_may_be_in(struct slice payload)
{
    return (has_text(payload, "\"_") && (has_text(payload, "\"" EXPIRES_MEMBER "\"") ||
                                         has_text(payload, "\"" HIDES_MEMBER "\"") ||
                                         has_text(payload, "\"" REVISION_MEMBER "\""))) ||
           has_text(payload, "\\u00");
}

/* *doc stays NULL if the payload has no marks. The revision lies in it. */
static enum shoal_err parse(struct slice payload, struct json_doc **doc, struct marks *out,
                            struct slice *revision, struct errbuf *why)
{
    const struct slice keys[] = { SLICE_LIT(EXPIRES_MEMBER), SLICE_LIT(HIDES_MEMBER),
                                  SLICE_LIT(REVISION_MEMBER) };
    *out = (struct marks){ .expires_us = MARK_NEVER };
    if (!marks_may_be_in(payload)) {
        return SHOAL_OK;
    }
    TRY(json_skim(payload, keys, sizeof(keys) / sizeof(*keys), doc, why));
    const struct json_value root = json_root(*doc);
    struct json_value hides;
    struct slice text;
    int64_t us = 0;
    if (json_get_string(root, EXPIRES_MEMBER, &text) && datetime_parse(text, &us)) {
        out->expires_us = us;
    }
    out->is_draft = json_get(root, HIDES_MEMBER, &hides) && json_kind(hides) == JSON_ARRAY;
    out->has_revision = json_get_string(root, REVISION_MEMBER, revision);
    return SHOAL_OK;
}

enum shoal_err marks_read(struct slice payload, struct marks *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice revision;
    return parse(payload, &doc, out, &revision, why);
}

static enum shoal_err stored_payload(enum shoal_err rc, struct errbuf *why)
{
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM
               ? rc
               : err_prefix(why, SHOAL_ECORRUPT, "a stored payload");
}

static enum shoal_err gather(struct posting_changes *changes, struct posting_change c,
                             struct errbuf *why)
{
    return posting_changes_add(changes, &c) == SHOAL_OK ? SHOAL_OK : no_memory(why);
}

enum shoal_err marks_change(struct posting_changes *changes, struct generation *g, uint64_t row,
                            struct slice payload, bool add, struct errbuf *why)
{
    static const uint8_t trait[POSTING_TRAIT_LEN] = { POSTING_TYPED };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct marks m;
    struct slice revision = { NULL, 0 };
    struct posting_change c = { .add = add, .row = row };
    TRY(stored_payload(parse(payload, &doc, &m, &revision, why), why));
    if (m.is_draft) {
        c.field = MARK_DRAFT;
        c.kind = POSTING_TRAIT;
        c.value = slice_make(trait, sizeof(trait));
        TRY(gather(changes, c, why));
    }
    if (m.has_revision) {
        struct field_value value;
        field_value_text(&keyword, revision, &value);
        c.field = MARK_REVISION;
        c.kind = POSTING_VALUE;
        c.value = field_value_slice(&value);
        TRY(gather(changes, c, why));
    }
    if (m.expires_us != MARK_NEVER) {
        c.field = MARK_EXPIRY;
        c.kind = POSTING_CODE;
        c.value = slice_make(NULL, 0);
        c.code = field_code_moment(m.expires_us);
        TRY(gather(changes, c, why));
    }
    if (m.is_draft || m.has_revision || m.expires_us != MARK_NEVER) {
        g->marks.all++;
        g->marks.staging += m.is_draft || m.has_revision;
        atomic_store(&g->clear_until_us, 0);
    }
    return SHOAL_OK;
}

/* --- postings --------------------------------------------------------------------------------- */

enum shoal_err marks_expired(struct postings *p, int64_t now_us, struct rows *out,
                             struct errbuf *why)
{
    return postings_between(p, MARK_EXPIRY, 0, field_code_moment(now_us), out, why);
}

static enum shoal_err keep_least(void *arg, uint64_t code, uint64_t row, bool *enough,
                                 struct errbuf *why)
{
    int64_t *least = arg;
    const int64_t us = field_moment_of(code);
    (void)row;
    (void)why;
    *least = us < *least ? us : *least;
    *enough = true;
    return SHOAL_OK;
}

enum shoal_err marks_next_expiry(struct postings *p, int64_t now_us, int64_t *out,
                                 struct errbuf *why)
{
    const struct posting_order later = { .field = MARK_EXPIRY,
                                         .low = field_code_moment(now_us) + 1,
                                         .high = UINT64_MAX };
    *out = MARK_NEVER;
    return postings_ordered(p, &later, keep_least, out, why);
}

enum shoal_err marks_drafts(struct postings *p, struct rows *out, struct errbuf *why)
{
    return postings_trait(p, MARK_DRAFT, POSTING_TYPED, out, why);
}

enum shoal_err marks_add_revision(struct postings *p, struct slice revision, struct rows_union *out,
                                  struct errbuf *why)
{
    struct field_value value;
    struct rows rows;
    field_value_text(&keyword, revision, &value);
    TRY(postings_value(p, MARK_REVISION, field_value_slice(&value), &rows, why));
    for (size_t i = 0; i < rows.len; i++) {
        TRY(rows_union_add(out, &rows.blocks[i]) == SHOAL_OK ? SHOAL_OK : no_memory(why));
    }
    return SHOAL_OK;
}

enum shoal_err marks_add_hidden_by(struct postings *p, const struct point_id *draft,
                                   struct rows_union *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct marks m;
    struct slice payload;
    struct slice revision;
    struct json_value list;
    struct json_value item;
    TRY(state_payload_get(p->state, p->txn, draft, &payload, why));
    TRY(stored_payload(parse(payload, &doc, &m, &revision, why), why));
    if (!m.is_draft || !json_get(json_root(doc), HIDES_MEMBER, &list)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
        if (json_string(item, &revision)) {
            TRY(marks_add_revision(p, revision, out, why));
        }
    }
    return SHOAL_OK;
}
