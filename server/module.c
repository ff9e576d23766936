#include "server/module.h"

#include <assert.h>
#include <string.h>

size_t module_rows_join(struct module_rows own, const struct module_rows *added, size_t row_size,
                        void *out, size_t out_max)
{
    size_t len = 0;
    (void)out_max;
    for (size_t i = 0; i < own.len; i++) {
        const void *row = (const char *)own.rows + (i * row_size);
        const bool follows = added != NULL && added->rows != NULL &&
                             strcmp(added->after, *(const char *const *)row) == 0;
        assert(len + 1 + (follows ? added->len : 0) <= out_max);
        memcpy((char *)out + (len++ * row_size), row, row_size);
        if (follows) {
            memcpy((char *)out + (len * row_size), added->rows, added->len * row_size);
            len += added++->len;
        }
    }
    assert(added == NULL || added->rows == NULL);
    return len;
}

enum shoal_err module_refuse(struct errbuf *why, const char *feature)
{
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "%s; this build is the database alone, so use one of the whole product",
                   feature);
}
