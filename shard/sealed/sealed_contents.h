/* The contents of a sealed shard: its head, decoded, with a reader of its pack and its state. All
 * uses of a sealed shard begin here.
 *
 * Threads: any, once it is open. */
#ifndef SHOAL_SHARD_SEALED_SEALED_CONTENTS_H
#define SHOAL_SHARD_SEALED_SEALED_CONTENTS_H

#include "shard/sealed/sealed_head.h"
#include "shard/sealed/sealed_segment.h"
#include "shard/sealed/sealed_words.h"
#include "shard/state/state.h"
#include "shard/store/sealed_tables.h"

struct sealed_contents {
    char *bytes; /* of the head */
    size_t bytes_len;
    struct sealed_head head;
    struct sealed_reader *reader;
    struct tables *tables;
    struct state *state; /* Whoever takes it closes it before the rest is released. */
    struct sealed_segment *segments;
    size_t segments_len;
    struct sealed_words *words; /* ascending by file */
    size_t words_len;
};

/* Makes no request. `dir` is as sealed_reader_open has it; without one the state is opened for a
 * scan (state_open_sealed). *out starts zeroed, and is released after a failure too.
 * SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sealed_contents_open(const struct sealed_source *source,
                                                     const char *dir, struct sealed_contents *out,
                                                     struct errbuf *why);
void sealed_contents_release(struct sealed_contents *c);
SCOPE_VALUE(struct sealed_contents, sealed_contents_release);

/* Both return NULL if there is none. */
const struct sealed_segment *sealed_contents_segment(const struct sealed_contents *c,
                                                     const struct segment_manifest *m);
const struct sealed_words *sealed_contents_words(const struct sealed_contents *c, uint64_t file);

#endif
