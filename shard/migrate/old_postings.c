#include "shard/migrate/old_postings.h"

#include "shard/state/postings_key.h"
#include "shard/state/state_fields.h"
#include "shard/state/state_tables.h"

/* Postings that one transaction removes. */
#define PIECE_ENTRIES 16384U

SCOPE_POINTER(struct store_cursor, store_cursor_close);

/* Moves the cursor to the field's first posting of this kind. SHOAL_ENOTFOUND: it has none. */
static enum shoal_err seek(struct store_cursor *c, const struct posting_key *head)
{
    struct slice key;
    struct slice value;
    TRY(store_cursor_seek(c, posting__key(head), &key, &value));
    return posting__begins(key, posting__key(head)) ? SHOAL_OK : SHOAL_ENOTFOUND;
}

enum shoal_err old_postings_find(const struct state *s, struct store_txn *txn,
                                 const struct fields *fields, bool *found, struct errbuf *why)
{
    SCOPED(store_cursor_close) struct store_cursor *c = NULL;
    enum shoal_err rc = SHOAL_ENOTFOUND;
    TRY(store_cursor_open(txn, s->tables[STATE_POSTINGS], &c, why));
    for (size_t i = 0; i < fields->len && rc == SHOAL_ENOTFOUND; i++) {
        const struct field *f = &fields->items[i];
        const struct posting_key head = posting__head(f->number, POSTING_VALUE, SLICE_LIT(""));
        rc = f->type == FIELD_TEXT ? seek(c, &head) : SHOAL_ENOTFOUND;
    }
    *found = rc == SHOAL_OK;
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err remove_kind(struct store_cursor *c, struct posting_key head, uint32_t *left,
                                  struct errbuf *why)
{
    struct slice key;
    struct slice value;
    enum shoal_err rc = store_cursor_seek(c, posting__key(&head), &key, &value);
    for (; rc == SHOAL_OK && *left > 0 && posting__begins(key, posting__key(&head)); --*left) {
        rc = store_cursor_delete_next(c, &key, &value, why);
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

struct old_piece {
    const struct state *state;
    uint32_t left; /* of PIECE_ENTRIES */
};

/* The values go last, since old_postings_find looks for them. */
static enum shoal_err remove_piece(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct old_piece *p = arg;
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    SCOPED(store_cursor_close) struct store_cursor *c = NULL;
    struct fields fields;
    p->left = PIECE_ENTRIES;
    TRY(state_fields_load(p->state, txn, &arena, &fields, why));
    TRY(store_cursor_open(txn, p->state->tables[STATE_POSTINGS], &c, why));
    for (size_t i = 0; i < fields.len; i++) {
        const uint32_t field = fields.items[i].number;
        if (fields.items[i].type == FIELD_TEXT) {
            TRY(remove_kind(c, posting__head(field, POSTING_CODE, SLICE_LIT("")), &p->left, why));
            TRY(remove_kind(c, posting__head(field, POSTING_VALUE, SLICE_LIT("")), &p->left, why));
        }
    }
    store_cursor_close(TAKE(c));
    /* An index may have been replaced since, which leaves its old postings to no field. */
    return postings_trim(p->state, txn, &fields, &p->left, why);
}

/* Each piece gives its room back at once, so that a kill leaves no more than a piece unreturned. */
enum shoal_err old_postings_remove(struct state *s, const struct wipe_wait *wait, bool *are_left,
                                   struct errbuf *why)
{
    struct old_piece piece = { .state = s };
    *are_left = true;
    TRY(store_write_freeing(state_store(s), remove_piece, &piece, why));
    TRY(store_release_free(state_store(s), wait, why));
    *are_left = piece.left == 0;
    return SHOAL_OK;
}
