"""Turns the calibration of the default models into C, so that the programs need no file for it.

make_calibration.py calibration.json OUT.c
"""

import json
import sys
from pathlib import Path


def member_of(name: str) -> str:
    """Returns the member of struct calibration that has this name in the file."""
    if not name.startswith("weights."):
        return name
    _, regression, feature = name.upper().split(".")
    return f"fitted.weights[REGRESSION_{regression}][FEATURE_{feature}]"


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
        *(f'    {{ "{name}", .number = &calibration.{member_of(name)} }},' for name in numbers),
        "    { 0 },",
        "};",
    ]
    Path(sys.argv[2]).write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
