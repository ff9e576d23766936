/* Raft post: messages between the members of raft groups in different processes.
 *
 * Each process that gets some has a box. One frame at a time is on the way to it, with all that lay
 * in the box; what comes meanwhile waits for the next one. So messages arrive in their order. What
 * finds the box full, or is in a frame that does not arrive, is lost: raft repeats what matters.
 *
 * A frame has no head. Its raw part is letters, one after the other: u64 group, u64 addressee, u32
 * length of the message, the message, zeros up to a multiple of 4.
 *
 * The post also watches its links for all groups at once, so that idle groups need no heartbeats.
 * The raw part of a reply is the u64 epoch of the process that sends it. That number is another at
 * each start, and changes when the process finds a link silent: it may be the only one that can
 * tell.
 *
 * Threads: any. */
#ifndef SHOAL_WIRE_RAFT_POST_H
#define SHOAL_WIRE_RAFT_POST_H

#include "wire/frame.h"
#include "wire/transport.h"

/* raft_post_probe is called so often. A process that has not replied by the time of so many further
 * calls is silent. They are counted, not timed, so a process that was held up blames no other. */
#define RAFT_PROBE_MS 200u
#define RAFT_PROBES_SILENT 4u

struct raft_post;

struct raft_letter {
    uint64_t group;
    uint64_t to; /* whom it is for, by the group's own rule */
    struct slice message;
};

struct raft_post_config {
    struct transport *transport; /* outlives it, as does what `arg` points to */
    uint16_t kind;               /* of its frames: enum wire_kind */
    /* Where a process is reached now; the caller frees it (mem_free). NULL: it is not known. */
    char *(*find_url)(void *arg, uint64_t process);
    void *arg;
    uint64_t seed; /* of this process's epochs: another at each start */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err raft_post_new(const struct raft_post_config *config,
                                              struct raft_post **out);
void raft_post_free(struct raft_post *p); /* nobody sends any more; NULL is fine */

/* Copies the message. Never blocks on the network. `process` is what find_url knows. */
void raft_post_send(struct raft_post *p, uint64_t process, const struct raft_letter *letter);

/* Sends a frame to each process that has a box, also an empty one. True: an epoch has changed since
 * the last call. */
bool raft_post_probe(struct raft_post *p);
/* As its last reply said. 0: the process is silent, or has never replied. */
uint64_t raft_post_epoch(struct raft_post *p, uint64_t process);
uint64_t raft_post_own_epoch(struct raft_post *p);
/* Encodes the reply to a frame of letters. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err raft_post_reply(struct raft_post *p, const struct frame *request,
                                                struct buf *out);

/* Takes the next letter off a frame's raw part. False: there is none, or what is left is none. */
bool raft_letters_next(struct slice *raw, struct raft_letter *out);

#endif
