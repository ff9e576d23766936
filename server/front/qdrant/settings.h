/* Rest settings: the settings of a collection (server/catalog/settings.h) as Qdrant's API has them:
 *
 *     scalar                int8                          codes of a byte a component
 *     binary                one_bit                       of one bit
 *                           one_and_half_bits, two_bits   of four bits
 *     turbo                 bits1                         of one bit
 *                           bits1_5, bits2, bits4         of four bits
 *                           bits8                         of a byte
 *     product               any compression               of two bits
 *
 * Settings that promise something which is not built are refused by name. Others that have no
 * counterpart here are checked, and shown again.
 *
 * Shoal's own settings stand under the key "shoal": {"index": "auto" | "hnsw" | "ivf_flat" |
 * "flat" (auto, unless hnsw_config says what a graph should be like: each segment gets what is
 * faster over its rows), "codec": "auto" | "none" | "sq8" | "rabitq" | "rabitq4" | "pq" (of
 * compressed vectors that searches go by; auto, unless quantization_config is given: what suits the
 * index), "recall_target", "nlist", "nprobe", "ef", "seal_rows"}.
 *
 * Threads: none of its own. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_SETTINGS_H
#define SHOAL_SERVER_FRONT_QDRANT_SETTINGS_H

#include "base/json/json_record.h"
#include "base/json/json_type.h"
#include "base/warning.h"
#include "server/catalog/settings.h"
#include "server/collection/collection_change.h"

struct call;

/* The body of PUT /collections/{c}. SHOAL_EINVAL (unknown key, wrong type), SHOAL_EVALIDATION (out
 * of range), SHOAL_EUNSUPPORTED; the text names the key. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rest_settings_read(struct json_value body, struct arena *arena,
                                                   struct collection_settings *out,
                                                   struct errbuf *why);
/* Reads such a body as if it began with one vector of this dimension and with this embedder. Its
 * own "embedder" is passed over, and it has no "vectors". */
SHOAL_MUST_CHECK enum shoal_err rest_settings_read_for_embedder(struct json_value body,
                                                                const char *embedder, uint32_t dim,
                                                                struct arena *arena,
                                                                struct collection_settings *out,
                                                                struct errbuf *why);
/* The body of PATCH /collections/{c}, for a collection that has the settings `now`, as
 * settings_change takes it. SHOAL_EINVAL; SHOAL_EVALIDATION (what cannot be changed). */
SHOAL_MUST_CHECK enum shoal_err rest_settings_read_changes(struct json_value body,
                                                           const struct collection_settings *now,
                                                           struct arena *arena,
                                                           struct collection_settings *out,
                                                           struct errbuf *why);

/* What PUT /collections/{c}/vectors/{name} adds. */
struct rest_vector {
    struct call *call; /* It is told the vector's warnings. */
    struct slice name;
    struct json_value
        body; /* {"dense": {"size", "distance", ..}} or {"sparse": {"modifier", ..}} */
};
/* `arg` is a struct rest_vector. One that is there already just so is no error, and one that
 * differs is SHOAL_EINVAL. */
collection_change_fn rest_add_vector;
/* `arg` is its name, a struct slice. One that is not there is no error. */
collection_change_fn rest_drop_vector;

/* The settings of a collection as they are to be shown: with the number of its replicas, whoever
 * chose it. */
SHOAL_MUST_CHECK enum shoal_err rest_settings_of(const struct catalog_collection *c,
                                                 struct arena *arena,
                                                 struct collection_settings *out,
                                                 struct errbuf *why);
/* Some settings take any value, and a wrong one only gets a warning (rest_take_unused). A client
 * cannot parse a reply that repeats it; this puts the default in its place. */
void rest_settings_reset_invalid(struct collection_settings *s);
/* These write a struct collection_settings as "config" of a collection, and as "params" in it: what
 * was given, and for settings that clients expect and nobody gave, what then is in force. */
extern const struct json_type rest_config_type, rest_params_type;
/* What was asked for and is not so, of a collection whose shards have so many replicas. *out is
 * empty when all is as it was asked for. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rest_settings_warn(const struct collection_settings *s,
                                                   size_t replicas, struct arena *arena,
                                                   struct warning *out);
/* Tells those warnings beside the reply to a call that creates or changes a collection. */
SHOAL_MUST_CHECK enum shoal_err rest_settings_tell(struct call *call,
                                                   const struct collection_settings *s,
                                                   struct arena *arena);

#endif
