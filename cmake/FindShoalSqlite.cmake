# SQLite, queries on tables in rag/: apt libsqlite3-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalSqlite TARGET Shoal::sqlite HEADER sqlite3.h LIBRARIES sqlite3)
