#include "rag/migrate/former_chunks.h"

#include "text/heading_path.h"

void former_chunk_gap(struct slice before, struct slice section, uint64_t bytes, struct buf *out)
{
    struct slice heading;
    struct slice other;
    bool differs = false;
    while (heading_path_next(&section, &heading)) {
        differs = differs || !heading_path_next(&before, &other) || !slice_equal(heading, other);
        if (differs) {
            (void)buf_append_char(out, '\n');
            (void)buf_append_slice(out, heading);
        }
    }
    (void)buf_append_str(out, differs || bytes > 1 ? "\n" : bytes == 1 ? " " : "");
}

/* Readers have given blocks since their version 3. */
bool former_head_lost_blocks(struct json_value head, struct slice reader)
{
    struct json_value blocks;
    return !json_get(head, "blocks", &blocks) && reader.len > 1 && reader.data[1] >= '3';
}
