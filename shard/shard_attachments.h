/* The upkeep of a shard's attachment files (state/state_attachments.h). The builder unlinks dead
 * ones soon after the write, and moves large values that are still in LMDB to files, one with each
 * job. The scrubber reads them all as often as it does a segment.
 *
 * Threads: any that has no transaction of state.mdb open. */
#ifndef SHOAL_SHARD_SHARD_ATTACHMENTS_H
#define SHOAL_SHARD_SHARD_ATTACHMENTS_H

#include "shard/shard.h"
#include "shard/state/state_attachments.h"

/* Tells whether a file may have bytes that are no point's attachment. Lists the directory. */
bool shard_attachments_have_dead(struct shard *s);
/* Unlinks all such files durably, after waiting for those who may still read them. Small
 * attachments lie in the pages of state.mdb, as payloads do. It waits, is interrupted and fails as
 * shard_erase does. */
SHOAL_MUST_CHECK enum shoal_err shard_attachments_erase(struct shard *s, uint64_t deadline_ns,
                                                        struct errbuf *why);

/* Embedded in its shard; starts zeroed. */
struct attachment_upkeep {
    atomic_uint readers;
    atomic_bool is_converting;
    struct attachment_cursor converting;
    /* The scrubber's alone: */
    struct attachment_cursor scrubbing;
    uint64_t scrubbed_ms;
};

/* No file is unlinked between these two, which enclose every view that reads attachments. */
void shard__attachments_pin(struct shard *s);
void shard__attachments_unpin(struct shard *s);
/* The bytes of the files, or 0 if they cannot be told. */
uint64_t shard__attachments_bytes(struct shard *s);

void shard__attachments_open(struct shard *s);
/* Wakes the builder if there is work, which it does by calling the second. */
void shard__attachments_wake(struct shard *s);
void shard__attachments_tidy(struct shard *s);
/* For scrubber_host.check_files; `arg` is the shard. */
size_t shard__attachments_scrub(void *arg, uint64_t every_ms);

#endif
