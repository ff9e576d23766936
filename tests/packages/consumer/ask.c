/* Asks a server a question about a collection of documents: ask URL COLLECTION REQUEST. Prints the
 * events of the answer, one a line. */
#include <shoal.h>

#include <stdio.h>

static bool print_event(void *arg, const char *json)
{
    (void)arg;
    return puts(json) >= 0;
}

int main(int argc, char **argv)
{
    struct shoal *db = NULL;
    char why[SHOAL_WHY_MAX];
    if (argc != 4) {
        fprintf(stderr, "usage: ask URL COLLECTION REQUEST\n");
        return 2;
    }
    int status = shoal_open(argv[1], NULL, &db, why);
    if (status == SHOAL_E_OK) {
        status = shoal_ask(db, argv[2], argv[3], 0, print_event, NULL, why);
    }
    if (status != SHOAL_E_OK) {
        fprintf(stderr, "ask: %s\n", why);
    }
    shoal_close(db);
    return status == SHOAL_E_OK ? 0 : 1;
}
