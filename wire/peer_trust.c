#include "wire/peer_trust.h"

#include "base/rand.h"
#include "base/secret.h"
#include "wire/handshake.h"

#include <assert.h>
#include <string.h>

void peer_trust_init(struct peer_trust *t, const struct transport *transport,
                     const struct clock *clock)
{
    *t = (struct peer_trust){ .transport = transport, .clock = clock, .version = 1 };
    mutex_init(&t->mutex);
}

void peer_trust_release(struct peer_trust *t)
{
    mutex_release(&t->mutex);
}

bool peer_trust_set(struct peer_trust *t, const struct peer_secrets *secrets)
{
    SCOPED_LOCK(&t->mutex);
    if (secrets->len == t->secrets.len &&
        memcmp(secrets->keys, t->secrets.keys, secrets->len * DIGEST_LEN) == 0) {
        return false;
    }
    if (secrets->token_len != t->token_len) {
        assert(t->version == 1 && "the cluster secret is set once, at the start");
        memcpy(t->token, secrets->token, sizeof(t->token));
        t->token_len = secrets->token_len;
    }
    t->former = t->secrets;
    t->former_until_ns = clock_mono_ns(t->clock) + PEER_TRUST_GRACE_MS * NS_PER_MS;
    t->secrets = *secrets;
    t->has_secret = secrets->len > 0;
    t->version++;
    return true;
}

struct peer_secrets peer_trust_secrets(struct peer_trust *t, uint64_t *version)
{
    SCOPED_LOCK(&t->mutex);
    if (version != NULL) {
        *version = t->version;
    }
    return t->secrets;
}

/* --- the machines of nodes -------------------------------------------------------------------- */

static bool has_machine(const struct peer_trust *t, const struct remote_host *host)
{
    assert(mutex_is_held(&t->mutex));
    for (size_t i = 0; i < t->machines_added && i < PEER_MACHINES_MAX; i++) {
        if (IN6_ARE_ADDR_EQUAL(&t->machines[i], &host->address)) {
            return true;
        }
    }
    return false;
}

void peer_trust_add_machine(struct peer_trust *t, const struct remote_host *host)
{
    SCOPED_LOCK(&t->mutex);
    if (host->is_other_machine && !has_machine(t, host)) {
        t->machines[t->machines_added++ % PEER_MACHINES_MAX] = host->address;
    }
}

static bool is_barred(struct peer_trust *t, struct peer_standing *s)
{
    if (!s->host.is_other_machine || s->is_on_node || !t->transport->bars_other_machines) {
        return false;
    }
    SCOPED_LOCK(&t->mutex);
    s->is_on_node = has_machine(t, &s->host);
    return !s->is_on_node;
}

/* --- proofs ----------------------------------------------------------------------------------- */

/* Returns the secret with which a dialer has made the proof for this process, or none. */
static struct peer_secrets find_shared(const struct peer_trust *t, const struct peer_secrets *among,
                                       const struct peer_nonces *nonces,
                                       const struct peer_proof *proof)
{
    const bool is_for_us = proof->wanted == 0 || proof->wanted == t->transport->node;
    return is_for_us ? peer_proof_check(among, PEER_DIALER, nonces, proof)
                     : (struct peer_secrets){ .len = 0 };
}

static bool has_proved(struct peer_trust *t, struct peer_standing *s)
{
    if (s->proved_version == t->version) {
        return true;
    }
    if (!s->has_nonces) {
        return false;
    }
    SCOPED_LOCK(&t->mutex);
    if (find_shared(t, &t->secrets, &s->nonces, &s->latest).len > 0) {
        s->accepted = s->latest;
    } else if (find_shared(t, &t->secrets, &s->nonces, &s->accepted).len == 0) {
        return clock_mono_ns(t->clock) < t->former_until_ns &&
               find_shared(t, &t->former, &s->nonces, &s->accepted).len > 0;
    }
    s->proved_version = t->version;
    return true;
}

static bool has_token(const struct peer_trust *t, struct slice ids)
{
    return t->token_len > 0 && ids.len > t->token_len &&
           secret_matches(slice_make(t->token, t->token_len), slice_make(ids.data, t->token_len));
}

static void take_note(struct peer_standing *s, struct slice message)
{
    struct handshake dialer;
    if (handshake_decode(message, false, &dialer)) {
        s->has_shaken_hands = true;
    } else if (!s->has_nonces && peer_challenge_decode(message, PEER_DIALER, &s->nonces)) {
        rand_system()->fill(rand_system()->arg, s->nonces.of[PEER_LISTENER], PEER_NONCE_LEN);
        s->has_nonces = true;
    } else if (s->has_nonces && peer_proof_decode(message, PEER_DIALER, &s->latest)) {
        s->proved_version = 0;
    }
}

void peer_trust_screen(struct peer_trust *t, struct peer_standing *s, struct slice ids,
                       struct slice message, struct transport_exchange *x)
{
    take_note(s, message);
    x->host = s->host;
    x->has_shaken_hands = s->has_shaken_hands;
    if (t->has_secret) {
        x->is_stranger = !has_proved(t, s) && !has_token(t, ids);
        x->is_client = x->is_stranger && !(t->earlier_links > 0 && t->transport->may_meet_earlier);
    } else {
        x->is_stranger = !s->has_certificate;
        x->is_client = x->is_stranger && is_barred(t, s);
    }
}

bool peer_trust_answer(struct peer_trust *t, const struct peer_standing *s, struct slice message,
                       struct buf *reply)
{
    struct peer_nonces asked;
    struct peer_proof proof;
    if (peer_challenge_decode(message, PEER_DIALER, &asked)) {
        (void)peer_challenge_encode(reply, PEER_LISTENER, &s->nonces); /* Empty, it is a refusal. */
        return true;
    }
    if (!peer_proof_decode(message, PEER_DIALER, &proof) || !s->has_nonces) {
        return false;
    }
    const struct peer_secrets own = peer_trust_secrets(t, NULL);
    const struct peer_secrets shared = find_shared(t, &own, &s->nonces, &proof);
    proof = peer_proof_make(&shared, PEER_LISTENER, &s->nonces, proof.wanted);
    (void)peer_proof_encode(reply, PEER_LISTENER, &proof);
    return true;
}
