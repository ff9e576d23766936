#include "client/cli/folders/migrate/earlier_settings.h"

#include "base/scan.h"
#include "base/scope.h"

#include <string.h>

static bool is_obsolete(struct slice line)
{
    const struct slice key = line_trim(line_take(&line, '='));
    const struct slice value = line_trim(line_take(&line, '#'));
    return slice_is(key, "larger-model") || (slice_is(key, "model") && slice_is(value, "best"));
}

/* Blanks keep the numbers of the other lines, which messages name. */
static enum shoal_err read_converted(void *arg, const char *path, struct buf *out,
                                     struct errbuf *why)
{
    TRY(disk_real()->read_whole(arg, path, out, why));
    for (struct text_lines l = lines_of(buf_slice(out)); lines_next(&l);) {
        if (is_obsolete(l.line)) {
            memset(out->data + (l.line.data - out->data), ' ', l.line.len);
        }
    }
    return SHOAL_OK;
}

enum shoal_err earlier_settings_load(struct config *c, const char *path, struct errbuf *why)
{
    struct disk converting = *disk_real();
    converting.read_whole = read_converted;
    return config_load_file(c, &converting, path, why);
}
