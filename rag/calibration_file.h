/* Calibration file: the numbers that were fitted to the models of a directory. It lies beside their
 * models.json, and has the form of deps/calibration.json, whose values it replaces one by one.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_CALIBRATION_FILE_H
#define SHOAL_RAG_CALIBRATION_FILE_H

#include "base/err.h"

/* A value is a number, or the name of a model that numbers belong to. */
struct calibration_value {
    const char *name;
    float *number;
    double min, max; /* of the number */
    char *model;
};

/* make_calibration.py writes this list, which ends with a zeroed entry. */
extern const struct calibration_value calibration_values[];

/* Reads the calibration.json of `dir`, if it has one. `dir` is as --models gives it, and NULL means
 * the user's own directory. Only a process's first success has an effect, so that the values do not
 * change under a question. After SHOAL_EINVAL, SHOAL_EPARSE or SHOAL_EIO no value has changed. */
SHOAL_MUST_CHECK enum shoal_err calibration_load(const char *dir, struct errbuf *why);

#endif
