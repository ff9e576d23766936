/* Section: the text from one heading to the next, or a definition in code. Chunks end with it.
 *
 * A heading belongs to what follows. When nothing does, because a heading of its own or a higher
 * level comes next, or the end, it is itself text of the section above it: lists and glossaries
 * are written so.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_TEXT_CHUNK_SECTION_H
#define SHOAL_TEXT_CHUNK_SECTION_H

#include "text/document.h"

#define SECTIONS_MAX 100000

struct section {
    struct slice heading; /* path from the top, "Storage > Log > Sync"; empty above the first one */
    size_t head;          /* where its heading lines begin; `begin` when there are none */
    size_t begin, end;    /* of its text, without those lines */
    bool is_bare;         /* Its text is headings. */
    bool is_code;         /* It is a definition, or stands beside one. */
};

struct section_list {
    struct section *list; /* in order; only those with text */
    size_t len;
};

/* A definition of up to `whole_bytes` is one section with all that lies in it. The result lies in
 * the arena. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err section__find_all(const struct document *d, size_t whole_bytes,
                                                  struct arena *arena, struct section_list *out,
                                                  struct errbuf *why);

#endif
