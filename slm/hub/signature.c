#include "slm/hub/signature.h"

#include "base/digest.h"
#include "base/scan.h"

#include <ctype.h>
#include <stdio.h>

#define PURPOSE "shoal-model"
#define KEY_FILE_MAX (64U << 10)
#define STATEMENT_MAX (MODEL_NAME_MAX + DIGEST_HEX_LEN + 64)

static enum shoal_err read_key_file(const char *path, struct buf *out, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    buf_init(out, KEY_FILE_MAX);
    return disk->read_whole(disk->arg, path, out, why);
}

static enum shoal_err parse_keys(struct slice text, struct trusted_keys *out, struct errbuf *why)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        if (l.line.len == 0 || l.line.data[0] == '#') {
            continue;
        }
        if (out->len == TRUSTED_KEYS_MAX) {
            return err_set(why, SHOAL_EINVAL, "it has over %d keys", TRUSTED_KEYS_MAX);
        }
        const enum shoal_err rc = ssh_public_key_parse(l.line, &out->keys[out->len++], why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc == SHOAL_EPARSE ? SHOAL_EINVAL : rc, "line %u", l.number);
        }
    }
    return out->len > 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "it has no key");
}

enum shoal_err trusted_keys_read(const char *path, struct trusted_keys *out, struct errbuf *why)
{
    struct buf text;
    out->len = 0;
    enum shoal_err rc = read_key_file(path, &text, why);
    if (rc == SHOAL_OK) {
        rc = parse_keys(buf_slice(&text), out, why);
        rc = rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", path);
    }
    buf_release(&text);
    return rc;
}

bool trusted_keys_allow(const struct trusted_keys *keys, const char *signer)
{
    if (keys == NULL || keys->len == 0) {
        return true;
    }
    for (size_t i = 0; i < keys->len; i++) {
        char fingerprint[SSH_FINGERPRINT_LEN + 1];
        ssh_public_key_fingerprint(&keys->keys[i], fingerprint);
        if (strcmp(fingerprint, signer) == 0) {
            return true;
        }
    }
    return false;
}

/* The sum is a whole one. A list may have it in capitals. */
static struct slice print_statement(const struct listed_model *model, char out[STATEMENT_MAX])
{
    char sum[DIGEST_HEX_LEN + 1] = "";
    for (size_t i = 0; i < DIGEST_HEX_LEN; i++) {
        sum[i] = (char)tolower((unsigned char)model->sha256[i]);
    }
    (void)snprintf(out, STATEMENT_MAX, "name %s\nkind %s\nsha256 %s\n", model->name,
                   model_kind_word(model->kind), sum);
    return slice_from_str(out);
}

enum shoal_err signature_make(const char *key_path, struct listed_model *model, struct errbuf *why)
{
    if (!digest_is_hex(model->sha256)) {
        return err_set(why, SHOAL_EINVAL, "%s has no SHA-256 that could be signed", model->name);
    }
    char statement[STATEMENT_MAX];
    SCOPED(buf_release) struct buf key = { 0 };
    SCOPED(buf_release) struct buf signature = buf_make(MODEL_SIGNATURE_MAX);
    TRY(read_key_file(key_path, &key, why));
    TRY_PREFIX(ssh_signature_make(buf_slice(&key), PURPOSE, print_statement(model, statement),
                                  &signature, why),
               why, "%s", key_path);
    (void)slice_put(model->signature, sizeof(model->signature), 0, buf_slice(&signature));
    return SHOAL_OK;
}

enum shoal_err signature_signer(const struct listed_model *model, char out[SSH_FINGERPRINT_LEN + 1],
                                struct errbuf *why)
{
    char statement[STATEMENT_MAX];
    struct ssh_public_key signer;
    out[0] = '\0';
    if (model->signature[0] == '\0') {
        return SHOAL_OK;
    }
    const enum shoal_err rc = digest_is_hex(model->sha256)
                                  ? ssh_signature_verify(slice_from_str(model->signature), PURPOSE,
                                                         print_statement(model, statement), &signer)
                                  : SHOAL_ECORRUPT;
    if (rc == SHOAL_EPARSE) {
        return err_set(why, SHOAL_EDENIED, "its signature is damaged");
    }
    if (rc == SHOAL_ECORRUPT) {
        return err_set(why, SHOAL_EDENIED,
                       "it was altered: its signature is of another name, kind or SHA-256");
    }
    if (rc == SHOAL_OK) {
        ssh_public_key_fingerprint(&signer, out);
    }
    return rc;
}

enum shoal_err trusted_keys_check(const struct trusted_keys *keys, const char *signer,
                                  struct errbuf *why)
{
    if (trusted_keys_allow(keys, signer)) {
        return SHOAL_OK;
    }
    if (signer[0] == '\0') {
        return err_set(why, SHOAL_EDENIED,
                       "it is not signed, and --model-keys allows only signed models: see `shoal "
                       "model sign`");
    }
    return err_set(why, SHOAL_EDENIED, "it is signed by the key %s, which is not in --model-keys",
                   signer);
}

enum shoal_err signature_check(const struct trusted_keys *keys, const struct listed_model *model,
                               struct errbuf *why)
{
    char signer[SSH_FINGERPRINT_LEN + 1];
    if (keys == NULL || keys->len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = signature_signer(model, signer, why);
    return rc == SHOAL_OK ? trusted_keys_check(keys, signer, why) : rc;
}
