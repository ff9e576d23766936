#include "rag/tables/unit_column.h"

#include "base/scan.h"

#include <ctype.h>

#define UNIT_BYTES_MAX 24

/* The last word of such a column's name, in the languages of questions. */
static const char names[] = "unit units uom measure einheit me";
/* The units of SI that take a prefix, and the customary ones. */
static const char prefixed[] = "m g l s w wh b hz v a j pa n m2 m3 m² m³";
static const char customary[] = "t h min in ft yd mi oz lb lbs gal pcs";

/* Returns the last word of a text, with ASCII letters in lower case. */
static struct slice last_word(struct slice text, char out[UNIT_BYTES_MAX])
{
    text = line_strip(text, " .)]");
    size_t len = 0;
    while (len < text.len && len < UNIT_BYTES_MAX &&
           strchr(" _([/", text.data[text.len - len - 1]) == NULL) {
        len++;
    }
    for (size_t i = 0; i < len; i++) {
        out[i] = (char)tolower((unsigned char)text.data[text.len - len + i]);
    }
    return slice_make(out, len);
}

/* Capitals alone are more often a size, a grade or a country than a unit. */
static bool is_symbol(struct slice text)
{
    char room[UNIT_BYTES_MAX];
    const struct slice word = last_word(text, room);
    if (word.len == 0 || word.len + 1 < text.len) {
        return false;
    }
    const size_t prefix = line_begins(word, "µ") ? 2 : strchr("kmgtcdnu", word.data[0]) != NULL;
    const bool is_capital = line_has_only(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") &&
                            !(word.len == 2 && strchr("bwg", word.data[1]) != NULL);
    return !is_capital && (line_is_one_of(word, prefixed) || line_is_one_of(word, customary) ||
                           line_is_one_of(line_from(word, prefix), prefixed));
}

/* The values must show it, or else the name. "Unit" may also head flats, as 1A. */
static bool has_units(const struct typed_column *c, bool is_behind_amount)
{
    char room[UNIT_BYTES_MAX];
    const size_t len = c->values_len - 1;
    size_t symbols = 0;
    size_t words = 0;
    for (size_t i = 1; c->kind == COLUMN_TEXT && i <= len; i++) {
        const struct slice text = c->values[i].text;
        const bool is_short = text.len > 0 && text.len <= UNIT_BYTES_MAX;
        symbols += is_short && is_symbol(text);
        words += is_short && !isdigit((unsigned char)text.data[0]) &&
                 !isdigit((unsigned char)text.data[text.len - 1]);
    }
    const bool is_named = line_is_one_of(last_word(c->name, room), names);
    return len > 1 &&
           (is_named ? symbols > 0 || words == len : is_behind_amount && 2 * symbols > len);
}

static bool is_bare_amount(const struct typed_column *c)
{
    return c->kind == COLUMN_NUMBER && c->unit.len == 0 && !c->has_mixed_units;
}

/* The units belong to the nearest amounts: left, right, further left and so on. */
void unit_column_find(struct table *t)
{
    for (size_t u = TABLE_LABEL; u < t->columns_len; u++) {
        bool is_open = has_units(&t->columns[u], is_bare_amount(&t->columns[u - 1]));
        for (size_t step = 2; is_open && step < 2 * t->columns_len; step++) {
            const size_t at = step % 2 == 0 ? u - step / 2 : u + step / 2;
            if (at < t->columns_len && is_bare_amount(&t->columns[at]) &&
                t->columns[at].unit_column == 0) {
                t->columns[at].unit_column = u;
                is_open = false;
            }
        }
    }
}

bool unit_column_is_in(const struct document *d, struct arena *arena)
{
    bool is_in = false;
    for (uint32_t i = 0; i < d->blocks_len && !is_in; i++) {
        struct table t = { .columns_len = 0 };
        is_in = d->blocks[i].kind == BLOCK_TABLE && table_read(d, i, arena, &t) != SHOAL_OK;
        for (size_t c = 0; c < t.columns_len && !is_in; c++) {
            is_in = t.columns[c].unit_column != 0;
        }
    }
    return is_in;
}
