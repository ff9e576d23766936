/* Page faults of the calling thread: they tell whether asking the disk for rows pays.
 *
 * Asking costs a system call for each row. That is wasted if the rows that are really read are in
 * memory, as those of a filter that comes again are, however much else of their file is not.
 *
 * Threads: any. Each has its own answer. */
#ifndef SHOAL_BASE_PAGE_FAULTS_H
#define SHOAL_BASE_PAGE_FAULTS_H

#include <stdbool.h>
#include <stddef.h>

/* So many batches in a row without faults end the asking. */
#define PAGE_FAULTS_CALM_BATCHES 32u
/* From then on the system is asked for the faults once in so many rows. */
#define PAGE_FAULTS_UNWATCHED_ROWS 256u

/* Call it before each batch of rows that may be on the disk. It takes one system call at most, and
 * says yes if the system cannot tell. */
bool page_faults_are_recent(size_t rows);

#endif
