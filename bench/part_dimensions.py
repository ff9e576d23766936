"""How a search grows with the components: Shoal's defaults and the fastest peers over sets from 384
to 3,072, each measured as part_search.py does. A processor with AVX-512 also searches Shoal's index
with the kernels for AVX2; the peers keep their best.

The plot is dimensions.svg. Of two sets with the same components it shows the later one.
"""

from typing import Any

from common import K, ratio_text, ratios, say, spread
from contender import take_turns
from data import Data
from part_questions import AVX2, opened, start_avx2
from part_search import TARGETS, Search
from part_sizes import OURS, Curves, plot, write_truth

PEERS = ("symqg", "svs", "lorann", "scann", "faiss-ivfpqfs")
# The searches a second of each round, by target and contender.
Speeds = dict[float, dict[str, list[float]]]


def start(search: Search) -> None:
    """Shoal comes last, so that no peer's build pushes its files out of memory."""
    search.start(PEERS)
    search.start((OURS,))
    start_avx2(search, search.contenders[-1], K)


def measure(bench: Any, data: Data) -> Speeds:
    search = Search(bench, data)
    try:
        start(search)
        found = {c.name: {t: c.find(t) for t in TARGETS} for c in search.contenders}
        wanted = {name: [s for t in TARGETS for s in own[t]] for name, own in found.items()}
        rounds = take_turns(search.contenders, wanted, bench.args.rounds)
    finally:
        search.stop()
        for path in bench.work.glob(f"{search.stored.name}-defaults.*"):
            path.unlink()
    return {t: {c.name: [c.at(t, found[c.name][t], passes, "cpu_qps") for passes in rounds[c.name]]
                for c in search.contenders if found[c.name][t]} for t in TARGETS}


def table_row(data: Data, target: float, speeds: dict[str, list[float]]) -> str:
    def qps(name: str) -> float:
        return float(spread(speeds[name])["median"])

    best = max((name for name in speeds if name in PEERS), key=qps, default=None)
    cells = [f"{data.name}, {data.rows:,} x {data.dim:,}", str(target),
             f"{qps(OURS):,.0f}" if OURS in speeds else "not reached",
             f"{best}, {qps(best):,.0f}" if best else "not reached"]
    cells += [ratio_text(ratios(speeds[name], speeds[best])) if best and name in speeds else ""
              for name in (OURS, AVX2)]
    return f"| {' | '.join(cells)} |"


def run(bench: Any) -> None:
    curves: Curves = {}
    table = ["| set | recall@10 | Shoal, QPS | best peer, QPS | ratio | with AVX2 |",
             "|---|---|---|---|---|---|"]
    for name in bench.args.dimension_sets.split(","):
        data = opened(bench, name)
        say(f"\n== {name}: {data.rows} x {data.dim}, in process")
        write_truth(data)  # The one that bench_index makes holds only for its own kernels.
        for target, speeds in measure(bench, data).items():
            table.append(table_row(data, target, speeds))
            for engine, own in speeds.items():
                qps = spread(own)["median"]
                say(f"{engine:15} {qps:7.0f} QPS by CPU at a recall@10 of {target}")
                bench.keep("dimensions", set=name, dim=data.dim, engine=engine, target=target,
                           cpu_qps=qps)
                if target == TARGETS[0]:
                    curves.setdefault(engine, {})[data.dim] = qps
    say("\n".join(["", *table]))
    if len(curves.get(OURS, ())) > 1:
        bench.args.json.parent.mkdir(parents=True, exist_ok=True)
        bench.args.json.with_name("dimensions.svg").write_text(plot(curves, "dimensions"))
