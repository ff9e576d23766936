#include "shard/sealed/sealed_notes.h"

#include "base/mem.h"
#include "base/order.h"
#include "shard/sealed/sealed_head.h"
#include "shard/segment/contrast.h"
#include "shard/segment/segment_file.h"

/* About so many bytes of entries are made at a time. */
#define PIECE_BYTES (1U << 20)

struct note_writer {
    const struct segment *segment;
    struct pack_writer *pack;
    const atomic_bool *cancel;
    struct buf *notes;
    struct buf section; /* that is being made */
};

static enum shoal_err end_section(struct note_writer *w)
{
    TRY(sealed_put_section(buf_slice(&w->section), w->notes));
    buf_reset(&w->section);
    return SHOAL_OK;
}

static enum shoal_err write_entries(struct note_writer *w, uint32_t i,
                                    const struct ranged_lists *lists, struct errbuf *why)
{
    const struct segment *s = w->segment;
    const size_t entry_bytes = ranged_lists_entry_bytes(lists);
    const uint32_t rows = s->m.spaces[i].rows;
    const uint32_t piece_rows = (uint32_t)(PIECE_BYTES / entry_bytes);
    struct block_stream stream;
    SCOPED(mem_free) char *piece = mem_alloc(PIECE_BYTES);
    TRY_ALLOC(piece);
    for (uint32_t first = 0; first < rows; first += piece_rows) {
        const uint32_t len = (uint32_t)min_u64(rows - first, piece_rows);
        if (w->cancel != NULL && atomic_load(w->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the sealing was canceled");
        }
        TRY(ranged_lists_pack(lists, s->spaces[i].index, segment__places(s, i, SPACE_ORDINALS),
                              first, len, piece));
        TRY(pack_writer_add(w->pack, slice_make(piece, len * entry_bytes), why));
    }
    TRY(pack_writer_end(w->pack, &stream, why));
    return sealed_put_stream(stream, w->notes);
}

static enum shoal_err write_measures(struct note_writer *w, const struct segment_space *space,
                                     const struct ranged_lists *lists, struct errbuf *why)
{
    struct remote_curve curve;
    const struct segment_contrast *contrast = NULL;
    if (!remote_curve_is_possible(space, lists)) {
        TRY(end_section(w));
        return end_section(w);
    }
    TRY(remote_curve_measure(w->segment, space->number, lists, w->cancel, &curve, why));
    TRY(sealed_put_section(slice_make(&curve, sizeof(curve)), w->notes));
    TRY(contrast_of(w->segment, space->number, &contrast, why));
    TRY(contrast_save(contrast, &w->section));
    return end_section(w);
}

static enum shoal_err write_dense(struct note_writer *w, uint32_t i, struct errbuf *why)
{
    const struct segment_space *space = &w->segment->m.spaces[i];
    SCOPED(buf_release) struct buf guide = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(ranged_lists_free) struct ranged_lists *lists = NULL;
    TRY(ranged_lists_describe(w->segment->spaces[i].index, &guide, why));
    TRY(ranged_lists_open(&space->index, space->rows, buf_slice(&guide), &lists, why));
    TRY(write_entries(w, i, lists, why));
    TRY(sealed_put_section(buf_slice(&guide), w->notes));
    return write_measures(w, space, lists, why);
}

static void note_writer_release(struct note_writer *w)
{
    buf_release(&w->section);
}
SCOPE_VALUE(struct note_writer, note_writer_release);

enum shoal_err sealed_notes_write(const struct segment *s, struct pack_writer *w, struct buf *notes,
                                  const atomic_bool *cancel, struct errbuf *why)
{
    SCOPED(note_writer_release)
    struct note_writer writer = { s, w, cancel, notes, buf_make(SEALED_HEAD_BYTES_MAX) };
    TRY(segment_note_rows(s, &writer.section));
    TRY(end_section(&writer));
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        TRY(segment_note_present(s, &s->m.spaces[i], &writer.section));
        TRY(end_section(&writer));
        TRY(s->m.spaces[i].kind == VECTOR_DENSE ? write_dense(&writer, i, why) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static bool take_dense(struct slice *notes, struct remote_space_notes *out)
{
    return sealed_take_stream(notes, &out->entries) && sealed_take_section(notes, &out->guide) &&
           sealed_take_section(notes, &out->curve) && sealed_take_section(notes, &out->contrast);
}

bool sealed_notes_take(struct slice notes, const struct segment_manifest *m,
                       struct remote_notes *out)
{
    bool fits = sealed_take_section(&notes, &out->rows);
    for (uint32_t i = 0; fits && i < m->spaces_len; i++) {
        fits = sealed_take_section(&notes, &out->spaces[i].present) &&
               (m->spaces[i].kind != VECTOR_DENSE || take_dense(&notes, &out->spaces[i]));
    }
    return fits && notes.len == 0;
}
