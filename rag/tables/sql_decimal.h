/* SQL decimal: sum(), total() and avg() that add as text/decimal.h does, also over windows.
 * It adds median(), which takes no window.
 *
 * Threads: that of the connection. */
#ifndef SHOAL_RAG_TABLES_SQL_DECIMAL_H
#define SHOAL_RAG_TABLES_SQL_DECIMAL_H

struct sqlite3;

/* Replaces SQLite's functions, and returns its result code. A sum of integers is an integer if it
 * fits one, and any other result is the nearest real. A text that is no number is an error, where
 * SQLite would take it for 0. So is a second argument, the unit, that differs between two rows. */
int sql_decimal_register(struct sqlite3 *db);

#endif
