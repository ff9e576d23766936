"""Searching while rows pour in: one core writes and builds as fast as it can, the other asks one
query after another. The 99th percentile is compared with that of the idle shard before, which has
half the rows, and after, with all of them. Of each batch a point that was acknowledged must be
found by the next query.

Told twice: by the clock, and by the CPU time of the asking thread, which other programs on the
machine change little.
"""

from common import K, ratio_text, run_lines, say, spread


def line(lines: list[dict], what: str) -> dict:
    return next(found for found in lines if found["what"] == what)


def run(bench) -> None:
    data = bench.data("glove", bench.args.ingest_rows, 1000)
    say(f"\n== ingest: {data.rows} x {data.dim}, the second half written during searches, k {K}")
    rounds = []
    for _ in range(bench.args.ingest_rounds):
        lines = run_lines([bench.program("bench_ingest"), "--base", data.base, "--query",
                           data.query, "--dim", data.dim, "--work", bench.work, "--pin"])
        idle, busy, settled, ingest = (line(lines, what)
                                       for what in ("idle", "ingesting", "settled", "ingest"))
        recalls = [found["recall"] for found in lines if found["what"] == "recall"]
        bench.keep("ingest", idle=idle, ingesting=busy, settled=settled, recall=recalls, **ingest)
        rounds.append({"before": ingest, "after": line(lines, "all_rows")})
        say(f"p99 before {idle['p99_us']:.0f} us, ingesting {busy['p99_us']:.0f} us, at the most "
            f"{busy['max_us']:.0f} us, after {settled['p99_us']:.0f} us; "
            f"{ingest['rows_per_s']:.0f} rows/s, held back for {ingest['paced_s']:.1f} of "
            f"{ingest['seconds']:.1f} s; {ingest['missed']} not found; recall "
            + ", ".join(f"{recall:.3f}" for recall in recalls))
    for when in ("before", "after"):
        by_clock = spread([found[when]["p99_ratio"] for found in rounds])
        by_cpu = spread([found[when]["cpu_p99_ratio"] for found in rounds])
        bench.keep("ingest ratio", idle=when, by_clock=by_clock, by_cpu=by_cpu)
        say(f"p99 ingesting to idle {when}: {ratio_text(by_clock)} by the clock, "
            f"{ratio_text(by_cpu)} by CPU")
