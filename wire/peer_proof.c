#include "wire/peer_proof.h"

#include "base/bytes.h"
#include "base/rand.h"
#include "base/secret.h"
#include "wire/frame.h"

#include <assert.h>
#include <string.h>

#define CHALLENGE_MAGIC "SHLCHAL1"
#define PROOF_MAGIC "SHLPROF1"
#define MAGIC_LEN 8U
#define WANTED_LEN 8U
#define BODY_MAX (WANTED_LEN + PEER_SECRETS_MAX * DIGEST_LEN)

/* The key also signs JWTs. What those sign has no space, so a secret is never a signature. */
#define DERIVATION "the processes of a Shoal cluster, 1"

void peer_secrets_add(struct peer_secrets *s, struct slice text)
{
    assert(s->len < PEER_SECRETS_MAX);
    digest_keyed(text, SLICE_LIT(DERIVATION), s->keys[s->len++]);
}

void peer_secrets_add_with_token(struct peer_secrets *s, struct slice text)
{
    uint8_t digest[DIGEST_LEN];
    peer_secrets_add(s, text);
    digest_raw(text, digest);
    for (size_t i = 0; i < PEER_TOKEN_LEN; i++) {
        s->token[i] = (char)(i % 4 == 0 ? digest[i] & 0x7f : digest[i]); /* That bit ends ids. */
    }
    s->token_len = PEER_TOKEN_LEN;
}

void peer_secrets_draw(struct peer_secrets *s)
{
    assert(s->len < PEER_SECRETS_MAX);
    rand_system()->fill(rand_system()->arg, s->keys[s->len++], DIGEST_LEN);
}

struct peer_proof peer_proof_make(const struct peer_secrets *s, enum peer_side side,
                                  const struct peer_nonces *nonces, uint64_t wanted)
{
    struct peer_proof proof = { .wanted = wanted, .len = s->len };
    char text[1 + WANTED_LEN + sizeof(nonces->of)] = { (char)side };
    bytes_put_le64(text + 1, wanted);
    memcpy(text + 1 + WANTED_LEN, nonces->of, sizeof(nonces->of));
    for (size_t i = 0; i < s->len; i++) {
        digest_keyed(slice_make((const char *)s->keys[i], DIGEST_LEN),
                     slice_make(text, sizeof(text)), proof.codes[i]);
    }
    return proof;
}

static struct slice code_of(const struct peer_proof *proof, size_t i)
{
    return slice_make((const char *)proof->codes[i], DIGEST_LEN);
}

struct peer_secrets peer_proof_check(const struct peer_secrets *s, enum peer_side side,
                                     const struct peer_nonces *nonces,
                                     const struct peer_proof *proof)
{
    const struct peer_proof expected = peer_proof_make(s, side, nonces, proof->wanted);
    struct peer_secrets shared = { .len = 0 };
    for (size_t own = 0; own < expected.len; own++) {
        for (size_t given = 0; given < proof->len; given++) {
            if (secret_matches(code_of(&expected, own), code_of(proof, given))) {
                memcpy(shared.keys[shared.len++], s->keys[own], DIGEST_LEN);
                return shared;
            }
        }
    }
    return shared;
}

/* --- messages --------------------------------------------------------------------------------- */

static enum shoal_err encode(struct buf *out, enum peer_side side, const char magic[MAGIC_LEN],
                             struct slice body)
{
    char raw[MAGIC_LEN + BODY_MAX];
    assert(body.len <= BODY_MAX);
    memcpy(raw, magic, MAGIC_LEN);
    memcpy(raw + MAGIC_LEN, body.data, body.len);
    const struct frame f = { .kind = WIRE_PING,
                             .is_reply = side == PEER_LISTENER,
                             .raw = slice_make(raw, MAGIC_LEN + body.len) };
    return frame_encode(out, &f);
}

/* Returns what follows the magic, or nothing. */
static struct slice decode(struct slice message, enum peer_side side, const char *magic)
{
    struct frame f;
    if (message.len > WIRE_FRAME_HEADER_LEN + MAGIC_LEN + BODY_MAX ||
        frame_decode(message, &f, NULL) != SHOAL_OK || f.kind != WIRE_PING ||
        f.is_reply != (side == PEER_LISTENER) || !slice_begins(f.raw, magic)) {
        return (struct slice){ 0 };
    }
    return slice_make(f.raw.data + MAGIC_LEN, f.raw.len - MAGIC_LEN);
}

enum shoal_err peer_challenge_encode(struct buf *out, enum peer_side side,
                                     const struct peer_nonces *nonces)
{
    return encode(out, side, CHALLENGE_MAGIC,
                  slice_make((const char *)nonces->of[side], PEER_NONCE_LEN));
}

bool peer_challenge_decode(struct slice message, enum peer_side side, struct peer_nonces *nonces)
{
    const struct slice body = decode(message, side, CHALLENGE_MAGIC);
    if (body.len != PEER_NONCE_LEN) {
        return false;
    }
    memcpy(nonces->of[side], body.data, body.len);
    return true;
}

enum shoal_err peer_proof_encode(struct buf *out, enum peer_side side,
                                 const struct peer_proof *proof)
{
    char body[BODY_MAX];
    bytes_put_le64(body, proof->wanted);
    memcpy(body + WANTED_LEN, proof->codes, proof->len * DIGEST_LEN);
    return encode(out, side, PROOF_MAGIC, slice_make(body, WANTED_LEN + proof->len * DIGEST_LEN));
}

bool peer_proof_decode(struct slice message, enum peer_side side, struct peer_proof *out)
{
    const struct slice body = decode(message, side, PROOF_MAGIC);
    if (body.len % DIGEST_LEN != WANTED_LEN) {
        return false;
    }
    *out = (struct peer_proof){ .wanted = bytes_get_le64(body.data), .len = body.len / DIGEST_LEN };
    assert(out->len <= PEER_SECRETS_MAX);
    memcpy(out->codes, body.data + WANTED_LEN, body.len - WANTED_LEN);
    return true;
}
