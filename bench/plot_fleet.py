"""The results of part_fleet.py as SVG: a small panel for each run, with the seconds to the first
token by percentile. The seconds are in powers of ten."""

import math

from plot import COLOURS, WIDTH, begin

NAMES = ("dynamic", "static", "fewest-requests", "round-robin", "floor")
COLUMNS = 4
LEFT, TOP, GAP = 40, 50, 14
PANEL_WIDTH, PANEL_HEIGHT, ROW_HEIGHT = (WIDTH - LEFT) // COLUMNS - GAP, 140, 190
LEAST_S, MOST_S = 0.1, 400


def panel(title: str, curves: dict[str, list[float]], has_scale: bool) -> list[str]:
    """A curve has the percentiles from 0 to 99."""

    def x_at(percentile: int) -> float:
        return percentile / 100 * PANEL_WIDTH

    def y_at(seconds: float) -> float:
        shown = min(max(seconds, LEAST_S), MOST_S)
        return PANEL_HEIGHT * math.log(MOST_S / shown) / math.log(MOST_S / LEAST_S)

    lines = [f'<text y="-6">{title}</text>']
    for seconds in (0.1, 1, 10, 100):
        y = y_at(seconds)
        lines.append(f'<path d="M0 {y:.0f}H{PANEL_WIDTH}" stroke="#ddd"/>')
        if has_scale:
            lines.append(f'<text x="-4" y="{y + 4:.0f}" text-anchor="end">{seconds} s</text>')
    for percentile in (50, 90):
        x = x_at(percentile)
        lines.append(f'<path d="M{x:.0f} 0V{PANEL_HEIGHT}" stroke="#ddd"/>')
        lines.append(f'<text x="{x:.0f}" y="{PANEL_HEIGHT + 14}" text-anchor="middle">'
                     f'p{percentile}</text>')
    for name, values in curves.items():
        points = " ".join(f"{x_at(p):.1f},{y_at(v):.1f}" for p, v in enumerate(values))
        lines.append(f'<polyline points="{points}" fill="none" '
                     f'stroke="{COLOURS[NAMES.index(name)]}"/>')
    return lines


def draw(panels: dict[str, dict[str, list[float]]]) -> str:
    rows = math.ceil(len(panels) / COLUMNS)
    lines = begin("Time to the first token", TOP + rows * ROW_HEIGHT - 20)
    lines += [f'<text x="{WIDTH - GAP}" y="20" text-anchor="end">',
              *(f'<tspan dx="12" fill="{COLOURS[i]}">{name}</tspan>'
                for i, name in enumerate(NAMES)), "</text>"]
    for i, (title, curves) in enumerate(panels.items()):
        row, column = divmod(i, COLUMNS)
        x, y = LEFT + column * (PANEL_WIDTH + GAP), TOP + row * ROW_HEIGHT
        lines += [f'<g transform="translate({x} {y})">', *panel(title, curves, column == 0), "</g>"]
    return "\n".join([*lines, "</svg>", ""])
