/* The state of a sealed shard: state.mdb as sealed tables, and back.
 *
 * The tables are copied entry by entry, without what is useless or concerns one replica's disk. The
 * files of attachments become one more table. What opening a shard reads is resident.
 *
 * Threads: any; a call belongs to its thread. `cancel` may be NULL. */
#ifndef SHOAL_SHARD_STATE_SEALED_H
#define SHOAL_SHARD_STATE_SEALED_H

#include "shard/state/state.h"
#include "shard/store/sealed_tables.h"
#include "shard/store/table_writer.h"

/* The handle of the table with the files of attachments, for those who have state_tables.h. */
#define STATE_SEALED_FILES ((store_table)STATE_TABLES_LEN)

/* Writes all tables as the transaction sees them. A publication lacks the remembered operations.
 * SHOAL_ECORRUPT (a damaged value), SHOAL_ECANCELED, and the errors of the writer. */
SHOAL_MUST_CHECK enum shoal_err state_seal(const struct state *s, struct store_txn *txn,
                                           bool is_publication, const atomic_bool *cancel,
                                           struct tables_writer *w, struct errbuf *why);

/* Opens the tables of a head, as tables_open does, and a state over them that can only be read. The
 * caller closes the state and then the tables, also after a failure. A scan goes through the tables
 * with store_each, and keeps no slice. */
SHOAL_MUST_CHECK enum shoal_err state_open_sealed(struct slice section,
                                                  struct sealed_reader *reader, bool is_scan,
                                                  struct tables **tables, struct state **out,
                                                  struct errbuf *why);

/* Makes a state.mdb and the files of its attachments from a sealed state, as state_load does from a
 * dump. It lists the word segments too. After a failure files may be left. */
SHOAL_MUST_CHECK enum shoal_err state_unseal(struct state *sealed, const char *path,
                                             bool is_new_shard, const atomic_bool *cancel,
                                             struct errbuf *why);

#endif
