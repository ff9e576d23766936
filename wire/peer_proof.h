/* Peer proof: two processes show each other that they have the same secret, without sending it.
 *
 *     dialer                                  listener
 *     challenge: its nonce              ->
 *                                       <-    challenge: its nonce
 *     proof: a code for each secret     ->
 *                                       <-    proof: one code, or none if it has none of them
 *
 * A code is an HMAC of the sender's side, both nonces and the data directory that the dialer wants.
 * So it is of no use on another connection, in the other direction or at another node. The dialer
 * goes first, so a stranger who connects gets nothing against which it could try guesses.
 *
 * Each message is a WIRE_PING whose raw part is a magic of 8 bytes, and then the nonce, or the
 * wanted directory (8 bytes, little-endian) and the codes. Releases before 0.7.0 return the
 * challenge unchanged. The messages that follow are neither encrypted nor signed; that takes TLS.
 *
 * Threads: pure functions. */
#ifndef SHOAL_WIRE_PEER_PROOF_H
#define SHOAL_WIRE_PEER_PROOF_H

#include "base/buf.h"
#include "base/digest.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* While a key is rotated, a process has the new secret and the previous one. */
#define PEER_SECRETS_MAX 2U
#define PEER_NONCE_LEN 16U
/* Four ids of NNG; with that of the request a frame stays aligned to 16 (transport_nng_pipe.c). */
#define PEER_TOKEN_LEN 16U

/* What the processes of a cluster know each other by. A zeroed one has nothing. */
struct peer_secrets {
    uint8_t keys[PEER_SECRETS_MAX][DIGEST_LEN];
    size_t len;
    /* Releases before 0.7.0 put this digest of their cluster secret before each request's id. */
    char token[PEER_TOKEN_LEN];
    size_t token_len; /* 0: there is no cluster secret */
};

enum peer_side { PEER_DIALER, PEER_LISTENER };

struct peer_nonces {
    uint8_t of[2][PEER_NONCE_LEN]; /* by enum peer_side */
};

struct peer_proof {
    uint64_t wanted; /* as in a handshake */
    uint8_t codes[PEER_SECRETS_MAX][DIGEST_LEN];
    size_t len;
};

/* Adds the secret that is derived from a text, which cannot be recovered from it. */
void peer_secrets_add(struct peer_secrets *s, struct slice text);
/* As peer_secrets_add, and sets the token. */
void peer_secrets_add_with_token(struct peer_secrets *s, struct slice text);
/* Adds a random secret, for a process that has no peer but its child. */
void peer_secrets_draw(struct peer_secrets *s);

static inline struct slice peer_secrets_bytes(const struct peer_secrets *s)
{
    return slice_make((const char *)s, sizeof(*s));
}

struct peer_proof peer_proof_make(const struct peer_secrets *s, enum peer_side side,
                                  const struct peer_nonces *nonces, uint64_t wanted);
/* Returns the first of the secrets with which that side has made the proof, or none. */
struct peer_secrets peer_proof_check(const struct peer_secrets *s, enum peer_side side,
                                     const struct peer_nonces *nonces,
                                     const struct peer_proof *proof);

/* These append a whole frame from that side. SHOAL_ENOMEM. */
enum shoal_err peer_challenge_encode(struct buf *out, enum peer_side side,
                                     const struct peer_nonces *nonces);
enum shoal_err peer_proof_encode(struct buf *out, enum peer_side side,
                                 const struct peer_proof *proof);
/* These return false, and change nothing, unless it is such a message from that side. */
bool peer_challenge_decode(struct slice message, enum peer_side side, struct peer_nonces *nonces);
bool peer_proof_decode(struct slice message, enum peer_side side, struct peer_proof *out);

#endif
