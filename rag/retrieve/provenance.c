#include "rag/retrieve/provenance.h"

void provenance_add(struct provenance *p, struct provenance_entry entry, struct arena *arena)
{
    for (const struct provenance_entry *e = p->first; e != NULL; e = e->next) {
        if (slice_equal(e->document, entry.document) && slice_equal(e->tenant, entry.tenant) &&
            (entry.document.len > 0 || point_id_compare(&e->id, &entry.id) == 0)) {
            return;
        }
    }
    struct provenance_entry *copy = p->len < PROVENANCE_DOCUMENTS_MAX
                                        ? arena_alloc(arena, sizeof(*copy))
                                        : NULL;
    if (copy == NULL) {
        p->covers_all = true;
        return;
    }
    *copy = entry;
    copy->next = p->first;
    p->first = copy;
    p->len++;
}

void provenance_add_passages(struct provenance *p, const struct passage *list, size_t len,
                             struct arena *arena)
{
    for (size_t i = 0; i < len; i++) {
        provenance_add(
            p, (struct provenance_entry){ list[i].document, list[i].tenant, list[i].id, NULL },
            arena);
    }
}

void provenance_merge(struct provenance *p, const struct provenance *more, struct arena *arena)
{
    p->covers_all |= more->covers_all;
    for (const struct provenance_entry *e = more->first; e != NULL; e = e->next) {
        provenance_add(p, *e, arena);
    }
}
