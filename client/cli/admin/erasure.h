/* Erasure: the part of `shoal erase` that needs no documents. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ERASURE_H
#define SHOAL_CLIENT_CLI_ERASURE_H

#include "client/cli/core/command.h"

#define ERASURE_TIMEOUT_MS 3600000U
#define ERASURE_AGAIN_FORM "erase NAME", .help = "erases what was deleted before, for a new receipt"
#define ERASURE_POINTS_FORM \
    "erase NAME --points LIST", .help = "deletes points from all disks, and prints a receipt"
#define ERASURE_FORM \
    "erase --tenant TENANT", .help = "deletes a tenant with all its data from all disks"

/* These print the receipt, and give the exit code. */
int erasure_request(const struct cli *cli, const char *route, const struct json_kv *body);
int erasure_of_points(struct cli *cli);
int erasure_of_tenant(struct cli *cli);

#endif
