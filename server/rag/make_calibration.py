"""Turns the calibration of the default models into C, so that the programs need no file for it.

make_calibration.py calibration.json OUT.c
"""

import json
import sys
from pathlib import Path

# These are chances or divisors, so a user's file must keep them within narrower bounds than others.
BOUNDS = {
    "fitted.answer_min": (0.01, 1),
    "fitted.verified_min": (0.01, 1),
    "embedder.baseline": (0, 0.99),
    "reading.sentence_temperature": (0.5, 100),
    "reranking.logit_range": (0.1, 100),
}


def member_of(name: str) -> str:
    """Returns the member of struct calibration that has this name in the file."""
    if not name.startswith("weights."):
        return name
    _, regression, feature = name.upper().split(".")
    return f"fitted.weights[REGRESSION_{regression}][FEATURE_{feature}]"


def entry_of(name: str) -> str:
    """Returns a number's struct calibration_value."""
    least, most = BOUNDS.get(name, (-10000, 10000))
    return f'    {{ "{name}", &calibration.{member_of(name)}, .min = {least}, .max = {most} }},'


def main() -> None:
    values = json.loads(Path(sys.argv[1]).read_text())
    models = {name: value for name, value in values.items() if isinstance(value, str)}
    numbers = {name: float(value) for name, value in values.items() if name not in models}
    lines = [
        '#include "server/rag/calibration.h"',
        '#include "server/rag/calibration_file.h"',
        "struct calibration calibration = {",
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
