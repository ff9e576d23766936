/* A state dump's bytes (docs/internals/snapshot-format.md), for state_dump.c and state_load.c only.
 *
 *     "SHOALDMP", u32 version, u32 zero
 *     each table: u8 length of its name, the name, its entries, an entry head of zeros
 *     u8 zero
 *     an entry: u16 length of its key, u32 length of its value, key, value (with its seal) */
#ifndef SHOAL_SHARD_STATE_DUMP_FORMAT_H
#define SHOAL_SHARD_STATE_DUMP_FORMAT_H

#define DUMP_MAGIC "SHOALDMP"
#define DUMP_VERSION 1u
#define DUMP_HEAD 16u
#define DUMP_ENTRY_HEAD 6u
#define DUMP_NAME_MAX 32u

#endif
