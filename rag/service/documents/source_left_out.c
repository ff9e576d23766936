#include "rag/service/documents/source_left_out.h"

#include "base/scope.h"
#include "rag/background/sources.h"
#include "rag/parts.h"
#include "rag/service/documents/source_reads.h"
#include "text/clean.h"

#include <inttypes.h>

#define TEXT_BYTES_MAX 4096
/* With these, the phrase fits one warning. */
#define NAMES_BYTES_MAX 98
#define LEAD "files or folders not searched: "
/* This holds for every folder, and so tells nothing of the files that a filter hides. */
#define RULES_ALONE LEAD "any that are hidden or ignored, or hold secrets"

static const struct {
    const char *words;
    enum selection_rule rule;
    bool is_unasked;
    bool has_remedy;
} kinds[] = {
    { "hidden", BY_HIDDEN, true, true },
    { "of secrets", BY_SECRET, true, true },
    { "by .gitignore", BY_GITIGNORE, false, true },
    { "by .shoalignore", BY_SHOALIGNORE, false, false },
    { "by --exclude", BY_EXCLUDE, false, false },
    { "by --include", BY_INCLUDE, false, false },
};

static void put_names(const struct left_out_entries *l, struct buf *out)
{
    const size_t begin = out->len;
    uint64_t named = 0;
    for (size_t i = 0; i < LEFT_OUT_NAMES_MAX; i++) {
        const struct slice name = slice_from_str(l->names[i]);
        if (name.len > 0 && json_is_utf8(name) && out->len - begin + name.len < NAMES_BYTES_MAX) {
            (void)buf_append_str(out, named++ == 0 ? " (" : ", ");
            clean_line(name, out);
        }
    }
    if (named > 0) {
        (void)buf_append_str(out, named < l->count ? ", …)" : ")");
    }
}

static void put_counts(const struct left_out_entries sums[SELECTION_RULES],
                       enum left_out_scope scope, struct buf *out)
{
    bool has_remedy = false;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const struct left_out_entries *l = &sums[kinds[i].rule];
        if (l->count == 0 || (scope == LEFT_OUT_UNASKED && !kinds[i].is_unasked)) {
            continue;
        }
        (void)buf_printf(out, "%s%" PRIu64 " %s", out->len == 0 ? LEAD : ", ", l->count,
                         kinds[i].words);
        if (kinds[i].is_unasked) {
            put_names(l, out);
        }
        has_remedy |= kinds[i].has_remedy;
    }
    (void)buf_append_str(out, has_remedy ? LEFT_OUT_REMEDY : "");
}

static void add_source(struct call *call, const struct catalog_record *source,
                       struct left_out_entries sums[SELECTION_RULES])
{
    struct left_out_entries own[SELECTION_RULES] = { { .count = 0 } };
    sources_left_out(rag_parts(call->gateway)->sources, source->name, own);
    for (size_t rule = 0; rule < SELECTION_RULES; rule++) {
        sums[rule].count += own[rule].count;
        if (source_is_on_demand(source)) {
            memcpy(sums[rule].names, own[rule].names, sizeof(own[rule].names));
        }
    }
}

enum shoal_err source_left_out_warn(struct call *call, enum left_out_scope scope)
{
    if (rag_parts(call->gateway)->sources == NULL || call->part == NULL) {
        return SHOAL_OK;
    }
    struct left_out_entries sums[SELECTION_RULES] = { { .count = 0 } };
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    size_t len = 0;
    struct catalog_record *const *records = source_records(m, call->part->name, &len);
    bool sees_part_of_folder = false;
    for (size_t i = 0; i < len; i++) {
        const bool is_folder = source_is_on_demand(records[i]);
        if (!source_reads_sees_all(call, call_collection_name(call), call->part, records[i])) {
            sees_part_of_folder |= is_folder;
        } else if (is_folder || scope == LEFT_OUT_ALL) {
            add_source(call, records[i], sums);
        }
    }
    SCOPED(buf_release) struct buf text = buf_make(TEXT_BYTES_MAX);
    if (sees_part_of_folder && scope == LEFT_OUT_ALL) {
        (void)buf_append_str(&text, RULES_ALONE LEFT_OUT_REMEDY);
    } else {
        put_counts(sums, scope, &text);
    }
    TRY(text.failed);
    return text.len == 0 ? SHOAL_OK : call_warn(call, "%.*s", (int)text.len, text.data);
}
