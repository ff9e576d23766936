"""What all parts of the bench use: paths, what is said, how a program's lines are read, and how a
ratio is formed of measurements that took turns."""

import json
import math
import statistics
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
K = 10


def say(text: str = "") -> None:
    print(text, flush=True)


def read_json_lines(path: Path) -> list[dict]:
    with open(path, encoding="utf-8") as lines:
        return [json.loads(line) for line in lines if line.strip()]


def fields(line: str) -> dict:
    """`name key=value ...` as a dict of numbers and words."""
    found: dict[str, str | float] = {"what": line.split()[0]}
    for word in line.split()[1:]:
        key, _, value = word.partition("=")
        try:
            found[key] = float(value) if "." in value else int(value)
        except ValueError:
            found[key] = value
    return found


def run_lines(command: list) -> list[dict]:
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True,
                          check=False)
    if done.returncode != 0:
        raise SystemExit(f"{Path(command[0]).name} ended with {done.returncode}:\n{done.stdout}")
    return [fields(line) for line in done.stdout.splitlines() if line.strip()]


def spread(values: list[float]) -> dict:
    """Median, least and greatest."""
    return {"median": statistics.median(values), "min": min(values), "max": max(values)}


def ratios(ours: list[float], theirs: list[float]) -> dict:
    """Of pairs measured one after the other, so that what the machine did besides cancels out."""
    return spread([a / b for a, b in zip(ours, theirs)])


def ratio_text(ratio: dict) -> str:
    return f"{ratio['median']:.2f} ({ratio['min']:.2f}..{ratio['max']:.2f})"


def between(target: float, low: tuple, high: tuple) -> float:
    """QPS at a recall, log-linear between two measured (recall, qps)."""
    if high[0] <= low[0] or target <= low[0]:
        return low[1]
    share = (target - low[0]) / (high[0] - low[0])
    return math.exp(math.log(low[1]) + share * (math.log(high[1]) - math.log(low[1])))


def unpack_debian(package: str, scratch: Path) -> Path:
    """Where its files lie then. Nothing is installed."""
    subprocess.run(["apt-get", "download", package], cwd=scratch, check=True, capture_output=True)
    subprocess.run(["dpkg-deb", "-x", next(scratch.glob("*.deb")), scratch / "files"], check=True)
    return scratch / "files"
