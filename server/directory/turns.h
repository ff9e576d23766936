/* Turns: who does what only one process of a cluster may do at a time, such as a backup to a store
 * that all share. The copy of the catalog that leads gives them, and keeps them in memory alone:
 * they are too short to be written down.
 *
 * Whoever has a turn asks for it again and again. One that is not heard for TURN_MS has lost it,
 * and counts on it for TURN_SURE_MS only: a leader that others have replaced may not know it for a
 * second or two. A copy that has just begun to lead does not know who has which turn; so for
 * TURN_MS it gives none, and whoever has one keeps it by asking.
 *
 * Threads: one at a time. It knows no time but what it is told. */
#ifndef SHOAL_SERVER_DIRECTORY_TURNS_H
#define SHOAL_SERVER_DIRECTORY_TURNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Longer than the catalog takes to choose another leader. */
#define TURN_MS UINT64_C(10000)
#define TURN_SURE_MS UINT64_C(8000)
#define TURNS_MAX 192 /* Sources take up to 128. */

/* Starts zeroed. */
struct turns {
    uint64_t term; /* of raft, in which this copy leads; 0: it does not */
    uint64_t since_ns;
    struct {
        uint64_t what;
        uint64_t who;
        uint64_t until_ns;
    } list[TURNS_MAX];
    size_t len;
};

struct turn_request {
    uint64_t what;
    uint64_t who;
    bool has_it; /* it was given before, and is to last */
    bool ends;
};

/* To be told often: in which term this copy leads, or 0. */
void turns_lead(struct turns *t, uint64_t term, uint64_t now_ns);
/* Whether the asker has the turn now. This copy leads. `is_alone`: no other process can have one
 * from an earlier leader. */
bool turns_ask(struct turns *t, const struct turn_request *request, bool is_alone, uint64_t now_ns);

#endif
