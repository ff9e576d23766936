/* Served model: what a worker tells about one of its models, and the JSON in which it does so.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_SERVED_MODEL_H
#define SHOAL_MODELS_SERVED_MODEL_H

#include "base/json/json_type.h"
#include "base/ssh_signature.h"
#include "base/zone.h"
#include "slm/embedder_prefixes.h"
#include "slm/inference.h"

#define SERVED_MODEL_FETCH_MAX 128
#define SERVED_MODEL_SIGNERS_MAX 4
#define WORKER_TEXTS_MAX 256 /* in one call of model_worker_calls.h */
#define PROVIDER_NAME_MAX 47

struct trusted_keys;

/* How a language model answers questions, from the least trust to the most. */
enum model_way {
    MODEL_WAY_NONE,     /* It serves chats, and writes no answers. */
    MODEL_WAY_PASSAGES, /* It answers from one prompt. */
    MODEL_WAY_TOOLS     /* It also searches, reads and queries by itself. */
};

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the members are grouped by use. */
struct served_model {
    char name[MODEL_NAME_MAX + 1];
    enum model_kind kind;
    uint32_t dim;        /* the dimension of an embedder's vectors */
    uint32_t context;    /* in tokens */
    uint64_t parameters; /* 0: not known */
    /* How many tokens of a prompt a language model reads in a second on its machine; 0: not known.
     */
    uint32_t read_tokens_per_s;
    uint32_t write_tokens_per_s; /* the same for an answer that it writes alone */
    uint32_t slots;              /* how many answers it writes at once; 0: not known */
    uint32_t load_ms;            /* how long it last took to load; 0: not known */
    uint64_t bytes;              /* of its weights; 0: not known */
    uint64_t cache_tokens;       /* how many its prompt cache holds */
    uint32_t weights; /* a hash that tells a language model from another of its name; 0: none */
    bool is_checked;  /* The router has found its way in the catalog (model_check.h). */
    enum model_way checked_way;
    bool is_loading;
    /* A gateway tells these of its workers. In its list of models the speeds and the queue are
     * those of the worker at which a request would now be answered first. */
    uint32_t copies;           /* how many workers have it in memory */
    uint32_t running, waiting; /* requests */
    uint32_t wait_ms;          /* until a further request would be read */
    uint32_t version;          /* of the calls that it takes; gateways of 0.6.0 choose by it */
    bool asleep;       /* It is not in memory, so the next request waits until it is loaded. */
    bool is_on_demand; /* Its download begins with the first request for it. */
    bool is_awaited;   /* It is a language model that is missing, so its size is not known. */
    /* How far its download is, or "failed". Empty: it is on demand, or the worker has the file. */
    char fetch[SERVED_MODEL_FETCH_MAX];
    char device[MODEL_DEVICE_MAX + 1]; /* the GPUs that it is on; empty for the CPU, and asleep */
    /* The provider that runs it; empty: a worker does. A provider's model may have 0 as its
     * dimension and its context, which means that they are not known. */
    char provider[PROVIDER_NAME_MAX + 1];
    bool is_default; /* The provider's spec names it as the default of its kind. */
    bool is_relayed; /* Its provider passes requests on to another host, so it is in no zone. */
    struct embedder_prefixes prefixes; /* what an embedder wants before its texts */
    char zones[ZONE_LIST_MAX + 1];     /* of the workers that have it, as a zone_set lists them */
    /* The fingerprints of the keys that have signed its copies. A worker has checked the signature,
     * and loads no file with another sum. There are none unless each copy is signed. */
    char signers[SERVED_MODEL_SIGNERS_MAX][SSH_FINGERPRINT_LEN + 1];
    size_t signers_len;
    bool has_bad_signature;        /* It is damaged, or is of another model. */
    bool is_refused;               /* A gateway's --model-keys do not allow it. */
    char trouble[ERRBUF_TEXT_MAX]; /* about one of these two, or why it cannot be loaded; may be
                                      empty */
};

static inline bool served_model_has_file(const struct served_model *m)
{
    return m->fetch[0] == '\0' && !m->is_on_demand;
}

/* Adds a list of zones to the model's. A zone that finds no room is not offered. */
void served_model_add_zones(struct served_model *model, const char *list);

/* Takes in the signers of another copy. With too many the model counts as unsigned. */
void served_model_add_signers(struct served_model *model, const struct served_model *copy);
/* Refuses a worker's model, and says why in its trouble, unless the keys allow all its signers.
 * `keys` may be NULL. */
void served_model_check_signers(struct served_model *model, const struct trusted_keys *keys);

extern const struct json_type served_kind_type; /* an enum model_kind, as its word */
/* A model that served_model_parse refuses is decoded with an empty name, so that one of a later
 * kind does not fail its whole list. */
extern const struct json_type served_model_type;

void served_model_put(struct json_writer *w, const struct served_model *model);
/* Returns false if the name is missing, the kind is unknown, or a worker's embedder has no
 * dimension. */
bool served_model_parse(struct json_value v, struct served_model *out);

/* Returns the way that a check has given it, or else the one that its size suggests. A provider's
 * model of unknown size counts as larger than any other. */
enum model_way served_model_way(const struct served_model *model);
/* Returns whether `a` has the better way, or the same way and more parameters. */
bool served_model_is_better(const struct served_model *a, const struct served_model *b);

#endif
