"""Turns the calibration of the default models into C, so that the programs need no file for it.

make_calibration.py calibration.json OUT.c
"""

import json
import re
import sys
from pathlib import Path

# These are chances or divisors, so a user's file must keep them within narrower bounds than others.
BOUNDS = {
    "fitted.answer_min": (0.01, 1),
    "fitted.verified_min": (0.01, 1),
    "embedder.baseline": (0, 0.99),
    "reading.sentence_temperature": (0.5, 100),
    "embedder.words_weight": (0, 100),
    "embedder.reranker_weight": (0, 100),
    "ranking.source_code_factor": (0, 1),
}
VALUES = json.loads(Path(sys.argv[1]).read_text())
# An embedder's numbers have the names embedders.NAME.MEMBER.
EMBEDDERS = list(dict.fromkeys(n.split(".")[1] for n in VALUES if n.startswith("embedders.")))


def member_of(name: str) -> str:
    """Returns the member of struct calibration that has this name in the file."""
    if name.startswith("embedders."):
        _, embedder, member = name.split(".")
        return f"embedders[{EMBEDDERS.index(embedder)}].{member}"
    if not name.startswith("weights."):
        return name
    _, regression, feature = name.upper().split(".")
    return f"fitted.weights[REGRESSION_{regression}][FEATURE_{feature}]"


def entry_of(name: str) -> str:
    """Returns a number's struct calibration_value."""
    least, most = BOUNDS.get(re.sub(r"^embedders\.[^.]*", "embedder", name), (-10000, 10000))
    return f'    {{ "{name}", &calibration.{member_of(name)}, .min = {least}, .max = {most} }},'


def main() -> None:
    models = {name: value for name, value in VALUES.items() if isinstance(value, str)}
    numbers = {name: float(value) for name, value in VALUES.items() if name not in models}
    lines = [
        '#include "rag/calibration.h"',
        '#include "rag/calibration_file.h"',
        f'_Static_assert(CALIBRATION_EMBEDDERS == {len(EMBEDDERS)}, "each has its numbers");',
        "struct calibration calibration = {",
        *(f'    .embedders[{i}].name = "{name}",' for i, name in enumerate(EMBEDDERS)),
        *(f'    .{name} = "{model}",' for name, model in models.items()),
        *(f"    .{member_of(name)} = {number}F," for name, number in numbers.items()),
        "};",
        "const struct calibration_value calibration_values[] = {",
        *(f'    {{ "{name}", .model = calibration.{name} }},' for name in models),
        *map(entry_of, numbers),
        "    { 0 },",
        "};",
    ]
    Path(sys.argv[2]).write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
