"""One index in a process of its own that is asked pass by pass: bench_index with some parameters,
or a peer (peers.py). Both read `search SETTING` and answer `pass recall= qps= cpu_qps=`; `cpu_qps`
is by the CPU's time, which other work on the machine takes no share of.

What is compared is QPS at a recall. A contender's settings are ordered, or a grid; find() looks for
the two neighbours on its frontier around the wanted recall, and ask() measures those again, in
turn with the other contenders.
"""

import subprocess

from common import between, fields


class NotReady(SystemExit):
    """It ended before it could be asked: ends the bench as well unless somebody knows better."""


class Contender:
    def __init__(self, name: str, command: list, settings: list[str], grid: bool = False):
        self.name = name
        self.command = [str(word) for word in command]
        self.settings = settings
        self.grid = grid
        self.verb = "search"  # the command of a pass
        self.passes = {}    # by setting: the first pass
        self.lines = []     # what was said before it was ready
        self.process = None

    def start(self) -> "Contender":
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True)
        for line in self.process.stdout:
            found = fields(line)
            if found["what"] == "ready":
                return self
            self.lines.append(found)
        raise NotReady(f"{self.name}: ended with {self.process.wait()} before it was ready")

    def stop(self) -> None:
        if self.process is not None:
            self.process.stdin.close()
            self.process.wait(timeout=60)

    def line(self, what: str) -> dict | None:
        return next((line for line in self.lines if line["what"] == what), None)

    def command_pass(self, command: str) -> dict:
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        if not line:
            raise SystemExit(f"{self.name}: ended at {command!r}")
        return fields(line)

    def ask(self, setting: str) -> dict:
        return self.command_pass(f"{self.verb} {setting}")

    def first(self, setting: str) -> dict:
        if setting not in self.passes:
            self.passes[setting] = self.ask(setting)
        return self.passes[setting]

    def curve(self, least: float, most: float) -> list[tuple[float, float]]:
        """(recall, QPS by CPU), ascending, of the settings that no other beats in both: from one
        recall to the first that reaches the other."""
        if not self.grid:  # of a grid all were asked
            for setting in self.settings:
                if self.first(setting)["recall"] >= most:
                    break
        points = sorted(((p["recall"], p["cpu_qps"]) for s, p in self.passes.items() if s != "0"),
                        reverse=True)
        end = min((recall for recall, _ in points if recall >= most), default=1.0)
        best: list[tuple[float, float]] = []
        for recall, qps in points:
            if least <= recall <= end and (not best or qps > best[-1][1]):
                best.append((recall, qps))
        return best[::-1]

    def find(self, target: float) -> list[str]:
        """One setting or two between which the recall lies; none when it is out of reach."""
        return self.find_grid(target) if self.grid else self.find_ladder(target)

    def find_ladder(self, target: float) -> list[str]:
        low, high = 0, len(self.settings) - 1
        if self.first(self.settings[high])["recall"] < target:
            return []
        while low < high:  # the least setting that reaches it
            middle = (low + high) // 2
            if self.first(self.settings[middle])["recall"] >= target:
                high = middle
            else:
                low = middle + 1
        if low == 0:
            return [self.settings[0]]
        self.first(self.settings[low - 1])
        return [self.settings[low - 1], self.settings[low]]

    def find_grid(self, target: float) -> list[str]:
        points = sorted(((self.first(s)["recall"], self.first(s)["cpu_qps"], s)
                         for s in self.settings), key=lambda p: (p[0], -p[1]))
        frontier = []
        for point in reversed(points):
            if not frontier or point[1] > frontier[-1][1]:
                frontier.append(point)
        above = [p for p in frontier if p[0] >= target]
        below = [p for p in frontier if p[0] < target]
        if not above:
            return []
        return ([below[0][2]] if below else []) + [above[-1][2]]

    def at(self, target: float, settings: list[str], passes: dict, by: str) -> float:
        """QPS at the recall out of a round's passes of these settings."""
        points = [(self.first(s)["recall"], passes[s][by]) for s in settings]
        return between(target, points[0], points[-1])


def take_turns(contenders: list[Contender], wanted: dict, rounds: int) -> dict:
    """`wanted` has settings by contender's name; gives a list of rounds, of passes by setting, for
    each: all contenders pass once before any passes again."""
    found = {c.name: [] for c in contenders}
    for _ in range(rounds):
        for c in contenders:
            found[c.name].append({s: c.ask(s) for s in dict.fromkeys(wanted[c.name])})
    return found
