"""Reads and writes fitted numbers: those of deps/calibration.json, or of the copy of it that
SHOAL_CALIBRATION names."""

import json
import os
from pathlib import Path

DEFAULT = Path(__file__).resolve().parents[1] / "deps/calibration.json"
PATH = Path(os.environ.get("SHOAL_CALIBRATION", DEFAULT))


def full_name(name: str, values: dict[str, float]) -> str:
    """A name may lack its groups, if only one value ends like it."""
    (found,) = (known for known in values if f".{known}".endswith(f".{name}"))
    return found


def get(name: str) -> float:
    values = json.loads(PATH.read_text())
    return float(values[full_name(name, values)])


def put(name: str, value: float) -> None:
    values = json.loads(PATH.read_text())
    values[full_name(name, values)] = round(float(value), 2)
    PATH.write_text(json.dumps(values, indent=2) + "\n")
