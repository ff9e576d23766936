/* shoal-extract-text: the parser worker of shoal-extract (parser/pool.h) as a program of its own.
 *
 * Without the libraries of the file formats it starts several times as fast. Each owner's first
 * text waits for that start. */
#include "base/old_glibc.h"
#include "extract/parser/worker.h"
#include "extract/pipe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    closefrom(STDERR_FILENO + 1); /* The sandbox may write to whatever is open. */
    if (argc != 2 || strcmp(argv[1], PIPE_VERSION_WORKER) != 0) {
        (void)fputs("shoal-extract-text is started by Shoal of the same release\n", stderr);
        return EXIT_FAILURE;
    }
    return parser_worker__run() == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
