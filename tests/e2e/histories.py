"""Whether what clients saw of a register could have come from one that does a thing at a time.

Each write puts a value that no other one does, so each read says which write it saw. A write with
its reads is a cluster; between the first end and the last begin in it the register certainly had
its value, when these come in that order (a forward zone), and else it had it at some moment between
them (a backward zone). The history is linearizable exactly when no read ends before its write
begins, no two forward zones overlap, and no backward zone lies within a forward one (Gibbons and
Korach, Testing Shared Memories, 1997). That needs no search, and says why a history is wrong.

Porcupine, which searches for an order, judges the same histories where Go is installed."""

import dataclasses
import json
import math
import pathlib
import shutil
import subprocess

NEVER = math.inf
HAS_GO = shutil.which("go") is not None


@dataclasses.dataclass(frozen=True)
class Event:
    """A write or a read of `value`, between two moments. Who was not told whether the write was
    made ends it NEVER."""

    kind: str
    value: object
    begin: float
    end: float


def explain(events, first=None):
    """None when the events of one register, which had `first` before them all, are linearizable;
    else why not."""
    clusters = {first: [Event("write", first, -NEVER, -NEVER)]}
    for e in events:
        if e.kind == "write":
            assert e.value not in clusters, "two writes of one value"
            clusters[e.value] = [e]
    for e in events:
        if e.kind == "read":
            if e.value not in clusters:
                return f"nobody wrote what {e} saw"
            write = clusters[e.value][0]
            if e.end < write.begin:
                return f"{e} saw the future: {write}"
            clusters[e.value].append(e)
    forward, backward = [], []
    for cluster in clusters.values():
        if cluster[0].end == NEVER and len(cluster) == 1:
            continue  # perhaps never made, or after all others
        ended, begun = min(e.end for e in cluster), max(e.begin for e in cluster)
        (forward if ended < begun else backward).append((min(ended, begun), max(ended, begun),
                                                         cluster))
    forward.sort(key=lambda zone: zone[:2])
    for one, next_one in zip(forward, forward[1:]):
        if next_one[0] < one[1]:
            return f"one of these two values came back: {one[2]}, {next_one[2]}"
    for begin, end, cluster in backward:
        for zone in forward:
            if zone[0] < begin and end < zone[1]:
                return f"{cluster} happened while the value was another: {zone[2]}"
    return None


def for_porcupine(events):
    """A write without an answer is left out unless somebody read it, and ends with that read at the
    latest. That changes no verdict, and spares a search through all subsets of them."""
    numbers = {None: 0}
    first_read = {}
    for e in events:
        numbers.setdefault(e.value, len(numbers))
        if e.kind == "read":
            first_read[e.value] = min(e.end, first_read.get(e.value, NEVER))
    ends = (e.end if e.end != NEVER else max(e.begin, first_read.get(e.value, NEVER))
            for e in events)
    return [{"is_write": e.kind == "write", "value": numbers[e.value],
             "begin": round(e.begin * 1e9), "end": round(end * 1e9)}
            for e, end in zip(events, ends, strict=True) if end != NEVER]


def porcupine_accepts(histories):
    """For each of them, whether it is linearizable."""
    verdicts = subprocess.run(
        ["go", "run", "."], cwd=pathlib.Path(__file__).parent / "porcupine", check=True, text=True,
        input="\n".join(json.dumps(for_porcupine(events)) for events in histories),
        stdout=subprocess.PIPE).stdout.split()
    assert len(verdicts) == len(histories) and "Unknown" not in verdicts, verdicts
    return [verdict == "Ok" for verdict in verdicts]
