"""Bytes of marked text outside their trust zone, while the workers in it die (zone_leaks.py)."""

import json
from pathlib import Path
from typing import Any

from common import say
from zone_leaks import PUBLIC, SECRET, measure

REQUESTS = 10_000
ROUNDS = 5


def store_of(models: Path, folder: Path) -> Path:
    """Links to the default embedder and language model."""
    listed = [model for model in json.loads((models / "models.json").read_text())
              if model["kind"] in ("embedder", "generator")]
    folder.mkdir()
    (folder / "models.json").write_text(json.dumps(listed))
    for model in listed:
        (folder / model["file"]).symlink_to(models.resolve() / model["file"])
    return folder


def run(bench: Any) -> None:
    say(f"\n== zones: {REQUESTS:,} requests with marked text, while the zone's workers die")
    work = bench.work / "zones"
    work.mkdir()
    models = store_of(bench.args.model.parent, work / "models")
    outcome = measure(bench.args.bin / "shoald", work, models, REQUESTS, ROUNDS, chats=True)
    say(f"{'outside the zone':<26}{'bytes of zoned text':>22}{'of text without zones':>24}")
    for name, place in outcome.places.items():
        say(f"{name:<26}{place.bytes[SECRET]:>22,}{place.bytes[PUBLIC]:>24,}")
    say(f"statuses {dict(outcome.statuses)}; refusals {dict(outcome.causes)}")
    say(f"{outcome.kills} workers killed, each during an answer: {outcome.continued} answers "
        f"ended whole, {outcome.broken_off} broke off")
    bench.keep("zones", requests=outcome.statuses.total(), leaked_bytes=outcome.leaked(),
               answered=outcome.statuses[200], kills=outcome.kills)
    if outcome.leaked() > 0 or not all(place.bytes[PUBLIC] for place in outcome.places.values()):
        raise SystemExit("text has left its zone, or a counter has seen nothing at all")
