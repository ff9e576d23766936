/* Browse: the operation that lists documents in order, and counts them by kind and by folder.
 *
 * No index has that order, so each call reads the heads of all documents that match. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_BROWSE_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_BROWSE_H

#include "rag/backlog.h"
#include "rag/service/documents/source_reads.h"

struct browsed_document {
    struct slice id, date;
    uint64_t size, pages;
};

struct browsed_group {
    struct slice name;
    uint64_t count;
};

/* The largest groups come first. */
struct browsed_groups {
    struct browsed_group *list;
    size_t len;
    uint64_t more;
};

struct browsed_page {
    struct browsed_document *list;
    size_t len;
    uint64_t next; /* 0: this is the last page */
    uint64_t total, scanned, bytes;
    struct slice root; /* It is empty, or ends with a slash. */
    struct browsed_groups kinds, folders;
    struct backlog_status backlog;
    struct source_summary sources;
};

#endif
