/* Redis windows: the scripts by which a Redis server owns budgets that are counted in windows or by
 * a log (limit/windows.c, limit/sliding_log.c), and those of what is held (limit/holds.c), as
 * lease_redis.c has it for buckets. Private to the room. */
#ifndef SHOAL_LIMIT_REDIS_WINDOWS_H
#define SHOAL_LIMIT_REDIS_WINDOWS_H

/* Follows what lease_redis.c begins every script with. Keys: the budget's, and one for its log.
 * Returns id, amount, left, retry_after_ms, wait_us. */
extern const char redis__windows[];
extern const char redis__log[];
extern const char redis__holds[];

#endif
