"""Curves over time as SVG: panels above each other, with a value for each second."""

from plot import BOTTOM, HEIGHT, LEFT, RIGHT, TOP, WIDTH, begin, ticks

COLOURS = ("#2060a0", "#e08214", "#6b6b6b")
NAME_WIDTH = 100


def panel(title: str, curves: dict[str, list[float]], phases: dict[str, int]) -> list[str]:
    """`phases` has the second at which each begins."""
    seconds = max(map(len, curves.values()))
    y_ticks = ticks(max(map(max, curves.values())))

    def x_at(second: float) -> float:
        return LEFT + second / seconds * (WIDTH - LEFT - RIGHT)

    def y_at(value: float) -> float:
        return HEIGHT - BOTTOM - value / y_ticks[-1] * (HEIGHT - TOP - BOTTOM)

    lines = begin(title, HEIGHT)
    for value in y_ticks:
        y = y_at(value)
        lines += [f'<path d="M{LEFT} {y:.1f}H{WIDTH - RIGHT}" stroke="#ddd"/>',
                  f'<text x="{LEFT - 6}" y="{y + 4:.1f}" text-anchor="end">{value:g}</text>']
    for name, second in phases.items():
        x = x_at(second)
        fits = x + NAME_WIDTH < WIDTH
        place = f'x="{x + 4:.1f}"' if fits else f'x="{x - 4:.1f}" text-anchor="end"'
        lines += [f'<path d="M{x:.1f} {TOP}V{HEIGHT - BOTTOM + 18}" stroke="#999"/>',
                  f'<text {place} y="{HEIGHT - BOTTOM + 16}">{second} s: {name}</text>']
    for i, (name, values) in enumerate(curves.items()):
        points = " ".join(f"{x_at(s + 0.5):.1f},{y_at(v):.1f}" for s, v in enumerate(values))
        x = WIDTH - RIGHT - NAME_WIDTH * (len(curves) - i)
        lines += [f'<polyline points="{points}" fill="none" stroke="{COLOURS[i]}"/>',
                  f'<text x="{x}" y="20" fill="{COLOURS[i]}">{name}</text>']
    return [*lines, "</svg>"]


def draw(panels: dict[str, dict[str, list[float]]], phases: dict[str, int]) -> str:
    lines = begin("", HEIGHT * len(panels))
    for i, (title, curves) in enumerate(panels.items()):
        lines += [f'<g transform="translate(0 {i * HEIGHT})">', *panel(title, curves, phases),
                  "</g>"]
    return "\n".join([*lines, "</svg>", ""])
