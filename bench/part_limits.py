"""What a check of a rate limit costs: in Shoal, alone and with leases; in Go's
x/time/rate; and as a script in Redis, which is how services commonly share a limit.

The rule is 1,000 requests a second, for one name and for 10,000. The two scripts were written for
this comparison, in the usual forms: a token bucket in a hash, and GCRA in one number."""

import csv
import re
import shutil
import subprocess
from typing import Any

import redis_server
from common import ROOT, run_lines, say

NAMES, CALLS = 10_000, 50_000
NOW = """
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local apart, burst = tonumber(ARGV[1]), tonumber(ARGV[2])
"""
SCRIPTS = {
    "token bucket": NOW + """
local was = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = math.min(burst, (was[1] or burst) + (now - (was[2] or now)) / apart)
if tokens < 1 then return 0 end
redis.call('HSET', KEYS[1], 'tokens', tokens - 1, 'at', now)
redis.call('PEXPIRE', KEYS[1], burst * apart / 1000)
return 1
""",
    "GCRA": NOW + """
local due = math.max(now, tonumber(redis.call('GET', KEYS[1]) or 0)) + apart
if due - now > burst * apart then return 0 end
redis.call('SET', KEYS[1], due, 'PX', math.ceil((due - now) / 1000))
return 1
""",
}


def time_script(redis: redis_server.RedisServer, script: str, names: int) -> tuple[float, float]:
    """Nanoseconds of a call over one connection, and those of them that the script runs."""
    name = redis.ask("SCRIPT", "LOAD", script)
    redis.ask("FLUSHALL")
    if [redis.ask("EVALSHA", name, "1", "trial", "60000000", "2") for _ in range(3)] != list("110"):
        raise SystemExit("a script for Redis does not limit")
    redis.ask("CONFIG", "RESETSTAT")
    told = subprocess.run(
        ["redis-benchmark", "-p", redis.port, "-c", "1", "-n", str(CALLS), "-r", str(names),
         "--csv", "EVALSHA", name, "1", "shop-__rand_int__", "1000", "1000"],
        check=True, text=True, capture_output=True).stdout
    [row] = csv.DictReader(told.splitlines())
    [inside] = re.findall(r"cmdstat_evalsha:.*usec_per_call=([\d.]+)",
                          redis.ask("INFO", "commandstats"))
    return 1e9 / float(row["rps"]), 1e3 * float(inside)


def of_redis(bench: Any) -> list[dict[str, Any]]:
    if redis_server.PROGRAM is None:
        say("Redis is not installed, and is left out")
        return []
    rows = []
    with redis_server.RedisServer(bench.work) as redis:
        for name, script in SCRIPTS.items():
            one, many = (time_script(redis, script, names) for names in (1, NAMES))
            rows += [{"what": f"Redis, {name}, {part}", "one_ns": one[i], "many_ns": many[i]}
                     for i, part in enumerate(("there and back", "the script alone"))]
    return rows


def of_go(bench: Any) -> list[dict[str, Any]]:
    if shutil.which("go") is None:
        say("Go is not installed, and x/time/rate is left out")
        return []
    program = bench.work / "limits_go"
    subprocess.run(["go", "build", "-o", program], cwd=ROOT / "bench/limits_go", check=True)
    return run_lines([program])


def run(bench: Any) -> None:
    say("\n== limits: nanoseconds of a check")
    rows = [*run_lines([bench.program("bench_limits"), "cost"]), *of_go(bench), *of_redis(bench)]
    say(f"{'':40} {'1 name':>8} {'10,000':>8}")
    for row in rows:
        bench.keep("limits", **row)
        say(f"{row['what']:40} {row['one_ns']:8.0f} {row['many_ns']:8.0f}")
    for row in rows:
        if "checks" in row:
            say(f"leased, 10,000 names: of {row['checks']} checks {row['waits']} waited for the "
                f"owner, who was asked {row['asks']} times")
