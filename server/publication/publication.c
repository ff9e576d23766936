#include "server/publication/publication.h"

#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/settings.h"
#include "server/collection/collection_change.h"
#include "server/collection/resolve.h"
#include "server/gateway/collection_head.h"
#include "shard/blocks/block_cipher.h"
#include "shard/sealed/sealed.h"

#define MAGIC "SHOALPB1"
#define ENCRYPTED_MAGIC "SHOALPBE"
#define KEY_PURPOSE "publication"
#define MAGIC_LEN 8U
#define PREFIX_LEN (MAGIC_LEN + PUBLICATION_STAMP_BYTES)
/* The ids of shards lie above those that a catalog gives out, and are exact in JSON. */
#define FIRST_ID (UINT64_C(1) << 52)

/* --- settings --------------------------------------------------------------------------------- */

#define AT(member) offsetof(struct collection_settings, member)
static const size_t published_settings[] = {
    AT(vectors),    AT(sparse_vectors), AT(graph),          AT(codes),    AT(tuning),
    AT(shards),     AT(sharding),       AT(embedder),       AT(metadata), AT(embedder_config),
    AT(local_only), AT(chunk_words),    AT(keep_originals),
};

static bool is_model_name(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        if ((unsigned char)name.data[i] < ' ' || name.data[i] == '\x7f') {
            return false;
        }
    }
    return name.len <= SETTINGS_EMBEDDER_MAX;
}

static bool has_valid_embedder(const struct collection_settings *s)
{
    const struct embedder_settings *e = s->embedder_config;
    return is_model_name(s->embedder) &&
           (e == NULL || (e->query_prefix.len <= SETTINGS_EMBEDDER_TEXT_MAX &&
                          e->passage_prefix.len <= SETTINGS_EMBEDDER_TEXT_MAX &&
                          e->fingerprint.len <= SETTINGS_EMBEDDER_TEXT_MAX));
}

/* Without its readers, rules or zones a collection would show what they hide. */
static enum shoal_err clean_settings(struct slice text, struct arena *arena,
                                     struct collection_settings *out, struct buf *printed,
                                     struct errbuf *why)
{
    struct collection_settings all;
    TRY(settings_parse(text, arena, &all, why));
    if (all.has_readers || all.access.rules.len > 0 || all.zones.len > 0 || all.standby != NULL ||
        !has_valid_embedder(&all)) {
        return err_set(why, SHOAL_ECORRUPT, "it has settings that no publication can have");
    }
    *out = (struct collection_settings){ .shards = 0 };
    for (size_t i = 0; i < sizeof(published_settings) / sizeof(*published_settings); i++) {
        TRY(settings_inherit(out, &all, published_settings[i], arena));
    }
    return settings_print(out, printed);
}

/* --- keys ------------------------------------------------------------------------------------- */

static bool is_encrypted(struct slice object)
{
    return object.len >= PREFIX_LEN && memcmp(object.data, ENCRYPTED_MAGIC, MAGIC_LEN) == 0;
}

static enum shoal_err unwrap_key(struct slice object, struct publication_cipher *c,
                                 struct errbuf *why)
{
    const struct slice wrapped = slice_make(object.data + PREFIX_LEN,
                                            min_u64(object.len - PREFIX_LEN, WRAPPED_KEY_BYTES));
    const enum shoal_err rc = master_keys_unwrap(&c->masters, KEY_PURPOSE, wrapped, &c->own, why);
    return rc == SHOAL_OK ? rc
                          : err_prefix(why, rc, PUBLICATION_HEAD " is %s",
                                       rc == SHOAL_EDENIED ? "encrypted" : "damaged");
}

void publication_cipher_wipe(struct publication_cipher *c)
{
    explicit_bzero(c, sizeof(*c));
}

enum shoal_err publication_cipher_find(struct slice former, const struct key_source *source,
                                       struct publication_cipher *out, struct errbuf *why)
{
    *out = (struct publication_cipher){};
    TRY(master_keys_load(source, &out->masters, why));
    const enum shoal_err rc = is_encrypted(former) ? unwrap_key(former, out, why) : SHOAL_ENOTFOUND;
    if (rc == SHOAL_ENOTFOUND && out->masters.len == 0) {
        return SHOAL_OK;
    }
    if (rc == SHOAL_ENOTFOUND || (rc == SHOAL_ECORRUPT && out->masters.len > 0)) {
        err_clear(why);
        out->is_new = true;
        return cipher_key_draw(&out->own.key, why);
    }
    return rc == SHOAL_OK
               ? rc
               : err_set(why, SHOAL_EDENIED,
                         "%s; give that key by --key-file, or withdraw the publication first",
                         err_why(why, rc));
}

/* --- writing ---------------------------------------------------------------------------------- */

enum shoal_err publication_encode(struct slice head, const struct publication_cipher *cipher,
                                  const struct rand_source *rand, struct buf *out,
                                  struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_TEXT_MAX);
    SCOPED(buf_release) struct buf plain = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    struct collection_settings settings;
    struct collection_head h;
    uint8_t stamp[PUBLICATION_STAMP_BYTES];
    TRY(collection_head_decode(head, &arena, &h, why));
    TRY(clean_settings(h.settings, &arena, &settings, &text, why));
    h.settings = buf_slice(&text);
    h.cluster = 0;
    rand->fill(rand->arg, stamp, sizeof(stamp));
    TRY(collection_head_encode(&h, &plain));
    TRY(buf_append(out, cipher->masters.len > 0 ? ENCRYPTED_MAGIC : MAGIC, MAGIC_LEN));
    TRY(buf_append(out, stamp, sizeof(stamp)));
    if (cipher->masters.len > 0) {
        uint8_t wrapped[WRAPPED_KEY_BYTES];
        TRY(master_keys_wrap(&cipher->masters, KEY_PURPOSE, &cipher->own, wrapped, why));
        TRY(buf_append(out, wrapped, sizeof(wrapped)));
    }
    SCOPED(block_cipher_wipe) struct block_cipher room = {};
    return block_head_encode(block_cipher_init(&room, &cipher->own.key), buf_slice(&plain), out,
                             NULL);
}

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err read_collection(const struct collection_head *h, struct arena *arena,
                                      struct catalog_collection *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_TEXT_MAX);
    struct collection_settings settings;
    struct catalog_create create;
    TRY(clean_settings(h->settings, arena, &settings, &text, why));
    TRY(settings_resolve(&settings, &create, NULL, why));
    TRY(collection_number_spaces(&h->schema, &create, why));
    out->schema = create.schema;
    out->options = create.options;
    out->keyed = h->keyed;
    out->settings = mem_strndup(text.data, text.len);
    TRY_ALLOC(out->settings);
    return SHOAL_OK;
}

static enum shoal_err read_shards(const struct collection_head *h, struct publication *p,
                                  struct errbuf *why)
{
    p->packs = mem_calloc(h->shards_len, sizeof(*p->packs));
    TRY_ALLOC(p->packs);
    p->packs_len = h->shards_len;
    for (size_t i = 0; i < h->shards_len; i++) {
        struct sealed_info info;
        TRY(sealed_describe(h->shards[i].head, &info, why));
        TRY(block_pack_decode(info.objects, &p->packs[i], why));
        p->points += info.points;
    }
    return SHOAL_OK;
}

static enum shoal_err read_head(struct slice stored, struct publication *p, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    struct collection_head h;
    SCOPED(block_cipher_wipe) struct block_cipher room = {};
    TRY(block_head_decode(block_cipher_init(&room, &p->key), stored, &p->head, NULL, why));
    TRY(collection_head_decode(buf_slice(&p->head), &arena, &h, why));
    p->published_s = h.taken_us / (NS_PER_S / 1000);
    TRY(read_collection(&h, &arena, &p->as, why));
    return read_shards(&h, p, why);
}

/* Leaves `out` zeroed for a plain one. */
static enum shoal_err find_key(struct slice object, const struct publication_reading *reading,
                               struct publication_cipher *out, struct errbuf *why)
{
    if (is_encrypted(object)) {
        TRY(master_keys_load(&reading->keys, &out->masters, why));
        const enum shoal_err rc = unwrap_key(object, out, why);
        return rc != SHOAL_EDENIED
                   ? rc
                   : err_set(why, rc,
                             "%s; give it by --key-file, Python's key_file, or a server's "
                             "--publication-key-file",
                             err_why(why, rc));
    }
    if (memcmp(object.data, MAGIC, MAGIC_LEN) != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "a later version of Shoal has published it");
    }
    return reading->must_be_encrypted
               ? err_set(why, SHOAL_EDENIED,
                         PUBLICATION_HEAD " is not encrypted as it must be, so anybody may have "
                                          "written it")
               : SHOAL_OK;
}

enum shoal_err publication_decode(struct slice object, const struct publication_reading *reading,
                                  struct publication **out, struct errbuf *why)
{
    SCOPED(publication_cipher_wipe) struct publication_cipher cipher = {};
    const size_t start = PREFIX_LEN + (is_encrypted(object) ? WRAPPED_KEY_BYTES : 0);
    *out = NULL;
    if (object.len < PREFIX_LEN || memcmp(object.data, MAGIC, MAGIC_LEN - 1) != 0) {
        return SHOAL_ENOTFOUND;
    }
    TRY(find_key(object, reading, &cipher, why));
    SCOPED(publication_unref) struct publication *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    atomic_init(&p->refs, 1);
    p->key = cipher.own.key;
    memcpy(p->stamp, object.data + MAGIC_LEN, sizeof(p->stamp));
    p->head = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    p->first_shard = (struct catalog_shard){
        .id = FIRST_ID + (rand_u64(reading->rand) % (FIRST_ID / 2)), .replicas_len = 1
    };
    p->as.shards = &p->first_shard;
    p->as.name = mem_strndup(reading->name.data, reading->name.len);
    TRY_ALLOC(p->as.name);
    const enum shoal_err rc = read_head(slice_make(object.data + start, object.len - start), p,
                                        why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM || rc == SHOAL_EUNSUPPORTED
                   ? rc
                   : err_prefix(why, SHOAL_ECORRUPT, PUBLICATION_HEAD " is damaged");
    }
    *out = TAKE(p);
    return SHOAL_OK;
}

static enum shoal_err read_object(const struct publication_place *place, uint64_t len,
                                  struct buf *out, struct errbuf *why)
{
    struct range_get get = { .name = PUBLICATION_HEAD, .len = len, .bytes = *out };
    const enum shoal_err rc = range_source_read(place->ranges, &get, 1, why);
    *out = get.bytes;
    return rc;
}

static enum shoal_err fetch(const struct publication_place *place, const struct publication *known,
                            const struct publication_reading *reading, struct publication **out,
                            struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    if (known != NULL) {
        TRY(read_object(place, PREFIX_LEN, &bytes, why));
        if (bytes.len == PREFIX_LEN &&
            memcmp(bytes.data + MAGIC_LEN, known->stamp, sizeof(known->stamp)) == 0) {
            return SHOAL_OK;
        }
        buf_reset(&bytes);
    }
    TRY(read_object(place, 0, &bytes, why));
    return publication_decode(buf_slice(&bytes), reading, out, why);
}

enum shoal_err publication_fetch(const struct publication_place *place,
                                 const struct publication *known,
                                 const struct publication_reading *reading,
                                 struct publication **out, struct errbuf *why)
{
    *out = NULL;
    const enum shoal_err rc = fetch(place, known, reading, out, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        return err_set(why, rc, "there is no publication at %s", place->address);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "the publication at %s", place->address);
}

struct publication *publication_ref(struct publication *p)
{
    atomic_fetch_add(&p->refs, 1);
    return p;
}

void publication_unref(struct publication *p)
{
    if (p == NULL || atomic_fetch_sub(&p->refs, 1) != 1) {
        return;
    }
    for (size_t i = 0; i < p->packs_len; i++) {
        block_pack_release(&p->packs[i]);
    }
    mem_free(p->packs);
    mem_free(p->as.name);
    mem_free(p->as.settings);
    buf_release(&p->head);
    cipher_key_wipe(&p->key);
    mem_free(p);
}
