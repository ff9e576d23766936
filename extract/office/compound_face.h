/* The crate deps/compound behind C functions: the compound files of [MS-CFB], which hold streams
 * and storages as a disk holds files and folders. Paths are UTF-8 with slashes, and case does not
 * count. For compound.c. */
#ifndef SHOAL_EXTRACT_OFFICE_COMPOUND_FACE_H
#define SHOAL_EXTRACT_OFFICE_COMPOUND_FACE_H

#include "base/slice.h"

#include <stdbool.h>

struct compound_face;

/* Gets bytes that are borrowed during the call, and returns false to end the work as a failure. */
typedef bool compound_face_take(void *arg, struct slice bytes);

/* The bytes are not empty, and are borrowed until it is closed. NULL when they are damaged. */
struct compound_face *compound_face_open(struct slice bytes);
void compound_face_close(struct compound_face *file);

bool compound_face_has(const struct compound_face *file, const char *path);
/* Hands out the name of each entry of a storage. False when there is no such storage. */
bool compound_face_list(const struct compound_face *file, const char *path,
                        compound_face_take *take, void *arg);
/* Hands out a stream in pieces. False when it is missing or damaged. */
bool compound_face_read(struct compound_face *file, const char *path, compound_face_take *take,
                        void *arg);

#endif
