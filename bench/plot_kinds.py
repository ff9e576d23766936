"""Ratios as SVG: a bar for each row and size, from 1, on a scale of powers of ten."""

from __future__ import annotations

import math

from plot import BOTTOM, LEFT, RIGHT, TOP, WIDTH, begin

COLOURS = ("#2060a0", "#e08214", "#35978f", "#7b5aa6")
NAMES, FIGURES, LEGEND, LEGEND_WIDTH, BAR, GAP = 190, 40, 16, 130, 10, 6


def draw(title: str, series: dict[str, dict[str, float | str]]) -> str:
    """A series has a ratio for each row, or the reason why there is none. The last one comes first
    in the choice of colours."""
    names = list(next(iter(series.values())))
    powers = [math.log10(r) for rows in series.values() for r in rows.values()
              if not isinstance(r, str)]
    low, high = math.floor(min([-1.0, *powers])), math.ceil(max([1.0, *powers]))
    top, step = TOP + LEGEND, BAR * len(series) + GAP
    bottom = top + step * len(names)

    def x_at(ratio: float) -> float:
        share = (math.log10(ratio) - low) / (high - low)
        return NAMES + FIGURES + share * (WIDTH - RIGHT - NAMES - 2 * FIGURES)

    lines, one = begin(title, bottom + BOTTOM), x_at(1)
    for power in range(low, high + 1):
        tick = 10 ** power
        x, stroke = x_at(tick), "#ddd" if power else "#111"
        lines += [f'<path d="M{x:.1f} {top}V{bottom}" stroke="{stroke}"/>',
                  f'<text x="{x:.1f}" y="{bottom + 14}" text-anchor="middle">{tick:g}</text>']
    lines += [f'<text x="{one - 8:.1f}" y="{bottom + 30}" text-anchor="end">Shoal is faster</text>',
              f'<text x="{one + 8:.1f}" y="{bottom + 30}">Shoal is slower</text>']
    for i, name in enumerate(names):
        y = top + step * (i + 0.5) + 4
        lines.append(f'<text x="{NAMES}" y="{y:.1f}" text-anchor="end">{name}</text>')
    for s, (label, rows) in enumerate(series.items()):
        colour = COLOURS[(len(series) - 1 - s) % len(COLOURS)]
        lines.append(f'<text x="{LEFT + LEGEND_WIDTH * s}" y="{TOP + 6}" fill="{colour}">{label}'
                     '</text>')
        for i, name in enumerate(names):
            ratio, y = rows[name], top + step * i + GAP / 2 + BAR * s
            if isinstance(ratio, str):
                place, text = f'x="{one + 4:.1f}"', ratio
            else:
                x, text = x_at(ratio), f"{ratio:,.0f}" if ratio >= 10 else f"{ratio:.2g}"
                place = f'x="{x + 4:.1f}"' if ratio >= 1 else f'x="{x - 4:.1f}" text-anchor="end"'
                lines.append(f'<rect x="{min(x, one):.1f}" y="{y:.1f}" width="{abs(x - one):.1f}" '
                             f'height="{BAR - 1}" fill="{colour}"/>')
            lines.append(f'<text {place} y="{y + BAR - 2:.1f}" font-size="10" fill="{colour}">'
                         f'{text}</text>')
    return "\n".join([*lines, "</svg>", ""])
