"""Searches the constants that steer the steps of an answer, and writes them into
deps/calibration.json.

    fit_constants.py COMMAND TRACES.jsonl.. [--only NAME..]

These constants decide what the models read, so a trace cannot tell what another value would give.
For each value, the shell's COMMAND builds the server and makes the traces anew. One constant is
varied at a time. A value replaces the present one if it gains more than one answer, and more
than its standard error. Run fit_answers.py afterwards.
"""

from __future__ import annotations

import argparse
import math
import subprocess
from pathlib import Path

from answer_traces import Traced, read_traces, says, share_said
from calibration import get, put
from fit_answers import SET_WEIGHTS

# The values that are tried for each constant.
GRID = {
    "ranking.topic_weight": (0.0, 0.15, 0.4),
    "reading.third_margin": (0.0, 3.0),
    "reading.sentence_margin": (0.0, 1.5, 3.0),
    "reading.sentence_temperature": (1.0, 2.0, 3.0),
    "reading.open_bytes_min": (130.0, 260.0, 400.0),
    "reading.combine_gain_min": (0.05, 0.1, 0.2),
    "reading.hop_gain_min": (0.0, 0.04),
    "reading.hop_title_bonus": (0.0, 0.2),
    "rival.confidence_min": (0.3, 0.5, 0.7),
    "ellipsis.form_bonus": (0.15, 0.3, 0.5),
    "ellipsis.preposition_bonus": (0.1, 0.25, 0.5),
    "ellipsis.noun_bonus": (0.0, 0.1, 0.25),
    "ellipsis.length_penalty": (0.03, 0.08, 0.15),
    "ellipsis.likeness_min": (0.2, 0.35, 0.5),
    "trusted.contradicted_min": (0.5, 0.9, 0.99),
    "trusted.overlap_min": (0.3, 0.5, 0.7),
    "support.entailed_min": (0.3, 0.5, 0.8),
}
# A longer answer has the accepted words more often, and takes longer to read. So many bytes cost as
# much as a right answer is worth.
BYTES_PER_ANSWER = 4000
# The threshold is blurred by so much, so that a few answers near it do not decide.
BLUR = 0.1


def worth(traced: Traced, answer_min: float) -> float:
    """A right answer is worth 1, a wrong one -1, and a refusal nothing. Lists count by share."""
    response = traced.response
    text = response["answer"]
    if response["abstained"]:
        if not traced.candidates:
            return 0
        text = max(traced.candidates, key=lambda c: float(c["confidence"]))["text"]
    given = min(1.0, max(0.0, 0.5 + (float(response["confidence"]) - answer_min) / (2 * BLUR)))
    is_list = traced.question.get("judge") == "most"
    right = share_said(traced.question, text) if is_list else says(traced.question, text)
    value = 2 * right - 1 - len(text.encode()) / BYTES_PER_ANSWER
    return SET_WEIGHTS.get(traced.set, 1) * given * value


def measure(command: str, paths: list[Path]) -> list[float]:
    subprocess.run(["sh", "-c", command], check=True)
    answer_min = get("answer_min")
    return [worth(traced, answer_min) for path in paths for traced in read_traces(path)]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("command")
    parser.add_argument("traces", type=Path, nargs="+")
    parser.add_argument("--only", nargs="+", default=[""], metavar="NAME", help="or its beginning")
    args = parser.parse_args()
    best = measure(args.command, args.traces)
    for name in (name for name in GRID if name.startswith(tuple(args.only))):
        first = kept = get(name)
        try:
            for value in (value for value in GRID[name] if value != first):
                put(name, value)
                tried = measure(args.command, args.traces)
                changes = [new - old for new, old in zip(tried, best, strict=True)]
                gain, error = sum(changes), math.hypot(*changes)
                print(f"{name}: {value} against {kept} gains {gain:.1f} ± {error:.1f}", flush=True)
                if gain > max(error, 1):
                    kept, best = value, tried
        finally:
            put(name, kept)


if __name__ == "__main__":
    main()
