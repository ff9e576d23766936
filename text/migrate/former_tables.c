#include "text/migrate/former_tables.h"

void former_tables_doubt(struct document *d, bool has_boxes)
{
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind == BLOCK_ROW && (has_boxes ? !page_box_is_empty(b->box) : b->page > 0) &&
            d->blocks[b->parent].number == 0) {
            d->blocks[b->parent].number = TABLE_UNCONFIRMED;
            d->blocks[b->parent].layout = SLICE_LIT(
                "an earlier release read the file without checking, so store it again");
        }
    }
}
