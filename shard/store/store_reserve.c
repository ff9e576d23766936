#include "shard/store/store_reserve.h"

#include "base/mem.h"
#include "base/temporary_directory.h"
#include "base/thread.h"
#include "shard/store/store.h"
#include "shard/store/store_disk.h"

#include <assert.h>
#include <sys/stat.h>
#include <unistd.h>

/* For so many stores there is a piece. */
#define PIECES_MAX 16u

struct store_reserve {
    char *path;
    bool is_temporary;  /* No piece is set aside, since $TMPDIR may be memory. */
    struct mutex mutex; /* guards what follows */
    unsigned stores;
    uint64_t bytes; /* that the file holds */
    uint64_t grown_bytes;
    bool is_lent;
    bool known; /* false: it was not looked at yet */
};

enum shoal_err store_reserve_new(const char *path, struct store_reserve **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->path = mem_strdup(path);
    (*out)->is_temporary = temporary_directory_holds(path);
    mutex_init(&(*out)->mutex);
    if ((*out)->path == NULL) {
        store_reserve_free(*out);
        *out = NULL;
        return SHOAL_ENOMEM;
    }
    return SHOAL_OK;
}

void store_reserve_free(struct store_reserve *r)
{
    if (r != NULL) {
        mutex_release(&r->mutex);
        mem_free(r->path);
        mem_free(r);
    }
}

static uint64_t bytes_wanted(const struct store_reserve *r)
{
    assert(mutex_is_held(&r->mutex));
    const uint64_t pieces = r->stores == 0 ? 1 : r->stores > PIECES_MAX ? PIECES_MAX : r->stores;
    return r->is_temporary ? 0 : pieces * STORE_RESERVE_BYTES;
}

/* An earlier process may have left it. */
static void look(struct store_reserve *r)
{
    assert(mutex_is_held(&r->mutex));
    struct stat st;
    if (!r->known) {
        r->bytes = stat(r->path, &st) == 0 ? (uint64_t)st.st_size : 0;
        r->known = true;
    }
}

static bool shorten(struct store_reserve *r, uint64_t bytes)
{
    assert(mutex_is_held(&r->mutex));
    assert(bytes <= r->bytes);
    if (truncate(r->path, (off_t)bytes) != 0) {
        return false;
    }
    r->bytes = bytes;
    return true;
}

void store_reserve__join(struct store_reserve *r)
{
    mutex_lock(&r->mutex);
    r->stores++;
    mutex_unlock(&r->mutex);
}

void store_reserve__leave(struct store_reserve *r)
{
    mutex_lock(&r->mutex);
    assert(r->stores > 0);
    r->stores--;
    r->grown_bytes = r->stores == 0 ? 0 : r->grown_bytes;
    const uint64_t kept = r->grown_bytes > bytes_wanted(r) ? r->grown_bytes : bytes_wanted(r);
    if (r->bytes > kept) {
        (void)shorten(r, kept); /* else it is longer than it need be */
    }
    mutex_unlock(&r->mutex);
}

static enum shoal_err lengthen(struct store_reserve *r, uint64_t bytes, struct errbuf *why)
{
    look(r);
    if (r->bytes >= bytes) {
        return SHOAL_OK;
    }
    if (r->is_lent) {
        return err_set(why, SHOAL_EFULL, "the disk is full, and its reserve is in use");
    }
    const enum shoal_err rc = store_disk__allocate(r->path, bytes, why);
    if (rc == SHOAL_OK) {
        r->bytes = bytes;
    } else { /* Some file systems keep the part that they could allocate. */
        (void)shorten(r, r->bytes);
    }
    return rc;
}

enum shoal_err store_reserve__fill(struct store_reserve *r, struct errbuf *why)
{
    mutex_lock(&r->mutex);
    const enum shoal_err rc = lengthen(r, bytes_wanted(r), why);
    mutex_unlock(&r->mutex);
    return rc;
}

uint64_t store_reserve_bytes(struct store_reserve *r)
{
    if (r == NULL) {
        return 0;
    }
    mutex_lock(&r->mutex);
    look(r);
    const uint64_t bytes = r->bytes;
    mutex_unlock(&r->mutex);
    return bytes;
}

void store_reserve_grow(struct store_reserve *r, uint64_t bytes)
{
    mutex_lock(&r->mutex);
    if (lengthen(r, bytes, NULL) == SHOAL_OK && bytes > r->grown_bytes) {
        r->grown_bytes = bytes;
    }
    mutex_unlock(&r->mutex);
}

uint64_t store_reserve_borrow(struct store_reserve *r, uint64_t bytes_min)
{
    assert(bytes_min > 0);
    mutex_lock(&r->mutex);
    look(r);
    const uint64_t bytes = r->bytes;
    const bool lends = bytes >= bytes_min && shorten(r, 0);
    r->is_lent = r->is_lent || lends;
    mutex_unlock(&r->mutex);
    return lends ? bytes : 0;
}

void store_reserve_end_loan(struct store_reserve *r)
{
    mutex_lock(&r->mutex);
    r->is_lent = false;
    /* Whoever has filled the disk would take what the borrower has left. */
    uint64_t bytes = bytes_wanted(r);
    while (bytes >= STORE_RESERVE_BYTES / 64 && lengthen(r, bytes, NULL) != SHOAL_OK) {
        bytes /= 2;
    }
    mutex_unlock(&r->mutex);
}

bool store_reserve__give(struct store_reserve *r, uint64_t bytes)
{
    mutex_lock(&r->mutex);
    look(r);
    const uint64_t left = r->bytes > bytes ? r->bytes - bytes : 0;
    const bool gave = r->bytes > 0 && shorten(r, left);
    mutex_unlock(&r->mutex);
    return gave;
}
