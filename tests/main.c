/* The main function of a module's test program. It runs the file that its argument names:
 * `test_shard rows` runs tests/shard/test_rows.c. So each file still has a process of its own.
 *
 * tests/CMakeLists.txt renames the main function of each file, and lists them in subjects.inc. */
#include <stdio.h>
#include <string.h>

#define SUBJECT(name, entry) int entry(void);
#include <subjects.inc>
#undef SUBJECT

static const struct subject {
    const char *name;
    int (*run)(void);
} subjects[] = {
#define SUBJECT(name, entry) { #name, entry },
#include <subjects.inc> /* NOLINT(readability-duplicate-include) */
#undef SUBJECT
};

int main(int argc, char **argv)
{
    const size_t len = sizeof(subjects) / sizeof(*subjects);
    for (size_t i = 0; argc == 2 && i < len; i++) {
        if (strcmp(argv[1], subjects[i].name) == 0) {
            return subjects[i].run();
        }
    }
    fprintf(stderr, "usage: %s SUBJECT, which is one of:\n", argv[0]);
    for (size_t i = 0; i < len; i++) {
        fprintf(stderr, "  %s\n", subjects[i].name);
    }
    return 2;
}
